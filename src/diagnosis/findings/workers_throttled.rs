//! Every worker has used up its budget and waits for the next period.

use super::{Facts, Judged, Lasts, finding};
use crate::model::BudgetState;

finding!("workers-throttled", "throttled by budget", Warn, Lasts::Fact, needs_waiting: true);

fn judge(facts: Facts<'_>) -> Judged {
    let Some(workers) = facts.workers() else { return Judged::unread(&facts.sample.workers) };
    let waiting = workers.iter().filter(|w| w.budget == BudgetState::Waiting).count();
    let is_due = facts.due().is_some_and(|due| due > 0);
    Judged::bad_if(
        is_due && waiting > 0 && waiting == workers.len(),
        format!("{waiting} of {}", workers.len()),
    )
    .because(format!("the server is busy, so workers wait for their next period · {}", facts.waiting()))
}

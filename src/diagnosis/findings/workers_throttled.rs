//! Every worker has used up its budget and waits for the next period.

use super::{Facts, Judged, finding};
use crate::model::BudgetState;

finding! {
    name: "workers-throttled",
    title: "throttled by budget",
    step: "wait, or raise the job budget",
    gauge: Gauge::None,
    policy: Policy::Warning,
    kind: Kind::Specific,
    lasts: Lasts::Fact,
    began: Began::WhenFirstSeen,
    scope: Scope::Queue,
    needs: Needs::WaitingJobs,
    stops_claims: StopsClaims::Cause,
    may_be_lockout: false,
    folds: Folds::Never,
    rows: Rows::Plain,
    leads_to: LeadsTo::Workers,
    remedies: &[],
}

fn judge(facts: Facts<'_>) -> Judged {
    let workers = match facts.reports() {
        Ok(workers) => workers,
        Err(why) => return Judged::lacking(why),
    };
    let waiting = workers.iter().filter(|w| w.budget == BudgetState::Waiting).count();
    let is_due = facts.due().is_some_and(|due| due > 0);
    Judged::bad_if(
        is_due && waiting > 0 && waiting == workers.len(),
        format!("{waiting} of {}", workers.len()),
    )
    .because(format!("the server is busy, so workers wait for their next period · {}", facts.waiting()))
}

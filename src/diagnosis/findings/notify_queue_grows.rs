//! The server's notification queue doesn't empty.

use super::{Culprit, Facts, Judged, Lasts, finding};
use crate::diagnosis::listeners::{queue_holder, queue_holder_pid};
use crate::text::percent;

finding!("notify-queue-grows", "notification queue grows", Warn, Lasts::ValueFor(|facts| facts.limits.queue_usage_for_s), figure: "queue_usage");

fn judge(facts: Facts<'_>) -> Judged {
    let judged = Judged::reaches(&facts.sample.vitals.queue_usage, facts.limits.queue_usage_warn, percent);
    let figure = judged.figure.clone();
    judged
        .blaming(queue_holder_pid(facts).map(Culprit::Session))
        .because(format!("{figure} in use{}", queue_holder(facts)))
}

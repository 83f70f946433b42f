//! Withdraws or weakens the figures that this server, this table's zone or this moment can't vouch for.

use chrono::{DateTime, Utc};

use crate::model::{Quality, Reading, Sample, Trouble, WorkerRow};

/// A standby has the rows, but not the primary's notification queue and locks. It sees the ids' sequence only in steps of 32.
/// Manual: "Hot Standby", "CREATE SEQUENCE".
pub(super) fn leave_to_primary(sample: &mut Sample) {
    sample.vitals.queue_usage = Reading::unknown(Trouble::only_primary());
    sample.notify_lock = Reading::unknown(Trouble::only_primary());
    sample.evidence.queue_growth = Reading::unknown(Trouble::only_primary());
    sample.evidence.locked_rows = Reading::unknown(Trouble::only_primary());
    sample.flow.arrived = Reading::unknown(Trouble::only_primary());
}

/// In the true zone, more jobs may be due and more leases expired.
pub(super) fn doubt_zone(sample: &mut Sample) {
    let counts = &mut sample.counts;
    counts.expired = counts.expired.clone().bound_if(true);
    if counts.scheduled.current() != Some(&0) {
        counts.ready = counts.ready.clone().bound_if(true);
    }
    if let Some(jobs) = counts.scheduled.exact_value().filter(|jobs| **jobs > 0) {
        counts.scheduled = Reading::new(*jobs, Quality::Estimate, sample.taken_at);
    }
    sample.vitals.oldest_ready = sample.vitals.oldest_ready.clone().bound_if(true);
}

/// Workers couldn't report during an outage, so those that lived `before` it aren't dead yet.
pub(super) fn await_reconnects(sample: &mut Sample, before: DateTime<Utc>) {
    let is_silent = |worker: &WorkerRow| {
        let reported = WorkerRow { connected: None, ..worker.clone() };
        !worker.is_alive(sample.taken_at) && reported.is_alive(before)
    };
    if sample.workers.current().is_some_and(|all| all.iter().any(is_silent)) {
        let text = "they may still be reconnecting".to_owned();
        sample.workers = Reading::unknown(Trouble::Failed { sqlstate: None, text });
    }
}

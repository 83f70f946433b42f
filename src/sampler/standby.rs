//! Removes figures that a standby can't know, so that they don't look fine.
//!
//! A standby has the rows, with the delay of its replay. It doesn't have the primary's notification queue, sessions, locks
//! and table statistics, and it sees the id sequence only in steps of 32. Manual: "Hot Standby", "CREATE SEQUENCE".

use crate::model::{Backlog, Reading, Sample, Trouble};

pub(super) fn only_primary_knows() -> Trouble {
    Trouble::NotApplicable(Trouble::ONLY_PRIMARY.to_owned())
}

pub(super) fn clear_unknown_in_sample(sample: &mut Sample) {
    sample.vitals.queue_usage = Reading::unknown(only_primary_knows());
    sample.notify_lock = Reading::unknown(only_primary_knows());
    sample.evidence.queue_growth = Reading::unknown(only_primary_knows());
    sample.evidence.locked_rows = Reading::unknown(only_primary_knows());
    sample.flow.arrived = Reading::unknown(only_primary_knows());
}

/// Keeps the size of the table, but not its live and dead rows and its vacuums.
pub(super) fn clear_unknown_in_backlog(backlog: &mut Backlog) {
    backlog.table = backlog.table.map(|facts| crate::model::TableFacts {
        live: None,
        dead: None,
        vacuumed: None,
        autovacuumed: None,
        autovacuums: None,
        ..facts.clone()
    });
}

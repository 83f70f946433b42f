//! Marks figures that a standby can't provide as unknown, so that they aren't mistaken for healthy values.
//!
//! A standby has the rows, subject to replay lag. It doesn't have the primary's notification queue, sessions, locks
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

/// Clears the table's live and dead row counts and its vacuum statistics. Keeps its size.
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

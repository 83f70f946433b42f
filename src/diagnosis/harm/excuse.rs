//! The three excuses. Only these hold back a page for jobs that wait, and each still warns. Add no fourth.
//!
//! | excuse | covers | ends |
//! |---|---|---|
//! | the backlog is being worked off | its own named queue | when it won't be gone within an hour, or nothing there succeeds for 5 minutes |
//! | a long job runs within its time | the long jobs that wait in its own named queue | when the run is overdue, or a job has waited for over an hour, and for longer than the run may take |
//! | leftovers | up to ten old jobs that newer ones of the same named queue pass, or any number after a week | never |
//!
//! Leftovers at the front of the table's line are known by their ids (`estimate::line`), and are in no record's waits.

use serde::Serialize;

use crate::diagnosis::records::record::{Wait, WorkRecord};
use crate::model::constants::{STOPPED_AFTER_S, WORKED_OFF_WITHIN_S};
use crate::model::text_enum;

text_enum! {
    describe:
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
    #[serde(rename_all = "kebab-case")]
    pub enum Excuse {
        WorkedOff = "the backlog is being worked off",
        LongRun = "a long job runs within its time",
        Leftovers = "the old jobs are leftovers",
    }
}

/// `queue` is the named queue in which these jobs wait, or else the table.
pub(super) fn find(wait: &Wait, queue: &WorkRecord) -> Option<Excuse> {
    if is_worked_off(wait, queue) {
        Some(Excuse::WorkedOff)
    } else if wait.is_long == Some(true) && is_behind_long_run(wait, queue) {
        Some(Excuse::LongRun)
    } else if wait.is_leftover {
        Some(Excuse::Leftovers)
    } else {
        None
    }
}

/// Evidence that's missing is no excuse, but it's no proof of harm either.
pub(super) fn is_in_doubt(wait: &Wait, queue: &WorkRecord) -> bool {
    wait.is_long.is_none() && is_behind_long_run(wait, queue)
}

fn is_worked_off(wait: &Wait, queue: &WorkRecord) -> bool {
    // Overdue scheduled jobs are a part of the backlog only behind older ready ones, where they couldn't have started anyway.
    let is_in_line = !wait.is_overdue
        || queue.waits.iter().any(|ready| !ready.is_overdue && ready.seconds >= wait.seconds);
    queue.worked_off_in_s.is_some_and(|seconds| seconds <= WORKED_OFF_WITHIN_S)
        && queue.without_success_s() <= STOPPED_AFTER_S
        && is_in_line
}

/// Several long jobs may stand in line.
fn is_behind_long_run(wait: &Wait, queue: &WorkRecord) -> bool {
    queue.has_usual_long_run
        && wait.seconds <= queue.long_run_s.max(WORKED_OFF_WITHIN_S)
        && !wait.is_overdue
}

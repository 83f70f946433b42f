//! The three excuses. Only these hold back a page for jobs that wait, and each still warns. Add no fourth.
//!
//! | excuse | covers | ends |
//! |---|---|---|
//! | the backlog is being worked off | its own named queue | when it won't be gone within an hour, or nothing there succeeds for 5 minutes |
//! | a long job runs within its time | the long jobs that wait in its own named queue | when the run is overdue, or a job has waited for longer than the run may take |
//! | leftovers | up to ten old jobs in the table that newer ones pass, or any number after a week | never |
//!
//! Leftovers at the front of the table's line are known by their ids (`estimate::line`), and are in no record's waits.

use serde::Serialize;

use crate::diagnosis::records::record::{Records, Wait};
use crate::model::constants::{MOST_LEFTOVERS, STOPPED_AFTER_S, WORKED_OFF_WITHIN_S};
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

pub(super) struct Excuses<'a> {
    records: &'a Records,
    /// Whether the late jobs without another excuse are so few that they may be leftovers.
    are_few_late: bool,
}

impl<'a> Excuses<'a> {
    pub(super) fn new(records: &'a Records) -> Self {
        let others = Self { records, are_few_late: false };
        let mut jobs = 0;
        for queue in &records.named_queues {
            let open = Vec::from_iter(queue.waits.iter().filter(|wait| others.of(wait).is_none()));
            // In a queue that stands, the newer jobs won't start either.
            let stands =
                queue.since_success_s() > STOPPED_AFTER_S && open.iter().any(|wait| wait.is_late());
            jobs += open.iter().filter(|wait| stands || wait.is_late()).map(|wait| wait.jobs).sum::<u64>();
        }
        Self { records, are_few_late: jobs <= MOST_LEFTOVERS as u64 }
    }

    pub(super) fn of(&self, wait: &Wait) -> Option<Excuse> {
        if self.is_worked_off(wait) {
            Some(Excuse::WorkedOff)
        } else if wait.is_long == Some(true) && self.is_behind_long_run(wait) {
            Some(Excuse::LongRun)
        } else if self.is_leftover(wait) {
            Some(Excuse::Leftovers)
        } else {
            None
        }
    }

    /// Evidence that's missing is no excuse, but it's no proof of harm either.
    pub(super) fn is_in_doubt(&self, wait: &Wait) -> bool {
        wait.is_long.is_none() && self.is_behind_long_run(wait)
    }

    fn is_worked_off(&self, wait: &Wait) -> bool {
        let queue = self.records.queue_of(wait);
        // Overdue scheduled jobs are a part of the backlog only behind older ready ones, where they couldn't have started anyway.
        let is_in_line = !wait.is_overdue
            || queue.waits.iter().any(|ready| !ready.is_overdue && ready.seconds >= wait.seconds);
        queue.worked_off_in_s.is_some_and(|seconds| seconds <= WORKED_OFF_WITHIN_S)
            && queue.without_success_s() <= STOPPED_AFTER_S
            && is_in_line
    }

    fn is_behind_long_run(&self, wait: &Wait) -> bool {
        let queue = self.records.queue_of(wait);
        queue.has_usual_long_run && wait.seconds <= queue.long_run_s && !wait.is_overdue
    }

    fn is_leftover(&self, wait: &Wait) -> bool {
        let do_others_succeed = self.records.table.since_success_s() <= STOPPED_AFTER_S;
        wait.is_overtaken && self.are_few_late && do_others_succeed
    }
}

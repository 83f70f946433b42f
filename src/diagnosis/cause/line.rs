//! One named queue with its waiting and running jobs, or the table. The rows of the table of culprits look at nothing else.

use crate::diagnosis::harm::Ruling;
use crate::diagnosis::records::evidence::Runs;
use crate::diagnosis::records::record::{Records, Wait, WorkRecord};
use crate::model::constants::WORKED_OFF_WITHIN_S;

#[derive(Clone, Copy)]
pub(super) struct Line<'a> {
    pub records: &'a Records,
    pub record: &'a WorkRecord,
    pub ruling: &'a Ruling,
    /// Whether work gets done, and jobs become due faster.
    pub grows: bool,
}

impl<'a> Line<'a> {
    pub(super) fn is_own(&self, named_queue: Option<&str>) -> bool {
        self.record.named_queue.is_none() || self.record.named_queue.as_deref() == named_queue
    }

    pub(super) fn runs(&self) -> impl Iterator<Item = &'a Runs> + Clone {
        self.records.runs.iter().filter(|runs| self.is_own(runs.named_queue.as_deref()))
    }

    pub(super) fn runs_of(&self, wait: &Wait) -> Option<&'a Runs> {
        self.records.runs.iter().find(|runs| Some(&runs.job_type) == wait.job_type.as_ref())
    }

    /// Those of ready jobs. The latest comes first.
    pub(super) fn late(&self) -> impl Iterator<Item = &'a Wait> + Clone {
        self.record.waits.iter().filter(|wait| wait.is_late() && !wait.is_overdue)
    }

    pub(super) fn is_late(&self) -> bool {
        self.late().next().is_some()
    }

    /// In any queue of the table.
    pub(super) fn wait_of(&self, job_type: &str) -> Option<&'a Wait> {
        self.records.table.waits.iter().find(|wait| wait.job_type.as_deref() == Some(job_type))
    }

    pub(super) fn has_stopped(&self) -> bool {
        self.ruling.stopped_s.is_some()
    }

    /// Whether work gets done, and the backlog will be gone within the hour.
    pub(super) fn drains(&self) -> bool {
        self.works() && self.record.worked_off_in_s.is_some_and(|seconds| seconds <= WORKED_OFF_WITHIN_S)
    }

    /// Whether it's a named queue that gets nothing done. The rates of its table are then those of the others.
    pub(super) fn stands_alone(&self) -> bool {
        self.record.named_queue.is_some() && !self.works()
    }

    /// Whether a job has succeeded within the time that one may wait.
    pub(super) fn works(&self) -> bool {
        self.record.since_success_s() <= self.record.wait_limit_s
    }
}

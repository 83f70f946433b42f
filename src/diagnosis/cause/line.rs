//! One named queue with its waiting and running jobs. The rows of the table of culprits look at nothing else.

use super::answer::Cause;
use crate::diagnosis::harm::Ruling;
use crate::diagnosis::records::record::{Records, WorkRecord};
use crate::diagnosis::state::facts::Facts;
use crate::model::constants::SMALLEST_BACKLOG;
use crate::model::{Lease, TypeCount};

pub(super) struct Line<'a> {
    pub facts: Facts<'a>,
    pub records: &'a Records,
    pub record: &'a WorkRecord,
    pub ruling: &'a Ruling,
    /// Those with ready jobs. The longest wait comes first.
    pub types: Vec<&'a TypeCount>,
    pub leases: Vec<&'a Lease>,
    /// What the sample before has found for this queue.
    pub earlier: Option<&'a Cause>,
}

impl<'a> Line<'a> {
    pub(super) fn new(
        facts: Facts<'a>,
        records: &'a Records,
        record: &'a WorkRecord,
        ruling: &'a Ruling,
    ) -> Self {
        let name = record.named_queue.as_deref();
        let served = facts.sample.ways.workers_serve;
        let is_own = |queue: Option<&str>| name.is_none() || queue == name;
        let mut types = Vec::from_iter(facts.ready_types().filter(|of| is_own(of.served_as(served))));
        types.sort_by(|a, b| b.edge.unwrap_or(0.0).total_cmp(&a.edge.unwrap_or(0.0)));
        let leases = facts.leases().iter().filter(|lease| is_own(lease.served_as(served))).collect();
        let earlier = facts.memo.map_or(&[][..], |memo| &memo.earlier_causes);
        let earlier = earlier.iter().find(|cause| cause.named_queue == record.named_queue);
        Self { facts, records, record, ruling, types, leases, earlier }
    }

    pub(super) fn name(&self) -> Option<&'a str> {
        self.record.named_queue.as_deref()
    }

    /// A type that neither waits nor runs is known by its name, which is `queue/type`.
    pub(super) fn has_type(&self, job_type: &str) -> bool {
        let Some(name) = self.name() else { return true };
        job_type.strip_prefix(name).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
            || self.types.iter().any(|of| of.job_type == job_type)
            || self.leases.iter().any(|lease| lease.job_type == job_type)
    }

    /// A type has no wait while its oldest job has only just started. Its other jobs still count.
    pub(super) fn jobs(&self) -> u64 {
        let with_wait =
            self.record.waits.iter().filter(|wait| !wait.is_overdue).map(|wait| wait.jobs).sum();
        if self.records.table.has_leftovers {
            return with_wait;
        }
        self.types.iter().map(|of| of.jobs).sum::<u64>().max(with_wait)
    }

    pub(super) fn is_only_backlog(&self) -> bool {
        let in_table = self.facts.sample.counts.ready.current().copied().unwrap_or(0);
        self.name().is_none() || in_table < self.jobs() + SMALLEST_BACKLOG
    }

    /// Of the job that's furthest beyond its limit.
    pub(super) fn waited_s(&self) -> f64 {
        self.record.oldest_due_s.unwrap_or(0.0)
    }

    pub(super) fn stands_still(&self) -> bool {
        self.ruling.stopped_s.is_some() || self.facts.standstill().is_some()
    }
}

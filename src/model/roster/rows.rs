//! What the workers' rows say by themselves. The estimator needs that before a sample is whole, and so before its roster.

use super::list::Roster;
use super::locks::LockSpan;
use super::members;
use crate::model::Sample;

pub(crate) struct WorkerRows(Roster);

impl WorkerRows {
    pub(crate) fn of(sample: &Sample) -> Self {
        let last_lock = LockSpan::last(None, sample);
        Self(Roster::with_workers(members::with_rows(sample, last_lock), last_lock, sample))
    }

    pub(crate) fn is_dead(&self, name: &str) -> bool {
        self.0.is_dead(name)
    }

    /// Whether a worker that counts as dead may hold leases.
    pub(crate) fn have_dead_holder(&self, sample: &Sample) -> bool {
        sample.holders.value().into_iter().flatten().any(|holder| self.0.death_of(holder).is_some())
    }
}

//! The totals that stand beside the list of types. They come from the list's own rows where those are complete and recent,
//! so that one screen doesn't give two counts for one thing.

use super::facts::Facts;
use crate::model::{ByType, JobState, Reading};

/// Counts by type that are further than this many seconds from the sample don't stand in for it.
pub(crate) const RECENT_S: f64 = 5.0;

impl<'a> Facts<'a> {
    /// `counted` is the sample's figure for this state.
    pub(crate) fn total(self, state: JobState, counted: &Reading<u64>) -> Reading<u64> {
        match self.listed(state, counted) {
            Some(by_type) => counted.map(|_| by_type.seen),
            None => counted.clone(),
        }
    }

    /// For a text about jobs that wait, which the list may not have seen yet.
    pub(crate) fn ready_total(self) -> Reading<u64> {
        let total = self.total(JobState::Ready, &self.sample.counts.ready);
        if total.value() == Some(&0) { self.sample.counts.ready.clone() } else { total }
    }

    pub(crate) fn failed_total(self) -> Reading<u64> {
        self.total(JobState::Failed, &self.sample.counts.failed)
    }

    /// The counts by type, if they stand in for the sample's figure.
    pub(crate) fn listed(self, state: JobState, counted: &Reading<u64>) -> Option<&'a ByType> {
        let reading = self.backlog?.jobs_in(state);
        let by_type = reading.exact_value()?;
        let jobs = *counted.exact_value()?;
        let is_recent = (self.sample.taken_at - reading.at()?).as_seconds_f64().abs() <= RECENT_S;
        // The sample leaves out paused jobs, and the list follows the sample when none is ready.
        let is_comparable = match state {
            JobState::Failed => true,
            _ => (jobs > 0 || state != JobState::Ready) && self.pauses().is_empty(),
        };
        let is_whole = !by_type.more && by_type.types.iter().map(|of| of.jobs).sum::<u64>() == by_type.seen;
        (is_recent && is_comparable && is_whole).then_some(by_type)
    }
}

//! The figures about a queue's jobs in one pass.

use std::time::Duration;

use chrono::{DateTime, Utc};

use crate::model::{
    Counts, Holder, JobGroups, JobState, Lease, Pause, Quality, Reading, Surveyed, Trouble,
};
use crate::queue::SUBCOUNTS;

/// Only `pauses` and `groups` have values of earlier passes in place of those that couldn't be read.
#[derive(Default)]
pub(crate) struct JobFigures {
    pub counts: Counts,
    pub groups: JobGroups,
    pub oldest: Reading<Option<f64>>,
    pub next: Reading<Option<f64>>,
    pub leases: Reading<Vec<Lease>>,
    /// Whether the leases of the last pass stay, because the running jobs rest.
    pub keeps_leases: bool,
    /// The running jobs by holder. `None` if they weren't grouped.
    pub holders: Option<Vec<Holder>>,
    pub pauses: Reading<Vec<Pause>>,
    /// Whether the pass began at a mark.
    pub skips_dead_rows: bool,
    /// Finished jobs per second, by the survey.
    pub done: Option<Reading<f64>>,
    pub survey: Option<Surveyed>,
    /// The server's time for statements that followed the first round trip.
    pub later_took: Duration,
}

impl JobFigures {
    pub(crate) fn has_pauses(&self) -> bool {
        self.pauses.value().is_some_and(|all| !all.is_empty())
    }

    /// How long the oldest job has waited: 0 if none does, and `None` if that's unknown.
    pub(crate) fn oldest_s(&self) -> Option<f64> {
        self.oldest.current().map(|oldest| oldest.unwrap_or(0.0))
    }

    /// Row security hides rows from this role, so every figure is a lower bound.
    pub(crate) fn doubt(&mut self, now: DateTime<Utc>) {
        let to_bound = |count: &mut Reading<u64>, counted: Option<&u64>| {
            let jobs = if count.quality() == Quality::Estimate { counted } else { count.current() };
            if count.is_current() {
                *count = Reading::at_least(jobs.copied().unwrap_or(0), now);
            }
        };
        for state in JobState::ALL {
            let counted = self.survey.as_ref().and_then(|survey| survey.counted.get(&state));
            self.counts.of_mut(state).into_iter().for_each(|count| to_bound(count, counted));
        }
        for subcount in SUBCOUNTS {
            to_bound((subcount.reading)(&mut self.counts), None);
        }
        self.counts.given_up.iter_mut().for_each(|count| to_bound(count, None));
        self.counts.paused.iter_mut().for_each(|count| to_bound(count, None));
        match self.oldest.current() {
            Some(None) => self.oldest = Reading::unknown(Trouble::hidden_rows()),
            Some(oldest) => self.oldest = Reading::at_least(*oldest, now),
            None => {}
        }
    }

    /// The counts, with the values of the last pass for those that weren't read.
    pub(super) fn counts_or_last(&self, last: &Counts) -> Counts {
        let mut counts = self.counts.clone();
        for state in JobState::ALL {
            if let Some((count, last)) = counts.of_mut(state).zip(last.of(state)) {
                *count = count.clone().or_last(last);
            }
        }
        let mut last = last.clone();
        for subcount in SUBCOUNTS {
            let count = (subcount.reading)(&mut counts);
            *count = count.clone().or_last((subcount.reading)(&mut last));
        }
        counts
    }
}

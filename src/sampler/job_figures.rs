//! The figures about a queue's jobs in one pass: first as its statements give them, then completed by the survey.

use chrono::{DateTime, Utc};

use super::ask_queue::JobAnswers;
use super::long_lists::LeaseList;
use super::reading::reading;
use crate::model::{Counts, JobState, Pause, Quality, Reading, Surveyed, Trouble};
use crate::postgres::Error;
use crate::queue::{CappedCounts, Part, Queue};

/// Only `pauses` has values of earlier passes.
#[derive(Default)]
pub(super) struct JobFigures {
    pub counts: Counts,
    pub oldest: Reading<Option<f64>>,
    pub next: Reading<Option<f64>>,
    pub leases: Reading<LeaseList>,
    pub pauses: Reading<Vec<Pause>>,
    /// Whether the pass began at a mark.
    pub skips_dead_rows: bool,
    /// Finished jobs per second, by the survey.
    pub done: Option<Reading<f64>>,
    pub survey: Option<Surveyed>,
    /// The server's time for the survey.
    pub survey_ms: f64,
}

impl JobFigures {
    /// The other figures stay unread.
    pub(super) fn of_counts(
        queue: &Queue,
        counts: &Result<CappedCounts, Error>,
        now: DateTime<Utc>,
    ) -> Self {
        Self {
            counts: read_counts(queue, counts, now),
            skips_dead_rows: queue.skips_jobs(),
            ..Self::default()
        }
    }

    pub(super) fn of(
        queue: &Queue,
        answers: JobAnswers,
        last_pauses: &Reading<Vec<Pause>>,
        now: DateTime<Utc>,
    ) -> Self {
        let mut figures = Self {
            oldest: reading(answers.oldest.map(|(seconds, _)| seconds), now),
            next: reading(answers.next, now),
            leases: reading(answers.leases, now),
            pauses: reading(answers.pauses, now).or_last(last_pauses),
            ..Self::of_counts(queue, &answers.counts, now)
        };
        if let Some(claimable) = answers.claimable.filter(|_| figures.has_pauses()) {
            figures.counts.ready = match &claimable {
                Ok(c) if c.more => Reading::at_least(c.jobs, now),
                Ok(c) => Reading::exact(c.jobs, now),
                Err(e) => Reading::unknown(e.trouble()),
            };
            figures.oldest = reading(claimable.and_then(|c| c.oldest_if_known()), now);
        }
        if figures.oldest.is_skipped() && figures.counts.ready.exact_value() == Some(&0) {
            figures.oldest = Reading::exact(None, now);
        }
        figures
    }

    pub(super) fn has_pauses(&self) -> bool {
        self.pauses.value().is_some_and(|all| !all.is_empty())
    }

    /// Row security hides rows from this role, so every figure is a lower bound.
    pub(super) fn doubt(&mut self, now: DateTime<Utc>) {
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
        to_bound(&mut self.counts.expired, None);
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
        Counts { expired: counts.expired.clone().or_last(&last.expired), ..counts }
    }
}

/// Turns the counts into readings. They are lower bounds if the pass began at a mark.
fn read_counts(queue: &Queue, answer: &Result<CappedCounts, Error>, at: DateTime<Utc>) -> Counts {
    let skips =
        |part| queue.skips_jobs() && !matches!(part, Part::Scheduled | Part::Failed | Part::Cancelled);
    let read =
        |part: Part, count: fn(&CappedCounts) -> Option<(u64, bool)>| match answer.as_ref().map(count) {
            Ok(Some((n, capped))) if capped || skips(part) => Reading::at_least(n, at),
            Ok(Some((n, _))) => Reading::exact(n, at),
            Ok(None) => {
                let why = queue.missing_figures().trouble(part);
                Reading::unknown(why.unwrap_or(Trouble::NotApplicable("not counted here".to_owned())))
            }
            Err(e) => Reading::unknown(e.trouble()),
        };
    Counts {
        cancelled: queue.has_state(JobState::Cancelled).then(|| read(Part::Cancelled, |c| c.cancelled)),
        blocked: queue.has_state(JobState::Blocked).then(|| read(Part::Blocked, |c| c.blocked)),
        ready: read(Part::Ready, |c| c.ready),
        scheduled: read(Part::Scheduled, |c| c.scheduled),
        running: read(Part::Running, |c| c.running),
        expired: read(Part::Expired, |c| c.expired),
        failed: read(Part::Failed, |c| c.failed),
    }
}

//! Keeps counts from looking exact while rows are in a state that the profile doesn't know, and such rows from looking
//! like finished jobs.

use chrono::{DateTime, TimeDelta, Utc};

use crate::model::{Counts, JobState, OtherStates, Reading, Sample, Trouble};
use crate::queue::SUBCOUNTS;

/// Rates are means over a few seconds, so a row that went missing stays in them for that long.
const STAYS_IN_RATES: TimeDelta = TimeDelta::seconds(6);

/// Follows the number of rows in unknown states. No other count has them, so each new one seems to have left the queue.
#[derive(Default)]
pub(super) struct UnknownRows {
    /// `None` before the first read.
    rows: Option<u64>,
    /// It takes a read after this time to show that they have stopped growing.
    may_grow_until: Option<DateTime<Utc>>,
}

impl UnknownRows {
    pub(super) fn update(&mut self, reading: &Reading<OtherStates>) {
        let Some((others, at)) = reading.current().zip(reading.at()) else {
            if reading.is_unread() {
                *self = Self::default();
            }
            return;
        };
        let rows: u64 = others.words.iter().map(|other| other.jobs).sum();
        self.may_grow_until.take_if(|until| *until < at);
        match self.rows.replace(rows) {
            _ if rows == 0 => {}
            None => self.may_grow_until = Some(at),
            Some(before) if rows > before || others.more => self.may_grow_until = Some(at + STAYS_IN_RATES),
            Some(_) => {}
        }
    }

    pub(super) fn count(&self) -> i64 {
        self.rows.unwrap_or(0) as i64
    }

    pub(super) fn may_grow(&self) -> bool {
        self.may_grow_until.is_some()
    }
}

/// A state that such rows may belong to has a lower bound, or no number at all instead of 0. They may belong to
/// the `always` states, and to those that their words usually mean.
pub(super) fn doubt_counts(sample: &mut Sample, always: &[JobState]) {
    let Some(others) = sample.activity.other_states.value().filter(|others| !others.words.is_empty())
    else {
        return;
    };
    let why = Trouble::NotApplicable(format!("some rows are in an unknown state: {}", others.describe()));
    let may_be =
        |state| always.contains(&state) || others.words.iter().any(|other| other.may_be == Some(state));
    let mut doubtful = Vec::new();
    if may_be(JobState::Ready) {
        doubtful.extend([JobState::Ready, JobState::Scheduled]);
        match sample.vitals.oldest_ready.current().copied() {
            Some(None) => sample.vitals.oldest_ready = Reading::unknown(why.clone()),
            Some(waited) => sample.vitals.oldest_ready = Reading::at_least(waited, sample.taken_at),
            None => {}
        }
    }
    doubtful.extend([JobState::Running, JobState::Failed].into_iter().filter(|state| may_be(*state)));
    let taken_at = sample.taken_at;
    change_counts(&mut sample.counts, &doubtful, |count| match count.current().copied() {
        Some(0) => *count = Reading::unknown(why.clone()),
        Some(jobs) => *count = Reading::at_least(jobs, taken_at),
        None => {}
    });
}

/// Changes the counts of these states, and their subcounts.
fn change_counts(counts: &mut Counts, states: &[JobState], change: impl Fn(&mut Reading<u64>)) {
    for state in states {
        if let Some(count) = counts.of_mut(*state) {
            change(count);
        }
    }
    for subcount in SUBCOUNTS.iter().filter(|subcount| states.contains(&subcount.state)) {
        change((subcount.reading)(counts));
    }
}

/// Makes the figures unknown, because the jobs may be in other tables.
pub(super) fn forget_jobs(sample: &mut Sample, why: &Trouble) {
    change_counts(&mut sample.counts, &JobState::ALL, |count| *count = Reading::unknown(why.clone()));
    for rate in [&mut sample.flow.arrived, &mut sample.flow.done, &mut sample.flow.failed] {
        *rate = Reading::unknown(why.clone());
    }
    sample.vitals.oldest_ready = Reading::unknown(why.clone());
    sample.next_scheduled = Reading::unknown(why.clone());
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Thresholds;
    use crate::estimate::estimator::Estimator;
    use crate::estimate::observation::Observation;
    use crate::model::OtherState;

    /// The rates of done jobs while two rows a second arrive, and none is ever seen to wait.
    fn done_rates(unknown_rows: fn(u64) -> u64) -> Vec<Option<f64>> {
        let mut estimator = Estimator::default();
        let mut rates = Vec::new();
        for second in 0..20 {
            let at = DateTime::UNIX_EPOCH + TimeDelta::seconds(second);
            let mut read = Observation { taken_at: at, ..Observation::default() };
            let counts = &mut read.jobs.counts;
            for count in [&mut counts.ready, &mut counts.scheduled, &mut counts.running, &mut counts.failed]
            {
                *count = Reading::exact(0, at);
            }
            read.inserts.counter = Ok(Some(100 + 2 * second));
            let words = vec![OtherState { jobs: unknown_rows(second as u64), ..OtherState::default() }];
            read.periodic.activity.other_states = Reading::exact(OtherStates { words, more: false }, at);
            let sample = estimator.step(read, &Thresholds::default());
            rates.push(sample.flow.done.current().copied());
        }
        rates
    }

    #[test]
    fn new_rows_in_an_unknown_state_are_not_done_and_old_ones_hide_no_work() {
        assert_eq!(done_rates(|second| 2 * second), [None; 20]);
        assert_eq!(done_rates(|_| 7)[19], Some(2.0));
    }
}

//! When postponed jobs become due, and which time pgwake proposes for that.

use std::time::Duration;

use serde::{Deserialize, Serialize};

/// The times that are proposed, in minutes.
const ROUND_TIMES: [u64; 16] = [1, 2, 5, 10, 15, 20, 30, 45, 60, 90, 120, 180, 240, 360, 720, 1440];
const USUAL: Duration = Duration::from_hours(1);
/// A proposal leaves a fifth of the spare pace unused.
const MARGIN: f64 = 1.25;

/// Jobs become due evenly `over` a time that begins `by` so long from now. Without either, pgwake proposes one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Delay {
    pub by: Duration,
    pub over: Duration,
    /// The time that the workers need for one more job, beside their usual work.
    pub spare_per_job: Option<Duration>,
}

fn round_times() -> impl DoubleEndedIterator<Item = Duration> {
    ROUND_TIMES.into_iter().map(Duration::from_mins)
}

impl Delay {
    pub(super) fn is_none(&self) -> bool {
        *self == Self::default()
    }

    /// The time in which the workers get so many more jobs done.
    pub(crate) fn needed_for(self, jobs: usize) -> Option<Duration> {
        Duration::try_from_secs_f64(self.spare_per_job?.as_secs_f64() * jobs as f64).ok()
    }

    #[must_use]
    pub(crate) fn or_proposed(self, jobs: usize) -> Self {
        if !self.by.is_zero() || !self.over.is_zero() {
            return self;
        }
        let Some(needed) = self.needed_for(jobs).filter(|_| jobs > 1) else {
            return Self { over: USUAL, ..self };
        };
        let is_enough = |time: &Duration| time.as_secs_f64() >= needed.as_secs_f64() * MARGIN;
        Self { over: round_times().find(is_enough).or(round_times().last()).unwrap_or(USUAL), ..self }
    }

    #[must_use]
    pub(crate) fn longer(self) -> Self {
        Self { over: round_times().find(|time| *time > self.over).unwrap_or(self.over), ..self }
    }

    #[must_use]
    pub(crate) fn shorter(self) -> Self {
        Self { over: round_times().rfind(|time| *time < self.over).unwrap_or(self.over), ..self }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_proposal_is_a_round_time_that_the_spare_pace_can_fill() {
        let minutes = |per_job_ms: Option<u64>, jobs| {
            let delay = Delay { spare_per_job: per_job_ms.map(Duration::from_millis), ..Delay::default() };
            delay.or_proposed(jobs).over.as_secs() / 60
        };
        // 20,000 jobs at four a second take 83 minutes.
        assert_eq!(minutes(Some(250), 20_000), 120);
        assert_eq!(minutes(Some(60_000), 20_000), 1440);
        assert_eq!(minutes(None, 20_000), 60);
        let given = Delay { by: Duration::from_mins(3), ..Delay::default() };
        assert_eq!(given.or_proposed(9), given);
    }
}

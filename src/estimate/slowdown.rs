//! Has a type become slow, by the leases that pgwake has watched?
//!
//! 1. The median of the last five runs is the time that the type takes now.
//! 2. The mean of the runs before them is its usual time.
//! 3. Its runs don't become usual during a backlog, or in the first hour of a slowdown.
//!
//! Example: twenty runs take 0.3 s, and then they take 6 s. From the third of those on, the type has slowed down.

use std::collections::VecDeque;

use chrono::{DateTime, TimeDelta, Utc};

use crate::model::Slowed;
use crate::model::constants::{SEEN_RUNS, SLOWER};

const RECENT_RUNS: usize = 5;
/// The newest run has at least this weight in the usual time.
const LEAST_WEIGHT: f64 = 0.05;
const USUAL_AFTER: TimeDelta = TimeDelta::hours(1);
/// Samples can't tell shorter runs apart.
const SHORTEST_S: f64 = 1.0;
/// A run is seen up to a sample too short, so a slowdown ends only below this factor.
const STILL_SLOWER: f64 = 2.0;

#[derive(Default)]
pub(super) struct Slowdown {
    /// Oldest first.
    recent_s: VecDeque<f64>,
    usual_s: f64,
    usual_runs: u64,
    slow_since: Option<DateTime<Utc>>,
    /// Between two samples. Runs of one length are seen to differ by up to this much.
    pub gap_s: f64,
}

impl Slowdown {
    pub(super) fn add(&mut self, seconds: f64, at: DateTime<Utc>, has_backlog: bool) {
        self.recent_s.push_back(seconds);
        if self.recent_s.len() > RECENT_RUNS
            && let Some(older_s) = self.recent_s.pop_front()
            && self.slow_since.map_or(!has_backlog, |since| at - since > USUAL_AFTER)
        {
            self.usual_runs += 1;
            self.usual_s += (older_s - self.usual_s) * LEAST_WEIGHT.max(1.0 / self.usual_runs as f64);
        }
        self.slow_since = self.slowed().map(|_| self.slow_since.unwrap_or(at));
    }

    pub(super) fn slowed(&self) -> Option<Slowed> {
        let mut recent_s = Vec::from(self.recent_s.clone());
        recent_s.sort_by(f64::total_cmp);
        let run_s = *recent_s.get(RECENT_RUNS / 2)?;
        let factor = if self.slow_since.is_some() { STILL_SLOWER } else { SLOWER };
        let is_slow = self.usual_runs >= SEEN_RUNS
            && run_s >= self.usual_s.max(SHORTEST_S) * factor
            && run_s > self.usual_s + self.gap_s;
        is_slow.then_some(Slowed { run_s, usual_s: self.usual_s })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The runs are a minute apart.
    fn after(runs_s: impl IntoIterator<Item = f64>) -> Option<f64> {
        let mut slowdown = Slowdown::default();
        for (minute, seconds) in (0..).zip(runs_s) {
            slowdown.add(seconds, DateTime::UNIX_EPOCH + TimeDelta::minutes(minute), false);
        }
        slowdown.slowed().map(|slowed| slowed.run_s)
    }

    #[test]
    fn the_example() {
        let quick_then_slow = |slow_runs| [0.3; 20].into_iter().chain(vec![6.0; slow_runs]);
        assert_eq!(after(quick_then_slow(2)), None);
        assert_eq!(after(quick_then_slow(3)), Some(6.0));
        assert_eq!(after(quick_then_slow(55)), Some(6.0));
        assert_eq!(after(quick_then_slow(120)), None);
    }

    #[test]
    fn a_type_that_was_always_slow_has_not_slowed_down() {
        assert_eq!(after([6.0; 30]), None);
    }

    #[test]
    fn the_runs_of_a_backlog_do_not_become_usual() {
        let mut slowdown = Slowdown::default();
        for _ in 0..20 {
            slowdown.add(0.5, DateTime::UNIX_EPOCH, false);
        }
        // Samples see a run of 3.6 s as anything from 2.6 s.
        for seconds in [[2.7; 40], [3.6; 40], [2.7; 40]].concat() {
            slowdown.add(seconds, DateTime::UNIX_EPOCH, true);
        }
        assert_eq!(slowdown.slowed(), Some(Slowed { run_s: 2.7, usual_s: 0.5 }));
    }

    #[test]
    fn a_difference_within_one_sample_is_no_slowdown() {
        let mut slowdown = Slowdown { gap_s: 5.0, ..Slowdown::default() };
        for seconds in [[1.0; 20], [4.0; 20]].concat() {
            slowdown.add(seconds, DateTime::UNIX_EPOCH, false);
            assert_eq!(slowdown.slowed(), None);
        }
    }
}

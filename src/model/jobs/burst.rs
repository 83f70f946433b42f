//! The short time in which most of many jobs were added.

use std::collections::BTreeMap;

use chrono::{DateTime, TimeDelta, Utc};
use serde::{Deserialize, Serialize};

/// A stretch of time belongs to a burst if it has this share of the jobs of the busiest one.
const BURST_SHARE: f64 = 0.1;
/// A burst stands out if its jobs came this many times as fast as all jobs since its start.
const DENSER: f64 = 2.0;
const LONGEST: TimeDelta = TimeDelta::minutes(10);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Burst {
    pub jobs: u64,
    pub since: DateTime<Utc>,
    pub before: DateTime<Utc>,
}

/// The ready jobs of one type that were added in a burst.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Flood {
    pub job_type: String,
    pub burst: Burst,
    /// Whether more jobs are ready than were read.
    pub is_cut: bool,
    /// Of the clock of whoever read it.
    pub utc_offset_s: i32,
}

impl Burst {
    /// The burst in which most of the jobs were added. `times` are sorted.
    pub(crate) fn among(times: &[DateTime<Utc>]) -> Option<Self> {
        times.first()?;
        let middle_half = times[times.len() * 3 / 4] - times[times.len() / 4];
        let stretch_s = (middle_half.num_seconds() / 4).max(1);
        let stretch_of = |at: &DateTime<Utc>| at.timestamp().div_euclid(stretch_s);
        let mut counts: BTreeMap<i64, usize> = BTreeMap::new();
        for at in times {
            *counts.entry(stretch_of(at)).or_default() += 1;
        }
        let (&busiest, &most) = counts.iter().max_by_key(|(_, jobs)| **jobs)?;
        let is_busy = |stretch: &i64| {
            counts.get(stretch).is_some_and(|jobs| *jobs as f64 >= most as f64 * BURST_SHARE)
        };
        let from = (i64::MIN..=busiest).rev().take_while(is_busy).last()?;
        let to = (busiest..).take_while(is_busy).last()?;
        let start = times.partition_point(|at| stretch_of(at) < from);
        let end = times.partition_point(|at| stretch_of(at) <= to);
        let jobs = end - start;
        if jobs * 2 <= times.len() {
            return None;
        }
        Some(Self {
            jobs: jobs as u64,
            since: times[start],
            before: times[end - 1] + TimeDelta::microseconds(1),
        })
    }

    /// Whether it's more than the steady flow that has left `all` jobs waiting.
    pub(crate) fn stands_out(self, all: u64, now: DateTime<Utc>) -> bool {
        let lasted = self.before - self.since;
        let age_s = (now - self.since).as_seconds_f64();
        lasted <= LONGEST && self.jobs as f64 * age_s >= DENSER * all as f64 * lasted.as_seconds_f64()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stands_out(seconds: impl Iterator<Item = i64>, all: u64, now_s: i64) -> bool {
        let at = |s| DateTime::UNIX_EPOCH + TimeDelta::seconds(s);
        Burst::among(&Vec::from_iter(seconds.map(at))).is_some_and(|it| it.stands_out(all, at(now_s)))
    }

    #[test]
    fn a_steady_overload_is_no_burst_even_if_only_its_first_jobs_were_read() {
        assert!(stands_out((0..5_000).map(|n| n / 100), 5_100, 300));
        assert!(!stands_out((0..5_000).map(|n| n / 100), 5_000, 51));
        assert!(!stands_out((0..5_000).map(|n| n / 100), 30_000, 300));
    }
}

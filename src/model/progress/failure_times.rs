//! When the failed jobs of a cause failed. It tells the jobs of a problem from older ones with the same error.
//!
//! A time for each job would be too much to send and to record. So the jobs are counted in spans of time, and a
//! span is about an eighth as long as it's old: a few seconds for those of the last minute, and three hours for
//! those of yesterday. A month then has about a hundred.

use std::collections::BTreeMap;

use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};

/// The failed jobs of one type and one cause, without those that were given up.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct FailureTimes {
    pub job_type: String,
    /// Those without a time, too.
    pub jobs: u64,
    /// The newest comes first.
    pub spans: Vec<TimeSpan>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TimeSpan {
    pub first: DateTime<Utc>,
    pub last: DateTime<Utc>,
    pub jobs: u64,
}

impl TimeSpan {
    /// A span lasts its age divided by this.
    pub(crate) const FINENESS: f64 = 8.0;

    /// Joins the spans that are about as old. The newest comes first.
    pub(crate) fn joined(all: impl IntoIterator<Item = Self>) -> Vec<Self> {
        let all = Vec::from_iter(all);
        let Some(newest) = all.iter().map(|span| span.last).max() else { return all };
        let mut by_age: BTreeMap<u32, Self> = BTreeMap::new();
        for span in all {
            let age_s = (newest - span.last).as_seconds_f64();
            let step = ((age_s + Self::FINENESS).ln() * Self::FINENESS) as u32;
            let joined = by_age.entry(step).or_insert(Self { jobs: 0, ..span });
            joined.first = joined.first.min(span.first);
            joined.last = joined.last.max(span.last);
            joined.jobs += span.jobs;
        }
        by_age.into_values().collect()
    }

    pub(crate) fn is_cut_by(self, at: DateTime<Utc>) -> bool {
        self.first < at && at <= self.last
    }

    /// The jobs that failed at this time or later. Within the span, they're taken to be spread evenly.
    pub(crate) fn jobs_since(self, at: DateTime<Utc>) -> u64 {
        if !self.is_cut_by(at) {
            return if at <= self.first { self.jobs } else { 0 };
        }
        let share = (self.last - at).as_seconds_f64() / (self.last - self.first).as_seconds_f64();
        1 + (self.jobs.saturating_sub(1) as f64 * share) as u64
    }
}

#[cfg(test)]
mod tests {
    use chrono::TimeDelta;

    use super::*;

    #[test]
    fn a_month_of_failures_has_few_spans_and_loses_no_job() {
        let at = |minute: i64| DateTime::UNIX_EPOCH + TimeDelta::minutes(minute);
        let each = (0..43_200).map(|minute| TimeSpan { first: at(minute), last: at(minute), jobs: 1 });
        let joined = TimeSpan::joined(each);
        assert!(joined.len() <= 100, "{}", joined.len());
        for (since, jobs) in [(0, 43_200), (43_190, 10), (43_200, 0)] {
            assert_eq!(joined.iter().map(|span| span.jobs_since(at(since))).sum::<u64>(), jobs);
        }
    }
}

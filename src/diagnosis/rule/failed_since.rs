//! Tells the jobs that have failed since a problem began from older ones.
//!
//! Example: 61 charges failed at 03:00, and 75 have failed since 06:41 with the same error. The problem that began at
//! 06:41 has 75 jobs, and 61 are older.
//!
//! If it's only known that the problem began at 06:41 *or earlier*, it goes back for as long as jobs failed nearly as
//! densely as they have since. Three quiet hours end that, and so does an everyday trickle of failures.

use chrono::{DateTime, TimeDelta, Utc};

use super::since::Since;
use crate::model::{Cause, TimeSpan};

/// A start is worked out from ages, which are measured a moment apart.
const SLACK: TimeDelta = TimeDelta::seconds(2);
/// Earlier failures belong to a problem if they came at this share of its rate.
const SAME_RATE: f64 = 0.2;

/// Jobs that have failed for good, and that nobody gave up.
#[derive(Clone, Debug, Default)]
pub(super) struct Deaths {
    pub jobs: u64,
    /// Those of them that have a time.
    spans: Vec<TimeSpan>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Split {
    pub own: u64,
    pub older: u64,
    pub is_estimate: bool,
}

impl Deaths {
    /// An empty name stands for all types.
    pub(super) fn of<'a>(causes: impl IntoIterator<Item = &'a Cause>, job_type: &str) -> Self {
        let mut found = Self::default();
        for cause in causes {
            for times in
                cause.times.iter().filter(|times| job_type.is_empty() || times.job_type == job_type)
            {
                found.jobs += times.jobs;
                found.spans.extend(&times.spans);
            }
        }
        found.spans.sort_by_key(|span| std::cmp::Reverse(span.last));
        found
    }

    pub(super) fn last(&self) -> Option<DateTime<Utc>> {
        self.spans.first().map(|span| span.last)
    }

    /// The time from which failed jobs belong to a problem. `None` if none of them has a time.
    pub(super) fn start(&self, since: Since, now: DateTime<Utc>) -> Option<DateTime<Utc>> {
        self.last()?;
        let start = since.at - SLACK;
        if !since.or_earlier {
            return Some(start);
        }
        let rate = self.split(Some(start)).own as f64 / (now - start).as_seconds_f64().max(1.0);
        Some(if rate > 0.0 { self.reach_back(start, rate * SAME_RATE) } else { start })
    }

    /// Goes back from `start` for as long as at least `rate` jobs failed in a second.
    pub(super) fn reach_back(&self, mut start: DateTime<Utc>, rate: f64) -> DateTime<Utc> {
        let mut passed_jobs = 0;
        for span in &self.spans {
            if span.first >= start {
                continue;
            }
            // Several causes may share a span of time.
            passed_jobs += span.jobs - span.jobs_since(start);
            let pause_s = (start - span.last).as_seconds_f64();
            if pause_s * rate > 2.0 {
                break;
            }
            if passed_jobs as f64 >= (start - span.first).as_seconds_f64() * rate {
                start = span.first;
                passed_jobs = 0;
            }
        }
        start
    }

    /// Whether some jobs have no time, and none that has one failed before `start`.
    pub(super) fn are_only_undated_before(&self, start: DateTime<Utc>) -> bool {
        let dated: u64 = self.spans.iter().map(|span| span.jobs).sum();
        dated < self.jobs && self.spans.iter().all(|span| span.first >= start)
    }

    /// Without a start, all jobs are the problem's own.
    pub(super) fn split(&self, start: Option<DateTime<Utc>>) -> Split {
        let Some(start) = start else { return Split { own: self.jobs, ..Split::default() } };
        let own: u64 = self.spans.iter().map(|span| span.jobs_since(start)).sum();
        let is_estimate = self.spans.iter().any(|span| span.is_cut_by(start));
        Split { own, older: self.jobs.saturating_sub(own), is_estimate }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::FailureTimes;

    const NOW: DateTime<Utc> = DateTime::UNIX_EPOCH;

    fn split(ages_s: impl IntoIterator<Item = i64>, began_s: i64, or_earlier: bool) -> (u64, u64) {
        let at = |age_s: i64| NOW - TimeDelta::seconds(age_s);
        let spans =
            TimeSpan::joined(ages_s.into_iter().map(|s| TimeSpan { first: at(s), last: at(s), jobs: 1 }));
        let jobs = spans.iter().map(|span| span.jobs).sum();
        let cause = Cause {
            times: vec![FailureTimes { job_type: String::new(), jobs, spans }],
            ..Cause::default()
        };
        let failed = Deaths::of([&cause], "");
        let found = failed.split(failed.start(Since { at: at(began_s), or_earlier }, NOW));
        (found.own, found.older)
    }

    #[test]
    fn jobs_from_before_the_problem_are_older() {
        let ages = || (0..75).map(|n| n * 4).chain((0..61).map(|n| 13_000 + n * 10));
        assert_eq!(split(ages(), 296, false), (75, 61));
        assert_eq!(split(ages(), 100, true), (75, 61));
    }

    #[test]
    fn a_trickle_of_failures_does_not_lead_a_problem_back() {
        let ages = (0..300).chain((1..=500).map(|n| 300 + n * 120));
        assert_eq!(split(ages, 100, true), (300, 500));
    }
}

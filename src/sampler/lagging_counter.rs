//! Brings the server's count of inserts up to date. It lags by 10 s or more, so jobs show up in the table before they're
//! counted. Counted late, they would look like jobs that came and were done at once.

use chrono::{DateTime, TimeDelta, Utc};

use super::rates::{DONE_WINDOW, JobCounts};
use crate::model::{Flow, Reading};

/// A session reports its statistics within this time. Jobs that it hasn't reported by then weren't inserted, but revived.
const LONGEST_LAG: TimeDelta = TimeDelta::seconds(60);

/// It usually does so within this time.
const USUAL_LAG: TimeDelta = TimeDelta::seconds(12);

#[derive(Default)]
pub(super) struct LaggingCounter {
    before: Option<Before>,
    /// The corrected count.
    total: i64,
    /// Jobs that `total` has, and the server's count doesn't yet.
    unreported: i64,
    last_ahead: DateTime<Utc>,
    /// The first sample, whose jobs may not have been reported either. It explains one lump.
    first: Option<JobCounts>,
    /// When it did.
    explained_at: Option<DateTime<Utc>>,
}

struct Before {
    inserts: i64,
    left: Option<i64>,
}

impl LaggingCounter {
    pub(super) fn correct(&mut self, counts: &mut JobCounts) {
        let Ok(Some(inserts)) = counts.arrived else { return };
        if let Some(before) = self.before.replace(Before { inserts, left: counts.left }) {
            if counts.at - self.last_ahead > LONGEST_LAG {
                self.unreported = 0;
            }
            // After a reset of the statistics, only the growth is known.
            let reported = (inserts - before.inserts).max(0);
            let growth = counts.left.zip(before.left).map_or(0, |(is, was)| (is - was).max(0));
            let arrived = growth.max(reported - self.unreported);
            if arrived > reported {
                self.last_ahead = counts.at;
            }
            self.unreported += arrived - reported;
            self.total += arrived - self.explain(arrived - growth, counts.at);
        } else {
            self.first = Some(counts.clone());
        }
        counts.arrived = Ok(Some(self.total));
    }

    /// How many of these inserts, whose jobs never showed up, may be from before the first sample.
    fn explain(&mut self, unseen: i64, now: DateTime<Utc>) -> i64 {
        let first = self.first.take_if(|first| unseen > 0 && now - first.at <= USUAL_LAG);
        let explained = first.and_then(|first| first.left).unwrap_or(0).min(unseen);
        if explained > 0 {
            self.explained_at = Some(now);
        }
        explained
    }

    /// Makes lower bounds of the rates that may lack real jobs for that reason.
    pub(super) fn doubt(&self, flow: &mut Flow, now: DateTime<Utc>) {
        if self.explained_at.is_none_or(|at| now - at > DONE_WINDOW) {
            return;
        }
        for rate in [&mut flow.arrived, &mut flow.done] {
            if let Some(value) = rate.current() {
                *rate = Reading::at_least(*value, now);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The corrected counts for samples of (second, inserts, unfinished jobs).
    fn corrected(samples: &[(i64, i64, i64)]) -> Vec<i64> {
        let mut counter = LaggingCounter::default();
        let mut totals = Vec::new();
        for (second, inserts, left) in samples {
            let at = DateTime::UNIX_EPOCH + TimeDelta::seconds(*second);
            let mut counts = JobCounts { at, arrived: Ok(Some(*inserts)), left: Some(*left) };
            counter.correct(&mut counts);
            totals.push(counts.arrived.unwrap().unwrap());
        }
        totals
    }

    #[test]
    fn jobs_count_when_they_show_up_and_not_again_when_they_are_reported() {
        assert_eq!(corrected(&[(0, 50, 0), (1, 51, 12), (11, 62, 12), (12, 65, 12)]), [0, 12, 12, 15]);
    }

    #[test]
    fn jobs_from_before_the_first_sample_dont_count_when_they_are_reported() {
        assert_eq!(corrected(&[(0, 0, 250), (1, 250, 250), (2, 253, 250)]), [0, 0, 3]);
    }

    #[test]
    fn revived_jobs_dont_hide_arrivals_for_ever() {
        assert_eq!(corrected(&[(0, 0, 0), (1, 0, 500), (70, 3, 0)]), [0, 500, 503]);
    }
}

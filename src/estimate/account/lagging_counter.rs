//! How many jobs have arrived, if only the server's count of inserts can be read?
//!
//! That count lags by 10 s or more, so jobs show up in the table before they're counted. Counted late, they would look like
//! jobs that came and were done at once.
//!
//! 1. A job counts as soon as the open jobs grow. It's then *unreported*.
//! 2. When the server's count rises, the unreported jobs are taken off first.
//! 3. The jobs of the very first sample may be unreported, too. So the first rise may be theirs, whatever its size, and so may
//!    small ones later. The rates are only lower bounds then.
//!
//! Example: the open jobs go from 0 to 12, while the count rises by 1. That's 12 arrivals. Ten seconds later the count rises by
//! 11, which is none. Then it rises by 3, which is three more.

use chrono::{DateTime, TimeDelta, Utc};

use super::job_counts::{DONE_WINDOW, JobCounts};

/// A session reports its statistics within this time. Jobs that it hasn't reported by then weren't inserted, but revived.
const LONGEST_LAG: TimeDelta = TimeDelta::seconds(60);

/// It usually does so within this time.
const USUAL_LAG: TimeDelta = TimeDelta::seconds(12);

/// Seconds by which the lag varies while a session is busy.
const LAG_VARIES_S: f64 = 2.0;

#[derive(Default)]
pub(super) struct LaggingCounter {
    before: Option<Before>,
    /// The corrected count.
    total: i64,
    /// Jobs that `total` has, and the server's count doesn't yet.
    unreported: i64,
    last_ahead: DateTime<Utc>,
    /// Jobs of the first sample that may not have been reported either.
    inherited: i64,
    /// Until this time, the first rise of the count may be their report. `None` once it has come.
    first_report_due: Option<DateTime<Utc>>,
    /// The later inserts that were put down to them.
    varied: i64,
    /// When inserts were last put down to them.
    explained_at: Option<DateTime<Utc>>,
}

struct Before {
    inserts: i64,
    counts: JobCounts,
}

impl LaggingCounter {
    pub(super) fn correct(&mut self, counts: &mut JobCounts) {
        let Ok(Some(inserts)) = counts.arrived else { return };
        if let Some(before) = self.before.replace(Before { inserts, counts: counts.clone() }) {
            if counts.at - self.last_ahead > LONGEST_LAG {
                self.unreported = 0;
            }
            // After a reset of the statistics, only the growth is known.
            let reported = (inserts - before.inserts).max(0);
            let growth = counts.growth_since(&before.counts).unwrap_or(0).max(0);
            let arrived = growth.max(reported - self.unreported);
            if arrived > reported {
                self.last_ahead = counts.at;
            }
            self.unreported += arrived - reported;
            let seconds = counts.seconds_since(&before.counts);
            let has_shrunk = counts.left() < before.counts.left();
            let variation =
                if has_shrunk { 0.0 } else { (growth as f64 / seconds).max(1.0) * LAG_VARIES_S };
            self.total += arrived - self.explain(arrived - growth, variation.ceil() as i64, counts.at);
            if before.counts.left().is_none() && counts.left().is_some() {
                self.inherit(counts);
            }
        } else {
            self.inherit(counts);
        }
        counts.arrived = Ok(Some(self.total));
    }

    /// Nobody has seen these jobs arrive: it's the first sample, or the first since the counts have failed.
    fn inherit(&mut self, counts: &JobCounts) {
        self.inherited = counts.left().unwrap_or(0);
        self.first_report_due = Some(counts.at + USUAL_LAG);
        self.varied = 0;
    }

    /// How many of these inserts, whose jobs never showed up, may be from before the first sample.
    fn explain(&mut self, unseen: i64, variation: i64, now: DateTime<Utc>) -> i64 {
        let mut explained = unseen.min(self.inherited);
        let is_first_report = self.first_report_due.take_if(|due| unseen > 0 && now <= *due).is_some();
        if !is_first_report {
            explained = explained.min(variation - self.varied).max(0);
            self.varied += explained;
        }
        self.inherited -= explained;
        // If the rest may be theirs, too, the rates are no lower bounds.
        if explained > 0 && (explained == unseen || self.inherited == 0) {
            self.explained_at = Some(now);
        }
        explained
    }

    /// Whether inserts were put down to the first sample's jobs lately. They may have been real arrivals.
    pub(super) fn may_lack_jobs(&self, now: DateTime<Utc>) -> bool {
        self.explained_at.is_some_and(|at| now - at <= DONE_WINDOW)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::estimate::account::job_counts::counts;

    /// The corrected counts for samples of (second, inserts, unfinished jobs).
    fn corrected(samples: &[(i64, i64, i64)]) -> Vec<i64> {
        let mut counter = LaggingCounter::default();
        let mut totals = Vec::new();
        for (second, inserts, left) in samples {
            let mut counts = counts(*second, *inserts, Some(*left));
            counter.correct(&mut counts);
            totals.push(counts.arrived.unwrap().unwrap());
        }
        totals
    }

    #[test]
    fn the_example() {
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

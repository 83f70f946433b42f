//! How many of the new ids never became a job?
//!
//! An insert that's rolled back uses an id and leaves no row, just as a job that's done and deleted.
//!
//! 1. The server counts all inserts and deletes, but only committed ones change its number of live rows. The difference
//!    was rolled back.
//! 2. Sessions report late, so only the share of the newest report counts. That share of the new ids is taken off.
//! 3. An insert that a `CHECK` or `NOT NULL` refuses isn't counted at all. So if ids keep getting used and transactions keep
//!    failing, but no row is reported, all new ids are taken off.
//!
//! Example: the server reports 40 inserts, 10 deletes and no more live rows. So 30 were rolled back, and of 20 new ids, 5 are
//! jobs.

use chrono::{DateTime, TimeDelta, Utc};

use crate::queue::RowChanges;

/// Without a further report, a share counts for this long.
const SHARE_LASTS: TimeDelta = TimeDelta::seconds(3);

/// An idle session reports within 10 s.
const REPORT_IS_DUE: TimeDelta = TimeDelta::seconds(15);

/// Fewer ids or failed transactions than this may be chance.
const FEWEST_REFUSED: i64 = 5;

/// The last moment at which the server had reported the rows of all ids.
#[derive(Clone, Copy)]
struct Reported {
    at: DateTime<Utc>,
    counter: i64,
    aborted: i64,
}

#[derive(Default)]
pub(in crate::estimate) struct Rollbacks {
    last_report: Option<RowChanges>,
    reported: Option<Reported>,
    share: f64,
    share_at: DateTime<Utc>,
    last_counter: Option<i64>,
    /// All that were taken off so far.
    taken_off: f64,
}

impl Rollbacks {
    /// `None` if the statistics weren't read in this pass.
    pub(in crate::estimate) fn add_report(&mut self, report: Option<RowChanges>, at: DateTime<Utc>) {
        let before = std::mem::replace(&mut self.last_report, report);
        let (Some(was), Some(is)) = (before, report) else {
            self.reported = None;
            return;
        };
        if self.are_all_refused(was, is, at) {
            self.share = 1.0;
            self.share_at = at;
            return;
        }
        let inserted = is.inserted - was.inserted;
        let rolled_back = inserted - (is.deleted - was.deleted) - (is.live - was.live);
        // More than all: the table was truncated.
        if inserted <= 0 || rolled_back > inserted {
            return;
        }
        if is.recounts == was.recounts {
            self.share = rolled_back.max(0) as f64 / inserted as f64;
        } else if at - self.share_at > SHARE_LASTS {
            return;
        }
        self.share_at = at;
    }

    fn are_all_refused(&mut self, was: RowChanges, is: RowChanges, at: DateTime<Utc>) -> bool {
        let Some(counter) = self.last_counter else { return false };
        let is_silent = is.is_counted && is.inserted == was.inserted && is.deleted == was.deleted;
        match self.reported {
            Some(then) if is_silent && counter > then.counter => {
                at - then.at >= REPORT_IS_DUE
                    && counter - then.counter >= FEWEST_REFUSED
                    && is.aborted - then.aborted >= FEWEST_REFUSED
            }
            _ => {
                self.reported = Some(Reported { at, counter, aborted: is.aborted });
                false
            }
        }
    }

    /// The counter of arrivals, without the inserts that were rolled back.
    pub(in crate::estimate) fn correct(&mut self, counter: i64, at: DateTime<Utc>) -> i64 {
        let new = counter - self.last_counter.replace(counter).unwrap_or(counter);
        if new > 0 && at - self.share_at <= SHARE_LASTS {
            self.taken_off += new as f64 * self.share;
        }
        counter - self.taken_off.round() as i64
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The jobs among 20 new ids, this many seconds after the report.
    fn jobs(report: RowChanges, seconds: i64) -> i64 {
        let at = DateTime::UNIX_EPOCH + TimeDelta::days(1);
        let mut rollbacks = Rollbacks::default();
        rollbacks.add_report(Some(RowChanges { live: 100, ..RowChanges::default() }), at);
        let before = rollbacks.correct(500, at);
        rollbacks.add_report(Some(report), at);
        rollbacks.correct(520, at + TimeDelta::seconds(seconds)) - before
    }

    const REPORT: RowChanges = RowChanges {
        is_counted: true,
        inserted: 40,
        deleted: 10,
        live: 100,
        recounts: 0,
        aborted: 0,
        since_vacuum: None,
    };

    #[test]
    fn the_example() {
        assert_eq!(jobs(REPORT, 0), 5);
    }

    #[test]
    fn nothing_is_taken_off_without_fresh_evidence() {
        assert_eq!(jobs(REPORT, 4), 20, "an old report");
        assert_eq!(jobs(RowChanges { live: 130, ..REPORT }, 0), 20, "all were committed");
        assert_eq!(jobs(RowChanges { recounts: 1, ..REPORT }, 0), 20, "a vacuum");
        assert_eq!(jobs(RowChanges { live: 0, ..REPORT }, 0), 20, "a truncate");
    }

    /// After an idle minute, an id is used each second, and no row is reported. Whether the last one counts as a job.
    fn is_a_job(report: RowChanges, aborted_per_s: i64, seconds: i64) -> bool {
        let mut rollbacks = Rollbacks::default();
        let (mut before, mut last) = (0, 0);
        for second in 0..=60 + seconds {
            let at = DateTime::UNIX_EPOCH + TimeDelta::seconds(second);
            rollbacks.add_report(Some(RowChanges { aborted: second * aborted_per_s, ..report }), at);
            before = last;
            last = rollbacks.correct(second.max(60), at);
        }
        last > before
    }

    #[test]
    fn ids_without_rows_are_no_jobs_while_transactions_fail() {
        assert!(!is_a_job(REPORT, 1, 20));
        assert!(is_a_job(REPORT, 1, 10), "the report may still come");
        assert!(is_a_job(REPORT, 0, 20), "a procedure reports only when it ends");
        assert!(is_a_job(RowChanges::default(), 1, 20), "a view");
        assert!(
            !is_a_job(RowChanges { is_counted: true, ..RowChanges::default() }, 1, 20),
            "no insert has ever worked"
        );
    }
}

//! How fast jobs finish in a table that isn't counted exactly. It never compares two estimates of the backlog.
//!
//! Where done jobs stay, the sweep sees them appear. Where they are deleted, the server counts that. Its counters lag
//! by up to 10 s and come in lumps, so they're used only over a long time.

use std::collections::VecDeque;

use chrono::{DateTime, TimeDelta, Utc};

use crate::model::{Reading, Trouble};

const WINDOW: TimeDelta = TimeDelta::seconds(30);
/// After this time, the server's counters have everything.
const COUNTER_LAG: TimeDelta = TimeDelta::seconds(11);

/// Running totals at one moment.
#[derive(Clone, Copy, Debug)]
pub(super) struct Totals {
    pub at: DateTime<Utc>,
    /// Done jobs that the sweep has seen appear.
    pub seen: u64,
    /// Rows that were deleted. `None` if that says nothing about this queue's finished jobs.
    pub deleted: Option<i64>,
    /// Rows that were updated or deleted.
    pub changed: Option<i64>,
    /// Failed jobs in a table of their own. They were deleted from the job table, too.
    pub moved_out: Option<u64>,
}

#[derive(Debug, Default)]
pub(super) struct Finished {
    /// Oldest first.
    totals: VecDeque<Totals>,
    began: Option<DateTime<Utc>>,
    /// When an action ended. The rows that it moved to another table are no finished jobs.
    acted_at: Option<DateTime<Utc>>,
    pub last_finish: Option<DateTime<Utc>>,
    pub last_change: Option<DateTime<Utc>>,
}

impl Finished {
    pub(super) fn after_action(at: DateTime<Utc>) -> Self {
        Self { acted_at: Some(at), ..Self::default() }
    }

    /// Jobs per second. `swept_since` says since when the sweep has read every page.
    pub(super) fn update(&mut self, now: Totals, swept_since: Option<DateTime<Utc>>) -> Reading<f64> {
        if now.deleted.is_some() && self.acted_at.is_some_and(|at| now.at - at <= COUNTER_LAG) {
            self.totals.clear();
        }
        let last = self.totals.back().copied().unwrap_or(now);
        if now.seen < last.seen || now.changed < last.changed || now.at < last.at {
            *self = Self::default();
        }
        let began = *self.began.get_or_insert(now.at);
        self.totals.push_back(now);
        while self.totals.get(1).is_some_and(|second| now.at - second.at >= WINDOW) {
            self.totals.pop_front();
        }
        let first = self.totals.front().copied().unwrap_or(now);
        let span = now.at - first.at;
        if now.changed > last.changed && last.changed.is_some() {
            self.last_change = Some(now.at);
        }
        if now.changed.is_some() && now.at - self.last_change.unwrap_or(first.at) >= COUNTER_LAG {
            return Reading::estimate(0.0, now.at);
        }
        let unknown = |why: &str| Reading::unknown(Trouble::Skipped(why.to_owned()));
        if let Some((deleted, before)) = now.deleted.zip(first.deleted) {
            if span < COUNTER_LAG {
                return unknown("needs a few more seconds in a table of this size");
            }
            if now.deleted > last.deleted {
                self.last_finish = Some(now.at);
            }
            let failed = now.moved_out.zip(first.moved_out).map_or(0, |(is, was)| is.saturating_sub(was));
            let done = (deleted - before - failed.cast_signed()).max(0);
            return Reading::estimate(done as f64 / span.as_seconds_f64(), now.at);
        }
        if now.seen > last.seen {
            self.last_finish = Some(now.at);
        }
        if span <= TimeDelta::zero() {
            return unknown("needs a second sample");
        }
        let rate = (now.seen - first.seen) as f64 / span.as_seconds_f64();
        // The sweep sees a job up to one round late. That doesn't matter if rounds are short, or once it has seen
        // the jobs of a whole window.
        let round = swept_since.map(|since| now.at - since);
        let has_caught_up = |round: TimeDelta| round <= WINDOW && now.at - began >= round + WINDOW;
        if round.is_some_and(|round| round * 3 <= span || has_caught_up(round)) {
            Reading::estimate(rate, now.at)
        } else if rate > 0.0 {
            Reading::at_least(rate, now.at)
        } else {
            unknown("no job was seen to finish, but not every page was read")
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::Quality;

    fn totals(second: i64, seen: u64, deleted: Option<i64>, changed: i64) -> Totals {
        let at = DateTime::UNIX_EPOCH + TimeDelta::seconds(second);
        Totals { at, seen, deleted, changed: Some(changed), moved_out: None }
    }

    #[test]
    fn deletions_give_a_rate_only_over_a_long_time_and_none_after_they_stop() {
        let mut finished = Finished::default();
        let mut rates = Vec::new();
        for second in 0..=60 {
            // 50 a second until second 40, reported every 10 s
            let deleted = second.min(40) / 10 * 500;
            rates.push(finished.update(totals(second, 0, Some(deleted), deleted), None).current().copied());
        }
        assert_eq!(rates[10], None);
        assert_eq!(rates[40], Some(50.0));
        assert_eq!(rates[51], Some(0.0));
    }

    #[test]
    fn rows_that_an_action_deleted_are_no_finished_jobs_although_they_are_counted_late() {
        let mut finished = Finished::after_action(DateTime::UNIX_EPOCH);
        let mut rates = Vec::new();
        for second in 0..=30 {
            let deleted = second + if second >= 10 { 5_000 } else { 0 };
            rates.extend(
                finished.update(totals(second, 0, Some(deleted), deleted), None).current().copied(),
            );
        }
        assert_eq!(rates, [1.0; 9]);
    }

    #[test]
    fn a_sweep_that_has_not_come_round_gives_a_lower_bound_and_never_zero() {
        let mut finished = Finished::default();
        finished.update(totals(0, 0, None, 0), None);
        assert_eq!(finished.update(totals(1, 0, None, 10), None).value(), None);
        let rate = finished.update(totals(2, 8, None, 20), None);
        assert_eq!((rate.current(), rate.quality()), (Some(&4.0), Quality::AtLeast));
    }
}

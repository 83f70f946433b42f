//! How many ids are missing only because their transaction is still open?
//!
//! An insert takes its id at once, and its row shows after the commit. In between, it looks like a job that's done and deleted.
//!
//! 1. A transaction that has taken an id holds a lock on the sequence until it ends.
//! 2. A pass is *settled* once the transactions that held that lock in it have ended. The rate goes up to the newest such pass.
//! 3. Finished jobs don't come back. So a pass lacked no more finished jobs than any later one.
//! 4. The locks are read just before the ids, and a transaction may begin in between. So a pass in which unusually many new ids are
//!    missing counts the transactions of the next pass as its own.
//! 5. While one transaction has held the lock for over two passes, there's no rate.
//!
//! Example: 10, 11 and 2,012 ids are missing in three passes, and a transaction is open in the third. So one job a second gets done.

use std::collections::{HashMap, VecDeque};

use chrono::{DateTime, Utc};

use super::job_counts::{DONE_WINDOW, JobCounts};
use crate::model::{Reading, Trouble, Turnover};

const LONGEST_PASSES: u32 = 2;
/// A rate needs two settled passes, and the transactions of the newer ones may be open.
const FEWEST_KEPT: usize = LONGEST_PASSES as usize + 2;
/// Missing new ids are unusual if they're this many times the jobs that get done in a pass.
const UNUSUAL_TIMES: f64 = 2.0;
/// If passes are further apart, a rate that waits for the next one is outdated. That's only worth it for this many more ids.
const SHORT_PASS_S: f64 = 3.0;
const MANY_IDS: f64 = 50.0;

#[derive(Default)]
pub(super) struct OpenInserts {
    /// Oldest first.
    passes: VecDeque<Pass>,
    /// For how many passes each open transaction has held the lock.
    held_for: HashMap<String, u32>,
    last_open_at: Option<DateTime<Utc>>,
    last_rate: Option<f64>,
}

struct Pass {
    at: DateTime<Utc>,
    missing_ids: i64,
    inserters: Vec<String>,
    /// Whether only the next pass can show its transactions.
    awaits_next: bool,
}

impl OpenInserts {
    pub(super) fn clear(&mut self) {
        self.passes.clear();
    }

    /// `by_all_ids` is the rate if each missing id is a finished job. `None` if no transaction puts that in doubt.
    pub(super) fn add(
        &mut self,
        now: &JobCounts,
        by_all_ids: &Reading<f64>,
        turnover: Option<Turnover>,
    ) -> Option<Reading<f64>> {
        self.add_pass(now, self.is_unusual(now, turnover) == Some(true));
        // The other rate reaches back one pass beyond its window.
        let window_began =
            self.passes.iter().rfind(|pass| now.at - pass.at >= DONE_WINDOW).map(|pass| pass.at);
        if self.last_open_at.is_none() || self.last_open_at < window_began {
            self.last_rate = by_all_ids.current().copied().or(self.last_rate);
            return None;
        }
        let Some(rate) = self.settled_rate(by_all_ids) else {
            let why = "a transaction that adds jobs is still open";
            return Some(Reading::unknown(Trouble::NotApplicable(why.to_owned())));
        };
        self.last_rate = Some(rate);
        Some(Reading::estimate(rate, now.at))
    }

    /// Whether the new ids may explain that far more are missing than the last rate does.
    fn is_unusual(&self, now: &JobCounts, turnover: Option<Turnover>) -> Option<bool> {
        let rate = self.last_rate?;
        let turnover = turnover?;
        let lowest = self.passes.iter().min_by_key(|pass| pass.missing_ids)?;
        let expected = rate * (now.at - lowest.at).as_seconds_f64();
        let unexpected = (now.missing_ids()? - lowest.missing_ids) as f64 - expected;
        let mut usual = rate * turnover.seconds * UNUSUAL_TIMES;
        if turnover.seconds > SHORT_PASS_S {
            usual += MANY_IDS;
        }
        Some(unexpected.min(turnover.inserted as f64) > usual)
    }

    fn add_pass(&mut self, now: &JobCounts, is_unusual: bool) {
        if let Some(last) = self.passes.back_mut()
            && last.awaits_next
        {
            last.inserters.extend_from_slice(&now.inserters);
            last.awaits_next = false;
        }
        // The commit may have come between the counts and the read of the locks.
        let was_long = self.is_any_long();
        let passes = |name: &String| self.held_for.get(name).map_or(1, |passes| passes + 1);
        self.held_for = now.inserters.iter().map(|name| (name.clone(), passes(name))).collect();
        if was_long || is_unusual || !now.inserters.is_empty() {
            self.last_open_at = Some(now.at);
        }
        if !was_long
            && !self.is_any_long()
            && let Some(missing_ids) = now.missing_ids()
        {
            let inserters = now.inserters.clone();
            self.passes.push_back(Pass { at: now.at, missing_ids, inserters, awaits_next: is_unusual });
        } else {
            self.passes.clear();
        }
        while self.passes.len() > FEWEST_KEPT && now.at - self.passes[1].at >= DONE_WINDOW {
            self.passes.pop_front();
        }
    }

    fn is_any_long(&self) -> bool {
        self.held_for.values().any(|passes| *passes > LONGEST_PASSES)
    }

    fn settled_rate(&self, by_all_ids: &Reading<f64>) -> Option<f64> {
        let is_settled = |pass: &Pass| {
            !pass.awaits_next && pass.inserters.iter().all(|name| !self.held_for.contains_key(name))
        };
        let last = self.passes.iter().rposition(is_settled).filter(|last| *last > 0)?;
        let finished_by = |place: usize| self.passes.range(place..).map(|pass| pass.missing_ids).min();
        let (first, seconds) =
            (&self.passes[0], (self.passes[last].at - self.passes[0].at).as_seconds_f64());
        let rate = (finished_by(last)? - finished_by(0)?) as f64 / seconds.max(0.001);
        if finished_by(0)? < first.missing_ids && rate == 0.0 && last <= LONGEST_PASSES as usize {
            // The first pass lacked ids that have shown up since. That hides the jobs that were done meanwhile.
            return None;
        }
        // The other rate is newer. It's only too high if no ids have shown up within its window.
        let is_other_sound = self.passes.back()?.at - first.at >= DONE_WINDOW
            && self.passes.iter().is_sorted_by_key(|pass| pass.missing_ids);
        Some(by_all_ids.current().filter(|_| is_other_sound).map_or(rate, |all| all.min(rate)))
    }
}

#[cfg(test)]
mod tests {
    use super::super::Balance;
    use super::super::job_counts::counts;

    /// Each second, one job arrives and `done` leave. `open` has the transactions of a second, each with the ids that it has taken.
    fn rates(done: i64, open: impl Fn(i64) -> Vec<(String, i64)>) -> Vec<Option<f64>> {
        rates_if_unseen(None, done, open)
    }

    /// In the second `unseen`, the locks are read just before those transactions begin.
    fn rates_if_unseen(
        unseen: Option<i64>,
        done: i64,
        open: impl Fn(i64) -> Vec<(String, i64)>,
    ) -> Vec<Option<f64>> {
        let mut balance = Balance::default();
        let (mut rates, mut before, mut committed) = (Vec::new(), Vec::new(), 0);
        for second in 0..40 {
            let now = open(second);
            for (name, ids) in std::mem::replace(&mut before, now.clone()) {
                committed += if now.iter().any(|(other, _)| *other == name) { 0 } else { ids };
            }
            let taken: i64 = now.iter().map(|(_, ids)| ids).sum();
            let mut pass = counts(
                second,
                500 + second + committed + taken,
                Some(500 + second * (1 - done) + committed),
            );
            if unseen != Some(second) {
                pass.inserters = now.into_iter().map(|(name, _)| name).collect();
            }
            let sources = balance.add(pass, false).done;
            rates.push(sources.settled_ids.unwrap_or(sources.ids).current().copied());
        }
        rates
    }

    fn import(second: i64, seconds: i64) -> Vec<(String, i64)> {
        Vec::from_iter((10..10 + seconds).contains(&second).then(|| ("import".to_owned(), 2_000)))
    }

    fn producer(second: i64) -> Vec<(String, i64)> {
        vec![(format!("producer {second}"), 1 + second % 2)]
    }

    #[test]
    fn an_import_of_any_length_is_neither_done_nor_a_standstill() {
        for (seconds, has_producer) in [1, 2, 3, 4, 20].into_iter().flat_map(|it| [(it, false), (it, true)])
        {
            let all = rates(4, |at| {
                [import(at, seconds), if has_producer { producer(at) } else { Vec::new() }].concat()
            });
            assert!(all.iter().flatten().all(|rate| (1.0..=6.0).contains(rate)), "{seconds} s: {all:?}");
            assert!(all[11].is_some() && all[39].is_some(), "{seconds} s: {all:?}");
            assert_eq!(all[20].is_none(), seconds == 20, "{seconds} s: {all:?}");
        }
    }

    #[test]
    fn an_import_that_begins_just_after_the_locks_were_read_is_not_done() {
        for seconds in [1, 2, 3, 4, 20] {
            let all = rates_if_unseen(Some(10), 4, |at| import(at, seconds));
            assert!(all.iter().flatten().all(|rate| (1.0..=6.0).contains(rate)), "{seconds} s: {all:?}");
            assert!(all[10].is_some() && all[39].is_some(), "{seconds} s: {all:?}");
        }
    }

    #[test]
    fn an_insert_that_begins_just_after_the_locks_were_read_ends_no_standstill() {
        let open = |at| if matches!(at, 9 | 11) { producer(at) } else { Vec::new() };
        let all = rates_if_unseen(Some(11), 0, open);
        assert!(all[1..].iter().all(|rate| *rate == Some(0.0)), "{all:?}");
    }

    #[test]
    fn a_burst_that_is_done_at_once_counts_one_pass_later() {
        let mut balance = Balance::default();
        for second in 0..=11 {
            let burst = if second < 10 { 0 } else { 2_000 };
            let sources = balance.add(counts(second, second + burst, Some(0)), false).done;
            let rate = sources.settled_ids.unwrap_or(sources.ids);
            assert_eq!(rate.current() > Some(&300.0), second == 11, "second {second}: {rate:?}");
        }
    }

    #[test]
    fn constant_short_transactions_hide_neither_work_nor_its_end() {
        assert!(
            rates(4, producer)[2..].iter().all(|rate| rate.is_some_and(|rate| (3.0..=5.0).contains(&rate)))
        );
        assert!(rates(0, producer)[5..].iter().all(|rate| *rate == Some(0.0)), "{:?}", rates(0, producer));
    }
}

//! How many ids are missing only because their transaction is still open?
//!
//! An insert takes its id at once, and its row shows after the commit. In between, it looks like a job that's done and deleted.
//!
//! 1. A transaction that has taken an id holds a lock on the sequence until it ends.
//! 2. A pass is *settled* once the transactions that held that lock in it have ended. The rate goes up to the newest such pass.
//! 3. Finished jobs don't come back. So a pass lacked no more finished jobs than any later one.
//! 4. While one transaction has held the lock for over two passes, there's no rate.
//!
//! Example: 10, 11 and 2,012 ids are missing in three passes, and a transaction is open in the third. So one job a second gets done.

use std::collections::{HashMap, VecDeque};

use chrono::{DateTime, Utc};

use super::job_counts::{DONE_WINDOW, JobCounts};
use crate::model::{Reading, Trouble};

const LONGEST_PASSES: u32 = 2;
/// A rate needs two settled passes, and the transactions of the newer ones may be open.
const FEWEST_KEPT: usize = LONGEST_PASSES as usize + 2;

#[derive(Default)]
pub(super) struct OpenInserts {
    /// Oldest first.
    passes: VecDeque<Pass>,
    /// For how many passes each open transaction has held the lock.
    held_for: HashMap<String, u32>,
    last_open_at: Option<DateTime<Utc>>,
}

struct Pass {
    at: DateTime<Utc>,
    missing_ids: i64,
    inserters: Vec<String>,
}

impl OpenInserts {
    pub(super) fn clear(&mut self) {
        self.passes.clear();
    }

    /// `by_all_ids` is the rate if each missing id is a finished job. `None` if no transaction puts that in doubt.
    pub(super) fn add(&mut self, now: &JobCounts, by_all_ids: &Reading<f64>) -> Option<Reading<f64>> {
        // The commit may have come between the counts and the read of the locks.
        let was_long = self.is_any_long();
        let passes = |name: &String| self.held_for.get(name).map_or(1, |passes| passes + 1);
        self.held_for = now.inserters.iter().map(|name| (name.clone(), passes(name))).collect();
        if was_long || !now.inserters.is_empty() {
            self.last_open_at = Some(now.at);
        }
        match now.missing_ids().filter(|_| !was_long && !self.is_any_long()) {
            Some(missing_ids) => {
                self.passes.push_back(Pass { at: now.at, missing_ids, inserters: now.inserters.clone() })
            }
            None => self.passes.clear(),
        }
        while self.passes.len() > FEWEST_KEPT && now.at - self.passes[1].at >= DONE_WINDOW {
            self.passes.pop_front();
        }
        // The other rate reaches back one pass beyond its window.
        let window_began =
            self.passes.iter().rfind(|pass| now.at - pass.at >= DONE_WINDOW).map(|pass| pass.at);
        self.last_open_at.filter(|at| Some(*at) >= window_began)?;
        Some(match self.settled_rate(by_all_ids) {
            Some(rate) => Reading::estimate(rate, now.at),
            None => Reading::unknown(Trouble::NotApplicable(
                "a transaction that adds jobs is still open".to_owned(),
            )),
        })
    }

    fn is_any_long(&self) -> bool {
        self.held_for.values().any(|passes| *passes > LONGEST_PASSES)
    }

    fn settled_rate(&self, by_all_ids: &Reading<f64>) -> Option<f64> {
        let is_settled = |pass: &Pass| pass.inserters.iter().all(|name| !self.held_for.contains_key(name));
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
            pass.inserters = now.into_iter().map(|(name, _)| name).collect();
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
    fn constant_short_transactions_hide_neither_work_nor_its_end() {
        assert!(
            rates(4, producer)[2..].iter().all(|rate| rate.is_some_and(|rate| (3.0..=5.0).contains(&rate)))
        );
        assert!(rates(0, producer)[5..].iter().all(|rate| *rate == Some(0.0)), "{:?}", rates(0, producer));
    }
}

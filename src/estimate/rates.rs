//! How many jobs a second do pgwake's own workers finish?
//!
//! Each reports its counters with its heartbeat, at its own time.
//!
//! 1. A worker's rate is the difference of its last two reports. It holds until the next one.
//! 2. The rates of the living workers are added up. A counter that goes backwards is a new process, which has no rate yet.
//!
//! Example: a worker reports 100 done jobs, and 5 s later 150. That's 10 a second, also 2 s after that.

use std::collections::{BTreeMap, VecDeque};

use chrono::{DateTime, TimeDelta, Utc};

use crate::model::{Counters, WorkerRow};

/// The workers' counters are summed over this period.
const WINDOW: TimeDelta = TimeDelta::seconds(60);

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct WorkerRates {
    pub done: Option<f64>,
    pub failed: Option<f64>,
    /// A worker has finished a job after this time.
    pub worked_after: Option<DateTime<Utc>>,
    /// Changes of all counters within [`WINDOW`].
    pub window: Counters,
}

#[derive(Debug, Default)]
pub(super) struct WorkerHistory {
    seen: BTreeMap<String, VecDeque<(DateTime<Utc>, Counters)>>,
    /// For each worker, when its claim count last changed, and that count.
    claims: BTreeMap<String, (DateTime<Utc>, i64)>,
}

impl WorkerHistory {
    pub(super) fn has_any(&self) -> bool {
        !self.seen.is_empty()
    }

    /// Seconds since a worker has last tried to claim, as far as its reports show.
    pub(super) fn idle_s(&self, worker: &str) -> Option<f64> {
        let (last, _) = self.seen.get(worker)?.back()?;
        let (since, _) = self.claims.get(worker)?;
        Some((*last - *since).as_seconds_f64())
    }

    /// Adds the counters of a pass, and returns the rates of all living workers.
    pub(super) fn update(&mut self, rows: &[WorkerRow], now: DateTime<Utc>) -> WorkerRates {
        self.seen.retain(|name, _| rows.iter().any(|r| r.name == *name));
        self.claims.retain(|name, _| rows.iter().any(|r| r.name == *name));
        let mut out = WorkerRates::default();
        for row in rows.iter().filter(|r| r.is_alive(now)) {
            let claims = row.counters.claims();
            let since = if claims == 0 { row.started_at } else { row.seen_at };
            let known = self.claims.entry(row.name.clone()).or_insert((since, claims));
            if known.1 != claims {
                *known = (since, claims);
            }
            let seen = self.seen.entry(row.name.clone()).or_default();
            if seen.is_empty() && now - row.started_at < WINDOW {
                // The worker started within the window, with all counters at zero.
                seen.push_back((row.started_at, Counters::default()));
            }
            match seen.back() {
                Some((at, _)) if *at == row.seen_at => {}
                Some((_, last)) if row.counters.since(last).is_none() => {
                    // a counter went backwards, so this is another process with the same name
                    seen.clear();
                    seen.push_back((row.seen_at, row.counters));
                }
                _ => seen.push_back((row.seen_at, row.counters)),
            }
            while seen.len() > 2 && now - seen[0].0 > WINDOW {
                seen.pop_front();
            }
            let (Some(first), Some(last)) = (seen.front(), seen.back()) else { continue };
            if let Some(d) = last.1.since(&first.1) {
                out.window = out.window.plus(&d);
            }
            let Some(before) = seen.len().checked_sub(2).and_then(|i| seen.get(i)) else { continue };
            let seconds = (last.0 - before.0).as_seconds_f64();
            if let Some(d) = last.1.since(&before.1).filter(|_| seconds > 0.0) {
                if d.jobs_done > 0 {
                    out.worked_after = out.worked_after.max(Some(before.0));
                }
                out.done = Some(out.done.unwrap_or(0.0) + d.jobs_done as f64 / seconds);
                out.failed = Some(out.failed.unwrap_or(0.0) + d.jobs_failed as f64 / seconds);
            }
        }
        out
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(second: i64) -> DateTime<Utc> {
        DateTime::from_timestamp(1_000_000 + second, 0).unwrap()
    }

    fn worker(name: &str, started: i64, seen: i64, done: i64) -> WorkerRow {
        WorkerRow {
            name: name.into(),
            started_at: at(started),
            seen_at: at(seen),
            counters: Counters { jobs_done: done, claims_got: done, ..Counters::default() },
            ..WorkerRow::default()
        }
    }

    #[test]
    fn the_example() {
        let mut w = WorkerHistory::default();
        w.update(&[worker("a", -100, 0, 100)], at(0));
        let r = w.update(&[worker("a", -100, 5, 150)], at(5));
        assert_eq!(r.done, Some(10.0));
        let r = w.update(&[worker("a", -100, 5, 150)], at(7));
        assert_eq!(r.done, Some(10.0));
        assert_eq!(r.window.jobs_done, 50);
    }

    #[test]
    fn a_dead_worker_and_a_restarted_one_add_no_false_rate() {
        let mut w = WorkerHistory::default();
        w.update(&[worker("a", -100, 0, 100)], at(0));
        assert_eq!(w.update(&[worker("a", -100, 0, 100)], at(30)).done, None, "dead");
        assert_eq!(w.update(&[worker("a", 28, 30, 5)], at(30)).done, None, "restarted");
    }

    #[test]
    fn a_worker_without_new_claims_is_idle_for_however_long_that_lasts() {
        let mut w = WorkerHistory::default();
        for second in (0..=300).step_by(5) {
            w.update(&[worker("a", -100, second, 100)], at(second));
        }
        assert_eq!(w.idle_s("a"), Some(300.0));
        w.update(&[worker("a", -100, 305, 101)], at(305));
        assert_eq!(w.idle_s("a"), Some(0.0));
    }

    #[test]
    fn a_young_worker_counts_from_its_start() {
        let mut w = WorkerHistory::default();
        let r = w.update(&[worker("a", 0, 5, 20)], at(5));
        assert_eq!(r.done, Some(4.0));
        assert_eq!(r.window.jobs_done, 20);
    }
}

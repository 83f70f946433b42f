//! Calculates jobs per second from the difference between two passes.
//!
//! New jobs are counted by the id sequence. Finished jobs = new jobs + the drop in remaining jobs, which needs exact
//! counts. The workers' counters give a second figure. Rates are estimates, because a rolled-back insert also uses an id.

use std::collections::{BTreeMap, VecDeque};

use chrono::{DateTime, TimeDelta, Utc};

use crate::model::{Counters, Flow, Reading, Trouble, WorkerRow};

/// The workers' counters are summed over this period.
const WINDOW: TimeDelta = TimeDelta::seconds(60);

/// The rate of finished jobs is averaged over this period, because the counts aren't all read at the same instant.
pub(super) const DONE_WINDOW: TimeDelta = TimeDelta::seconds(5);

#[derive(Clone, Debug, PartialEq)]
pub(super) struct JobCounts {
    pub at: DateTime<Utc>,
    pub arrived: Result<Option<i64>, Trouble>,
    /// Sum of the jobs in all states but done, if all counts are exact.
    pub left: Option<i64>,
}

/// Calculates new, finished and failed jobs per second. `earlier` has the counts within [`DONE_WINDOW`], oldest first.
pub(super) fn calculate_flow(earlier: &[JobCounts], now: &JobCounts, reported: &WorkerRates) -> Flow {
    let last = earlier.last();
    let first = || Trouble::NotApplicable("needs a second sample".to_owned());
    let arrived_since = |then: Option<&JobCounts>| match (&now.arrived, then.map(|then| &then.arrived)) {
        (Err(t), _) => Err(t.clone()),
        (Ok(_), None | Some(Err(_))) => Err(first()),
        (Ok(now), Some(Ok(then))) => Ok(now.unwrap_or(0) - then.unwrap_or(0)),
    };
    let arrived = arrived_since(last);
    let seconds = last.map(|l| (now.at - l.at).as_seconds_f64()).filter(|s| *s > 0.0);
    let per_second = |n: i64| match seconds {
        Some(s) if n >= 0 => Reading::estimate(n as f64 / s, now.at),
        Some(_) => Reading::unknown(Trouble::NotApplicable("counter reset".to_owned())),
        None => Reading::unknown(first()),
    };
    let balance = earlier.iter().find(|then| then.left.is_some()).and_then(|then| {
        let came = arrived_since(Some(then)).ok().filter(|came| *came >= 0)?;
        let seconds = Some((now.at - then.at).as_seconds_f64()).filter(|s| *s > 0.0)?;
        let finished = came + then.left? - now.left?;
        // An uncommitted insert has used its ids but isn't counted yet, so it looks like finished jobs. In a growing
        // queue where nothing had finished, the next pass has to confirm them.
        let was_stalled = last
            .filter(|last| last.at > then.at)
            .and_then(|last| Some(came - arrived.as_ref().ok()? <= last.left? - then.left?));
        let is_unconfirmed = was_stalled == Some(true) && now.left > then.left;
        Some(if is_unconfirmed { 0.0 } else { finished.max(0) as f64 / seconds })
    });
    // Use the lower rate: a rolled-back insert looks like a finished job, and worker reports lag by a few seconds.
    let done = match (balance, reported.done) {
        (Some(counted), Some(reported)) => Reading::estimate(counted.min(reported), now.at),
        (Some(rate), None) | (None, Some(rate)) => Reading::estimate(rate, now.at),
        _ if last.is_none() => Reading::unknown(first()),
        // Reading the jobs needs no right on their sequence.
        _ if arrived == Err(Trouble::NoPrivilege) => {
            Reading::unknown(Trouble::NotApplicable("no privilege to read the id sequence".to_owned()))
        }
        _ => Reading::unknown(arrived.as_ref().err().cloned().unwrap_or_else(|| {
            Trouble::NotApplicable("not all counts are exact, and no worker is reporting".to_owned())
        })),
    };
    Flow {
        arrived: arrived.map_or_else(Reading::unknown, per_second),
        done,
        failed: match reported.failed {
            Some(rate) => Reading::estimate(rate, now.at),
            None => Reading::unknown(Trouble::NotApplicable("no worker is reporting".to_owned())),
        },
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct WorkerRates {
    pub done: Option<f64>,
    pub failed: Option<f64>,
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

    fn counts(second: i64, arrived: i64, left: Option<i64>) -> JobCounts {
        JobCounts { at: at(second), arrived: Ok(Some(arrived)), left }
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
    fn done_is_arrivals_plus_the_drop_in_backlog() {
        let f =
            calculate_flow(&[counts(0, 100, Some(50))], &counts(2, 140, Some(30)), &WorkerRates::default());
        assert_eq!(f.arrived.current(), Some(&20.0));
        assert_eq!(f.done.current(), Some(&30.0));
    }

    #[test]
    fn rolled_back_inserts_are_not_done_if_workers_report() {
        let idle = WorkerRates { done: Some(0.0), ..WorkerRates::default() };
        let f = calculate_flow(&[counts(0, 100, Some(0))], &counts(2, 300, Some(0)), &idle);
        assert_eq!(f.done.current(), Some(&0.0));
    }

    #[test]
    fn the_first_pass_has_no_rate_and_does_not_say_zero() {
        let f = calculate_flow(&[], &counts(0, 100, Some(50)), &WorkerRates::default());
        assert_eq!((f.arrived.value(), f.done.value()), (None, None));
        assert!(f.arrived.trouble().unwrap().to_string().contains("second sample"));
    }

    #[test]
    fn a_sequence_that_went_backwards_gives_no_rate() {
        let f = calculate_flow(&[counts(0, 100, Some(5))], &counts(1, 3, Some(5)), &WorkerRates::default());
        assert_eq!(f.arrived.value(), None);
        assert_eq!(f.done.value(), None);
    }

    #[test]
    fn without_exact_counts_the_workers_counters_are_used() {
        let reported = WorkerRates { done: Some(7.0), ..WorkerRates::default() };
        let f = calculate_flow(&[counts(0, 1, None)], &counts(1, 1, None), &reported);
        assert_eq!(f.done.current(), Some(&7.0));
        let f = calculate_flow(&[counts(0, 1, None)], &counts(1, 1, None), &WorkerRates::default());
        assert_eq!(f.done.value(), None);
    }

    #[test]
    fn a_workers_rate_holds_between_its_heartbeats() {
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

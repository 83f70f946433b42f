//! Sums the workers' claims of the last minute for the vital signs. Failed claims count only while their cause
//! lasts, so that claim success recovers soon after a repair.

use std::collections::{HashMap, VecDeque};

use chrono::{DateTime, TimeDelta, Utc};

use crate::model::{CountedClaims, Counters, Reading, Sample, Trouble, WorkerRow};
use crate::queue::WorkerPast;

const WINDOW: TimeDelta = TimeDelta::seconds(60);
/// Failures are over when a worker has reported none for this long, and other claims have worked.
const OVER_AFTER: TimeDelta = TimeDelta::seconds(4);
/// Workers that race for a job keep it from each other for less than this many seconds.
const RACE_S: f64 = 1.0;

type Reports = VecDeque<(DateTime<Utc>, Counters)>;

#[derive(Debug, Default)]
pub(super) struct RecentClaims {
    reports: HashMap<String, Reports>,
    last: Reading<Counters>,
}

impl RecentClaims {
    /// Adds the reports in the sample, and sets its vital signs about claims.
    pub(super) fn update(&mut self, sample: &mut Sample, pasts: &HashMap<&str, &WorkerPast>) {
        let sum = match sample.workers.current() {
            Some(workers) => self.sum(workers, sample, pasts),
            None => Reading::unknown(sample.workers.trouble().cloned().unwrap_or(Trouble::NotYet))
                .or_last(&self.last),
        };
        sample.vitals.claim_success = sum.map(Counters::claim_success);
        sample.vitals.claim_errors = sum.map(Counters::claim_errors);
        sample.clients.counted_claims = sum.current().map(|_| self.counted());
        self.last = sum;
    }

    /// All claims between the reports that are kept, also the failures that are over.
    fn counted(&self) -> CountedClaims {
        let mut sum = Counters::default();
        let mut seconds: f64 = 0.0;
        for reports in self.reports.values() {
            let (Some((from, first)), Some((to, newest))) = (reports.front(), reports.back()) else {
                continue;
            };
            sum = sum.plus(&newest.since(first).unwrap_or_default());
            seconds = seconds.max((*to - *from).as_seconds_f64());
        }
        let empty = sum.claims_empty + sum.claims_contended;
        CountedClaims {
            claims: (sum.claims_got + sum.claims_error + empty).unsigned_abs(),
            empty: Some(empty.unsigned_abs()),
            are_more_empty: false,
            seconds: seconds.round(),
        }
    }

    fn sum(
        &mut self,
        workers: &[WorkerRow],
        sample: &Sample,
        pasts: &HashMap<&str, &WorkerPast>,
    ) -> Reading<Counters> {
        let now = sample.taken_at;
        let mut before = std::mem::take(&mut self.reports);
        let mut each = Vec::new();
        for worker in workers.iter().filter(|worker| worker.is_alive(now)) {
            let known = before.remove(&worker.name).filter(|reports| reports.len() > 1 || pasts.is_empty());
            let mut reports = known
                .unwrap_or_else(|| earlier_reports(worker, pasts.get(worker.name.as_str()).copied(), now));
            add(&mut reports, worker.seen_at, worker.counters);
            while reports.len() > 2 && now - reports[0].0 > WINDOW {
                reports.pop_front();
            }
            each.extend(of_worker(&reports, longest_wait_s(sample, worker), now));
            self.reports.insert(worker.name.clone(), reports);
        }
        match each.into_iter().reduce(|a, b| a.plus(&b)) {
            Some(sum) => Reading::exact(sum, now),
            None => Reading::unknown(Trouble::NotApplicable("needs a worker's next report".to_owned())),
        }
    }
}

/// The reports from before pgwake first saw this worker.
fn earlier_reports(worker: &WorkerRow, past: Option<&WorkerPast>, now: DateTime<Utc>) -> Reports {
    let mut reports = Reports::new();
    if now - worker.started_at < WINDOW {
        reports.push_back((worker.started_at, Counters::default()));
    }
    for (at, counters) in past.iter().flat_map(|past| &past.claims).filter(|(at, _)| *at < worker.seen_at) {
        add(&mut reports, *at, *counters);
    }
    reports
}

fn add(reports: &mut Reports, at: DateTime<Utc>, counters: Counters) {
    match reports.back() {
        Some(last) if *last == (at, counters) => return,
        // A counter went backwards, so this is another process with the same name.
        Some((_, last)) if counters.since(last).is_none() => *reports = [(at, Counters::default())].into(),
        _ => {}
    }
    reports.push_back((at, counters));
}

/// For how many seconds a job that this worker missed may have been waiting.
fn longest_wait_s(sample: &Sample, worker: &WorkerRow) -> f64 {
    // The oldest job may be of a type that this worker doesn't claim.
    let are_rows_free = sample.evidence.locked_rows.current().is_some_and(|rows| rows.locked() == 0);
    if !worker.types.is_empty() && are_rows_free {
        return 0.0;
    }
    sample.vitals.oldest_ready.current().map_or(f64::INFINITY, |oldest| oldest.unwrap_or(0.0))
}

/// `None` until there are two reports.
fn of_worker(reports: &Reports, waited_s: f64, now: DateTime<Utc>) -> Option<Counters> {
    let ((_, first), (_, newest)) = (reports.front()?, reports.back().filter(|_| reports.len() > 1)?);
    let mut claims = newest.since(first)?;
    if is_over(reports, |counters| counters.claims_error) {
        claims.claims_error = 0;
    }
    // The jobs that earlier claims missed have been claimed since.
    let before_wait = reports.iter().rfind(|(at, _)| (now - *at).as_seconds_f64() >= waited_s);
    let earlier = before_wait.map_or(first, |(_, counters)| counters);
    claims.claims_contended = newest.claims_contended - earlier.claims_contended;
    if waited_s < RACE_S || is_over(reports, |counters| counters.claims_contended) {
        claims.claims_contended = 0;
    }
    Some(claims)
}

fn is_over(reports: &Reports, failures: fn(&Counters) -> i64) -> bool {
    let worked = |counters: &Counters| counters.claims_got + counters.claims_empty;
    let mut pairs = reports.iter().zip(reports.iter().skip(1));
    let last_rise = pairs.rfind(|((_, before), (_, after))| failures(after) > failures(before));
    last_rise.zip(reports.back()).is_none_or(|(((_, before), (failed_at, _)), (at, newest))| {
        *at - *failed_at >= OVER_AFTER && worked(newest) > worked(before)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Claim success after reports of got, contended and error, five seconds apart.
    fn success(counts: &[[i64; 3]], waited_s: f64) -> Option<f64> {
        let report = |(n, [claims_got, claims_contended, claims_error]): (i64, [i64; 3])| {
            let counters = Counters { claims_got, claims_contended, claims_error, ..Counters::default() };
            (DateTime::UNIX_EPOCH + TimeDelta::seconds(n * 5), counters)
        };
        let reports: Reports = (0..).zip(counts.iter().copied()).map(report).collect();
        of_worker(&reports, waited_s, reports.back()?.0)?.claim_success()
    }

    #[test]
    fn missed_jobs_count_while_they_wait() {
        let locked = [[0, 0, 0], [1, 1, 0], [1, 3, 0]];
        assert_eq!(success(&locked, 20.0), Some(0.25));
        assert_eq!(success(&locked, 0.2), Some(1.0), "workers only race");
        assert_eq!(success(&[[0, 0, 0], [1, 3, 0], [9, 3, 0]], 20.0), Some(1.0), "the backlog drains");
        assert_eq!(success(&[[0, 0, 0], [1, 9, 0], [1, 10, 0]], 4.0), Some(0.5), "another job waits");
    }

    #[test]
    fn errors_count_until_claims_work_again() {
        assert_eq!(success(&[[0, 0, 0], [0, 0, 3], [0, 0, 3]], 0.0), Some(0.0));
        assert_eq!(success(&[[0, 0, 0], [0, 0, 2], [1, 0, 3]], 0.0), Some(0.25));
        assert_eq!(success(&[[0, 0, 0], [0, 0, 3], [1, 0, 3]], 0.0), Some(1.0));
    }
}

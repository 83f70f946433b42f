//! Workers hold jobs but finish none, while more jobs wait.

use super::{Facts, Judged, Lasts, finding};
use crate::model::{Lease, TypeCount};
use crate::text::{age, counted};

finding!("nothing-finishes", "running, but nothing finishes", Warn, Lasts::Fact);

/// Seconds without a job starting or finishing that count as a stall. Slow job types get longer (`twice_as_usual`).
const STANDSTILL: f64 = 15.0;

/// Twice the p95 run time of the slowest job type now running, in seconds. 0 if unknown.
fn twice_as_usual(facts: Facts<'_>, leases: &[Lease]) -> f64 {
    let runs = |t: &&TypeCount| leases.iter().any(|lease| lease.job_type == t.job_type);
    let types = facts.backlog.and_then(|b| b.done.current()).map_or(&[][..], |done| &done.types);
    types.iter().filter(runs).filter_map(|t| t.times?.run.p95).fold(0.0, f64::max) / 500.0
}

fn judge(facts: Facts<'_>) -> Judged {
    let s = facts.sample;
    let Some(running) = facts.at_work() else { return Judged::unread(&s.counts.running) };
    let Some(done) = s.flow.done.current() else { return Judged::unread(&s.flow.done) };
    let leases = s.leases.current().map_or(&[][..], Vec::as_slice);
    let newest = leases.iter().filter_map(|l| l.since).max();
    if !leases.is_empty() && newest.is_none() {
        return Judged::not_applicable("the table doesn't say when jobs started");
    }
    let still = newest.map_or(0.0, |at| (s.taken_at - at).as_seconds_f64());
    let stands_still = still >= STANDSTILL.max(twice_as_usual(facts, leases));
    let is_waiting = s.counts.ready.current().is_some_and(|ready| *ready > 0);
    let figure = counted(running, "job");
    Judged::bad_if(running > 0 && is_waiting && *done <= 0.0 && stands_still, figure.clone())
        .because(format!("{figure} running, none finished for {} · {}", age(still), facts.waiting()))
}

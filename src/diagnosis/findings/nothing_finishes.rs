//! Workers hold jobs but finish none, while more jobs wait.

use std::collections::BTreeSet;

use super::{Clues, Culprit, Facts, Judged, Since, finding};
use crate::diagnosis::leases::rows;
use crate::model::Lease;
use crate::text::{age, counted};

finding! {
    name: "nothing-finishes",
    title: "running, but nothing finishes",
    fires_when: "some jobs are running and others are ready, but none has started or finished for \
        unusually long",
    gauge: Gauge::None,
    level: Level::Warn,
    lasts: Lasts::Fact,
    began: Began::By(began),
    scope: Scope::Queue,
    needs: Needs::WaitingJobs,
    stops_claims: StopsClaims::Symptom,
    may_be_lockout: false,
    folds: Folds::Under(Finding::stops_queue),
    rows: Rows::By(rows::all_running),
    leads_to: LeadsTo::Leases,
}

/// Seconds without a job starting or finishing that count as a stall: twice what the running types usually take.
fn patience(facts: Facts<'_>, leases: &[Lease]) -> f64 {
    let types: BTreeSet<&str> = leases.iter().map(|lease| lease.job_type.as_str()).collect();
    let of_type = |job_type| facts.run_limit(job_type).unwrap_or_else(|| usual_run(facts, job_type) * 2.0);
    types.into_iter().map(of_type).fold(facts.shortest_long_run(), f64::max)
}

/// The longest recent run of this type. A type without a past is compared with the whole queue, and a queue without
/// one may take half the limit for waiting.
fn usual_run(facts: Facts<'_>, job_type: &str) -> f64 {
    facts.slow_run(job_type).or(facts.usual_pause()).unwrap_or(facts.lateness().limit_s / 2.0)
}

fn judge(facts: Facts<'_>) -> Judged {
    let s = facts.sample;
    let Some(running) = facts.at_work() else { return Judged::unread(&s.counts.running) };
    let done = s.flow.done.current();
    let leases = facts.leases();
    let newest = leases.iter().filter_map(|lease| facts.held_s(lease)).min_by(f64::total_cmp);
    if !leases.is_empty() && newest.is_none() {
        return Judged::not_applicable("the table doesn't say when jobs started");
    }
    let mut still = newest.map_or(0.0, |newest| facts.quiet_s().map_or(newest, |quiet| quiet.min(newest)));
    // Where finished jobs leave no trace, others may have come and gone until the oldest waiting job became due.
    if let Some(since) = s.activity.pace.as_ref().and_then(|pace| pace.known_since)
        && s.vitals.oldest_ready.is_current()
    {
        still = still.min((s.taken_at - since).as_seconds_f64().max(facts.oldest_free()));
    }
    let stands_still =
        done.is_none_or(|done| *done <= 0.0) && still > 0.0 && still >= patience(facts, leases);
    // Workers that poll leave new jobs waiting for a while, however free they are.
    let waits_long = facts.usual_pause().is_none_or(|pause| facts.oldest_free() > pause * 2.0 + 2.0);
    let is_waiting = facts.awaited_ready() > Some(0) && waits_long;
    let figure = counted(running, "job");
    let longest = leases.iter().filter(|lease| lease.since.is_some()).min_by_key(|lease| lease.since);
    let culprits = longest.into_iter().flat_map(Culprit::of_lease);
    Judged::bad_if(running > 0 && is_waiting && stands_still, figure.clone())
        .pending_until(facts.is_any_late() || !s.vitals.oldest_ready.is_current())
        .blaming(culprits)
        .because(format!("{figure} running, none finished for {} · {}", age(still), facts.waiting()))
}

fn began(clues: Clues<'_>) -> Option<Since> {
    let held = clues.facts.leases().iter().filter_map(|lease| clues.facts.held_s(lease));
    clues.quiet_for(held.min_by(f64::total_cmp))
}

//! Does one type hold most leases of a queue in which jobs are late?
//!
//! It does if over half of the living workers' leases are its own, and older than 10 s. It doesn't if newer jobs overtake the late
//! ones, or if its runs take their usual time and a flood explains the backlog.
//!
//! Slow jobs end now and then, and let others through. So a blamed type stays blamed for 30 s in any case. It stays blamed for longer
//! while a job is late, and the type's slow runs hold a third of the leases. One lease is enough if no job succeeds, or if
//! the type's runs are still slower than usual and the backlog stays.
//!
//! Example: reports have run for a minute in five of six slots, and mails are late. The reports are named, and the mails aren't.

use std::collections::BTreeMap;

use super::answer::{Blame, InSlots};
use super::line::Line;
use super::{backlog, slower};
use crate::diagnosis::state::jobs::type_flow::has_started_within;
use crate::model::constants::{JUST_NOW_S, LINGERS_S, SLOWER, WAITS_S, WORKED_OFF_WITHIN_S};
use crate::model::{Lease, TypeCount};

pub(super) fn find(line: &Line<'_>) -> Option<InSlots> {
    let now = find_now(line).filter(|found| !is_only_a_flood(line, found));
    match line.earlier.map(|cause| &cause.blame) {
        Some(Blame::InSlots(earlier)) if stays_blamed(line, earlier) => {
            now.filter(|found| found.job_type == earlier.job_type).or(Some(earlier.clone()))
        }
        _ => now,
    }
}

fn stays_blamed(line: &Line<'_>, earlier: &InSlots) -> bool {
    let ago_s = line.facts.ago_s(earlier.seen_at);
    if ago_s < LINGERS_S {
        return true;
    }
    let Some(waited_s) = longest_late_wait_s(line) else { return false };
    let live = live_leases(line, waited_s);
    // Leases from before the backlog aren't in the way once it's being worked off beside them. Their worker may be gone.
    let is_worked_off = line.record.worked_off_in_s.is_some_and(|seconds| seconds <= WORKED_OFF_WITHIN_S);
    let is_slow = |lease: &&&Lease| {
        let run_s = lease.known_run_s(line.facts.sample.taken_at).unwrap_or(0.0);
        run_s > JUST_NOW_S && !(is_worked_off && run_s > waited_s)
    };
    let own = Vec::from_iter(live.iter().copied().filter(|lease| lease.job_type == earlier.job_type));
    let is_still_slower =
        || !is_worked_off && slower::find(line).is_some_and(|it| it.job_type == earlier.job_type);
    !own.is_empty()
        && (line.record.since_success_s() > ago_s
            || own.iter().filter(is_slow).count() * 3 >= live.len()
            || is_still_slower())
}

fn find_now(line: &Line<'_>) -> Option<InSlots> {
    let facts = line.facts;
    let waited_s = longest_late_wait_s(line)?;
    let live = live_leases(line, waited_s);
    let now = facts.sample.taken_at;
    let mut old_runs_s: BTreeMap<&str, Vec<f64>> = BTreeMap::new();
    for lease in &live {
        if let Some(seconds) = lease.known_run_s(now).filter(|seconds| *seconds > JUST_NOW_S) {
            old_runs_s.entry(&lease.job_type).or_default().push(seconds);
        }
    }
    let (job_type, runs_s) = old_runs_s.into_iter().find(|(_, runs_s)| runs_s.len() * 2 > live.len())?;
    if job_type.is_empty() || do_newer_jobs_start(line, waited_s, &live) {
        return None;
    }
    let longest_s = runs_s.into_iter().fold(0.0, f64::max);
    let found = InSlots {
        job_type: job_type.to_owned(),
        longest_s,
        usual_s: slower::typical_run_s(facts, job_type).filter(|usual_s| longest_s >= usual_s * SLOWER),
        held: live.iter().filter(|lease| lease.job_type == job_type).count() as u64,
        of_all: line.leases.len() as u64,
        is_part_of_table: line.leases.len() < facts.leases().len(),
        seen_at: now,
    };
    if facts.sample.has_all_leases() && !facts.sample.activity.are_leases_cut {
        return Some(found);
    }
    with_unlisted_leases(line, found)
}

/// The longest wait among the late jobs that a worker with a free slot would take.
fn longest_late_wait_s(line: &Line<'_>) -> Option<f64> {
    let facts = line.facts;
    for of in &line.types {
        let waited_s = facts
            .waits()
            .of_type(&of.job_type)
            .map_or(0.0, |wait| wait.seconds)
            .min(facts.waits().longest_free_s);
        if waited_s > facts.wait_limit(Some(&of.job_type)) && facts.why_unserved(&of.job_type).is_none() {
            return Some(waited_s);
        }
    }
    None
}

fn live_leases<'a>(line: &Line<'a>, waited_s: f64) -> Vec<&'a Lease> {
    let facts = line.facts;
    let roster = facts.roster();
    let mut live = Vec::new();
    for lease in &line.leases {
        let status = roster.of_lease(lease);
        // A session that ended before the jobs began to wait is the likelier cause.
        let came_first = status.since.is_some_and(|at| facts.ago_s(at) + WAITS_S >= waited_s);
        let is_gone = status.is_missing() || status.is_in_doubt() && came_first;
        if !lease.has_lapsed(facts.sample.taken_at) && !facts.is_forgotten(lease) && !is_gone {
            live.push(*lease);
        }
    }
    live
}

/// Of many leases only the first are listed, so the counts by type have to agree.
fn with_unlisted_leases(line: &Line<'_>, found: InSlots) -> Option<InSlots> {
    let running = line.facts.backlog?.running.current().filter(|all| !all.more && !all.is_cut)?;
    let of_all = running.types.iter().filter(|of| line.has_type(&of.job_type)).map(|of| of.jobs).sum();
    let held = running.types.iter().find(|of| of.job_type == found.job_type)?.jobs;
    (held * 2 > of_all).then_some(InSlots { held, of_all, ..found })
}

/// If newer jobs overtake the late ones, a lack of free slots isn't why those wait.
fn do_newer_jobs_start(line: &Line<'_>, waited_s: f64, live: &[&Lease]) -> bool {
    let facts = line.facts;
    let is_newer = |lease: &&&Lease| lease.run.due.is_some_and(|due| facts.ago_s(due) < waited_s / 2.0);
    if live.iter().filter(is_newer).count() * 2 > live.len() {
        return true;
    }
    // A retry may have overtaken them a while ago, but all that run now were ahead of them.
    let was_ahead = |lease: &&Lease| lease.run.due.is_some_and(|due| facts.ago_s(due) >= waited_s);
    if live.iter().all(was_ahead)
        && live.iter().any(|lease| lease.known_run_s(facts.sample.taken_at) < Some(waited_s - WAITS_S))
    {
        return false;
    }
    let is_overtaken = facts.sample.activity.pace.as_ref().is_some_and(|pace| pace.is_first_overtaken);
    if !is_overtaken || !facts.leftover_jobs().is_empty() {
        return false;
    }
    // Jobs of other queues have their own workers.
    let Some(queue) = line.name() else { return true };
    facts.types_of_queue(queue).into_iter().any(|name| {
        let waits = |of: &&TypeCount| of.job_type == name && of.edge > Some(waited_s / 2.0);
        has_started_within(facts, name, waited_s - WAITS_S) && !line.types.iter().any(waits)
    })
}

/// Whether the type is in the slots only because a very large backlog keeps all workers busy.
fn is_only_a_flood(line: &Line<'_>, found: &InSlots) -> bool {
    let facts = line.facts;
    let Some(largest) = backlog::largest_type(line) else { return false };
    let is_largest = largest.job_type == found.job_type;
    // If the type's own jobs have waited about as long as the largest type's, it keeps getting slots, and the other is its victim.
    let is_late = |of: &&TypeCount| {
        of.job_type == found.job_type
            && facts.waits().of_type(&of.job_type).map_or(0.0, |wait| wait.seconds) * 2.0
                > facts.waits().of_type(&largest.job_type).map_or(0.0, |wait| wait.seconds)
    };
    if found.usual_s.is_some() || !is_largest && line.types.iter().any(is_late) {
        return false;
    }
    slower::typical_run_s(facts, &found.job_type).is_some() || is_largest && !line.stands_still()
}

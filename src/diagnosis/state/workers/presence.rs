//! Whether any worker is there, by the best evidence that the queue has: reports, heartbeats, a leader or sessions.

use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::jobs::standstill::standstill_of;
use crate::diagnosis::state::limits::is_expected_run;
use crate::diagnosis::state::workers::records::{has_leader, lacks_leader};
use crate::diagnosis::state::workers::signs_of_life::has_heartbeat_within;
use crate::diagnosis::state::workers::words::about_ended_sessions;
use crate::model::constants::{HINTED_RATE, PICK_UP_S, RECENT_REPORT_S};
use crate::model::{RosterEntry, Trouble, WorkerEvidence};
use crate::text::{age, ago, counted};

pub(in crate::diagnosis) enum Presence<'a> {
    Alive(usize),
    /// None is on record, but jobs are worked on.
    Unrecorded,
    /// Nothing speaks for or against a worker.
    Unseen,
    ProbablyGone(String),
    Gone {
        last: Option<String>,
        why: String,
    },
    Unread(&'a Trouble),
}

pub(in crate::diagnosis) fn presence<'a>(facts: Facts<'a>) -> Presence<'a> {
    let roster = facts.roster();
    let alive = roster.alive().count();
    let last = roster.last_to_beat(None);

    if !facts.reports_no_workers() {
        if let Some(why) = facts.sample.workers.trouble() {
            return Presence::Unread(why);
        }
        if alive > 0 {
            return Presence::Alive(alive);
        }
        if facts.at_work() != Some(0) || is_done_by_others(facts) || is_polled(facts) {
            return Presence::Unrecorded;
        }
        return absence(facts, "none was started, or all have ended");
    }
    let has_heartbeats = facts.sample.library_workers.is_current();
    if has_heartbeats && alive == 0 && is_deserted(facts, last) {
        return absence(facts, "no worker is registered");
    }
    // A worker that has just started sends heartbeats before it's elected.
    if alive == 0 && is_leaderless(facts) {
        let why = "there is no leader, which any running worker would become".to_owned();
        return Presence::Gone { last: None, why };
    }
    match why_probably_no_worker(facts) {
        Some(why) => Presence::ProbablyGone(why),
        None if has_heartbeats => Presence::Alive(alive),
        None => Presence::Unseen,
    }
}

/// The worker whose end left the queue without one. It's none whose death the jobs have outlived.
pub(in crate::diagnosis) fn last_to_leave(facts: Facts<'_>) -> Option<RosterEntry> {
    let roster = facts.roster();
    let last = roster.last_to_leave()?;
    let is_outlived =
        last.is_dead() && facts.quiet_s().is_some_and(|quiet_s| quiet_s <= dead_for_s(facts, last));
    (!is_outlived).then(|| last.clone())
}

/// `without_any` is the reason if no worker is on record.
fn absence<'a>(facts: Facts<'a>, without_any: &str) -> Presence<'a> {
    let last = last_to_leave(facts);
    let why = match (&last, facts.quiet_s()) {
        (Some(last), _) => match facts.about_doubt(&last.name, last.status) {
            Some(left) if last.status.evidence == WorkerEvidence::SignedOff => left,
            _ => format!("{} was last seen {}", last.name, ago(last.silent_s(facts.sample.taken_at))),
        },
        (None, Some(quiet_s)) if facts.roster().last_to_leave().is_some() => {
            format!("the last one has left, and no job has run for {}", age(quiet_s))
        }
        (None, _) => without_any.to_owned(),
    };
    Presence::Gone { last: last.map(|worker| worker.name), why }
}

/// It may have worked for a while after its last heartbeat.
fn dead_for_s(facts: Facts<'_>, worker: &RosterEntry) -> f64 {
    worker.silent_s(facts.sample.taken_at)
        - worker.of_library().map_or(RECENT_REPORT_S, |row| row.dead_after_s)
}

/// The jobs that wait for a worker. A library's table may lack the index for its expired leases.
pub(in crate::diagnosis) fn unattended(facts: Facts<'_>) -> Option<u64> {
    facts.due().or(if facts.reports_no_workers() { facts.awaited_ready() } else { None })
}

/// Whether a worker has died, and no job has run since.
pub(in crate::diagnosis) fn has_fresh_crash(facts: Facts<'_>) -> bool {
    let roster = facts.roster();
    let mut dead =
        roster.on_record().filter(|worker| worker.role().is_none() && roster.is_dead(&worker.name));
    dead.any(|worker| facts.quiet_s().is_none_or(|quiet_s| dead_for_s(facts, worker) < quiet_s))
}

/// The evidence that there's probably no worker: work stands still, no heartbeat came since, and no session is a worker's.
pub(in crate::diagnosis) fn why_probably_no_worker(facts: Facts<'_>) -> Option<String> {
    if facts.sample.ways.may_disconnect && !facts.is_absence_only_observed()
        || has_leader(facts)
        || facts.retaken_job().is_some()
        || !facts.reports_no_workers()
    {
        return None;
    }
    let still = standstill_of(facts, facts.waits().longest_s)?;
    let sessions = facts.worker_sessions()?;
    // A worker that runs a long job needs no session meanwhile.
    if facts.leases().iter().any(|lease| is_expected_run(facts, lease)) {
        return None;
    }
    // Leases and heartbeats stay valid for minutes after their worker was killed.
    if let Some(ended) = about_ended_sessions(facts) {
        return Some(format!("{ended}, and no job has started since"));
    }
    if let Some(silence) = facts.about_missing_workers().filter(|_| sessions.workers == 0) {
        return Some(format!("{silence}, and no job has started for {}", age(still.seconds)));
    }
    // A relay whose tries all fail starts no job either, and may connect only for them.
    if facts.failed_first().is_some() {
        return None;
    }
    let at = facts.sample.taken_at;
    let has_beaten =
        has_heartbeat_within(facts, still.seconds - PICK_UP_S) || facts.has_statement_in(still);
    let follows_heartbeat = facts.sample.ways.leases_follow_heartbeats();
    let roster = facts.roster();
    let may_be_busy = follows_heartbeat
        && facts.leases().iter().any(|lease| !lease.is_expired(at) && !roster.of_lease(lease).is_missing());
    if sessions.workers > 0 || has_beaten || may_be_busy {
        return None;
    }
    if sessions.unclear > 0 {
        let ended = sessions.ended?;
        if ended.has_successor || !still.is_proven {
            return None;
        }
        let sessions = counted(ended.sessions, "session");
        return Some(format!("no job has started for {}, since {sessions} ended", age(still.seconds)));
    }
    Some(match still.is_proven {
        true => {
            format!("no job has started for {}, and no session looks like a worker's", age(still.seconds))
        }
        false => "no session looks like a worker's".to_owned(),
    })
}

/// Whether workers without heartbeats are finishing jobs. The rate is derived from counts, so a low rate may be noise.
fn is_done_by_others(facts: Facts<'_>) -> bool {
    let flow = &facts.sample.flow;
    let arrived = flow.arrived.current().copied().unwrap_or(0.0);
    facts.roster().last_to_beat(None).is_none_or(|last| dead_for_s(facts, last) >= 0.0)
        && flow.done.current().is_some_and(|done| *done >= HINTED_RATE.max(arrived / 10.0))
}

/// Whether workers without heartbeats take jobs now and then, and their next turn isn't overdue.
fn is_polled(facts: Facts<'_>) -> bool {
    let pause = facts.usual_pause().filter(|pause| *pause >= PICK_UP_S);
    let never_reported = facts.sample.workers.current().is_some_and(Vec::is_empty);
    never_reported
        && pause.zip(facts.quiet_s()).is_some_and(|(pause, quiet)| quiet <= pause * 2.0)
        && facts.standstill().is_none()
}

/// The wait of the oldest job that's ready, or that a worker should have made ready.
fn waited_s(facts: Facts<'_>) -> f64 {
    facts
        .sample
        .activity
        .overdue
        .current()
        .map_or(0.0, |overdue| overdue.longest_s)
        .max(facts.waits().longest_s)
}

/// Whether there is no leader, and work has stood still for longer than an election takes.
fn is_leaderless(facts: Facts<'_>) -> bool {
    let still_s = facts.quiet_s().map_or(waited_s(facts), |quiet| quiet.min(waited_s(facts)));
    let patience = facts.patience_of_latest(facts.usual_pause().or(Some(0.0)));
    let has_session = facts.has_worker_session();
    lacks_leader(facts) && still_s >= patience && !has_session
}

/// Whether nothing speaks against a table of heartbeats in which no worker is alive. An older or differently
/// configured worker may not register.
fn is_deserted(facts: Facts<'_>, last: Option<&RosterEntry>) -> bool {
    let usual = facts.usual_pause().unwrap_or(0.0);
    let mut pause = (usual * 2.0).clamp(PICK_UP_S, facts.waits().latest.limit_s.max(PICK_UP_S));
    if let Some(last) = last
        && usual <= facts.poll_patience(None)
    {
        // Its polls explain the pauses, so only work since its death would point to another worker.
        pause = pause.min(dead_for_s(facts, last)).max(PICK_UP_S);
    }
    let works =
        facts.quiet_s().is_some_and(|quiet| quiet < pause) || facts.at_work().is_some_and(|jobs| jobs > 0);
    let has_session = last.is_none() && facts.has_worker_session();
    !works && !has_session && waited_s(facts) >= PICK_UP_S
}

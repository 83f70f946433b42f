//! Jobs are due, and nobody works on them.

use super::{Clues, Culprit, Facts, Judged, Since, Verdict, figures, finding};
use crate::diagnosis::constants::{PICK_UP_S, RECENT_REPORT_S};
use crate::diagnosis::leases::rows::abandoned_jobs;
use crate::diagnosis::rule::summary::{Step, Summary};
use crate::model::{LibraryWorker, Trouble};
use crate::text::{age, ago, count, counted};

finding! {
    name: "no-worker",
    title: "no worker alive",
    fires_when: "jobs are due and no worker is alive, or probably none is",
    gauge: Gauge::YieldsTo(figures::UNATTENDED.name),
    level: Level::Critical,
    lasts: Lasts::Fact,
    began: Began::By(began),
    scope: Scope::Queue,
    needs: Needs::WaitingJobs,
    stops_claims: StopsClaims::Cause,
    may_be_lockout: true,
    folds: Folds::Under(Finding::stops_queue),
    rows: Rows::By(|facts, row| vec![Summary { step: Step::StartWorker, stuck: abandoned_jobs(facts), ..row }]),
    leads_to: LeadsTo::Workers,
}

fn judge(facts: Facts<'_>) -> Judged {
    let judged = find_absence(facts);
    let is_ripe = judged.verdict == Verdict::Bad && !may_be_deploy(facts);
    judged.pending_until(is_ripe)
}

/// Whether workers were there, left in order, and have made no job late so far.
fn may_be_deploy(facts: Facts<'_>) -> bool {
    let sample = facts.sample;
    let Some(pace) = &sample.activity.pace else { return false };
    // The row of a worker that died before the last job ran is from an earlier crash.
    let mut dead = facts.known_workers().filter(|worker| !worker.is_alive && worker.runs_jobs);
    let has_crashed = abandoned_jobs(facts).is_some()
        || dead.any(|worker| {
            pace.last_progress.is_none_or(|last| (last - worker.seen_at).as_seconds_f64() < worker.unseen_s)
        });
    let is_in_time = sample.vitals.oldest_ready.is_current() && !facts.is_any_late();
    pace.had_worker && is_in_time && !has_crashed && !facts.limits.has_own_broken_for()
}

fn find_absence(facts: Facts<'_>) -> Judged {
    let s = facts.sample;
    let c = &s.counts;
    // A library's table may lack the index for its leases.
    let only_ready = if facts.reports_no_workers() { facts.awaited_ready() } else { None };
    let Some(due) = facts.due().or(only_ready) else {
        return Judged::unread(if c.ready.is_current() { &c.expired } else { &c.ready });
    };
    if due == 0 {
        return match s.evidence.row_security.current() {
            Some(true) => Judged::unknown(Trouble::hidden_rows().to_string()),
            _ => Judged::good("nothing due"),
        };
    }
    let held = s.activity.held_back.current().filter(|held| !held.more);
    if held.is_some_and(|held| held.unclaimable.iter().map(|group| group.jobs).sum::<u64>() >= due) {
        return Judged::good("nothing due that a worker could claim");
    }
    let late = facts.lateness();
    if facts.starts_on_demand(late.job_type) && late.seconds <= late.limit_s {
        return Judged::good("workers start on demand");
    }
    if facts.reports_no_workers() {
        return judge_others(facts, &format!("{} due", count(due)));
    }
    let Some(workers) = facts.workers() else { return Judged::unread(&s.workers) };
    if !workers.is_empty() {
        return Judged::good(format!("{} alive", count(workers.len() as u64)));
    }
    if facts.at_work().is_none_or(|jobs| jobs > 0) || is_done_by_others(facts) || is_polled(facts) {
        return Judged::good("none reports, but jobs are worked on");
    }
    let last = s.workers.current().into_iter().flatten().max_by_key(|w| w.seen_at);
    let culprit = last.map(|w| Culprit::Worker(w.name.clone()));
    let last = last.map_or_else(
        || "none was started, or all have ended".to_owned(),
        |w| format!("{} was last seen {}", w.name, ago((s.taken_at - w.seen_at).as_seconds_f64())),
    );
    let what = match c.ready.current() {
        Some(0) => format!("{} expired", counted(due, "lease")),
        _ => facts.waiting(),
    };
    Judged::bad(format!("{} due", count(due))).blaming(culprit).because(format!("{what} · {last}"))
}

fn began(clues: Clues<'_>) -> Option<Since> {
    let now = clues.facts.sample.taken_at;
    let beats = clues.facts.known_workers().filter(|worker| worker.runs_jobs).map(|worker| worker.seen_at);
    let silent = beats.max().map(|at| (now - at).as_seconds_f64());
    let expired = clues.first_expiry().map(|at| (now - at).as_seconds_f64());
    clues.quiet_for(silent.or(clues.waited_s()).or(expired))
}

/// Whether workers without heartbeats are finishing jobs. The rate is derived from counts, so a low rate may be noise.
fn is_done_by_others(facts: Facts<'_>) -> bool {
    let s = facts.sample;
    let has_recent_report = s
        .workers
        .current()
        .into_iter()
        .flatten()
        .any(|w| (s.taken_at - w.seen_at).as_seconds_f64() < RECENT_REPORT_S);
    let arrived = s.flow.arrived.current().copied().unwrap_or(0.0);
    !has_recent_report && s.flow.done.current().is_some_and(|done| *done >= 0.5 && *done >= arrived / 10.0)
}

/// Whether workers without heartbeats take jobs now and then, and their next turn isn't overdue.
fn is_polled(facts: Facts<'_>) -> bool {
    let pause = facts.usual_pause().filter(|pause| *pause >= PICK_UP_S);
    let never_reported = facts.sample.workers.current().is_some_and(Vec::is_empty);
    never_reported
        && pause.zip(facts.quiet_s()).is_some_and(|(pause, quiet)| quiet <= pause * 2.0)
        && facts.standstill().is_none()
}

/// Judges a queue whose workers don't report to pgwake: by the library's heartbeats, and else by the sessions.
fn judge_others(facts: Facts<'_>, figure: &str) -> Judged {
    let recorded = facts.library_workers();
    let last = recorded.iter().flatten().max_by_key(|worker| worker.seen_at).copied();
    let live = facts.live_library_workers();
    if live.as_ref().is_some_and(Vec::is_empty) && is_deserted(facts, last) {
        let culprit = last.map(|w| Culprit::Worker(w.name.clone()));
        let last = last.map_or_else(
            || "none is registered".to_owned(),
            |w| format!("{} was last seen {}", w.name, ago(w.silent_s(facts.sample.taken_at))),
        );
        return Judged::bad(figure).blaming(culprit).because(format!("{} · {last}", facts.waiting()));
    }
    if is_leaderless(facts) {
        return Judged::bad(figure).because(format!(
            "{} · there is no leader, which any running worker would become",
            facts.waiting()
        ));
    }
    let Some(why) = why_probably(facts) else {
        return Judged::good(
            live.map_or(figure.to_owned(), |live| format!("{} alive", count(live.len() as u64))),
        );
    };
    Judged { title: Some("probably no worker"), ..Judged::bad(figure) }
        .because(format!("{why} · {}", facts.waiting()))
}

/// Whether there is no leader, and work has stood still for longer than an election takes.
fn is_leaderless(facts: Facts<'_>) -> bool {
    let still_s = facts.quiet_s().map_or(facts.oldest(), |quiet| quiet.min(facts.oldest()));
    let patience = facts.patience(facts.lateness().job_type, facts.usual_pause().or(Some(0.0)));
    let has_session = facts.worker_sessions().is_some_and(|sessions| sessions.workers > 0);
    facts.lacks_leader() && still_s >= patience && !has_session
}

/// Whether nothing speaks against a table of heartbeats in which no worker is alive. An older or differently
/// configured worker may not register.
fn is_deserted(facts: Facts<'_>, last: Option<&LibraryWorker>) -> bool {
    let usual = facts.usual_pause().unwrap_or(0.0);
    let mut pause = (usual * 2.0).clamp(PICK_UP_S, facts.lateness().limit_s.max(PICK_UP_S));
    if let Some(last) = last
        && usual <= facts.poll_patience(None)
    {
        // Its polls explain the pauses, so only work since its death would point to another worker.
        pause = pause.min(last.silent_s(facts.sample.taken_at) - last.dead_after_s).max(PICK_UP_S);
    }
    let works =
        facts.quiet_s().is_some_and(|quiet| quiet < pause) || facts.at_work().is_some_and(|jobs| jobs > 0);
    let has_session =
        last.is_none() && facts.worker_sessions().is_some_and(|sessions| sessions.workers > 0);
    !works && !has_session && facts.oldest() >= PICK_UP_S
}

/// The evidence that there's probably no worker: work stands still, no heartbeat came since, and no session is a worker's.
pub(in crate::diagnosis) fn why_probably(facts: Facts<'_>) -> Option<String> {
    let has_leader = facts.sample.activity.leader.current().is_some_and(Option::is_some);
    if facts.sample.ways.may_disconnect || has_leader {
        return None;
    }
    let still = facts.standstill_of(facts.oldest())?;
    let sessions = facts.worker_sessions()?;
    let at = facts.sample.taken_at;
    let has_beaten = facts
        .live_library_workers()
        .into_iter()
        .flatten()
        .any(|w| w.silent_s(at) < still.seconds - PICK_UP_S);
    // A worker that runs a long job needs no session meanwhile.
    let may_be_busy = facts.leases().iter().any(|lease| {
        let longest =
            facts.run_limit(&lease.job_type).or(facts.usual_run(&lease.job_type).map(|usual| usual * 2.0));
        let follows_heartbeat = facts.sample.ways.leases_follow_heartbeats();
        let is_beating = follows_heartbeat && !lease.is_expired(at);
        is_beating || facts.held_s(lease).zip(longest).is_some_and(|(held, longest)| held < longest)
    });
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

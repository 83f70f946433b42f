//! Jobs are due, and nobody works on them.
//!
//! If clients kept their sessions over several claims, and all have left, the cause is `no-worker` on any table. While
//! leases are still held, the verdict says "hung or gone", because a pool closes a hung worker's idle sessions. A client
//! that was away for longer than it then stayed may be on a timer, and doesn't count. A job's first takeover from a worker
//! that has gone is only an event.

use super::{
    Clues, Culprit, Facts, Judged, Since, Verdict, case_of_all_waiting, finding, scheduled_overdue,
};
use crate::diagnosis::leases::rows::abandoned_jobs;
use crate::diagnosis::rule::remedy::Remedy;
use crate::diagnosis::rule::summary::{NextStep, Summary};
use crate::diagnosis::state::workers::presence::{about_absence, about_suspicion, presence, unattended};
use crate::diagnosis::state::workers::words::START_WORKERS;
use crate::model::{Absence, JobMatch, JobState, Presence, RosterEntry, Trouble};
use crate::text::{count, counted};

finding! {
    name: "no-worker",
    title: "no worker alive",
    step: "start the workers",
    gauge: Gauge::None,
    policy: Policy::Cause,
    kind: Kind::NoWorker,
    lasts: Lasts::Fact,
    began: Began::By(began),
    scope: Scope::Queue,
    needs: Needs::WaitingJobs,
    stops_claims: StopsClaims::Cause,
    may_be_lockout: true,
    folds: Folds::Under(Finding::stops_queue),
    rows: Rows::By(rows),
    leads_to: LeadsTo::Workers,
    remedies: &[Remedy::StartWorker, Remedy::Release],
}

/// A worker that hangs may still finish the jobs whose leases have expired, and a drain would take those first.
fn rows(facts: Facts<'_>, row: Summary) -> Vec<Summary> {
    if facts.are_hung_or_gone() {
        return vec![
            Summary { step: Some(NextStep::restart_workers()), ..row }
                .without(Remedy::StartWorker)
                .without(Remedy::Release),
        ];
    }
    vec![Summary { stuck: abandoned_jobs(facts), ..row }]
}

fn judge(facts: Facts<'_>) -> Judged {
    let judged = find_absence(facts).about(JobMatch::in_state(JobState::Ready));
    if judged.verdict != Verdict::Bad {
        return behind_overdue_jobs(facts).unwrap_or(judged);
    }
    let mut case = case_of_all_waiting(facts);
    case.never_had_worker = !facts.sample.activity.pace.as_ref().is_some_and(|pace| pace.had_worker);
    let has_crashed = abandoned_jobs(facts).is_some() || facts.roster().has_fresh_crash(facts.quiet_s());
    case.is_young &= !has_crashed;
    // Such workers may still be on a timer, so only the harm pages.
    if facts.roster().is_absence_only_observed() {
        (case.never_had_worker, case.is_beyond_broken_for) = (false, false);
    }
    Judged { case, ..judged }
}

/// Where the workers make scheduled jobs ready, none is ready after they have all gone.
fn behind_overdue_jobs(facts: Facts<'_>) -> Option<Judged> {
    let overdue = scheduled_overdue::FINDING.judge(facts);
    if overdue.verdict != Verdict::Bad
        || facts.starts_on_demand(None)
        || facts.roster().on_record().any(RosterEntry::counts_as_alive)
    {
        return None;
    }
    let Presence::Gone(absence) = presence(facts) else { return None };
    let mut case = case_of_all_waiting(facts);
    case.is_young &= overdue.is_pending();
    let judged = Judged { case, ..Judged::bad(overdue.figure.clone()) }
        .about(scheduled_overdue::overdue_jobs(facts));
    let why = about_absence(facts, &absence);
    Some(judged.blaming(culprit_of(absence)).because(format!("{why} · overdue: {}", overdue.figure)))
}

fn culprit_of(absence: Absence) -> Option<Culprit> {
    let Absence::After(last) = absence else { return None };
    Some(Culprit::Worker(last.name))
}

fn find_absence(facts: Facts<'_>) -> Judged {
    let s = facts.sample;
    let c = &s.counts;
    let Some(due) = unattended(facts) else {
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
    let late = &facts.waits().latest;
    if facts.starts_on_demand(late.job_type.as_deref()) && late.seconds <= late.limit_s {
        return Judged::good("workers start on demand");
    }
    let figure = format!("{} due", count(due));
    let mut what = match c.ready.current() {
        Some(0) => format!("{} expired", counted(due, "lease")),
        _ => facts.waiting(),
    };
    // The key that's offered then only releases jobs.
    if !facts.leases().is_empty() && !facts.are_hung_or_gone() {
        what = format!("{START_WORKERS} · {what}");
    }
    match presence(facts) {
        Presence::Alive(workers) => Judged::good(format!("{} alive", count(workers as u64))),
        Presence::Unrecorded => Judged::good("none reports, but jobs are worked on"),
        Presence::Unseen => Judged::good(figure),
        Presence::ProbablyGone(suspicion) => {
            let why = about_suspicion(facts, suspicion);
            let title =
                if facts.are_hung_or_gone() { "workers hung or gone" } else { "probably no worker" };
            Judged { title: Some(title), ..Judged::bad(figure) }.because(format!("{why} · {what}"))
        }
        Presence::Gone(absence) => {
            let why = about_absence(facts, &absence);
            Judged::bad(figure).blaming(culprit_of(absence)).because(format!("{why} · {what}"))
        }
        Presence::Unread(why) => Judged::lacking(why),
    }
}

fn began(clues: Clues<'_>) -> Option<Since> {
    let now = clues.facts.sample.taken_at;
    let roster = clues.facts.roster();
    let left = roster.last_to_leave().and_then(|worker| worker.status.since);
    let silent = left
        .max(roster.last_to_beat(None).and_then(RosterEntry::last_heartbeat))
        .map(|at| (now - at).as_seconds_f64());
    let expired = clues.first_expiry().map(|at| (now - at).as_seconds_f64());
    let overdue = clues.facts.sample.activity.overdue.current().map(|overdue| overdue.longest_s);
    clues.quiet_for(silent.or(clues.waited_s()).or(expired).or(overdue))
}

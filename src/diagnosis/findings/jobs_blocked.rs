//! Jobs wait for a lock, a key or a serial queue, and the job that holds it is dead or doesn't end.

use super::{Clues, Culprit, Facts, Judged, Since, finding};
use crate::diagnosis::leases::rows::{abandoned_jobs, collect};
use crate::diagnosis::rule::remedy::Remedy;
use crate::diagnosis::rule::summary::Summary;
use crate::diagnosis::state::limits::too_long_after;
use crate::model::constants::{HANDOVER_S, VERY_LATE};
use crate::model::{Blocked, JobMatch, JobState, Obstacle, Quality, WorkerState};
use crate::text::age;

finding! {
    name: "jobs-blocked",
    title: "jobs are blocked",
    step: "check the job that they wait for",
    gauge: Gauge::None,
    policy: Policy::Warning,
    kind: Kind::Specific,
    lasts: Lasts::ConfirmedFact,
    began: Began::By(began),
    scope: Scope::Queue,
    needs: Needs::OwnEvidence,
    stops_claims: StopsClaims::No,
    may_be_lockout: false,
    folds: Folds::Never,
    rows: Rows::Amended(rows),
    leads_to: LeadsTo::Leases,
    remedies: &[Remedy::Release, Remedy::Retry, Remedy::RunNow],
}

fn judge(facts: Facts<'_>) -> Judged {
    let reading = &facts.sample.activity.held_back;
    let Some(held) = reading.current() else {
        return Judged::without(reading, "the profile doesn't describe it");
    };
    let stuck = stuck_groups(facts, &held.blocked);
    let quality = Quality::of_list(held.more);
    let Some(first) = stuck.first() else {
        let blocked = held.blocked.iter().map(|group| group.jobs).sum();
        if blocked == 0 && held.more {
            return Judged::good("none among the first jobs");
        }
        return Judged::good(format!("{} blocked", quality.count(blocked)));
    };
    let jobs = quality.counted(first.jobs, "job");
    let others = match stuck.iter().skip(1).map(|group| group.jobs).sum() {
        0 => String::new(),
        others => format!(" · {} more behind other keys", quality.count(others)),
    };
    let waited = if is_very_late(facts, first) {
        format!(" · the first has waited {}", age(first.waited_s))
    } else {
        String::new()
    };
    let verb = if first.jobs == 1 { "waits" } else { "wait" };
    let (job, worker) = (first.by.job.clone().filter(|_| !first.by.is_waiting), first.by.worker.clone());
    let culprits = job.map(Culprit::Lease).into_iter().chain(worker.map(Culprit::Worker));
    Judged::bad(jobs.clone())
        .blaming(culprits)
        .because(format!("{jobs} {verb} for {}{waited}{others}", describe(facts, &first.by)))
}

/// The remedies are for the holders of the keys. One that may be alive is never released together with dead ones.
fn rows(facts: Facts<'_>, mut row: Summary) -> Vec<Summary> {
    let Some(held) = facts.sample.activity.held_back.current() else { return vec![row] };
    let abandoned = abandoned_jobs(facts).map(|stuck| stuck.ids).unwrap_or_default();
    let mut dead = Vec::new();
    let mut slow = Vec::new();
    let mut failed = Vec::new();
    let groups = stuck_groups(facts, &held.blocked);
    for lease in facts.leases() {
        let Some(group) = groups.iter().find(|group| group.by.is_held_by(lease)) else { continue };
        if is_dead(facts, &group.by) || abandoned.contains(&lease.id) {
            dead.push(lease);
        } else if group.by.job.is_some()
            && group.by.held_s.is_some_and(|held_s| held_s > unknown_after(facts))
        {
            slow.push(lease);
        }
    }
    let has_failed_jobs = facts.sample.counts.failed.value().is_some_and(|jobs| *jobs > 0);
    for Blocked { by, .. } in &groups {
        if has_failed_jobs && by.is_stuck && by.held_s.is_none() && by.worker.is_none() {
            failed.extend(by.job.clone());
        }
    }
    if !dead.is_empty() {
        row.stuck = Some(collect(&dead, true));
    } else if !slow.is_empty() {
        row.stuck = Some(collect(&slow, false));
    }
    if groups.iter().any(|group| is_free(&group.by)) {
        row.unblocking = Some(JobMatch::in_state(JobState::Blocked));
        return vec![row.without(Remedy::Retry)];
    }
    let put_off = groups.iter().filter(|group| group.by.due_in_s.is_some());
    let put_off = Vec::from_iter(put_off.filter_map(|group| group.by.job.clone()));
    if failed.is_empty() && !put_off.is_empty() {
        row.unblocking = Some(JobMatch::with_ids(put_off));
        return vec![row.without(Remedy::Retry)];
    }
    if !failed.is_empty() {
        row.unblocking = Some(JobMatch::with_ids(failed));
        row.may_retry = true;
    }
    vec![row.without(Remedy::RunNow)]
}

pub(in crate::diagnosis) fn is_free(by: &Obstacle) -> bool {
    by.is_free && by.is_stuck && by.job.is_none()
}

fn began(clues: Clues<'_>) -> Option<Since> {
    let reading = &clues.facts.sample.activity.held_back;
    let first = *stuck_groups(clues.facts, &reading.current()?.blocked).first()?;
    if is_very_late(clues.facts, first) && !is_dead(clues.facts, &first.by) {
        return Since::before(reading.at()?, first.waited_s);
    }
    Since::before(reading.at()?, first.by.held_s.map_or(first.waited_s, |held| held.min(first.waited_s)))
}

/// The largest comes first.
fn stuck_groups<'a>(facts: Facts<'_>, blocked: &'a [Blocked]) -> Vec<&'a Blocked> {
    let mut stuck: Vec<&Blocked> = blocked.iter().filter(|group| is_stuck(facts, group)).collect();
    stuck.sort_by_key(|group| std::cmp::Reverse(group.jobs));
    stuck
}

fn is_stuck(facts: Facts<'_>, group: &Blocked) -> bool {
    let by = &group.by;
    // A job with a key may be added again and again, so its own wait may always be short.
    let held_s = by.held_s.unwrap_or(group.waited_s);
    if is_dead(facts, by) {
        return group.waited_s >= HANDOVER_S || by.job.is_some() && held_s >= HANDOVER_S;
    }
    if by.due_in_s.is_some() {
        return group.waited_s > wait_limit_s(facts, group);
    }
    if is_very_late(facts, group) {
        return true;
    }
    if by.job.is_none() && by.held_s.is_none() {
        return false;
    }
    let lease = facts.leases().iter().find(|lease| Some(&lease.id) == by.job.as_ref());
    // A job that keeps others waiting is compared even with a single earlier run.
    let limit_s =
        lease.and_then(|it| too_long_after(facts, &it.job_type, facts.flow_of(&it.job_type).longest_run_s));
    held_s >= HANDOVER_S && held_s > limit_s.unwrap_or_else(|| unknown_after(facts))
}

/// The key may move, but too slowly.
fn is_very_late(facts: Facts<'_>, group: &Blocked) -> bool {
    group.waited_s > wait_limit_s(facts, group) * VERY_LATE
        && (!facts.sample.groups.is_unread() || !facts.has_type_limits())
}

/// The jobs behind a key may be of any type that has blocked ones.
fn wait_limit_s(facts: Facts<'_>, group: &Blocked) -> f64 {
    let counted = facts
        .sample
        .groups
        .jobs_in(if group.are_ready { JobState::Ready } else { JobState::Blocked })
        .value();
    let limits = counted.iter().flat_map(|all| &all.types).map(|of| facts.wait_limit(Some(&of.job_type)));
    limits.max_by(f64::total_cmp).unwrap_or(facts.wait_limit(None))
}

/// How long a job without a past may hold a key. It has longer in a queue whose whole past is unknown.
fn unknown_after(facts: Facts<'_>) -> f64 {
    if facts.usual_pause().is_some() { facts.patience(None, None) } else { facts.waits().latest.limit_s }
}

pub(in crate::diagnosis) fn is_dead(facts: Facts<'_>, by: &Obstacle) -> bool {
    by.is_stuck || by.worker.as_ref().is_some_and(|worker| facts.roster().is_dead(worker))
}

/// `the lock crm, which job 7001 has held for 3h00m; its worker is gone`.
pub(in crate::diagnosis) fn describe(facts: Facts<'_>, by: &Obstacle) -> String {
    let what = &by.what;
    let holder = match (&by.job, &by.worker) {
        (Some(job), _) => format!("job {job}"),
        (None, Some(worker)) => format!("a job of {worker}"),
        (None, None) if by.is_stuck => return format!("{what}, which no running job holds"),
        (None, None) => return what.clone(),
    };
    if let Some(due_in_s) = by.due_in_s {
        return format!("{what}, which {holder} gets first · that job is due in {}", age(due_in_s));
    }
    if by.is_waiting {
        return format!("{what}, which {holder} gets first, and that job hasn't started yet");
    }
    let Some(held_s) = by.held_s else {
        return format!("{what}, which {holder} holds{}", if by.is_stuck { " but won't free" } else { "" });
    };
    let worker = match &by.worker {
        None if by.is_stuck => "its worker is probably gone".to_owned(),
        Some(worker) => about_holder(facts, worker, by),
        None => "whether its worker lives isn't recorded".to_owned(),
    };
    format!("{what}, which {holder} has held for {} · {worker}", age(held_s))
}

fn about_holder(facts: Facts<'_>, worker: &str, by: &Obstacle) -> String {
    let roster = facts.roster();
    let status = match facts.leases().iter().find(|lease| by.is_held_by(lease)) {
        Some(lease) => roster.of_lease(lease),
        None => roster.find(worker).map(|entry| entry.status).unwrap_or_default(),
    };
    match facts.about_doubt(worker, status) {
        Some(doubt) => doubt,
        None if by.is_stuck => format!("{worker} is probably gone"),
        None if status.state() == WorkerState::Active => format!("{worker} is alive"),
        None => format!("whether {worker} lives isn't recorded"),
    }
}

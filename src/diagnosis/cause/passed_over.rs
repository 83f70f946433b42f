//! Do the workers leave one type alone, or a whole named queue?
//!
//! A type is passed over if none of its jobs runs, and they wait unusually long (`Facts::patience`, in `state/limits.rs`). There must
//! also be one of two kinds of evidence: the workers say that they don't serve it, or other types get done and wait less than a tenth
//! as long. If no type of its named queue gets done while other queues work, the whole queue stands.
//!
//! Example: 500 jobs of three types have waited for up to 7 minutes in `payments`, and `mailers` works. The queue `payments` is
//! blamed, and not the type whose job happens to be the oldest.

use super::answer::{Blame, Cause};
use super::line::Line;
use crate::diagnosis::leases::standing::{LeaseJudge, Standing};
use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::jobs::failures::keeps_failing_in_line;
use crate::diagnosis::state::jobs::row_locks::is_in_time;
use crate::diagnosis::state::jobs::type_flow::{
    has_started_within, probably_moves, recorded_types, seen_types, types_that_ran,
};
use crate::model::TypeCount;
use crate::model::constants::{JUST_NOW_S, SAME_AGE_S, SKIPPED_TYPE, WAITS_S};

pub(super) struct PassedOver {
    pub job_type: String,
    /// The evidence, such as "other types get done".
    pub why: String,
}

/// Only the types that have waited longest are tried, because each is compared with all other types.
pub(super) fn find(line: &Line<'_>) -> Option<PassedOver> {
    const MOST_TYPES: usize = 20;
    let facts = line.facts;
    let mut types = line.types.iter().filter(|of| waits_for_worker(facts, of)).take(MOST_TYPES);
    types.find_map(|of| Some(PassedOver { job_type: of.job_type.clone(), why: why_it_waits(facts, of)? }))
}

pub(super) fn does_queue_stand(line: &Line<'_>, passed_over: Option<&PassedOver>) -> bool {
    let (facts, record) = (line.facts, line.record);
    let Some(name) = line.name() else { return false };
    let waited_s = line.waited_s();
    if let Some(found) = passed_over.filter(|_| record.running == 0)
        && (standing_queue(facts, &found.job_type, waited_s).is_some()
            || facts.why_unserved(&found.job_type).is_some())
    {
        return true;
    }
    let is_idle = record.running == 0
        && record.without_success_s() > record.wait_limit_s
        && waited_s.min(facts.waits().longest_free_s) > record.wait_limit_s;
    if !is_idle && line.ruling.stopped_s.is_none()
        || !line.types.iter().any(|of| waits_for_worker(facts, of))
    {
        return false;
    }
    let mut others = line.records.named_queues.iter().filter(|it| it.named_queue.as_deref() != Some(name));
    if are_others_done(facts, waited_s) || others.clone().any(|other| other.has_usual_long_run) {
        return true;
    }
    if record.running == 0 && others.clone().any(|other| other.running > 0) && !is_any_run_long(facts) {
        return true;
    }
    // A quiet queue works if its last job started while these waited, and none waits there now.
    let has_started = |job_type: &str| has_started_within(facts, job_type, waited_s - WAITS_S);
    others.all(|other| other.oldest_due_s <= Some(facts.shortest_patience(None)))
        && types_that_ran(facts).any(|job_type| !line.has_type(job_type) && has_started(job_type))
}

/// Whether jobs wait only in named queues that stand, and run only in others.
pub(in crate::diagnosis) fn do_jobs_only_run_elsewhere(facts: Facts<'_>, causes: &[Cause]) -> bool {
    let served = facts.sample.ways.workers_serve;
    let stands_empty = |cause: &Cause| {
        matches!(cause.blame, Blame::Queue { .. })
            && facts.leases().iter().all(|lease| lease.served_as(served) != cause.named_queue.as_deref())
    };
    !causes.is_empty() && causes.iter().all(stands_empty)
}

/// A job that has overrun may hold a slot that its queue shares with others.
fn is_any_run_long(facts: Facts<'_>) -> bool {
    let mut judge = LeaseJudge::new(facts);
    facts.leases().iter().any(|lease| matches!(judge.standing(lease), Standing::Long(_)))
}

/// Whether the type's oldest job is still there, is no leftover, and isn't taken and failed again and again.
pub(in crate::diagnosis) fn waits_for_worker(facts: Facts<'_>, of: &TypeCount) -> bool {
    // A type's oldest job may have been claimed since the types were read. If so, the sample has no job that old.
    let since_s = facts.backlog.map_or(0.0, |backlog| facts.ago_s(backlog.taken_at));
    let first = facts.sample.vitals.oldest_ready.current();
    first.is_none_or(|first| first.is_some_and(|age| age + SAME_AGE_S >= oldest(of) + since_s))
        && (facts.leftover_jobs().is_empty() || oldest(of) <= facts.waits().longest_s + SAME_AGE_S)
        && !keeps_failing_in_line(facts, of)
}

fn oldest(of: &TypeCount) -> f64 {
    of.edge.unwrap_or(0.0)
}

/// The evidence that workers leave the jobs of this type alone.
pub(in crate::diagnosis) fn why_it_waits(facts: Facts<'_>, of: &TypeCount) -> Option<String> {
    let job_type = of.job_type.as_str();
    let waited = facts.waits().of_type(&of.job_type).map_or(0.0, |wait| wait.seconds);
    if waited <= facts.shortest_patience(Some(job_type)) || is_running(facts, job_type) {
        return None;
    }
    // A timer may start the workers of this type. Its jobs have then waited as long before.
    let flow = facts.flow_of(job_type);
    if waited > facts.patience(Some(job_type), flow.longest_wait_s.or(Some(0.0)))
        && flow.ran_ago_s.is_none_or(|ago| ago > JUST_NOW_S)
        && let Some(why) = facts.why_unserved(job_type)
    {
        return Some(why);
    }
    if may_all_work_be_of(facts, job_type) {
        return None;
    }
    let patience = patience(facts, job_type).max(facts.poll_patience(Some(job_type)));
    let is_passed_over = waited > facts.wait_limit(None) && is_passed_over_alone(facts, of);
    // A long run that has just ended may have started before these jobs came. Later work that passes them shows that.
    let is_overtaken = is_passed_over
        && are_others_done(facts, waited)
        && facts.sample.activity.pace.as_ref().is_some_and(|pace| pace.is_first_overtaken);
    let has_run = !is_overtaken && flow.ran_ago_s.is_some_and(|ago| ago < patience.min(waited));
    // In a backlog, the types that get done wait, too.
    let gets_done = |other: &&TypeCount| {
        other.job_type != job_type
            && (facts.flow_of(&other.job_type).ran_ago_s.is_some_and(|ago| ago < patience)
                || is_running(facts, &other.job_type)
                || oldest(other) < waited / 2.0)
    };
    // A type's oldest job may have started since the types were read. Its wait still counts, because its next job may be as old.
    let next = facts.ready_types().filter(gets_done).map(oldest).fold(0.0, f64::max);
    // When all workers stop, their last runs still end. That isn't work on other types, if those all stand as well.
    let stands = |name: &str| facts.ready_types().any(|other| other.job_type == name && !gets_done(&other));
    let mut known = types_that_ran(facts).peekable();
    let do_all_stand = known.peek().is_some() && facts.ready_types().count() > 1 && known.all(stands);
    if waited <= patience || has_run || do_all_stand || next * SKIPPED_TYPE >= waited {
        return None;
    }
    let are_done = are_others_done(facts, waited);
    if is_passed_over || are_done && has_other_type_run(facts, job_type, lately_s(facts, waited)) {
        return Some("other types get done".to_owned());
    }
    // The jobs that have left may have been of this type, unless they came later.
    if are_done && facts.sample.activity.pace.as_ref().is_some_and(|pace| pace.is_first_overtaken) {
        return Some("newer jobs get done".to_owned());
    }
    probably_moves(facts).then(|| "newer jobs probably get done".to_owned())
}

fn has_other_type_run(facts: Facts<'_>, job_type: &str, within_s: f64) -> bool {
    let has_run = |name: &str| facts.flow_of(name).ran_ago_s.is_some_and(|ago_s| ago_s < within_s);
    let mut held = facts.sample.shown_leases().current().into_iter().flatten();
    types_that_ran(facts)
        .chain(facts.ready_types().map(|of| of.job_type.as_str()))
        .any(|name| name != job_type && has_run(name))
        || held.any(|lease| lease.job_type != job_type)
}

fn is_running(facts: Facts<'_>, job_type: &str) -> bool {
    facts.leases().iter().any(|lease| lease.job_type == job_type) || runs_under_lock(facts, job_type)
}

/// Whether any job ran lately, and long after those of the waiting type became due.
fn are_others_done(facts: Facts<'_>, waited: f64) -> bool {
    // A job that starts again and again isn't getting done.
    facts.records().table.last_success_s.is_some_and(|ago_s| ago_s < lately_s(facts, waited))
}

/// How recent other work must be. Once the waiting jobs are late, a short pause of the other types doesn't end the blame.
fn lately_s(facts: Facts<'_>, waited: f64) -> f64 {
    let limit_s = facts.wait_limit(None);
    (if waited > limit_s { limit_s } else { JUST_NOW_S }).min(waited / 2.0)
}

/// How long this type may be passed over.
fn patience(facts: Facts<'_>, job_type: &str) -> f64 {
    let activity = &facts.sample.activity;
    let has_blocked =
        activity.held_back.current().is_some_and(|held| held.blocked.iter().any(|group| group.are_ready));
    if has_blocked {
        return facts.wait_limit(Some(job_type));
    }
    let usual = facts.usual_pause();
    match facts.flow_of(job_type).longest_wait_s {
        Some(longest) => facts.patience(Some(job_type), Some(longest.max(usual.unwrap_or(0.0)))),
        // A type without a past may have slower workers than the others.
        None => facts.patience(Some(job_type), usual).max(facts.shortest_patience(Some(job_type)) * 2.0),
    }
}

/// The library's queue of this type, if no job of that queue has run within these seconds, and one of another has.
pub(in crate::diagnosis) fn standing_queue<'n>(
    facts: Facts<'_>,
    job_type: &'n str,
    seconds: f64,
) -> Option<&'n str> {
    let (queue, _) = job_type.split_once('/')?;
    let recorded = recorded_types(facts).iter().map(|of| of.job_type.as_str());
    let mut does_other_work = false;
    for name in recorded.chain(seen_types(facts).iter().map(|of| of.job_type.as_str())) {
        if facts.flow_of(name).ran_ago_s.is_none_or(|ago_s| ago_s > seconds / 2.0) {
            continue;
        }
        if name.split_once('/').is_none_or(|(other, _)| other == queue) {
            return None;
        }
        does_other_work = true;
    }
    does_other_work.then_some(queue)
}

/// Whether only this type waits, and only others have started since its first job became due. Then it's no sign of a
/// standstill that nothing starts.
pub(in crate::diagnosis) fn is_passed_over_alone(facts: Facts<'_>, of: &TypeCount) -> bool {
    let patience_s = facts.shortest_patience(None);
    let is_other = |job_type: &str| job_type != of.job_type;
    if facts.ready_types().any(|other| {
        is_other(&other.job_type)
            && facts.waits().of_type(&other.job_type).map_or(0.0, |wait| wait.seconds) > patience_s
    }) {
        return false;
    }
    let waited_s = oldest(of) - WAITS_S;
    facts.records().table.last_success_s.is_some_and(|ago_s| ago_s < waited_s)
        && !has_started_within(facts, &of.job_type, waited_s)
        && types_that_ran(facts).any(|other| is_other(other) && has_started_within(facts, other, waited_s))
}

/// The jobs that were seen to leave may all be of this type: in a large backlog, or where no other type is on record.
fn may_all_work_be_of(facts: Facts<'_>, job_type: &str) -> bool {
    let has_successes = facts.sample.activity.attempts.value().is_some_and(|all| all.has_successes);
    (facts.sample.survey.is_some() || has_successes && !recorded_types(facts).is_empty())
        && recorded_types(facts).iter().all(|of| of.job_type == job_type)
        && seen_types(facts).iter().all(|of| of.job_type == job_type)
}

/// Whether a job of this type has a row lock that's young enough to be a worker's.
fn runs_under_lock(facts: Facts<'_>, job_type: &str) -> bool {
    facts.sample.row_lockers().any(|locker| {
        let mut jobs = locker.held.iter().flat_map(|held| &held.jobs);
        jobs.any(|job| job.job_type == job_type)
            && (locker.is_own_job() || locker.seconds.is_none() || is_in_time(facts, locker))
    })
}

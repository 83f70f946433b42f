//! The damage that failures do, and the failed jobs that they leave behind.

use chrono::{DateTime, TimeDelta, Utc};

use super::culprit::{Culprit, fits_pattern};
use super::since::Since;
use super::summary::{Spell, Step, Summary};
use crate::diagnosis::state::facts::Facts;
use crate::model::{Attempts, Cause, JobMatch, JobState, Quality};

/// Failures that pgwake didn't see count as a past problem from this many jobs with one cause.
const BURST_JOBS: u64 = 50;
/// Failures that are more seconds apart than this, on average, are everyday ones.
const BURST_GAP_S: f64 = 6.0;
const BURST_IS_OVER: TimeDelta = TimeDelta::minutes(1);
const BURST_IS_FORGOTTEN: TimeDelta = TimeDelta::hours(24);

/// Jobs that have failed for good.
struct Failed {
    jobs: u64,
    quality: Quality,
    only: JobMatch,
}

/// Jobs that wait for a retry, or run one.
#[derive(Clone, Copy)]
pub(in crate::diagnosis) struct Retrying {
    pub jobs: u64,
    pub quality: Quality,
}

/// `None` stands for all types.
pub(in crate::diagnosis) fn retrying(facts: Facts<'_>, job_type: Option<&str>) -> Retrying {
    let listed = facts.outcomes(job_type).map_or(0, |outcomes| outcomes.retrying);
    let mut found = Retrying { jobs: 0, quality: Quality::Exact };
    if facts.sample.groups.is_unread() {
        // An older recording.
        return Retrying { jobs: listed, ..found };
    }
    for state in [JobState::Ready, JobState::Scheduled, JobState::Running] {
        let Some(by_type) = facts.sample.groups.by_type.get(&state).and_then(|it| it.value()) else {
            continue;
        };
        let own = by_type.types.iter().filter(|of| job_type.is_none_or(|name| of.job_type == name));
        found.jobs += own.map(|of| of.retrying).sum::<u64>();
        if by_type.more || by_type.is_cut {
            found.quality = Quality::Estimate;
        }
    }
    if found.quality != Quality::Exact && listed > found.jobs {
        return Retrying { jobs: listed, quality: Quality::AtLeast };
    }
    found
}

/// Completes the row of a failing type, which is its subject.
pub(in crate::diagnosis) fn with_damage(facts: Facts<'_>, mut row: Summary, retrying: Retrying) -> Summary {
    if !row.subject.is_empty() {
        row.title = format!("{} {}", row.subject, row.title);
    }
    let mut parts = Vec::new();
    if let Some(failed) = failed_of_type(facts, &row.subject) {
        row.jobs = failed.jobs.saturating_sub(failed_earlier(facts, &row));
        if row.jobs > 0 {
            parts.push(format!("{} failed for good", failed.quality.count(row.jobs)));
            let cause = causes(facts).iter().find(|cause| is_cause_of(cause, &row));
            row.failed = Some(cause.map_or(failed.only, careful_match));
        }
    }
    if retrying.jobs > 0 {
        parts.push(format!("{} retrying", retrying.quality.count(retrying.jobs)));
    }
    Summary { damage: parts.join(", "), jobs: row.jobs + retrying.jobs, ..row }
}

fn causes(facts: Facts<'_>) -> &[Cause] {
    facts.backlog.and_then(|backlog| backlog.causes.value()).map_or(&[], |all| &all.causes)
}

fn careful_match(cause: &Cause) -> JobMatch {
    JobMatch { cause: Some(cause.cause.clone()), careful: true, ..JobMatch::default() }
}

fn may_have_type(cause: &Cause, job_type: &str) -> bool {
    job_type.is_empty() || cause.types > 1 || cause.job_type == job_type
}

fn is_cause_of(cause: &Cause, row: &Summary) -> bool {
    may_have_type(cause, &row.subject)
        && row.error.as_ref().is_some_and(|error| fits_pattern(error, &cause.cause))
}

/// Without those that were given up. An empty name stands for all types.
fn failed_of_type(facts: Facts<'_>, job_type: &str) -> Option<Failed> {
    let mut only = JobMatch { careful: true, ..JobMatch::default() };
    if job_type.is_empty() {
        let all = &facts.sample.counts.failed;
        let types =
            facts.backlog.and_then(|backlog| backlog.failed.value()).into_iter().flat_map(|it| &it.types);
        // An older recording has only the types.
        let counted = facts.sample.counts.given_up.as_ref().and_then(|jobs| jobs.value().copied());
        let given_up = counted.unwrap_or_else(|| types.map(|of| of.given_up).sum());
        return Some(Failed { jobs: all.value()?.saturating_sub(given_up), quality: all.quality(), only });
    }
    let by_type = facts.backlog?.failed.value()?;
    let of_type = by_type.types.iter().find(|of| of.job_type == job_type)?;
    only.job_type = Some(of_type.key.clone());
    only.type_title = job_type.to_owned();
    Some(Failed {
        jobs: of_type.jobs.saturating_sub(of_type.given_up),
        quality: by_type.quality_of(&of_type.key),
        only,
    })
}

/// Jobs of the row's type with other errors, which have stopped.
fn failed_earlier(facts: Facts<'_>, row: &Summary) -> u64 {
    let mut jobs = 0;
    for cause in causes(facts) {
        let is_own = row.subject.is_empty() || cause.types == 1 && cause.job_type == row.subject;
        let is_old = cause
            .newest()
            .is_some_and(|at| (facts.sample.taken_at - at).as_seconds_f64() > Attempts::LATELY_S);
        if is_own && is_old && !cause.is_given_up() && !is_cause_of(cause, row) {
            jobs += cause.jobs;
        }
    }
    jobs
}

/// The rows for jobs that are still failed after their problem is over. `known` has the newest problem first.
pub(in crate::diagnosis) fn left_behind(facts: Facts<'_>, known: &[Spell]) -> Vec<Spell> {
    let (over, open): (Vec<&Spell>, Vec<&Spell>) = known.iter().partition(|spell| spell.until.is_some());
    let mut rows = Vec::new();
    if let Some(all) = facts.backlog.and_then(|backlog| backlog.causes.value()) {
        for cause in all
            .causes
            .iter()
            .filter(|cause| cause.jobs > 0 && !cause.cause.is_empty() && !cause.is_given_up())
        {
            if open.iter().any(|spell| may_have_type(cause, &spell.summary.subject)) {
                continue;
            }
            let seen = over.iter().find(|spell| is_cause_of(cause, &spell.summary));
            if let Some(spell) = seen.map(|spell| (*spell).clone()).or_else(|| burst(facts, cause)) {
                let failed =
                    Failed { jobs: cause.jobs, quality: all.quality_of(cause), only: careful_match(cause) };
                rows.push(left_row(facts, spell, failed));
            }
        }
    }
    // Where the table has no errors, the type is all there is to go by.
    let mut taken: Vec<&str> = open.iter().map(|spell| spell.summary.subject.as_str()).collect();
    for spell in over {
        let job_type = spell.summary.subject.as_str();
        let is_taken =
            taken.iter().any(|other| *other == job_type || other.is_empty() || job_type.is_empty());
        taken.push(job_type);
        if !is_taken
            && spell.summary.error.is_none()
            && let Some(failed) = failed_of_type(facts, job_type)
            && failed.jobs > 0
        {
            rows.push(left_row(facts, spell.clone(), failed));
        }
    }
    rows
}

/// A problem that was over before pgwake started.
fn burst(facts: Facts<'_>, cause: &Cause) -> Option<Spell> {
    let first = cause.first?;
    let last = cause.newest()?;
    let is_dense =
        cause.jobs >= BURST_JOBS && (last - first).as_seconds_f64() <= cause.jobs as f64 * BURST_GAP_S;
    if !is_dense || !(BURST_IS_OVER..BURST_IS_FORGOTTEN).contains(&(facts.sample.taken_at - last)) {
        return None;
    }
    let job_type = (cause.types == 1).then(|| cause.job_type.clone());
    let error = Some(cause.cause.clone());
    let summary = Summary {
        subject: job_type.clone().unwrap_or_default(),
        error: error.clone(),
        culprits: vec![Culprit::Type(cause.job_type.clone()), Culprit::Failures { job_type, error }],
        ..Summary::default()
    };
    Some(Spell {
        summary,
        since: Some(Since { at: first, or_earlier: cause.began_earlier }),
        until: Some(last),
    })
}

fn left_row(facts: Facts<'_>, mut spell: Spell, failed: Failed) -> Spell {
    let row = &mut spell.summary;
    let works = spell.until.is_some_and(|until| succeeds_again(facts, &row.subject, until));
    row.step = if works { Step::Retry } else { Step::Show };
    row.evidence = if works { "jobs succeed again" } else { "no success was seen since" }.to_owned();
    row.title = format!("{} failed", if row.subject.is_empty() { "jobs" } else { &row.subject });
    let verb = if failed.jobs == 1 { "is" } else { "are" };
    row.damage = format!("{} {verb} still failed", failed.quality.counted(failed.jobs, "job"));
    row.jobs = failed.jobs;
    row.failed = Some(failed.only);
    spell
}

/// Failures also stop when a type is paused, or has no more jobs.
fn succeeds_again(facts: Facts<'_>, job_type: &str, until: DateTime<Utc>) -> bool {
    if facts.pauses().iter().any(|pause| pause.covers(job_type)) {
        return false;
    }
    let activity = &facts.sample.activity;
    let attempts = activity.attempts.current();
    let outcomes = match job_type {
        "" => attempts.map(|attempts| &attempts.all),
        _ => attempts.and_then(|attempts| attempts.of_type(job_type)).map(|of| &of.outcomes),
    };
    if attempts.is_some_and(|attempts| attempts.has_successes) {
        let Some(outcomes) = outcomes else { return false };
        let over_s = (facts.sample.taken_at - until).as_seconds_f64();
        let failed_s = outcomes.last_failure_s.unwrap_or(0.0).max(over_s);
        return outcomes.last_success_s.is_some_and(|success_s| success_s <= failed_s);
    }
    // Successes leave no row here, so they're only known for the whole queue.
    let has_successes = activity.seen_ends.is_some_and(|seen| seen.last_minute.succeeded > 0)
        || facts.trend.now.done.is_some_and(|done| done > 0.0);
    has_successes && outcomes.is_none_or(|of| of.just_now.failed == 0)
}

//! The damage that failures do, and the failed jobs that they leave behind.

use chrono::{DateTime, TimeDelta, Utc};

use super::culprit::{Culprit, fits_pattern};
use super::failed_since::{Deaths, Split};
use super::remedy::Remedy;
use super::since::Since;
use super::summary::{Spell, Summary};
use crate::diagnosis::state::facts::Facts;
use crate::model::{Cause, JobMatch, JobState, Moment, Quality, TypeCount};
use crate::text::count;

/// Failures that pgwake didn't see count as a past problem from this many jobs with one cause.
const BURST_JOBS: u64 = 50;
/// Failures that are more seconds apart than this, on average, are everyday ones.
const BURST_GAP_S: f64 = 6.0;
const BURST_IS_OVER: TimeDelta = TimeDelta::minutes(1);
const BURST_IS_FORGOTTEN: TimeDelta = TimeDelta::hours(24);

/// A problem's jobs are those with its usual error, if that share of them has it. The others may be everyday failures.
const ONE_CAUSE: f64 = 0.8;

/// The jobs of a problem that have failed for good.
struct Failed {
    jobs: u64,
    quality: Quality,
    /// Like jobs that failed before the problem began.
    older: u64,
    set: JobMatch,
}

impl Failed {
    fn new(all: &Deaths, start: Option<DateTime<Utc>>, quality: Quality, set: JobMatch) -> Self {
        // Jobs without a time belong to the problem if they have its error, and that wasn't seen before.
        let start = start.filter(|start| set.cause.is_none() || !all.are_only_undated_before(*start));
        let Split { own, older, is_estimate } = all.split(start);
        let quality = if is_estimate { Quality::Estimate } else { quality };
        Self {
            jobs: own,
            quality,
            older,
            set: JobMatch { ended_since: start.map(Moment::At), has_failed: true, ..set },
        }
    }
}

#[derive(Clone, Copy)]
pub(in crate::diagnosis) struct Counted {
    pub jobs: u64,
    pub quality: Quality,
}

/// The jobs that wait for a retry, or run one. `None` stands for all types.
pub(in crate::diagnosis) fn retrying(facts: Facts<'_>, job_type: Option<&str>) -> Counted {
    let listed = facts.outcomes(job_type).map_or(0, |outcomes| outcomes.retrying);
    let found = count_open(facts, job_type, |of| of.retrying.saturating_sub(of.at_limit));
    // The list doesn't say which of its jobs have an attempt left.
    if found.quality != Quality::Exact && listed > found.jobs && at_limit(facts, job_type).jobs == 0 {
        return Counted { jobs: listed, quality: Quality::AtLeast };
    }
    found
}

/// The jobs that wait with no attempt left.
pub(in crate::diagnosis) fn at_limit(facts: Facts<'_>, job_type: Option<&str>) -> Counted {
    count_open(facts, job_type, |of| of.at_limit)
}

fn count_open(facts: Facts<'_>, job_type: Option<&str>, jobs: fn(&TypeCount) -> u64) -> Counted {
    let mut found = Counted { jobs: 0, quality: Quality::Exact };
    for state in [JobState::Ready, JobState::Scheduled, JobState::Running] {
        let Some(by_type) = facts.sample.groups.by_type.get(&state).and_then(|it| it.value()) else {
            continue;
        };
        let own = by_type.types.iter().filter(|of| job_type.is_none_or(|name| of.job_type == name));
        found.jobs += own.map(jobs).sum::<u64>();
        if by_type.more || by_type.is_cut {
            found.quality = Quality::Estimate;
        }
    }
    found
}

/// Completes the row of a failing type, which is its subject.
pub(in crate::diagnosis) fn with_damage(
    facts: Facts<'_>,
    mut row: Summary,
    since: Since,
    job_type: Option<&str>,
) -> Summary {
    let (retrying, at_limit) = (retrying(facts, job_type), at_limit(facts, job_type));
    if !row.subject.is_empty() {
        row.title = format!("{} {}", row.subject, row.title);
    }
    let mut failed = failed_since(facts, &row, since);
    if failed.jobs == 0 && at_limit.jobs > 0 {
        // A waiting row may not say when it failed.
        failed.set.ended_since = None;
    }
    let mut parts = Vec::new();
    if failed.jobs > 0 {
        parts.push(format!("{} failed for good", failed.quality.count(failed.jobs)));
    }
    let own = causes(facts)
        .iter()
        .filter(|cause| row.subject.is_empty() || cause.types == 1 && cause.job_type == row.subject);
    let left_behind: u64 = own.map(|cause| cause.left_behind).sum();
    if left_behind > 0 {
        parts.push(format!("{} stranded", count(left_behind)));
    }
    if at_limit.jobs > 0 {
        parts.push(format!("{} with no attempt left", at_limit.quality.count(at_limit.jobs)));
    }
    if retrying.jobs > 0 {
        parts.push(format!("{} retrying", retrying.quality.count(retrying.jobs)));
    }
    if failed.older > 0 && failed.set.cause.is_some() {
        row.evidence +=
            &format!(" · {} had this error before", failed.quality.counted(failed.older, "older job"));
    }
    let scheduled = facts.sample.groups.scheduled().value();
    let backs_off =
        |of: &TypeCount| of.retrying > of.at_limit && job_type.is_none_or(|name| of.job_type == name);
    if failed.jobs > 0 || !scheduled.is_some_and(|all| all.types.iter().any(backs_off)) {
        row = row.without(Remedy::RunNow);
    }
    Summary {
        damage: parts.join(", "),
        jobs: failed.jobs + retrying.jobs + at_limit.jobs + left_behind,
        failed_jobs: failed.jobs,
        jobs_at_limit: at_limit.jobs,
        set: Some(failed.set),
        ..row
    }
}

fn failed_since(facts: Facts<'_>, row: &Summary, since: Since) -> Failed {
    let of_type = Deaths::of(causes(facts), &row.subject);
    let counted = counted_failures(facts, &row.subject);
    let start = of_type.start(since, facts.sample.taken_at);
    let mut failed = Failed::new(&of_type, start, counted.quality, of_subject(facts, &row.subject));
    if start.is_none() {
        failed.jobs = counted.jobs;
    }
    let Some(all) = facts.sample.groups.causes.value() else { return failed };
    if all.more && failed.quality == Quality::Exact {
        failed.quality = Quality::Estimate;
    }
    let Some(cause) = all.causes.iter().find(|cause| is_cause_of(cause, row)) else { return failed };
    let set = JobMatch { cause: Some(cause.cause.clone()), ..of_subject(facts, &row.subject) };
    let of_cause = Failed::new(&Deaths::of([cause], &row.subject), start, all.quality_of(cause), set);
    // Without times, only the error tells the problem's jobs from old ones.
    let is_main = start.is_none() || of_cause.jobs as f64 >= failed.jobs as f64 * ONE_CAUSE;
    if of_cause.jobs > 0 && is_main { of_cause } else { failed }
}

/// An empty subject stands for all types.
fn of_subject(facts: Facts<'_>, subject: &str) -> JobMatch {
    if subject.is_empty() {
        return JobMatch::default();
    }
    // A name may have been cut or cleaned, so the key is better.
    let key = failed_type(facts, subject).map_or(subject, |of| &of.key);
    JobMatch { job_type: Some(key.to_owned()), type_title: subject.to_owned(), ..JobMatch::default() }
}

fn causes(facts: Facts<'_>) -> &[Cause] {
    facts.sample.groups.causes.value().map_or(&[], |all| &all.causes)
}

fn may_have_type(cause: &Cause, job_type: &str) -> bool {
    job_type.is_empty() || cause.types > 1 || cause.job_type == job_type
}

pub(in crate::diagnosis) fn is_cause_of(cause: &Cause, row: &Summary) -> bool {
    may_have_type(cause, &row.subject)
        && row.error.as_ref().is_some_and(|error| fits_pattern(error, &cause.cause))
}

fn failed_type<'a>(facts: Facts<'a>, job_type: &str) -> Option<&'a TypeCount> {
    facts.sample.groups.failed().value()?.types.iter().find(|of| of.job_type == job_type)
}

/// All failed jobs of a type, without those that were given up. An empty name stands for all types.
fn counted_failures(facts: Facts<'_>, job_type: &str) -> Counted {
    let by_type = facts.sample.groups.failed().value();
    if job_type.is_empty() {
        let all = &facts.sample.counts.failed;
        let given_up =
            facts.sample.counts.given_up.as_ref().and_then(|jobs| jobs.value()).map_or(0, |jobs| *jobs);
        return Counted {
            jobs: all.value().map_or(0, |jobs| jobs.saturating_sub(given_up)),
            quality: all.quality(),
        };
    }
    match by_type.zip(failed_type(facts, job_type)) {
        Some((by_type, of)) => {
            Counted { jobs: of.jobs.saturating_sub(of.given_up), quality: by_type.quality_of(&of.key) }
        }
        None => Counted { jobs: 0, quality: Quality::Exact },
    }
}

/// The rows for jobs that are still failed after their problem is over. `known` has the newest problem first.
pub(in crate::diagnosis) fn left_behind(facts: Facts<'_>, known: &[Spell]) -> Vec<Spell> {
    let (over, open): (Vec<&Spell>, Vec<&Spell>) = known.iter().partition(|spell| spell.until.is_some());
    let mut rows = Vec::new();
    if let Some(all) = facts.sample.groups.causes.value() {
        for cause in
            all.causes.iter().filter(|cause| cause.jobs > 0 && !cause.cause.is_empty() && !cause.given_up)
        {
            if !open.iter().any(|spell| may_have_type(cause, &spell.summary.subject)) {
                rows.extend(left_of_cause(facts, cause, all.quality_of(cause), &over));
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
        if let (false, None, Some(since)) = (is_taken, &spell.summary.error, spell.since) {
            let since = start_of_set(spell).map_or(since, Since::at);
            let failed = failed_since(facts, &spell.summary, since);
            if failed.jobs > 0 {
                rows.push(left_row(facts, spell.clone(), failed));
            }
        }
    }
    rows
}

/// When the jobs of a problem began to fail. `None` if they have no times.
fn start_of_set(spell: &Spell) -> Option<DateTime<Utc>> {
    match spell.summary.set.as_ref()?.ended_since? {
        Moment::At(at) => Some(at),
        _ => None,
    }
}

/// The newest problem with this cause that has left jobs behind.
fn left_of_cause(facts: Facts<'_>, cause: &Cause, quality: Quality, over: &[&Spell]) -> Option<Spell> {
    let all = Deaths::of([cause], "");
    let set = JobMatch { cause: Some(cause.cause.clone()), ..JobMatch::default() };
    let seen: Vec<&&Spell> = over.iter().filter(|spell| is_cause_of(cause, &spell.summary)).collect();
    for spell in &seen {
        // One fault may have been a problem of several types.
        let began = spell.since.map_or(DateTime::<Utc>::MIN_UTC, |since| since.at);
        let together = seen.iter().filter(|other| other.until.is_some_and(|until| until >= began));
        let starts = together
            .filter_map(|other| start_of_set(other).or_else(|| all.start(other.since?, other.until?)));
        let failed = Failed::new(&all, all.last().and(starts.min()), quality, set.clone());
        if failed.jobs > 0 {
            return Some(left_row(facts, (**spell).clone(), failed));
        }
    }
    if !seen.is_empty() {
        return None;
    }
    let spell = burst(facts, cause, &all)?;
    let failed = Failed::new(&all, spell.since.map(|since| since.at), quality, set);
    Some(left_row(facts, spell, failed))
}

/// A problem that was over before pgwake started.
fn burst(facts: Facts<'_>, cause: &Cause, all: &Deaths) -> Option<Spell> {
    let first = all.reach_back(all.last()?, 1.0 / BURST_GAP_S);
    let last = cause.newest()?;
    let Split { own, older, .. } = all.split(Some(first));
    let is_dense = own >= BURST_JOBS && (last - first).as_seconds_f64() <= own as f64 * BURST_GAP_S;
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
    let since = Since { at: first, or_earlier: cause.began_earlier && older == 0 };
    Some(Spell { summary, since: Some(since), until: Some(last) })
}

fn left_row(facts: Facts<'_>, mut spell: Spell, failed: Failed) -> Spell {
    let row = &mut spell.summary;
    let works = spell.until.is_some_and(|until| succeeds_again(facts, &row.subject, until));
    row.remedies = vec![Remedy::Retry];
    row.may_retry = works;
    row.evidence = if works { "jobs succeed again" } else { "no success was seen since" }.to_owned();
    let noun = format!("{} job", row.subject);
    row.title = format!("{} failed", failed.quality.counted(failed.jobs, noun.trim_start()));
    let verb = if failed.jobs == 1 { "is" } else { "are" };
    row.damage = format!("{} {verb} still failed", failed.quality.counted(failed.jobs, "job"));
    row.jobs = failed.jobs;
    row.failed_jobs = failed.jobs;
    row.set = Some(JobMatch { state: Some(JobState::Failed), ..failed.set });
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{FailureTimes, TimeSpan};

    #[test]
    fn jobs_without_a_time_count_unless_their_error_is_older_than_the_problem() {
        let at = |second| DateTime::UNIX_EPOCH + TimeDelta::seconds(second);
        let span = |first, last, jobs| TimeSpan { first: at(first), last: at(last), jobs };
        for (spans, own) in
            [(vec![span(100, 549, 450)], 500), (vec![span(100, 549, 440), span(0, 9, 10)], 440)]
        {
            let times = vec![FailureTimes { job_type: String::new(), jobs: 500, spans }];
            let all = Deaths::of([&Cause { times, ..Cause::default() }], "");
            let set = JobMatch { cause: Some("no currency".to_owned()), ..JobMatch::default() };
            let failed = Failed::new(&all, Some(at(98)), Quality::Exact, set);
            assert_eq!((failed.jobs, failed.set.ended_since.is_none()), (own, own == 500));
        }
    }
}

//! All or most jobs fail, or those of one type. Occasional failures don't count.

use super::{Clues, Culprit, Facts, Judged, Since, finding};
use crate::diagnosis::constants::{FAILED_JOBS, FAILS_FOR_S, MANY_FAILURES, OVER_AFTER_S, SHARE_FROM};
use crate::diagnosis::rule::failed_jobs;
use crate::diagnosis::rule::summary::Summary;
use crate::diagnosis::state::series::TREND_SPAN;
use crate::model::{Attempts, FailingSpell, Outcomes, SeenEnds};
use crate::text::{age, count, counted, rate};

finding! {
    name: "failing",
    title: "jobs fail",
    fires_when: "all or most jobs fail, or those of one type",
    gauge: Gauge::None,
    level: Level::Warn,
    lasts: Lasts::ConfirmedFact,
    began: Began::By(began),
    scope: Scope::Queue,
    needs: Needs::OwnEvidence,
    stops_claims: StopsClaims::No,
    may_be_lockout: false,
    folds: Folds::Never,
    rows: Rows::Lasting { open: rows, left: failed_jobs::left_behind },
    leads_to: LeadsTo::Causes,
}

fn judge(facts: Facts<'_>) -> Judged {
    let sample = facts.sample;
    let reading = &sample.activity.attempts;
    let is_on_record = reading.current().is_some_and(|attempts| attempts.has_successes);
    let found = match reading.current().and_then(|attempts| by_table(facts, attempts)) {
        None if facts.reports_no_workers() => by_account(facts).map(Watched::judged),
        None if !is_on_record => by_reports(facts),
        found => found,
    };
    if let Some(judged) = found {
        return judged;
    }
    if !is_on_record && reading.current().is_some_and(|attempts| nearly_repeats(&attempts.all)) {
        return Judged { verdict: super::Verdict::Near, ..Judged::good("some") };
    }
    let is_missed = facts.reports_no_workers() && sample.activity.why_attempts_missed().is_some();
    let is_watched = sample.flow.failed.is_current() || sample.activity.seen_ends.is_some();
    if reading.is_current() || is_watched && !is_missed {
        return Judged::good("no");
    }
    Judged::without(reading, "the table doesn't say how attempts ended")
}

/// A row for each failing type, or one for all if nothing succeeds.
fn rows(facts: Facts<'_>, mut plain: Summary) -> Vec<Summary> {
    let attempts = facts.sample.activity.attempts.current();
    if let Some(attempts) = attempts
        && blamed_type(attempts).is_some()
    {
        return rows_by_type(facts, attempts);
    }
    if let Some(Culprit::Failures { job_type, error }) = plain.culprits.last() {
        plain.subject = job_type.clone().unwrap_or_default();
        plain.error = error.clone();
    }
    let outcomes = attempts.map(|all| all.of_type(&plain.subject).map_or(&all.all, |of| &of.outcomes));
    vec![failed_jobs::with_damage(facts, plain, outcomes.map_or(0, |of| of.retrying))]
}

fn rows_by_type(facts: Facts<'_>, attempts: &Attempts) -> Vec<Summary> {
    let mut rows = Vec::new();
    for of in &attempts.types {
        let Some(evidence) = sentence(attempts, Some(&of.job_type), &of.outcomes) else { continue };
        let error = of.outcomes.error.clone();
        let failures = Culprit::Failures { job_type: Some(of.job_type.clone()), error: error.clone() };
        let row = Summary {
            subject: of.job_type.clone(),
            title: FINDING.title.to_owned(),
            evidence,
            error,
            culprits: vec![Culprit::Type(of.job_type.clone()), failures],
            ..Summary::default()
        };
        rows.push(failed_jobs::with_damage(facts, row, of.outcomes.retrying));
    }
    // By order of magnitude, so that similar rows don't keep changing places.
    rows.sort_by_key(|row| (std::cmp::Reverse(row.jobs.checked_ilog10()), row.subject.clone()));
    rows
}

fn began(clues: Clues<'_>) -> Option<Since> {
    let attempts = clues.facts.sample.activity.attempts.current();
    let job_type = match clues.culprits {
        [Culprit::Type(name), ..] if !name.is_empty() && attempts.and_then(blamed_type).is_some() => {
            Some(name.as_str())
        }
        _ => None,
    };
    if attempts.is_none_or(|attempts| by_table(clues.facts, attempts).is_none())
        && let Some(seen) = clues.facts.sample.activity.seen_ends
        && let Some(watched) = by_account(clues.facts)
    {
        let or_earlier = watched.seconds + FAILS_FOR_S >= seen.watched_s;
        return Some(Since { or_earlier, ..clues.ago(watched.seconds)? });
    }
    began_in_past(clues, job_type).or_else(|| streak_start(clues.facts, job_type))
}

fn began_in_past(clues: Clues<'_>, job_type: Option<&str>) -> Option<Since> {
    let past = clues.past?;
    let found = past.value()?.failing.iter().find(|of| of.job_type.as_deref() == job_type)?;
    Some(Since { or_earlier: found.or_earlier, ..Since::before(past.at()?, found.since_s)? })
}

/// The first failure after the last success. The sample looks back only a few minutes.
fn streak_start(facts: Facts<'_>, job_type: Option<&str>) -> Option<Since> {
    let reading = &facts.sample.activity.attempts;
    let attempts = reading.current()?;
    let outcomes =
        job_type.and_then(|name| attempts.of_type(name)).map_or(&attempts.all, |of| &of.outcomes);
    let seconds = outcomes.streak_s?;
    let seen_s = attempts.reach_s.map_or(Attempts::LATELY_S, |reach| reach.min(Attempts::LATELY_S));
    let or_earlier =
        outcomes.last_success_s.is_none_or(|success| success > seen_s) && seconds > seen_s * 0.9;
    Some(Since { or_earlier, ..Since::before(reading.at()?, seconds)? })
}

/// The type that explains the failures. If nothing succeeds, no single type does.
fn blamed_type(attempts: &Attempts) -> Option<(&str, &Outcomes)> {
    if matches!(describe(attempts, &attempts.all), Some(Failures::Every(_))) {
        return None;
    }
    let first = attempts.types.iter().find(|of| describe(attempts, &of.outcomes).is_some())?;
    Some((&first.job_type, &first.outcomes))
}

fn by_table(facts: Facts<'_>, attempts: &Attempts) -> Option<Judged> {
    let failed_types = attempts.types.iter().filter(|of| describe(attempts, &of.outcomes).is_some());
    let failed_types: Vec<_> = failed_types.collect();
    let (whose, outcomes) = match blamed_type(attempts) {
        Some((job_type, outcomes)) => (Some(job_type), outcomes),
        None => (None, &attempts.all),
    };
    let only_type =
        failed_types.first().filter(|_| attempts.types.len() == 1).map(|of| of.job_type.as_str());
    let text = sentence(attempts, whose.or(only_type), outcomes)?;
    let others = match failed_types.len() {
        2.. if whose.is_some() => {
            format!(" · and {}", counted(failed_types.len() as u64 - 1, "other type"))
        }
        _ => String::new(),
    };
    let waiting = if facts.oldest() > 0.0 { format!(" · {}", facts.waiting()) } else { String::new() };
    let figure = whose.filter(|name| !name.is_empty()).unwrap_or("all types");
    let job_type = whose.or(only_type).map(str::to_owned);
    let most = attempts.types.iter().max_by_key(|of| of.outcomes.last_minute.failed);
    let of_type = job_type.clone().or_else(|| most.map(|of| of.job_type.clone())).map(Culprit::Type);
    let culprits =
        of_type.into_iter().chain([Culprit::Failures { job_type, error: outcomes.error.clone() }]);
    Some(Judged::bad(figure).blaming(culprits).because(format!("{text}{others}{waiting}")))
}

/// The finding for one type.
pub(in crate::diagnosis) fn of_type(facts: Facts<'_>, job_type: &str) -> Option<String> {
    if let Some(attempts) = facts.sample.activity.attempts.current()
        && let Some(of) = attempts.of_type(job_type)
        && let Some(text) = sentence(attempts, Some(job_type), &of.outcomes)
    {
        return Some(text);
    }
    let watched = by_account(facts)?;
    watched.job_type.is_none_or(|blamed| blamed == job_type).then_some(watched.text)
}

enum Failures {
    /// Since this many seconds.
    Every(f64),
    Most,
    Repeated,
}

fn describe(attempts: &Attempts, of: &Outcomes) -> Option<Failures> {
    let lasted = of.streak_s.unwrap_or(0.0);
    let is_every = of.streak >= FAILED_JOBS && lasted >= FAILS_FOR_S || of.streak >= MANY_FAILURES;
    let minute = of.last_minute;
    let is_most = minute.failed >= SHARE_FROM.max(minute.succeeded * 3 / 2)
        && minute.succeeded > 0
        && of.last_failure_s.is_some_and(|ago| ago < OVER_AFTER_S);
    if attempts.has_successes && (is_every || is_most) {
        return Some(if is_every { Failures::Every(lasted) } else { Failures::Most });
    }
    (of.retrying_again >= FAILED_JOBS && of.retrying_again * 3 >= of.retrying * 2)
        .then_some(Failures::Repeated)
}

/// While jobs keep failing, the share of repeated failures swings around its limit. That must not end an alert.
fn nearly_repeats(of: &Outcomes) -> bool {
    of.retrying_again >= FAILED_JOBS && of.retrying_again * 3 >= of.retrying
}

fn sentence(attempts: &Attempts, job_type: Option<&str>, of: &Outcomes) -> Option<String> {
    let kind = job_type.filter(|name| !name.is_empty()).map_or_else(String::new, |name| format!("{name} "));
    let error = of.error.as_ref().map_or_else(String::new, |error| format!(": {error}"));
    let retrying = match of.retrying {
        0 => String::new(),
        jobs => format!(" · {} to be retried", count(jobs)),
    };
    let failed = of.last_minute.failed;
    Some(match describe(attempts, of)? {
        Failures::Every(lasted) => {
            format!(
                "every {kind}job fails, {} in the last {}{error}{retrying}",
                count(of.streak),
                age(lasted)
            )
        }
        Failures::Most => {
            let all = count(failed + of.last_minute.succeeded);
            format!("most {kind}jobs fail, {} of the last {all} attempts{error}{retrying}", count(failed))
        }
        Failures::Repeated => {
            format!(
                "{} {kind}jobs have failed more than once and wait for a retry{error}",
                count(of.retrying_again)
            )
        }
    })
}

/// Failures that only the account of the flow shows.
struct Watched {
    text: String,
    seconds: f64,
    job_type: Option<String>,
    error: Option<String>,
}

impl Watched {
    fn new(mut text: String, seconds: f64, outcomes: Option<&Outcomes>) -> Self {
        let error = outcomes.and_then(|outcomes| outcomes.error.clone());
        if let Some(error) = &error {
            text += &format!(": {error}");
        }
        Self { text, seconds, job_type: None, error }
    }

    fn judged(self) -> Judged {
        let Self { text, job_type, error, .. } = self;
        let judged = Judged::bad(job_type.as_deref().unwrap_or("all types"));
        let of_type = job_type.clone().map(Culprit::Type);
        judged.blaming(of_type.into_iter().chain([Culprit::Failures { job_type, error }])).because(text)
    }
}

/// Goes by what changed between the samples, where the table lacks the successes or the times of the failures.
fn by_account(facts: Facts<'_>) -> Option<Watched> {
    let seen = facts.sample.activity.seen_ends?;
    let attempts = facts.sample.activity.attempts.current();
    watched_queue(seen, attempts).or_else(|| watched_type(seen, attempts?)).or_else(|| watched_pile(seen))
}

fn watched_queue(seen: SeenEnds, attempts: Option<&Attempts>) -> Option<Watched> {
    let FailingSpell { seconds, ends } = seen.failing?;
    if let Some(attempts) = attempts
        && attempts.has_successes
        && attempts.all.last_success_s.is_some()
        && attempts.all.last_minute.failed > 0
    {
        return None;
    }
    let failed = count(ends.failed);
    let text = if ends.succeeded == 0 && ends.failed >= FAILED_JOBS {
        format!("every job fails, {failed} in the last {}", age(seconds))
    } else if ends.failed >= SHARE_FROM {
        let all = count(ends.failed + ends.succeeded);
        format!("most jobs fail, {failed} of about {all} attempts in the last {}", age(seconds))
    } else {
        return None;
    };
    Some(Watched::new(text, seconds, attempts.map(|attempts| &attempts.all)))
}

fn watched_type(seen: SeenEnds, attempts: &Attempts) -> Option<Watched> {
    let FailingSpell { seconds, ends } = seen.one_type_failing?;
    let of = attempts.only_failing_type()?;
    // A short look can't see enough failures, but the log has those before it.
    let is_logged = seen.watched_s <= Attempts::RATE_SPAN_S && one_type_may_fail(attempts);
    if ends.failed < if is_logged { FAILED_JOBS } else { SHARE_FROM } {
        return None;
    }
    let text = format!(
        "{} jobs fail, {} of about {} jobs of all types in the last {}",
        of.job_type,
        count(ends.failed),
        count(ends.failed + ends.succeeded),
        age(seconds)
    );
    Some(Watched { job_type: Some(of.job_type.clone()), ..Watched::new(text, seconds, Some(&of.outcomes)) })
}

/// Whether jobs of one type keep failing for good, and only watching can show how many others end.
pub(in crate::diagnosis) fn one_type_may_fail(attempts: &Attempts) -> bool {
    let Some(of) = attempts.only_failing_type() else { return false };
    let are_many =
        of.outcomes.last_minute.failed >= 2 * SHARE_FROM && of.outcomes.just_now.failed > FAILED_JOBS;
    are_many && !attempts.has_successes && attempts.all.retrying == 0
}

fn watched_pile(seen: SeenEnds) -> Option<Watched> {
    let FailingSpell { seconds, ends } = seen.unfinished.filter(|pile| pile.ends.failed >= SHARE_FROM)?;
    let jobs = count(ends.failed);
    let text =
        format!("probably every job fails, {jobs} started in the last {} and haven't ended", age(seconds));
    Some(Watched::new(text, seconds, None))
}

/// Goes by the counters of pgwake's workers, where finished jobs leave no trace.
fn by_reports(facts: Facts<'_>) -> Option<Judged> {
    let rates = Some(facts.trend.longer).filter(|rates| facts.trend.is_long && rates.done == Some(0.0))?;
    let failed = rates.failed.filter(|failed| failed * TREND_SPAN.as_secs_f64() >= FAILED_JOBS as f64)?;
    // A worker that doesn't report might be succeeding.
    let all_report = facts.sample.holders.current()?.iter().all(|holder| holder.heartbeat.is_some());
    let culprit = Culprit::Failures { job_type: None, error: None };
    all_report.then(|| {
        Judged::bad("all types").blaming([culprit]).because(format!("every job fails, {}", rate(failed)))
    })
}

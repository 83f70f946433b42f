//! All or most jobs fail, or those of one type. Occasional failures don't count.
//!
//! It warns in these cases:
//!
//! * 60 % of the last jobs, or a fifth of the last hour's, have failed.
//! * A type's last three jobs have failed for good, or over a third for 5 minutes.
//! * Far more fail than before.
//! * Three jobs of a type have each had three attempts, and none of that type is known to have succeeded since. If all jobs
//!   are too quick to be seen and their successes are deleted, the failed ones must have come at a steady beat, as those of
//!   a recurring job do.
//! * In a table that keeps successes, 20 jobs of a type have just failed for good, and none is known to have succeeded.
//!   That's `broken` if other types' successes from before the first failure are still there. Otherwise this type's
//!   successes may have been deleted.
//!
//! Where successes are deleted, three jobs that fail at no steady beat count only after a minute of watching.
//!
//! A relay whose first jobs have failed may have died since. Once their attempts are seen to rise, the failures lead. If
//! they stay the same for five minutes, the verdict is that no job starts.

use super::{Clues, Culprit, Facts, Judged, Since, Verdict, finding};
use crate::diagnosis::cause::answer::{Blame, OtherProblem};
use crate::diagnosis::harm::Weight;
use crate::diagnosis::records::record::WorkRecord;
use crate::diagnosis::rule::culprit::fits_pattern;
use crate::diagnosis::rule::failed_jobs;
use crate::diagnosis::rule::finding::StartOf;
use crate::diagnosis::rule::remedy::{Remedy, can_pause};
use crate::diagnosis::rule::summary::Summary;
use crate::diagnosis::state::jobs::failures::{
    Failures, most_failing_type, usual_error, why_failures_are_unseen,
};
use crate::model::JobState;

use crate::text::counted;

/// Failures count as over only when the last one is at least this old.
const OVER_AFTER_S: f64 = 60.0;

finding! {
    name: "failing",
    title: "jobs fail",
    step: "fix the cause of the error",
    gauge: Gauge::None,
    policy: Policy::Warning,
    kind: Kind::Failures,
    lasts: Lasts::ConfirmedFact,
    began: Began::By(began),
    scope: Scope::Queue,
    needs: Needs::OwnEvidence,
    stops_claims: StopsClaims::No,
    may_be_lockout: false,
    folds: Folds::Never,
    rows: Rows::Lasting { open: rows, left: failed_jobs::left_behind },
    leads_to: LeadsTo::Causes,
    remedies: &[Remedy::Pause, Remedy::Retry, Remedy::RunNow],
}

fn judge(facts: Facts<'_>) -> Judged {
    let found = facts.failures();
    let Some(worst) = found.first() else {
        return why_failures_are_unseen(facts)
            .map_or_else(|| Judged::good("no"), |why| Judged::lacking(&why));
    };
    if worst.weight == Weight::NearlyFailing {
        return Judged { verdict: Verdict::Near, ..Judged::good("some") };
    }
    let mut judged =
        blame(facts, worst).pending_until(worst.weight >= Weight::Failing || are_blamed(facts));
    if found.len() > 1 {
        judged.detail += &format!(" · and {}", counted(found.len() as u64 - 1, "other type"));
    }
    if facts.waits().longest_s > 0.0 {
        judged.detail += &format!(" · {}", facts.waiting());
    }
    Judged { is_over: are_all_over(facts), ..judged }
}

/// Whether the failures are why jobs are late, or why work has stopped. Then a few are enough.
fn are_blamed(facts: Facts<'_>) -> bool {
    facts.causes().first().is_some_and(|cause| cause.blame == Blame::Problem(OtherProblem::Failures))
}

pub(super) fn are_all_over(facts: Facts<'_>) -> bool {
    facts.failures().iter().all(|of| are_over(facts, of))
}

/// Whether one of these jobs has succeeded since the last failure, and the next failure is overdue.
fn are_over(facts: Facts<'_>, of: &Failures<'_>) -> bool {
    let records = facts.records();
    let is_theirs = |it: &&WorkRecord| {
        it.job_type.as_deref() == of.job_type && it.named_queue.as_deref() == of.named_queue
    };
    let Some(record) = records.all().find(is_theirs) else { return false };
    let quiet_s = OVER_AFTER_S.max(record.failure_gap_s.unwrap_or(0.0) * 3.0);
    match record.last_failure_s {
        Some(ago_s) => ago_s > quiet_s && record.since_success_s() < ago_s,
        // Only the last hour's deaths warn, and the last jobs have succeeded.
        None => record.last_success_s.is_some() && record.deaths_in_a_row.is_none_or(|jobs| jobs == 0),
    }
}

fn describe(facts: Facts<'_>, of: &Failures<'_>, error: Option<&String>) -> String {
    let mut detail = of.evidence.clone();
    if let Some(error) = error {
        detail += &format!(": {error}");
    }
    let retrying = failed_jobs::retrying(facts, of.job_type);
    if retrying.jobs > 0 {
        detail += &format!(" · {} to be retried", retrying.quality.count(retrying.jobs));
    }
    let at_limit = failed_jobs::at_limit(facts, of.job_type);
    if at_limit.jobs > 0 {
        detail += &format!(" · {} with no attempt left", at_limit.quality.count(at_limit.jobs));
    }
    detail
}

pub(super) fn blame(facts: Facts<'_>, of: &Failures<'_>) -> Judged {
    let error = usual_error(facts, of.job_type);
    let detail = describe(facts, of, error.as_ref());
    Judged::bad(of.job_type.filter(|name| !name.is_empty()).unwrap_or("all types"))
        .blaming(of.job_type.or(most_failing_type(facts)).map(|name| Culprit::Type(name.to_owned())))
        .blaming([Culprit::Failures { job_type: of.job_type.map(str::to_owned), error }])
        .because(detail)
}

fn rows(facts: Facts<'_>, start_of: StartOf<'_>, plain: Summary) -> Vec<Summary> {
    let mut rows = Vec::new();
    let found = facts.failures();
    let harmful = found.first().filter(|_| are_blamed(facts)).map_or(Weight::Broken, |worst| worst.weight);
    for of in found {
        let judged = blame(facts, &of);
        let mut row = Summary {
            subject: of.job_type.unwrap_or_default().to_owned(),
            evidence: judged.detail,
            error: usual_error(facts, of.job_type),
            culprits: judged.culprits,
            is_harmless: of.weight < harmful,
            ..plain.clone()
        };
        if !would_pause_help(facts, &of) {
            row = row.without(Remedy::Pause);
        }
        let since = start_of(&row.culprits);
        let mut row = failed_jobs::with_damage(facts, row, since, of.job_type);
        if let Some(set) = &mut row.set {
            set.named_queue = of.named_queue.map(str::to_owned);
        }
        rows.push(row);
    }
    // By order of magnitude, so that similar rows don't keep changing places.
    rows.sort_by_key(|row| {
        (row.is_harmless, std::cmp::Reverse(row.jobs.checked_ilog10()), row.subject.clone())
    });
    rows
}

/// A pause costs nothing only while no job of the type succeeds, and it stops no healthy type.
fn would_pause_help(facts: Facts<'_>, of: &Failures<'_>) -> bool {
    let Some(job_type) = of.job_type else { return false };
    of.does_none_succeed
        && of.weight >= Weight::Failing
        && can_pause(facts)
        && !facts.pauses().iter().any(|pause| pause.covers(job_type))
        && !shares_pause_with_healthy_type(facts, job_type)
}

/// A library that has queues pauses a whole one.
fn shares_pause_with_healthy_type(facts: Facts<'_>, job_type: &str) -> bool {
    let groups = JobState::ALL.into_iter().filter_map(|state| facts.sample.groups.jobs_in(state).value());
    let own = groups.flat_map(|group| &group.types).filter(|of| of.job_type == job_type);
    let Some(queue) = own.filter_map(|of| of.named_queue.as_ref()).next() else { return false };
    let is_healthy = |name: &str| facts.failures_of(Some(name)).is_none_or(|of| !of.does_none_succeed);
    facts.types_of_queue(queue).into_iter().any(is_healthy)
}

pub(super) fn began(clues: Clues<'_>) -> Option<Since> {
    let [.., Culprit::Failures { job_type, .. }] = clues.culprits else { return None };
    clues.failing_since(job_type.as_deref())
}

/// The finding for one type. `shown` is an error that the reader has already.
pub(in crate::diagnosis) fn of_type(
    facts: Facts<'_>,
    job_type: &str,
    shown: Option<&str>,
) -> Option<String> {
    let of_queue = facts.failures().into_iter().filter(|of| of.job_type.is_none());
    let mut found = facts.failures_of(Some(job_type)).into_iter().chain(of_queue);
    let of = found.find(|of| of.weight >= Weight::Suspicious)?;
    let is_shown =
        |usual: &String| shown.is_some_and(|shown| shown.contains(usual) || fits_pattern(shown, usual));
    Some(describe(facts, &of, usual_error(facts, of.job_type).filter(|usual| !is_shown(usual)).as_ref()))
}

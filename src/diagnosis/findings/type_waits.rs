//! The jobs of one type or of one named queue wait, while others get done or no worker claims them.

use super::{Clues, Culprit, FINDINGS, Facts, Judged, Since, Verdict, finding};
use crate::diagnosis::cause::answer::Blame;
use crate::diagnosis::cause::passed_over::{waits_for_worker, why_it_waits};
use crate::diagnosis::records::record::Wait;
use crate::diagnosis::rule::finding::StopsClaims;
use crate::diagnosis::rule::remedy::Remedy;
use crate::diagnosis::rule::summary::Summary;
use crate::diagnosis::state::wake_ups::missing_link::about_unheard_wake_ups;
use crate::diagnosis::state::workers::records::{is_served, why_probably_unserved};
use crate::diagnosis::state::workers::signs_of_life::has_claim_in;
use crate::diagnosis::words;
use crate::model::{JobMatch, JobState};
use crate::text::age;

finding! {
    name: "type-waits",
    title: "one type of job waits",
    when_over: "no type of job is left waiting any more",
    fires_when: "jobs of one type wait while workers keep finishing other types, or no live worker serves \
        this type or queue",
    gauge: Gauge::None,
    policy: Policy::Warning,
    kind: Kind::UnservedType,
    lasts: Lasts::ConfirmedFact,
    began: Began::By(began),
    scope: Scope::Queue,
    needs: Needs::WaitingJobs,
    stops_claims: StopsClaims::No,
    may_be_lockout: true,
    folds: Folds::Under(Finding::stops_queue),
    rows: Rows::Amended(rows),
    leads_to: LeadsTo::Jobs,
    remedies: &[Remedy::StartWorker, Remedy::GiveUp],
}

fn judge(facts: Facts<'_>) -> Judged {
    let Some(backlog) = facts.backlog else {
        return Judged::not_applicable("jobs by type are read less often");
    };
    if !backlog.ready.is_current() {
        return Judged::unread(&backlog.ready);
    }
    for (place, cause) in facts.causes().iter().enumerate() {
        if matches!(cause.blame, Blame::Queue { .. } | Blame::PassedOver { .. }) {
            let waited = age(cause.waited_s());
            let name = cause.blamed_type().or(cause.named_queue.as_deref()).unwrap_or_default();
            let judged = Judged { is_elsewhere: place > 0, ..Judged::bad(format!("{name} for {waited}")) }
                .pending_until(cause.waits.iter().any(Wait::is_late))
                .about(words::jobs_of(facts, cause))
                .because(format!("the oldest for {waited}"));
            return words::with_words_of(facts, cause, judged);
        }
    }
    judge_standstill(facts).pending_until_late(facts)
}

/// No type gets done, and the workers don't say what they serve.
fn judge_standstill(facts: Facts<'_>) -> Judged {
    let Some(why) = why_probably_unserved(facts) else { return Judged::good("none") };
    let mut causes = FINDINGS.iter().filter(|finding| finding.stops_claims == StopsClaims::Cause);
    if causes.any(|cause| cause.judge(facts).verdict == Verdict::Bad) {
        return Judged::good("none");
    }
    let mut types = Vec::from_iter(facts.ready_types().filter(|of| waits_for_worker(facts, of)));
    types.sort_by(|a, b| b.edge.unwrap_or(0.0).total_cmp(&a.edge.unwrap_or(0.0)));
    let named: Vec<&str> =
        types.iter().map(|of| of.job_type.as_str()).filter(|name| !name.is_empty()).collect();
    let what = match named.as_slice() {
        [] => facts.sample.queue.clone(),
        [only] => (*only).to_owned(),
        [first, second] => format!("{first} and {second}"),
        [first, others @ ..] => format!("{first} and {} more", others.len()),
    };
    let unheard = about_unheard_wake_ups(facts).map_or_else(String::new, |text| format!(" · {text}"));
    let mut title = "probably no worker serves these jobs";
    // The server doesn't show whether a session's last statement has failed.
    if facts.standstill().is_some_and(|still| has_claim_in(facts, still)) {
        title = "probably no worker serves these jobs, or its claims fail";
    }
    let ready = JobMatch::in_state(JobState::Ready);
    let set = match (types.as_slice(), facts.causes().first()) {
        ([only], _) => ready.of_type(only),
        (_, Some(cause)) => words::in_queue_of(facts, cause, ready),
        (_, None) => ready,
    };
    Judged { title: Some(title), ..Judged::bad(what.clone()) }
        .blaming(named.iter().map(|name| Culprit::Type((*name).to_owned())))
        .about(set)
        .because(format!("{what}: {} · {why}{unheard}", facts.waiting()))
}

/// One more worker helps only if none is known to serve the type.
fn rows(facts: Facts<'_>, row: Summary) -> Vec<Summary> {
    if let Some(Culprit::Type(name)) = row.culprits.first()
        && is_served(facts, name)
    {
        return vec![row.without(Remedy::StartWorker)];
    }
    vec![row]
}

fn began(clues: Clues<'_>) -> Option<Since> {
    let [Culprit::Type(job_type), ..] = clues.culprits else { return clues.standstill_start() };
    let waiting = clues.facts.ready_types().find(|of| of.job_type == *job_type)?;
    Since::before(clues.facts.backlog?.taken_at, waiting.edge?)
}

/// The finding for one type.
pub(in crate::diagnosis) fn of_type(facts: Facts<'_>, job_type: &str) -> Option<String> {
    let of = facts.ready_types().find(|of| of.job_type == job_type && waits_for_worker(facts, of))?;
    let why = why_it_waits(facts, of)?;
    Some(format!("jobs of type {job_type} have waited for up to {} · {why}", age(of.edge?)))
}

#[cfg(test)]
mod tests {
    use chrono::{DateTime, Utc};

    use super::*;
    use crate::config::Thresholds;
    use crate::diagnosis::findings::calm;
    use crate::model::{
        Attempts, Backlog, ByType, Lease, Outcomes, Pace, Reading, TypeCount, TypeOutcomes,
    };

    const AT: DateTime<Utc> = DateTime::UNIX_EPOCH;

    #[test]
    fn a_job_that_leaves_is_of_another_type_only_if_the_table_has_one() {
        for (ended_type, verdict) in [("mail", Verdict::Good), ("report", Verdict::Bad)] {
            let mut sample = calm("jobs");
            sample.counts.ready = Reading::exact(390, AT);
            sample.vitals.oldest_ready = Reading::exact(Some(390.0), AT);
            sample.activity.pace = Some(Pace { last_progress: Some(AT), ..Pace::default() });
            let outcomes = Outcomes { last_success_s: Some(0.0), ..Outcomes::default() };
            let types =
                vec![TypeOutcomes { job_type: ended_type.to_owned(), outcomes, ..TypeOutcomes::default() }];
            sample.activity.attempts =
                Reading::exact(Attempts { has_successes: true, types, ..Attempts::default() }, AT);
            let mail = TypeCount {
                job_type: "mail".to_owned(),
                jobs: 390,
                edge: Some(390.0),
                ..TypeCount::default()
            };
            let ready = Reading::exact(ByType { types: vec![mail], ..ByType::default() }, AT);
            let backlog = Backlog { taken_at: AT, ready, ..Backlog::default() };
            let limits = Thresholds::default();
            let judged = FINDING.judge(Facts::new(&sample, Some(&backlog), &limits, 30.0));
            assert_eq!(judged.verdict, verdict, "{ended_type}: {}", judged.detail);
        }
    }

    #[test]
    fn a_type_between_the_jobs_of_a_flood_is_not_blamed_when_the_types_are_older_than_the_sample() {
        for (flood_waited_s, verdict) in [(9_000.0, Verdict::Good), (20.0, Verdict::Bad)] {
            let mut sample = calm("jobs");
            sample.counts.ready = Reading::exact(17_000, AT);
            // The flood's first job has started since, and the next is 25 s younger.
            sample.vitals.oldest_ready = Reading::exact(Some(8_975.0), AT);
            sample.activity.pace = Some(Pace { last_progress: Some(AT), ..Pace::default() });
            let running = Lease { job_type: "cache".to_owned(), ..Lease::default() };
            sample.leases = Reading::exact(vec![running], AT);
            let of = |name: &str, waited_s: f64| TypeCount {
                job_type: name.to_owned(),
                edge: Some(waited_s),
                ..TypeCount::default()
            };
            let types = vec![of("cache", flood_waited_s), of("mail", 8_500.0)];
            let ready = Reading::exact(ByType { types, more: true, ..ByType::default() }, AT);
            let backlog = Backlog { taken_at: AT, ready, ..Backlog::default() };
            let judged = FINDING.judge(Facts::new(&sample, Some(&backlog), &Thresholds::default(), 30.0));
            assert_eq!(judged.verdict, verdict, "{}", judged.detail);
        }
    }
}

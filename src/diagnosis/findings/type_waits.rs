//! Jobs of one type are waiting, and either other types are getting done or no worker claims this type.

use super::{Clues, Culprit, FINDINGS, Facts, Judged, Since, Verdict, finding};
use crate::diagnosis::rule::finding::StopsClaims;
use crate::diagnosis::rule::remedy::Remedy;
use crate::diagnosis::rule::summary::Summary;
use crate::model::constants::{JUST_NOW_S, SAME_AGE_S, SKIPPED_TYPE};
use crate::model::{JobMatch, JobState, Quality, TypeCount};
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
    let mut types = waiting_types(facts);
    // The age of such a type is that of a leftover.
    if !facts.leftover_jobs().is_empty() {
        types.retain(|of| oldest(of) <= facts.oldest() + SAME_AGE_S);
    }
    // Workers do take these jobs.
    types.retain(|of| !facts.keeps_failing_in_line(of));
    // These wait for a free slot.
    if let Some(found) = facts.dominant_type() {
        types
            .retain(|of| of.named_queue != found.named_queue || facts.why_unserved(&of.job_type).is_some());
    }
    let Some((first, reason)) = types.iter().find_map(|of| Some((of, why_it_waits(facts, of)?))) else {
        return judge_standstill(facts, &types).pending_until_late(facts);
    };
    let waited = age(facts.wait_of(first));
    let since_read_s = (facts.sample.taken_at - backlog.taken_at).as_seconds_f64().max(0.0);
    let is_late = oldest(first) + since_read_s > facts.wait_limit(Some(&first.job_type));
    let culprit = Culprit::Type(first.job_type.clone());
    let jobs = backlog
        .ready
        .value()
        .map_or(Quality::Exact, |ready| ready.quality_of(&first.key))
        .count(first.jobs);
    let verb = if first.jobs == 1 { "job waits" } else { "jobs wait" };
    Judged::bad(format!("{} for {waited}", first.job_type))
        .pending_until(is_late)
        .blaming([culprit])
        .about(JobMatch::in_state(JobState::Ready).of_type(first))
        .because(format!("{jobs} {} {verb} · {reason} · the oldest for {waited}", first.job_type))
}

/// No type gets done, and the workers don't say what they serve.
fn judge_standstill(facts: Facts<'_>, types: &[&TypeCount]) -> Judged {
    let Some(why) = facts.why_probably_unserved() else { return Judged::good("none") };
    let mut causes = FINDINGS.iter().filter(|finding| finding.stops_claims == StopsClaims::Cause);
    if causes.any(|cause| cause.judge(facts).verdict == Verdict::Bad) {
        return Judged::good("none");
    }
    let named: Vec<&str> =
        types.iter().map(|of| of.job_type.as_str()).filter(|name| !name.is_empty()).collect();
    let what = match named.as_slice() {
        [] => facts.sample.queue.clone(),
        [only] => (*only).to_owned(),
        [first, second] => format!("{first} and {second}"),
        [first, others @ ..] => format!("{first} and {} more", others.len()),
    };
    let unheard = facts.about_unheard_wake_ups().map_or_else(String::new, |text| format!(" · {text}"));
    let mut title = "probably no worker serves these jobs";
    // The server doesn't show whether a session's last statement has failed.
    if facts.standstill().is_some_and(|still| facts.has_claim_in(still)) {
        title = "probably no worker serves these jobs, or its claims fail";
    }
    Judged { title: Some(title), ..Judged::bad(what.clone()) }
        .blaming(named.iter().map(|name| Culprit::Type((*name).to_owned())))
        .about(match types {
            [only] => JobMatch::in_state(JobState::Ready).of_type(only),
            _ => JobMatch::in_state(JobState::Ready),
        })
        .because(format!("{what}: {} · {why}{unheard}", facts.waiting()))
}

/// One more worker helps only if none is known to serve the type.
fn rows(facts: Facts<'_>, row: Summary) -> Vec<Summary> {
    if let Some(Culprit::Type(name)) = row.culprits.first()
        && facts.is_served(name)
    {
        return vec![row.without(Remedy::StartWorker)];
    }
    vec![row]
}

fn began(clues: Clues<'_>) -> Option<Since> {
    let [Culprit::Type(job_type), ..] = clues.culprits else { return None };
    let waiting = clues.facts.ready_types().find(|of| of.job_type == *job_type)?;
    Since::before(clues.facts.backlog?.taken_at, waiting.edge?)
}

/// The finding for one type.
pub(in crate::diagnosis) fn of_type(facts: Facts<'_>, job_type: &str) -> Option<String> {
    let types = waiting_types(facts);
    let of = types.iter().find(|of| of.job_type == job_type)?;
    Some(format!(
        "jobs of type {job_type} have waited for up to {} · {}",
        age(oldest(of)),
        why_it_waits(facts, of)?
    ))
}

fn oldest(of: &TypeCount) -> f64 {
    of.edge.unwrap_or(0.0)
}

/// The longest wait comes first.
fn waiting_types(facts: Facts<'_>) -> Vec<&TypeCount> {
    // A type's oldest job may have been claimed since the backlog was read. If so, the sample has no job that old.
    let since =
        facts.backlog.map_or(0.0, |backlog| (facts.sample.taken_at - backlog.taken_at).as_seconds_f64());
    let first = facts.sample.vitals.oldest_ready.current();
    let still_waits = |t: &&TypeCount| {
        first.is_none_or(|first| first.is_some_and(|age| age + SAME_AGE_S >= oldest(t) + since))
    };
    let mut types: Vec<&TypeCount> = facts.ready_types().filter(still_waits).collect();
    types.sort_by(|a, b| oldest(b).total_cmp(&oldest(a)));
    types
}

fn why_it_waits(facts: Facts<'_>, of: &TypeCount) -> Option<String> {
    let job_type = of.job_type.as_str();
    let waited = facts.wait_of(of);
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
    if facts.may_all_work_be_of(job_type) {
        return None;
    }
    let patience = patience(facts, job_type).max(facts.poll_patience(Some(job_type)));
    let is_passed_over = waited > facts.wait_limit(None) && facts.is_passed_over_alone(of);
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
    // That holds for a type whose oldest job has started since the types were read, too: its next may be as old.
    let next = facts.ready_types().filter(gets_done).map(oldest).fold(0.0, f64::max);
    // The last runs of workers that have gone end, too. But then no type is left to get done.
    let stands = |name: &str| facts.ready_types().any(|other| other.job_type == name && !gets_done(&other));
    let mut known = facts.types_that_ran().peekable();
    let do_all_stand = known.peek().is_some() && facts.ready_types().count() > 1 && known.all(stands);
    if waited <= patience || has_run || do_all_stand || next * SKIPPED_TYPE >= waited {
        return None;
    }
    let are_done = are_others_done(facts, waited);
    if is_passed_over || are_done && has_other_type_run(facts, job_type, lately_s(facts, waited)) {
        return Some(match facts.standing_queue(job_type, waited) {
            Some(queue) => format!("the queue {queue} stands, and other queues get done"),
            None => "other types get done".to_owned(),
        });
    }
    // The jobs that have left may have been of this type, unless they came later.
    if are_done && facts.sample.activity.pace.as_ref().is_some_and(|pace| pace.is_first_overtaken) {
        return Some("newer jobs get done".to_owned());
    }
    facts.probably_moves().then(|| "newer jobs probably get done".to_owned())
}

fn has_other_type_run(facts: Facts<'_>, job_type: &str, within_s: f64) -> bool {
    let has_run = |name: &str| facts.flow_of(name).ran_ago_s.is_some_and(|ago_s| ago_s < within_s);
    let mut held = facts.sample.shown_leases().current().into_iter().flatten();
    facts
        .types_that_ran()
        .chain(facts.ready_types().map(|of| of.job_type.as_str()))
        .any(|name| name != job_type && has_run(name))
        || held.any(|lease| lease.job_type != job_type)
}

fn is_running(facts: Facts<'_>, job_type: &str) -> bool {
    facts.leases().iter().any(|lease| lease.job_type == job_type) || facts.runs_under_lock(job_type)
}

/// Whether any job ran lately, and long after those of the waiting type became due.
fn are_others_done(facts: Facts<'_>, waited: f64) -> bool {
    // A job that starts again and again isn't getting done.
    facts.records().table.last_success_s.is_some_and(|ago_s| ago_s < lately_s(facts, waited))
}

/// Once these jobs are late, it stays the better cause through the pauses of the others.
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

#[cfg(test)]
mod tests {
    use chrono::{DateTime, Utc};

    use super::*;
    use crate::config::Thresholds;
    use crate::diagnosis::findings::calm;
    use crate::model::{Attempts, Backlog, ByType, Lease, Outcomes, Pace, Reading, TypeOutcomes};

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

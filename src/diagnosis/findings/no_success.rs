//! A type that the user expects hasn't succeeded in time, or a recurring job has missed its schedule.
//! Its producer or scheduler may have died. Or none succeeds, because waiting jobs are deleted before any gets late.

use chrono::{DateTime, Utc};

use super::{Clues, Culprit, Facts, Judged, Since, Verdict, finding};
use crate::diagnosis::rule::remedy::Remedy;
use crate::diagnosis::rule::summary::{NextStep, Summary};
use crate::diagnosis::state::jobs::schedules::Timing;
use crate::diagnosis::state::jobs::silence::{expects_successes, silences};
use crate::model::{JobMatch, JobState, Recurring, RunResult};
use crate::text::{age, counted};

finding! {
    name: "no-success",
    title: "an expected job is missing",
    step: "check its scheduler and worker",
    gauge: Gauge::None,
    policy: Policy::Warning,
    kind: Kind::MissingJob,
    lasts: Lasts::Value,
    began: Began::By(began),
    scope: Scope::Queue,
    needs: Needs::OwnEvidence,
    stops_claims: StopsClaims::No,
    may_be_lockout: false,
    folds: Folds::Under(|cause| cause.stops_queue() || *cause == super::stopped::FINDING),
    rows: Rows::Amended(rows),
    leads_to: LeadsTo::Jobs,
    remedies: &[Remedy::Retry],
}

fn judge(facts: Facts<'_>) -> Judged {
    if let Some(since) = leaving_since(facts) {
        let time = age(facts.ago_s(since).floor());
        let judged = Judged { title: Some("jobs leave without running"), ..Judged::bad(time.clone()) };
        return judged
            .because(format!("waiting jobs have been deleted for {time}, and none has succeeded"));
    }
    let by_limits = expects_successes(facts).then(|| judge_expectations(facts));
    if let Some(judged) = by_limits.clone().filter(|judged| judged.verdict == Verdict::Bad) {
        return judged;
    }
    if let Some(judged) = judge_schedules(facts) {
        return judged;
    }
    let recurring = &facts.sample.activity.recurring;
    match (by_limits, recurring.failure()) {
        (Some(open), _) if open.verdict != Verdict::Good => open,
        // A read that failed doesn't show that the schedules are on time.
        (_, Some(why)) => Judged::skipped(why.to_string()),
        (Some(good), None) => good,
        (None, None) if recurring.is_current() => Judged::good("no"),
        (None, None) => Judged::not_applicable("expect_every isn't set"),
    }
}

fn leaving_since(facts: Facts<'_>) -> Option<DateTime<Utc>> {
    facts.sample.activity.pace.as_ref()?.leaving_since
}

/// The one that has been due for longest comes first.
fn missed(facts: Facts<'_>) -> Vec<Recurring> {
    let all = facts.schedules().into_iter().filter(|of| of.timing == Timing::Missed);
    let mut missed: Vec<Recurring> = all.map(|of| of.job).collect();
    missed.sort_by_key(|job| job.next_run);
    missed
}

fn judge_schedules(facts: Facts<'_>) -> Option<Judged> {
    let missed = missed(facts);
    let job = missed.first()?;
    if job.is_halted {
        return Some(judge_halted(job, missed.len() as u64));
    }
    if job.is_switched_off {
        return Some(judge_switched_off(job, missed.len() as u64));
    }
    let mut late = age((facts.sample.taken_at - job.next_run?).as_seconds_f64().floor());
    if job.leeway_s.is_some() && job.last_run.is_none() {
        // Nothing shows its zone, so that's the latest turn of any.
        late = format!("at least {late}");
    }
    let mut detail = match job.result {
        Some(RunResult::Running) if !job.lacks_scheduler => {
            format!("{} was due {late} ago, and that run hasn't ended", job.name)
        }
        _ => format!("{} was due {late} ago, and hasn't run", job.name),
    };
    if job.lacks_scheduler {
        detail += " · no scheduler is alive";
    }
    if let Some(schedule) = &job.schedule {
        detail += &format!(" · its schedule is {schedule}");
    }
    detail += &about_others(missed.len() as u64);
    let culprit = Culprit::Type(job.job_type.as_ref().unwrap_or(&job.name).clone());
    Some(Judged::bad(late).blaming([culprit]).because(detail))
}

fn judge_halted(job: &Recurring, all: u64) -> Judged {
    let name = job.job_type.as_ref().unwrap_or(&job.name);
    let detail = format!("{name} won't run again until it's retried{}", about_others(all));
    let set = JobMatch { job_type: job.job_type.clone(), ..JobMatch::in_state(JobState::Failed) };
    has_stopped(job, all).because(detail).about(set)
}

fn judge_switched_off(job: &Recurring, all: u64) -> Judged {
    has_stopped(job, all).because(format!(
        "an error has switched {} off · it won't run until the application registers it again{}",
        job.name,
        about_others(all)
    ))
}

fn has_stopped(job: &Recurring, all: u64) -> Judged {
    let judged = Judged { title: Some("a recurring job has stopped"), ..Judged::bad(counted(all, "job")) };
    judged.blaming([Culprit::Type(job.job_type.as_ref().unwrap_or(&job.name).clone())])
}

fn about_others(all: u64) -> String {
    if all > 1 { format!(" · and {}", counted(all - 1, "other recurring job")) } else { String::new() }
}

fn rows(facts: Facts<'_>, mut row: Summary) -> Vec<Summary> {
    if leaving_since(facts).is_some() {
        row.step = Some(NextStep::Do("check the workers, and what deletes jobs".to_owned()));
    }
    vec![if row.set.is_some() {
        Summary { may_retry: true, unblocking: row.set.clone(), ..row }
    } else {
        row.without(Remedy::Retry)
    }]
}

fn judge_expectations(facts: Facts<'_>) -> Judged {
    let silences = silences(facts);
    let mut proven = silences.iter().filter_map(|of| Some((of, of.seconds?)));
    let Some((first, seconds)) = proven.next() else {
        let Some(open) = silences.first() else { return Judged::good("no") };
        let name = open.job_type.unwrap_or("any job");
        return Judged::unknown(format!(
            "the rows don't show whether {name} succeeded in the last {}",
            age(open.limit_s)
        ));
    };
    let kind = first.job_type.map_or_else(String::new, |name| format!("{name} "));
    let verb = if first.is_probable { "was seen to succeed" } else { "has succeeded" };
    let time = format!("{}{}", if first.is_exact { "" } else { "at least " }, age(seconds));
    let others = match proven.count() {
        0 => String::new(),
        types => format!(" · and {}", counted(types as u64, "other type")),
    };
    Judged::bad(time.clone())
        .blaming(first.job_type.map(|name| Culprit::Type(name.to_owned())))
        .because(format!("no {kind}job {verb} for {time}, expected every {}{others}", age(first.limit_s)))
}

fn began(clues: Clues<'_>) -> Option<Since> {
    if let Some(at) = leaving_since(clues.facts) {
        return Some(Since { at, or_earlier: true });
    }
    let Some(first) = silences(clues.facts).into_iter().find(|of| of.seconds.is_some()) else {
        let job = missed(clues.facts).into_iter().next()?;
        let now = clues.facts.sample.taken_at;
        return Some(Since {
            at: job.next_run.filter(|due| *due < now || !job.is_switched_off)?.min(now),
            or_earlier: job.last_run.is_none(),
        });
    };
    Some(Since { or_earlier: !first.is_exact, ..clues.ago(first.seconds? - first.limit_s)? })
}

//! The jobs of one type or of one named queue wait, while others get done or no worker claims them.

use super::{Clues, Culprit, Facts, Judged, Since, finding};
use crate::diagnosis::cause::answer::{Blame, Cause};
use crate::diagnosis::records::record::Wait;
use crate::diagnosis::rule::remedy::Remedy;
use crate::diagnosis::rule::summary::{NextStep, Summary};
use crate::diagnosis::state::wake_ups::missing_link::about_unheard_wake_ups;
use crate::diagnosis::state::workers::records::is_served;
use crate::diagnosis::state::workers::signs_of_life::has_claim_in;
use crate::diagnosis::words;
use crate::text::age;

finding! {
    name: "type-waits",
    title: "one type of job waits",
    step: "check which workers serve them",
    gauge: Gauge::None,
    policy: Policy::Warning,
    kind: Kind::UnservedType,
    lasts: Lasts::ConfirmedFact,
    began: Began::By(began),
    scope: Scope::Queue,
    needs: Needs::WaitingJobs,
    stops_claims: StopsClaims::No,
    may_be_lockout: true,
    folds: Folds::Under(|cause| cause.stops_queue() || cause.stops_claims == StopsClaims::Cause),
    rows: Rows::Amended(rows),
    leads_to: LeadsTo::Jobs,
    remedies: &[Remedy::StartWorker, Remedy::GiveUp],
}

fn judge(facts: Facts<'_>) -> Judged {
    let groups = &facts.sample.groups;
    if groups.is_unread() {
        return Judged::not_applicable("jobs by type are read less often");
    }
    if !groups.ready().is_current() {
        return Judged::unread(groups.ready());
    }
    for (place, cause) in facts.causes().iter().enumerate() {
        let judged = match &cause.blame {
            Blame::Queue { .. } | Blame::PassedOver { .. } => {
                let waited = age(blamed_wait_s(cause));
                let name = cause.blamed_type().unwrap_or(cause.record.queue_name());
                Judged::bad(format!("{name} for {waited}")).because(format!("the oldest for {waited}"))
            }
            Blame::IdleWorkers { why } => of_idle_workers(facts, why),
            _ => continue,
        };
        let judged = Judged { is_elsewhere: place > 0, ..judged }
            .pending_until(cause.record.waits.iter().any(Wait::is_late))
            .about(words::jobs_of(cause));
        return words::with_cause(cause, judged);
    }
    Judged::good("none")
}

fn blamed_wait_s(cause: &Cause) -> f64 {
    cause.wait_of(cause.blamed_type()).map_or(cause.waited_s(), |wait| wait.seconds)
}

/// No job of the table starts, so the types and the count are those of all named queues.
fn of_idle_workers(facts: Facts<'_>, why: &str) -> Judged {
    let waits = facts.waits();
    let types =
        waits.all.iter().filter(|wait| !wait.is_overdue).filter_map(|wait| wait.job_type.as_deref());
    let what = match Vec::from_iter(types.filter(|name| !name.is_empty())).as_slice() {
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
    Judged { title: Some(title), ..Judged::bad(what.clone()) }
        .because(format!("{what}: {} · {why}{unheard}", facts.waiting()))
}

/// One more worker helps only if none is known to serve the type.
fn rows(facts: Facts<'_>, row: Summary) -> Vec<Summary> {
    if let (Some(Culprit::Type(name)), Some(own)) =
        (row.culprits.first(), facts.sample.activity.own_priority.current())
        && own.job_type == *name
        && facts.why_unserved(name).is_none()
        && facts.causes().iter().any(|cause| matches!(cause.blame, Blame::PassedOver { .. }))
    {
        let step =
            NextStep::Do(format!("check their priority {}; others have {}", own.priority, own.of_others));
        return vec![Summary { step: Some(step), ..row.without(Remedy::StartWorker) }];
    }
    if let Some(Culprit::Type(name)) = row.culprits.first()
        && is_served(facts, name)
    {
        return vec![row.without(Remedy::StartWorker)];
    }
    vec![row]
}

fn began(clues: Clues<'_>) -> Option<Since> {
    let [Culprit::Type(job_type), ..] = clues.culprits else { return clues.standstill_start() };
    clues.ago(clues.facts.waits().of_type(job_type)?.seconds)
}

/// The finding for one type.
pub(in crate::diagnosis) fn of_type(facts: Facts<'_>, job_type: &str) -> Option<String> {
    for cause in facts.causes().iter() {
        let Some(wait) = cause.wait_of(Some(job_type)) else { continue };
        let why = match &cause.blame {
            Blame::PassedOver { job_type: blamed, why } if blamed == job_type => why,
            Blame::Queue { why_unserved, .. } => why_unserved.as_deref().unwrap_or("other queues get done"),
            _ => continue,
        };
        return Some(format!(
            "jobs of type {job_type} have waited for up to {} · {why}",
            age(wait.seconds)
        ));
    }
    None
}

//! Jobs are due and none starts, for a reason that pgwake can't see.

use super::{Facts, Judged, finding};
use crate::diagnosis::cause::answer::Blame;
use crate::diagnosis::records::evidence::{Stall, StallKind};
use crate::diagnosis::rule::remedy::Remedy;
use crate::diagnosis::rule::summary::{NextStep, Summary};
use crate::diagnosis::state::jobs::standstill::{Standstill, about_usual_pause};
use crate::diagnosis::state::wake_ups::missing_link::about_unheard_wake_ups;
use crate::diagnosis::state::workers::signs_of_life::{about_refused_claims, has_heartbeat_in};
use crate::model::{JobMatch, JobState};
use crate::text::age;

finding! {
    name: "nothing-starts",
    title: "no job starts",
    step: "read the workers' log",
    gauge: Gauge::None,
    policy: Policy::Warning,
    kind: Kind::Standstill,
    lasts: Lasts::ConfirmedFact,
    began: Began::By(|clues| clues.standstill_start()),
    scope: Scope::Queue,
    needs: Needs::WaitingJobs,
    stops_claims: StopsClaims::Symptom,
    may_be_lockout: true,
    folds: Folds::Under(|cause| cause.delays_jobs() || *cause == super::type_waits::FINDING),
    rows: Rows::Amended(rows),
    leads_to: LeadsTo::Workers,
    remedies: &[Remedy::StartWorker],
}

fn judge(facts: Facts<'_>) -> Judged {
    let s = facts.sample;
    if !s.vitals.oldest_ready.is_current() {
        return Judged::not_applicable("the age of the oldest ready job is unknown");
    }
    let stall = facts.records().obstacles.stall.filter(|stall| stall.kind == StallKind::NoStart);
    let Some(Stall { seconds, .. }) = stall else { return Judged::good("no") };
    let still = Standstill { seconds, is_proven: true };
    let unheard = about_unheard_wake_ups(facts).map_or_else(String::new, |text| format!(" · {text}"));
    let (workers, pause) = (super::about_other_workers(facts), about_usual_pause(facts));
    let mut detail =
        format!("none has started for {}{unheard} · {}{workers}{pause}", age(seconds), facts.waiting());
    if facts.is_expiry_a_consequence() {
        let leases = facts
            .sample
            .quality_of_leases()
            .counted(facts.expired_leases().count() as u64, "expired lease");
        detail += &format!(" · {leases}");
    }
    let has_beaten = has_heartbeat_in(facts, still) && facts.about_missing_workers().is_none();
    let mut title = has_beaten.then_some("workers are alive, but take no job");
    if let Some(refusals) = about_refused_claims(facts, still) {
        detail = format!("{refusals} · {detail}");
        title = Some("claims probably fail");
    }
    let judged = Judged { title, ..Judged::bad(age(seconds)) }
        .pending_until_late(facts)
        .about(JobMatch::in_state(JobState::Ready))
        .because(detail)
        .advising(facts.on_demand_advice());
    super::with_cause(facts, judged)
}

fn rows(facts: Facts<'_>, mut row: Summary) -> Vec<Summary> {
    // A worker that hangs may still finish the jobs whose leases have expired, and a drain would take those first.
    let may_hang = facts.is_expiry_a_consequence() && facts.about_missing_workers().is_none();
    let has_worker = facts.has_active_worker() || facts.has_worker_session() || may_hang;
    if facts.causes().first().is_some_and(|cause| matches!(cause.blame, Blame::FailedFirst(_))) {
        return vec![row.without(Remedy::StartWorker)];
    }
    // A release doesn't free the slots of workers that hang. But a restart doesn't help if the server refuses their claims.
    if facts.standstill().is_none_or(|still| about_refused_claims(facts, still).is_none()) {
        // These words also fit workers that have left, so they needn't change when pgwake learns of that.
        row.step = Some(NextStep::restart_workers());
    }
    vec![if has_worker { row.without(Remedy::StartWorker) } else { row }]
}

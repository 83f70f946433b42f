//! A job has been due for longer than the limit.

use super::{Facts, Judged, Verdict, figures, finding, with_backlog};
use crate::diagnosis::records::late_restart_s;
use crate::diagnosis::rule::remedy::Remedy;
use crate::text::age;

finding! {
    name: "oldest-ready",
    title: "oldest ready job is late",
    step: "find out what slows the workers",
    gauge: Gauge::Compares(figures::OLDEST),
    policy: Policy::Warning,
    kind: Kind::Backlog,
    lasts: Lasts::Value,
    began: Began::By(|clues| clues.backlog_start()),
    scope: Scope::Queue,
    needs: Needs::WaitingJobs,
    stops_claims: StopsClaims::No,
    may_be_lockout: true,
    folds: Folds::Under(|cause| cause.explains_waiting() || *cause == super::stopped::FINDING),
    rows: Rows::Plain,
    leads_to: LeadsTo::Jobs,
    remedies: &[Remedy::Postpone, Remedy::GiveUp],
}

fn judge(facts: Facts<'_>) -> Judged {
    let s = facts.sample;
    if let Some(unjudged) = facts.why_lateness_is_unknown() {
        return unjudged;
    }
    let oldest = s.vitals.oldest_ready.map(|seconds| seconds.map(|_| facts.waits().longest_s));
    let mut judged = Judged::above(&oldest, facts.thresholds().oldest_ready_s, age);
    if judged.verdict == Verdict::Good && late_restart_s(facts, facts.leases()).is_some() {
        judged.verdict = Verdict::Near;
    }
    let late = &facts.waits().latest;
    let of_type = late
        .job_type
        .as_ref()
        .filter(|_| facts.has_type_limits())
        .map(|name| format!("{name} has waited {}, limit {}", age(late.seconds), age(late.limit_s)));
    with_backlog(facts, judged.advising(facts.on_demand_advice()), of_type)
}

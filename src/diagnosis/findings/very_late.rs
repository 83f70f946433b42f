//! Harm: a job has waited ten times its limit, and the backlog won't be gone soon.

use super::{Facts, Judged, finding};
use crate::diagnosis::harm::Harm;
use crate::diagnosis::rule::figures;
use crate::text::age;

finding! {
    name: "very-late",
    title: "jobs are very late",
    fires_when: "a job has waited ten times `oldest_ready`, and the backlog won't be gone within an hour; \
        or over ten scheduled jobs are that overdue",
    gauge: Gauge::Harm(figures::OLDEST),
    level: Level::Critical,
    lasts: Lasts::ValueFor(|facts| facts.limits.broken_for_s),
    began: Began::By(|clues| clues.facts.very_overdue_s().map_or_else(|| clues.backlog_start(), |seconds| clues.ago(seconds))),
    scope: Scope::Queue,
    needs: Needs::WaitingJobs,
    stops_claims: StopsClaims::No,
    may_be_lockout: false,
    folds: Folds::Under(|cause| {
        cause.explains_waiting() || [super::stopped::FINDING, super::oldest_ready::FINDING].contains(cause)
    }),
    rows: Rows::Plain,
    leads_to: LeadsTo::Jobs,
}

fn judge(facts: Facts<'_>) -> Judged {
    if let Some(unjudged) = facts.why_lateness_is_unknown() {
        return unjudged;
    }
    let late = facts.lateness();
    if !facts.work().has(Harm::VeryLate) {
        return Judged::good("no");
    }
    if let Some(seconds) = facts.very_overdue_s() {
        return Judged::bad(age(seconds))
            .because(format!("scheduled jobs are up to {} overdue", age(seconds)));
    }
    Judged::bad(age(late.seconds)).blaming(facts.latest_type()).because(format!(
        "{}, limit {}",
        facts.about_backlog(),
        age(late.limit_s)
    ))
}

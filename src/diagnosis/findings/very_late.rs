//! Harm: a job has waited ten times its limit, and the backlog won't be gone soon.

use super::{Clues, Facts, Judged, Since, finding};
use crate::diagnosis::harm::Harm;
use crate::diagnosis::rule::figures;
use crate::diagnosis::rule::remedy::Remedy;
use crate::text::age;

finding! {
    name: "very-late",
    title: "jobs are very late",
    when_over: "jobs are no longer very late",
    fires_when: "a job has waited [far longer than its limit](../verdict.md#what-pages)",
    gauge: Gauge::Harm(figures::OLDEST),
    policy: Policy::Harm(Harm::VeryLate),
    kind: Kind::Backlog,
    lasts: Lasts::ValueFor(|facts| facts.limits.broken_for_s),
    began: Began::By(began),
    scope: Scope::Queue,
    needs: Needs::WaitingJobs,
    stops_claims: StopsClaims::No,
    may_be_lockout: false,
    folds: Folds::Under(|cause| {
        cause.explains_waiting() || [super::stopped::FINDING, super::oldest_ready::FINDING].contains(cause)
    }),
    rows: Rows::Plain,
    leads_to: LeadsTo::Jobs,
    remedies: &[Remedy::GiveUp],
}

fn judge(facts: Facts<'_>) -> Judged {
    if let Some(unjudged) = facts.why_lateness_is_unknown() {
        return unjudged;
    }
    let work = facts.work();
    if !work.has(Harm::VeryLate) {
        // A read that failed doesn't show that scheduled jobs are on time.
        return match facts.sample.activity.overdue.missed() {
            Some(why) => Judged::skipped(why.to_string()),
            None => Judged::good("no"),
        };
    }
    if let Some(seconds) = overdue_s(facts) {
        return Judged::bad(age(seconds))
            .about(super::scheduled_overdue::overdue_jobs(facts))
            .because(format!("scheduled jobs are up to {} overdue", age(seconds)));
    }
    Judged::bad(age(facts.lateness().seconds))
        .blaming(facts.culprit_of_backlog())
        .about_backlog(facts, facts.late_jobs())
        .because(format!("{} · limit {}", facts.about_backlog(None), age(work.queue.wait_limit_s)))
}

/// The wait in the queue's record, if no ready job has it.
fn overdue_s(facts: Facts<'_>) -> Option<f64> {
    facts.work().queue.oldest_due_s.filter(|seconds| *seconds > facts.lateness().seconds)
}

fn began(clues: Clues<'_>) -> Option<Since> {
    match overdue_s(clues.facts) {
        Some(seconds) => clues.ago(seconds),
        None => clues.backlog_start(),
    }
}

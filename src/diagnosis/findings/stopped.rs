//! Harm: jobs have been due for minutes, and no work was done in that time, whatever the cause.

use super::{Facts, Judged, finding};
use crate::diagnosis::constants::STOPPED_AFTER_S;
use crate::diagnosis::rule::figures;
use crate::text::age;

finding! {
    name: "stopped",
    title: "work has stopped",
    fires_when: "jobs have been due for 5 minutes, or `oldest_ready` if that's longer, and no work was done in that time",
    gauge: Gauge::Harm(figures::OLDEST),
    level: Level::Critical,
    lasts: Lasts::Fact,
    began: Began::By(|clues| clues.ago(clues.facts.without_work_s())),
    scope: Scope::Queue,
    needs: Needs::WaitingJobs,
    stops_claims: StopsClaims::No,
    may_be_lockout: false,
    folds: Folds::Under(|cause| cause.explains_waiting() || *cause == super::job_repeats::FINDING),
    rows: Rows::Plain,
    leads_to: LeadsTo::Workers,
}

fn judge(facts: Facts<'_>) -> Judged {
    if let Some(unjudged) = facts.why_lateness_is_unknown() {
        return unjudged;
    }
    let seconds = facts.without_work_s();
    if seconds <= STOPPED_AFTER_S.max(facts.lateness().limit_s) || facts.waits_behind_usual_runs() {
        return Judged::good("no");
    }
    if let Some(why) = facts.why_work_may_go_on() {
        return Judged::not_applicable(why);
    }
    Judged::bad(age(seconds)).because(format!(
        "no sign of work for {} · {} · {}{}",
        age(seconds),
        facts.waiting(),
        facts.about_workers(),
        facts.about_on_demand()
    ))
}

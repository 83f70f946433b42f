//! A worker sends heartbeats, but doesn't try to claim the jobs that are due.

use super::{Culprit, Facts, Judged, finding};
use crate::diagnosis::state::workers::records::takes_every_job;
use crate::model::constants::REPORT_S;
use crate::model::{BudgetState, WorkerRow};

finding! {
    name: "worker-stuck",
    title: "a worker claims nothing",
    step: "restart that worker",
    gauge: Gauge::None,
    policy: Policy::Warning,
    kind: Kind::Specific,
    lasts: Lasts::Fact,
    began: Began::By(|clues| clues.quiet_for(clues.waited_s())),
    scope: Scope::Queue,
    needs: Needs::WaitingJobs,
    stops_claims: StopsClaims::Suspect,
    may_be_lockout: false,
    folds: Folds::Under(Finding::stops_queue),
    rows: Rows::Plain,
    leads_to: LeadsTo::Workers,
    remedies: &[],
}

fn judge(facts: Facts<'_>) -> Judged {
    let workers = match facts.reports() {
        Ok(workers) => workers,
        Err(why) => return Judged::lacking(why),
    };
    let longest = facts.fallback_s + REPORT_S;
    // A worker that is running long jobs may have no capacity to claim more.
    let is_busy = |w: &WorkerRow| {
        facts.sample.holders.current().is_none_or(|all| all.iter().any(|h| h.name == w.name))
    };
    let may_claim = |w: &WorkerRow| w.budget != BudgetState::Waiting && !is_busy(w);
    if facts.waits().longest_s <= longest || facts.is_blocked() {
        return Judged::good("none");
    }
    // If nothing is running, a healthy worker for all job types would have claimed the oldest job in its last scan.
    let is_idle = |w: &WorkerRow| {
        w.idle_s.is_some_and(|idle| idle > longest) || takes_every_job(facts, w) && facts.is_idle()
    };
    let Some(stuck) = workers.iter().find(|w| is_idle(w) && may_claim(w)) else {
        return Judged::good("none");
    };
    let name = &stuck.name;
    Judged::bad(name.clone())
        .blaming([Culprit::Worker(name.clone())])
        .because(format!("{name} sends heartbeats, but claims no jobs · {}", facts.waiting()))
}

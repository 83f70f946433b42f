//! Workers hold jobs but finish none, while more jobs wait.

use super::{Culprit, Facts, Judged, finding};
use crate::diagnosis::leases::rows;
use crate::text::{age, counted};

finding! {
    name: "nothing-finishes",
    title: "running, but nothing finishes",
    fires_when: "some jobs are running and others are ready, but none has started or finished for \
        unusually long",
    gauge: Gauge::None,
    level: Level::Warn,
    lasts: Lasts::Fact,
    began: Began::By(|clues| clues.quiet_for(None).or_else(|| clues.standstill_start())),
    scope: Scope::Queue,
    needs: Needs::WaitingJobs,
    stops_claims: StopsClaims::Symptom,
    may_be_lockout: false,
    folds: Folds::Under(Finding::stops_queue),
    rows: Rows::By(rows::all_running),
    leads_to: LeadsTo::Leases,
}

fn judge(facts: Facts<'_>) -> Judged {
    let s = facts.sample;
    let Some(running) = facts.at_work() else { return Judged::unread(&s.counts.running) };
    let figure = counted(running, "job");
    let leases = facts.leases();
    let is_done_seen = s.flow.done.current().is_some_and(|done| *done > 0.0);
    let Some(still) =
        facts.unusual_pause(facts.oldest_free()).filter(|still| still.seconds >= facts.shortest_long_run())
    else {
        return Judged::good(figure);
    };
    if running == 0 || is_done_seen || leases.iter().any(|lease| facts.is_expected_run(lease)) {
        return Judged::good(figure);
    }
    if !still.is_proven && leases.iter().all(|lease| lease.since.is_none()) {
        return Judged::not_applicable("the table doesn't say when jobs started");
    }
    let longest = leases.iter().min_by_key(|lease| (lease.known_start().is_none(), lease.known_start()));
    Judged::bad(figure.clone())
        .pending_until(facts.is_any_late())
        .blaming(longest.into_iter().flat_map(Culprit::of_lease))
        .because(format!(
            "{figure} running, none finished for {} · {}",
            age(still.seconds),
            facts.waiting()
        ))
}

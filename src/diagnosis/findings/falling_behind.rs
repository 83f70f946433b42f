//! Work gets done, but jobs become due faster.

use super::{Facts, Judged, finding, with_backlog};
use crate::text::rate;

finding! {
    name: "falling-behind",
    title: "falling behind",
    step: "find out what slows the workers",
    gauge: Gauge::None,
    policy: Policy::Warning,
    kind: Kind::Backlog,
    lasts: Lasts::Fact,
    began: Began::By(|clues| clues.backlog_start()),
    scope: Scope::Queue,
    needs: Needs::WaitingJobs,
    stops_claims: StopsClaims::No,
    may_be_lockout: false,
    folds: Folds::Under(|cause| {
        cause.delays_jobs() || [super::type_waits::FINDING, super::oldest_ready::FINDING].contains(cause)
    }),
    rows: Rows::Plain,
    leads_to: LeadsTo::Jobs,
    remedies: &[],
}

fn judge(facts: Facts<'_>) -> Judged {
    if !facts.sample.vitals.oldest_ready.is_current() {
        return Judged::not_applicable("the age of the oldest ready job is unknown");
    }
    let causes = facts.causes();
    match causes.first() {
        Some(cause) if cause.grows => {
            let surplus = cause.record.pile.rates.map(|it| it.arrived - it.done).filter(|jobs| *jobs > 0.0);
            let judged = Judged::bad(surplus.map_or_else(|| facts.waiting(), rate));
            with_backlog(facts, judged.pending_until_late(facts), None)
        }
        Some(cause) if cause.record.pile.grows.is_none() => Judged::skipped("the rates aren't known"),
        _ => Judged::good("no"),
    }
}

//! The server's notification queue is filling up. When it's full, no commit with a wake-up succeeds.

use super::{Facts, Judged, figures, finding};
use crate::diagnosis::rule::queue_holders::with_holders;
use crate::text::percent;

finding! {
    name: "notify-queue-fills",
    title: "notification queue fills",
    step: "end the listener that holds it",
    gauge: Gauge::Compares(figures::QUEUE_USAGE),
    policy: Policy::CriticalByItself,
    kind: Kind::Specific,
    lasts: Lasts::Value,
    began: Began::WhenFirstSeen,
    scope: Scope::Server,
    needs: Needs::OwnEvidence,
    stops_claims: StopsClaims::No,
    may_be_lockout: false,
    folds: Folds::Never,
    rows: Rows::Plain,
    leads_to: LeadsTo::Sessions,
    remedies: &[],
}

fn judge(facts: Facts<'_>) -> Judged {
    let usage = &facts.sample.vitals.queue_usage;
    let judged = Judged::reaches(usage, facts.limits.queue_usage_critical, percent);
    with_holders(facts, judged)
}

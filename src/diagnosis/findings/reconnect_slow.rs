//! Workers are slow to recover from a lost connection.

use super::{Facts, Judged, figures, finding};
use crate::diagnosis::rule::culprit::worst_worker;
use crate::text::age;

finding! {
    name: "reconnect-slow",
    title: "reconnecting is slow",
    step: "check the network and the pooler",
    gauge: Gauge::Compares(figures::RECOVERY),
    policy: Policy::Warning,
    kind: Kind::Specific,
    lasts: Lasts::Value,
    began: Began::WhenFirstSeen,
    scope: Scope::Queue,
    needs: Needs::OwnEvidence,
    stops_claims: StopsClaims::No,
    may_be_lockout: false,
    folds: Folds::Never,
    rows: Rows::Plain,
    leads_to: LeadsTo::Events,
    remedies: &[],
}

fn judge(facts: Facts<'_>) -> Judged {
    Judged::above(&facts.sample.vitals.recovery_p95, facts.limits.recovery_p95_s, age)
        .blaming(worst_worker(facts, |worker| worker.recovery.p95))
}

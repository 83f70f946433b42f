//! The statement that claims jobs is slow.

use super::{Culprit, Facts, Judged, figures, finding};
use crate::text::millis;

finding! {
    name: "claim-slow",
    title: "claims are slow",
    fires_when: "1 in 100 claims takes more than 100 ms",
    gauge: Gauge::Compares(figures::CLAIM_P99),
    level: Level::Warn,
    lasts: Lasts::Value,
    began: Began::WhenFirstSeen,
    scope: Scope::Queue,
    needs: Needs::OwnEvidence,
    stops_claims: StopsClaims::No,
    may_be_lockout: false,
    folds: Folds::Under(|cause| [super::table_locked::FINDING, super::old_snapshot::FINDING].contains(cause)),
    rows: Rows::Plain,
    leads_to: LeadsTo::Sessions,
}

fn judge(facts: Facts<'_>) -> Judged {
    let text = |ms| millis(Some(ms));
    let snapshot = facts.sample.evidence.old_snapshot.current().and_then(Option::as_ref);
    Judged::above(&facts.sample.vitals.claim_p99_ms, facts.limits.claim_p99_ms, text)
        .blaming(snapshot.map(|old| Culprit::of_blocker(&old.blocker)))
}

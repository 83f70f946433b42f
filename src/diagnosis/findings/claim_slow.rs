//! The statement that claims jobs is slow.

use super::{Culprit, Facts, Judged, figures, finding};
use crate::text::{age, counted, millis};

finding! {
    name: "claim-slow",
    title: "claims are slow",
    fires_when: "1 in 100 claims takes more than 100 ms, or one has run for 20 s while jobs wait",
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
    let snapshot = facts.sample.evidence.old_snapshot.current().and_then(Option::as_ref);
    let blocker = snapshot.map(|old| Culprit::of_blocker(&old.blocker));
    if let Some(slow) = facts.sample.activity.slow_claims.current() {
        let others = match slow.sessions.saturating_sub(1) {
            0 => String::new(),
            others => format!(", and {} as slow", counted(others, "other")),
        };
        let detail = format!(
            "the claim of pid {} has run for {}{others} · {}",
            slow.pid,
            age(slow.seconds),
            facts.waiting()
        );
        let judged = Judged::bad(age(slow.seconds))
            .blaming([Culprit::Session(slow.pid)])
            .blaming(blocker)
            .because(detail);
        return super::as_cause_if(facts.is_any_late(), judged);
    }
    let text = |ms| millis(Some(ms));
    Judged::above(&facts.sample.vitals.claim_p99_ms, facts.limits.claim_p99_ms, text).blaming(blocker)
}

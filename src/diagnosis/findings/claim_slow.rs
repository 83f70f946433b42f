//! The statement that claims jobs is slow.

use super::{Culprit, Facts, Judged, Verdict, figures, finding};
use crate::text::{age, counted, millis};

finding! {
    name: "claim-slow",
    title: "claims are slow",
    step: "look for locks or a missing index",
    gauge: Gauge::Compares(figures::CLAIM_P99),
    policy: Policy::Warning,
    kind: Kind::Specific,
    lasts: Lasts::Value,
    began: Began::WhenFirstSeen,
    scope: Scope::Queue,
    needs: Needs::OwnEvidence,
    stops_claims: StopsClaims::No,
    may_be_lockout: false,
    folds: Folds::Under(|cause| [super::table_locked::FINDING, super::rows_locked::FINDING, super::old_snapshot::FINDING].contains(cause)),
    rows: Rows::Plain,
    leads_to: LeadsTo::Sessions,
    remedies: &[],
}

fn judge(facts: Facts<'_>) -> Judged {
    let snapshot = facts.sample.evidence.old_snapshot.current().and_then(Option::as_ref);
    let blocker = snapshot.map(|old| Culprit::of_blocker(&old.blocker));
    let text = |ms| millis(Some(ms));
    let reported = Judged::above(&facts.sample.vitals.claim_p99_ms, facts.limits.claim_p99_ms, text);
    let Some(slow) = facts.sample.activity.slow_claims.current() else { return reported.blaming(blocker) };
    let others = match slow.sessions.saturating_sub(1) {
        0 => String::new(),
        others => format!(", and {} as slow", counted(others, "other")),
    };
    // Only the statement's text says that it's a claim.
    let detail = format!(
        "pid {} has run what looks like a claim for {}{others} · {}",
        slow.pid,
        age(slow.seconds),
        facts.waiting()
    );
    Judged::bad(age(slow.seconds))
        .pending_until(facts.waits().latest.is_late() || reported.verdict == Verdict::Bad)
        .blaming([Culprit::Session(slow.pid)])
        .blaming(blocker)
        .because(detail)
}

//! The statement that claims jobs is slow.

use super::{Culprit, Facts, Judged, Lasts, finding};
use crate::text::millis;

finding!("claim-slow", "claims are slow", Warn, Lasts::Value, figure: "claim_p99");

fn judge(facts: Facts<'_>) -> Judged {
    let text = |ms| millis(Some(ms));
    let snapshot = facts.sample.evidence.old_snapshot.current().and_then(Option::as_ref);
    Judged::above(&facts.sample.vitals.claim_p99_ms, facts.limits.claim_p99_ms, text)
        .blaming(snapshot.map(|old| Culprit::of_blocker(&old.blocker)))
}

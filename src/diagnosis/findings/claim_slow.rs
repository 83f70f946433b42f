//! The statement that claims jobs is slow.

use super::{Facts, Judged, Lasts, finding};
use crate::text::millis;

finding!("claim-slow", "claims are slow", Warn, Lasts::Value, figure: "claim_p99");

fn judge(facts: Facts<'_>) -> Judged {
    let text = |ms| millis(Some(ms));
    Judged::above(&facts.sample.vitals.claim_p99_ms, facts.limits.claim_p99_ms, text)
}

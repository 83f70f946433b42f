//! Workers are slow to recover from a lost connection.

use super::{Facts, Judged, Lasts, finding};
use crate::text::age;

finding!("reconnect-slow", "reconnecting is slow", Warn, Lasts::Value, figure: "reconnect_recovery_seconds");

fn judge(facts: Facts<'_>) -> Judged {
    Judged::above(&facts.sample.vitals.recovery_p95, facts.limits.recovery_p95_s, age)
        .blaming(facts.worst_worker(|worker| worker.recovery.p95))
}

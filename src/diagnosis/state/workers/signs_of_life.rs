//! What the workers have done since work stopped.
//!
//! Each sign is compared with that moment, and not with the present. So no answer changes between two heartbeats.

use chrono::{DateTime, Utc};

use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::jobs::standstill::Standstill;

use crate::model::constants::{ACTIVE_FOR_S, AFTER_THE_STOP_S};
use crate::text::rate;

impl Facts<'_> {
    /// Whether a session has run a worker's statement, which may be a heartbeat.
    pub(in crate::diagnosis::state) fn has_statement_in(&self, still: Standstill) -> bool {
        is_during(*self, still, self.worker_sessions().and_then(|sessions| sessions.last_active))
    }
}

pub(in crate::diagnosis) fn has_heartbeat_in(facts: Facts<'_>, still: Standstill) -> bool {
    facts.roster().has_heartbeat_within(still.seconds - AFTER_THE_STOP_S)
}

pub(in crate::diagnosis) fn has_claim_in(facts: Facts<'_>, still: Standstill) -> bool {
    is_during(facts, still, facts.worker_sessions().and_then(|sessions| sessions.last_claim))
}

/// The evidence that the server refuses claims: they go on and start nothing, while transactions are rolled back.
pub(in crate::diagnosis) fn about_refused_claims(facts: Facts<'_>, still: Standstill) -> Option<String> {
    let rollbacks = facts.sample.clients.rollback_rate.filter(|_| has_claim_in(facts, still))?;
    Some(format!("claims get no job, and the database has {} rollbacks", rate(rollbacks)))
}

fn is_during(facts: Facts<'_>, still: Standstill, statement: Option<DateTime<Utc>>) -> bool {
    let within_s = (still.seconds - AFTER_THE_STOP_S).min(ACTIVE_FOR_S);
    statement.is_some_and(|at| (facts.sample.taken_at - at).as_seconds_f64() < within_s)
}

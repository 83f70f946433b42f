//! What the workers have done since work stopped, or since their sessions ended.
//!
//! Each sign is compared with that moment, and not with the present. So no answer changes between two heartbeats.

use chrono::{DateTime, TimeDelta, Utc};

use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::jobs::standstill::Standstill;
use crate::model::Lease;
use crate::model::constants::{ACTIVE_FOR_S, AFTER_THE_STOP_S, PICK_UP_S};
use crate::text::{ago, rate};

impl Facts<'_> {
    pub(in crate::diagnosis) fn has_heartbeat_in(&self, still: Standstill) -> bool {
        self.has_heartbeat_within(still.seconds - AFTER_THE_STOP_S)
    }

    /// Whether a session has run a worker's statement, which may be a heartbeat.
    pub(in crate::diagnosis::state) fn has_statement_in(&self, still: Standstill) -> bool {
        self.is_during(still, self.worker_sessions().and_then(|sessions| sessions.last_active))
    }

    pub(in crate::diagnosis) fn has_claim_in(&self, still: Standstill) -> bool {
        self.is_during(still, self.worker_sessions().and_then(|sessions| sessions.last_claim))
    }

    /// The evidence that the server refuses claims: they go on and start nothing, while transactions are rolled back.
    pub(in crate::diagnosis) fn about_refused_claims(&self, still: Standstill) -> Option<String> {
        let rollbacks = self.sample.clients.rollback_rate.filter(|_| self.has_claim_in(still))?;
        Some(format!("claims get no job, and the database has {} rollbacks", rate(rollbacks)))
    }

    fn is_during(&self, still: Standstill, statement: Option<DateTime<Utc>>) -> bool {
        let within_s = (still.seconds - AFTER_THE_STOP_S).min(ACTIVE_FOR_S);
        statement.is_some_and(|at| (self.sample.taken_at - at).as_seconds_f64() < within_s)
    }

    /// The last heartbeat that the lease's own row shows.
    pub(in crate::diagnosis) fn last_renewal(&self, lease: &Lease) -> Option<DateTime<Utc>> {
        let by_expiry = || {
            let length_s = self.sample.ways.rescue.as_ref().filter(|rescue| rescue.heartbeat)?.after?;
            lease.expires?.checked_sub_signed(TimeDelta::try_seconds(i64::try_from(length_s).ok()?)?)
        };
        lease.run.heartbeat_at.or_else(by_expiry)
    }

    /// Says so if pgwake saw the workers' sessions end, and nothing has shown a worker since.
    pub(in crate::diagnosis) fn about_departure(&self) -> Option<String> {
        let sessions = self.worker_sessions()?;
        let since = |at: DateTime<Utc>| (self.sample.taken_at - at).as_seconds_f64();
        let left_s = since(sessions.all_left_at?);
        let afterwards_s = left_s - PICK_UP_S;
        let mut renewals = self.leases().iter().filter_map(|lease| self.last_renewal(lease));
        let may_be_there = sessions.workers > 0
            || left_s < AFTER_THE_STOP_S
            || self.quiet_s().is_some_and(|quiet_s| quiet_s < afterwards_s)
            || self.has_heartbeat_within(afterwards_s)
            || renewals.any(|at| since(at) < afterwards_s);
        (!may_be_there).then(|| format!("the workers' sessions ended {}", ago(left_s)))
    }
}

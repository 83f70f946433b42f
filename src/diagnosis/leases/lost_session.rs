//! Leases that have outlasted all sessions of the workers. That proves no death, because a reconnect looks the same.

use chrono::TimeDelta;

use crate::diagnosis::state::facts::Facts;
use crate::model::Lease;

/// A library may round the time of a lock down, or take it just before it connects.
const SAME_TIME: TimeDelta = TimeDelta::seconds(2);

pub(in crate::diagnosis) const RESTARTED_SINCE: &str = "all workers have restarted since";

impl Facts<'_> {
    /// Whether workers keep a session, and all of theirs began after the last sign of this lease's holder.
    pub(in crate::diagnosis) fn predates_sessions(&self, lease: &Lease) -> bool {
        let sample = self.sample;
        let Some(first_session) = self.worker_sessions().and_then(|sessions| sessions.first_started) else {
            return false;
        };
        let Some(start) = lease.known_start() else { return false };
        if sample.ways.may_disconnect || first_session - start <= SAME_TIME {
            return false;
        }
        let heartbeats = sample
            .known_workers()
            .filter(|worker| worker.name == lease.holder)
            .map(|worker| worker.seen_at);
        match heartbeats.chain(self.last_renewal(lease)).max() {
            Some(last) => first_session - last > SAME_TIME,
            None => !self.are_leases_renewed(),
        }
    }

    /// The first of these leases whose holder may have gone, and the evidence.
    pub(in crate::diagnosis) fn doubt_about_holders<'l>(
        &self,
        leases: &'l [Lease],
    ) -> Option<(&'l Lease, String)> {
        if let Some(lease) = leases.iter().find(|lease| self.predates_sessions(lease)) {
            return Some((lease, RESTARTED_SINCE.to_owned()));
        }
        if self.sample.ways.may_disconnect {
            return None;
        }
        Some((leases.first()?, self.about_departure()?))
    }
}

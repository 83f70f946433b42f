//! Which expired leases are still in the hands of a worker that hangs?
//!
//! A lease ends by the clock, whatever its job does. So a hang mustn't turn into stopped workers when its leases expire.

use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::jobs::standstill::unusual_pause;
use crate::model::{Lease, Pace};

impl<'a> Facts<'a> {
    /// While work stands still: the expired leases from whose claim a worker's session has lived on.
    pub(in crate::diagnosis) fn hung_leases(&self) -> Vec<&'a Lease> {
        let sessions = self.worker_sessions().filter(|sessions| sessions.workers > 0);
        let Some(first_session) = sessions.and_then(|sessions| sessions.first_started) else {
            return Vec::new();
        };
        if unusual_pause(*self, self.waits().longest_free_s).is_none() {
            return Vec::new();
        }
        let roster = self.roster();
        let last_work = self.sample.activity.pace.as_ref().and_then(Pace::last_work);
        let mut hung = Vec::new();
        for lease in self.expired_leases() {
            let claimed = match lease.is_start_known() {
                true => lease.known_start(),
                false => lease.run.not_before.max(last_work).min(lease.expires).or(lease.expires),
            };
            let status = roster.of_lease(lease);
            if Some(first_session) <= claimed
                && !status.is_in_doubt()
                && roster.death_of_lease(lease).is_none()
            {
                hung.push(lease);
            }
        }
        hung
    }
}

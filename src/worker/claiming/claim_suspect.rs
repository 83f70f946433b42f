//! Claims suspects one at a time. `suspects.rs` says why.

use std::time::Instant;

use crate::model::ScanReason;
use crate::queue::ClaimRequest;
use crate::worker::run::Run;
use crate::worker::sessions::SentClaim;

impl Run {
    /// Claims the next suspect, once the one before has ended and no other job is left.
    pub(super) fn claim_suspect(&mut self, now: Instant) {
        if self.suspects.is_empty() || self.has_current_suspect() {
            return;
        }
        self.suspects.current = None;
        let Some((at, id)) = self.suspects.waiting.front().cloned() else {
            self.suspects.hold_until = None;
            // The last scans left the suspects out when they looked for the next lease to expire.
            self.served.iter_mut().for_each(|served| served.scan_by(now));
            return;
        };
        let has_room = match self.suspects.holds_claims_until(now) {
            _ if self.trial.is_some() => self.room() > 0 && !self.has_open_claims(),
            Some(_) => self.inflight.is_empty() && !self.has_open_claims(),
            None => self.tasks.len() < self.setup.settings.concurrency || self.room() > 0,
        };
        let may_claim = has_room && self.served[at].allows_another_claim() && !self.waits_for_turn(at);
        let Some((session_id, session)) = self.sessions.free_to_claim().filter(|_| may_claim) else {
            return;
        };
        self.suspects.current = self.suspects.waiting.pop_front();
        let sent = SentClaim {
            queue: at,
            request: ClaimRequest::new(&self.setup.name, 1, self.setup.settings.lease),
            pid: (!session.is_behind_pooler()).then(|| session.pid()),
            reason: ScanReason::Fallback,
            sent_at: Instant::now(),
            lookback: None,
            suspect: Some(id),
        };
        self.send_claim(session_id, session, sent);
    }

    fn has_current_suspect(&self) -> bool {
        self.suspects.current.as_ref().is_some_and(|key| {
            let is_claiming = self.served[key.0].claims.iter().any(|sent| sent.suspect.is_some());
            is_claiming || self.inflight.get(key).is_some()
        })
    }
}

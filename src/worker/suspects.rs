//! Runs suspects alone: jobs whose leases have expired so often that they may be what kills their workers.
//!
//! Jobs that die together expire together. If they were claimed together again, all would use up their attempts. So a
//! claim leaves suspects where they are and only names them. The worker then stops claiming, lets its jobs end, and
//! claims one suspect at a time. A crash then costs only that job an attempt.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use super::inflight::Key;
use super::run::Run;
use super::sessions::SentClaim;
use crate::model::ScanReason;
use crate::queue::ClaimRequest;

/// Other jobs wait for suspects at most this long, so that one long job doesn't stop the worker. After that they run
/// beside them. Two suspects never run together.
const LONGEST_HOLD: Duration = Duration::from_secs(30);
/// Further suspects are found again once there's room.
const MOST: usize = 10_000;

#[derive(Debug, Default)]
pub(super) struct Suspects {
    waiting: VecDeque<Key>,
    /// The suspect that is being claimed or run.
    current: Option<Key>,
    /// When other claims go on, even if suspects are left.
    hold_until: Option<Instant>,
}

impl Suspects {
    pub(super) fn add(&mut self, queue: usize, ids: Vec<String>, now: Instant) {
        for key in ids.into_iter().map(|id| (queue, id)) {
            if self.waiting.len() < MOST && !self.waiting.contains(&key) {
                self.waiting.push_back(key);
                self.hold_until.get_or_insert(now + LONGEST_HOLD);
            }
        }
    }

    /// The end of the time in which only suspects are claimed, if that time is now.
    pub(super) fn holds_claims_until(&self, now: Instant) -> Option<Instant> {
        self.hold_until.filter(|until| now < *until)
    }

    pub(super) fn ids_in(&self, queue: usize) -> impl Iterator<Item = String> {
        self.waiting.iter().filter(move |(at, _)| *at == queue).map(|(_, id)| id.clone())
    }

    pub(super) fn forget_queue(&mut self, queue: usize) {
        self.waiting.retain(|(at, _)| *at != queue);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.hold_until.is_none()
    }
}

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
            Some(_) => self.inflight.is_empty() && !self.has_open_claims(),
            None => self.tasks.len() < self.setup.settings.concurrency || self.room() > 0,
        };
        let may_claim = has_room && self.served[at].allows_another_claim();
        let Some((session_id, session)) = self.free_to_claim().filter(|_| may_claim) else { return };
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

//! Runs suspects alone: jobs whose leases have expired so often that they may be what kills their workers.
//!
//! Jobs that die together expire together. If they were claimed together again, all would use up their attempts. So a
//! claim leaves suspects where they are and only names them. The worker then stops claiming, lets its jobs end, and
//! claims one suspect at a time. A crash then costs only that job an attempt.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use crate::worker::finishing::inflight::Key;

/// Other jobs wait for suspects at most this long, so that one long job doesn't stop the worker. After that they run
/// beside them. Two suspects never run together.
const LONGEST_HOLD: Duration = Duration::from_secs(30);
/// Further suspects are found again once there's room.
const MOST: usize = 10_000;

#[derive(Debug, Default)]
pub(crate) struct Suspects {
    pub waiting: VecDeque<Key>,
    /// The suspect that is being claimed or run.
    pub current: Option<Key>,
    /// When other claims go on, even if suspects are left.
    pub hold_until: Option<Instant>,
}

impl Suspects {
    pub(crate) fn add(&mut self, queue: usize, ids: Vec<String>, now: Instant) {
        for key in ids.into_iter().map(|id| (queue, id)) {
            if self.waiting.len() < MOST && !self.waiting.contains(&key) {
                self.waiting.push_back(key);
                self.hold_until.get_or_insert(now + LONGEST_HOLD);
            }
        }
    }

    /// The end of the time in which only suspects are claimed, if that time is now.
    pub(crate) fn holds_claims_until(&self, now: Instant) -> Option<Instant> {
        self.hold_until.filter(|until| now < *until)
    }

    pub(super) fn ids_in(&self, queue: usize) -> impl Iterator<Item = String> {
        self.waiting.iter().filter(move |(at, _)| *at == queue).map(|(_, id)| id.clone())
    }

    pub(crate) fn forget_queue(&mut self, queue: usize) {
        self.waiting.retain(|(at, _)| *at != queue);
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.hold_until.is_none()
    }
}

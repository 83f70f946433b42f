//! The worker's view of its listen session, and the timer that stands in when no wake-up arrives.

use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::sync::{broadcast, watch};

use crate::model::{Phases, Wake};
use crate::postgres::{ListenState, Listener};
use crate::worker::reporting::reconnects::Reconnects;
use crate::worker::reporting::stats::Times;

/// How long the first scan waits for LISTEN.
const LISTEN_PATIENCE: Duration = Duration::from_secs(3);

/// Tracks a reconnect of the listen session until a claim has succeeded on every queue.
pub(crate) struct Reconnect {
    pub lost_at: Instant,
    pub back_at: Instant,
    pub phases: Phases,
    pub jobs: u64,
    /// Indexes of the queues that have had no successful claim yet.
    pub waits_for: Vec<usize>,
}

pub(crate) struct Listening {
    /// Dropping it closes the listen session.
    pub listener: Arc<Listener>,
    pub state: watch::Receiver<ListenState>,
    pub wakes: broadcast::Receiver<Wake>,
    /// Generation of the listen session at the last startup or reconnect scan.
    pub generation: u64,
    /// The listen session is down, and `reconnects` already counts this outage.
    pub is_lost: bool,
    pub reconnect: Option<Reconnect>,
    pub reconnects: i64,
    pub last_reconnects: Reconnects,
    pub recovery: Times,
    /// Whether the first scan has begun.
    pub has_scanned: bool,
    began: Instant,
    pub fallback_at: Instant,
}

impl Listening {
    pub(crate) fn new(listener: Arc<Listener>, fallback: Duration, now: Instant) -> Self {
        Self {
            state: listener.state(),
            wakes: listener.wakes(),
            listener,
            generation: 0,
            is_lost: false,
            reconnect: None,
            reconnects: 0,
            last_reconnects: Reconnects::new(now),
            recovery: Times::default(),
            has_scanned: false,
            began: now,
            fallback_at: now + fallback,
        }
    }

    /// When the first scan stops waiting for LISTEN. `None` once it has begun.
    pub(crate) fn first_scan_by(&self) -> Option<Instant> {
        (!self.has_scanned).then(|| self.began + LISTEN_PATIENCE)
    }
}

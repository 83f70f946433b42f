//! When the worker writes its row in `pgwake.workers` and reads the paused job types.

use std::time::Instant;

use futures_util::future::join_all;

use crate::postgres::Session;
use crate::queue::{self, Queue, ServerClock};

pub(super) struct Heartbeat {
    pub at: Instant,
    /// Whether the worker writes a row about itself.
    pub reports: bool,
    /// The server's clock, while a dashboard shows the steps of workers.
    pub watched: Option<ServerClock>,
    pub is_in_flight: bool,
    /// Whether there's a row to write or a table of pauses to read.
    is_needed: bool,
}

impl Heartbeat {
    pub(super) async fn new(session: &Session, queues: &[Queue]) -> Self {
        // A schema may have no table of workers, or the role may not write it. The worker then runs without a row.
        let reports = queue::has_workers(session).await.unwrap_or(false);
        let is_needed = reports || queues.iter().any(|queue| queue.pauses_table().is_some());
        Self { at: Instant::now(), reports, watched: None, is_in_flight: false, is_needed }
    }

    /// When the next heartbeat is due. Only one runs at a time: it may wait for a lock, and results queue up behind it.
    pub(super) fn next_at(&self) -> Option<Instant> {
        (self.is_needed && !self.is_in_flight).then_some(self.at)
    }
}

/// The paused types of each queue, if they can be read.
pub(super) async fn read_paused(queues: &[Queue], session: &Session) -> Vec<Option<Vec<String>>> {
    join_all(queues.iter().map(|queue| async move { queue.paused_types(session).await.ok() })).await
}

//! Reads the sessions of workers that don't report to pgwake.

use chrono::{DateTime, Utc};

use crate::estimate::Observation;
use crate::model::{Reading, Trouble, WorkerSessions};
use crate::postgres::Session;
use crate::queue::{Connected, Queue, why_unread};

#[derive(Default)]
pub(super) struct SessionsReader {
    counts: Reading<WorkerSessions>,
    /// For the next observation.
    connected: Option<Connected>,
}

impl SessionsReader {
    pub(super) async fn read(&mut self, session: &Session, queue: &Queue, now: DateTime<Utc>) {
        self.counts = match queue.worker_sessions(session).await {
            Ok(connected) => Reading::exact(self.connected.insert(connected).counts, now),
            Err(e) => Reading::unknown(why_unread(&e)),
        };
    }

    pub(super) fn leave_to_primary(&mut self) {
        self.counts = Reading::unknown(Trouble::only_primary());
    }

    pub(super) fn add_to(&mut self, read: &mut Observation) {
        read.periodic.activity.sessions = self.counts.clone();
        read.connected = self.connected.take();
    }
}

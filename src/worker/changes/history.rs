//! Makes the worker forget ids and positions when the database's history has changed, and reports the change.

use std::time::Instant;

use tokio::time::timeout;

use crate::queue::{HistoryPoint, Queue};
use crate::worker::finishing::leases::LOOKUP_TIME;
use crate::worker::run::Run;
use crate::worker::sessions::Outcome;

impl Run {
    pub(crate) fn check_history(&mut self) {
        if !self.history.is_due || self.history.is_in_flight {
            return;
        }
        let Some((id, session)) = self.sessions.any() else { return };
        (self.history.is_due, self.history.is_in_flight) = (false, true);
        let (queues, asks_server) = (self.queues(), self.history.watch.asks_server());
        self.sessions.answers.add(id, async move {
            Outcome::HistoryRead(HistoryPoint::read(&session, &queues, asks_server).await)
        });
    }

    /// A drain may end before the answer to its last check, and behind a pooler it notices no new server.
    pub(crate) async fn check_history_at_end(&mut self) {
        let Some((_, session)) = self.sessions.any().filter(|_| self.setup.until_empty) else { return };
        let (queues, asks_server) = (self.queues(), self.history.watch.asks_server());
        if let Ok(point) = timeout(LOOKUP_TIME, HistoryPoint::read(&session, &queues, asks_server)).await {
            self.history_read(point);
        }
    }

    pub(crate) fn history_read(&mut self, point: HistoryPoint) {
        self.history.is_in_flight = false;
        let (queues, now) = (self.queues(), Instant::now());
        let change = self.history.watch.update(point, &queues);
        for at in change.queues {
            // A table that was only emptied or rewritten has lost no result.
            if !change.notes.is_empty() {
                self.doubt_results(at, now);
            }
            self.served[at].start_over(now);
            self.inflight.set_rewound(at, now);
            self.deferrals.forget_queue(at);
            self.suspects.forget_queue(at);
        }
        for note in change.notes {
            self.note(true, note);
        }
    }

    pub(crate) fn queues(&self) -> Vec<Queue> {
        self.served.iter().map(|served| served.queue.clone()).collect()
    }
}

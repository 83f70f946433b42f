//! Makes the worker forget ids and positions when the database's history has changed, and reports the change.

use std::time::Instant;

use crate::queue::{HistoryPoint, Queue};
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

    pub(crate) fn history_read(&mut self, point: HistoryPoint) {
        self.history.is_in_flight = false;
        let (queues, now) = (self.queues(), Instant::now());
        let change = self.history.watch.update(point, &queues);
        for at in change.queues {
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

//! Collects the workers of one queue that pgwake saw leave.

use chrono::{DateTime, TimeDelta, Utc};

use super::listeners::{Gap, Listeners};
use super::reconnects::{KEEP_FOR, MAX_KEPT};
use crate::model::{Departure, Sample};
use crate::queue::Queue;

/// A worker that's back within this time has only reconnected.
const BACK_AT_ONCE: TimeDelta = TimeDelta::seconds(3);

#[derive(Debug, Default)]
pub(super) struct Departures {
    recent: Vec<Departure>,
    checked_until: DateTime<Utc>,
}

impl Departures {
    pub(super) fn update(&mut self, queue: &Queue, listeners: &Listeners, sample: &mut Sample) {
        let now = sample.taken_at;
        let time = Gap { from: self.checked_until, to: now - BACK_AT_ONCE };
        self.checked_until = time.to;
        // Workers that report to pgwake are followed by their names.
        if sample.workers.current().is_none_or(Vec::is_empty) {
            self.recent.extend(listeners.departures(queue, time));
        }
        self.recent.retain(|event| now - event.at < KEEP_FOR);
        self.recent.drain(..self.recent.len().saturating_sub(MAX_KEPT));
        sample.clients.departures.clone_from(&self.recent);
    }
}

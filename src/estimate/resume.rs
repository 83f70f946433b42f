//! What did an earlier watcher know? An estimator takes that one's samples, and goes on as if it had made them.
//!
//! 1. The parts that keep a window go through each sample once more: the pace, the runs, the backlog and the jobs that left.
//! 2. The others take what the newest sample says.
//! 3. A sample's `Trail` has what was read for it and shows nowhere else, such as the ids of the first waiting jobs.
//!
//! Only a sequence lets two watchers compare their counts. Without one, the jobs that leave between them are missed.
//! `tests/resumed.rs` has the examples.

use chrono::{DateTime, TimeDelta, Utc};

use crate::model::{Clients, Sample, Turnover, WorkerSessions};

/// As long as a watcher keeps what it has seen itself.
const KEPT_FOR: TimeDelta = TimeDelta::minutes(10);

/// Stands for the time between the two watchers, so that the windows of counts don't begin again.
pub(super) const BRIDGE: Turnover = Turnover { seconds: 0.0, inserted: 0, gone: 0, failed: Some(0) };

/// What the earlier watcher saw of sessions that have ended since. No read can show that again.
pub(super) struct EndedClients {
    at: DateTime<Utc>,
    clients: Clients,
    /// Until a job moves, or a worker connects.
    sessions: Option<WorkerSessions>,
}

impl EndedClients {
    pub(super) fn of(sample: &Sample) -> Self {
        let sessions = sample.activity.sessions.current().copied();
        Self { at: sample.taken_at, clients: sample.clients.clone(), sessions }
    }

    pub(super) fn add_events(&self, sample: &mut Sample) {
        fn put_first<T: Clone + PartialEq>(own: &mut Vec<T>, earlier: &[T], is_kept: impl Fn(&T) -> bool) {
            own.retain(|event| !earlier.contains(event));
            own.splice(..0, earlier.iter().filter(|event| is_kept(event)).cloned());
        }
        let from = sample.taken_at - KEPT_FOR;
        let (own, earlier) = (&mut sample.clients, &self.clients);
        put_first(&mut own.departures, &earlier.departures, |event| event.at > from);
        put_first(&mut own.arrivals, &earlier.arrivals, |event| event.at > from);
        put_first(&mut own.reconnects, &earlier.reconnects, |event| event.seen && event.at > from);
    }

    pub(super) fn add_sessions(&mut self, sample: &mut Sample) {
        let has_moved =
            sample.activity.pace.as_ref().is_some_and(|pace| pace.last_progress > Some(self.at));
        let Some(own) = sample.activity.sessions.current_mut() else { return };
        self.sessions.take_if(|earlier| has_moved || own.workers > earlier.workers);
        let Some(earlier) = self.sessions else { return };
        own.ended = own.ended.or(earlier.ended);
        own.all_left_at = own.all_left_at.or(earlier.all_left_at);
        own.last_claim = own.last_claim.max(earlier.last_claim);
        own.last_active = own.last_active.max(earlier.last_active);
    }
}

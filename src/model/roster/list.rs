//! The roster, and how to find workers in it.

use std::collections::HashMap;

use chrono::{DateTime, Utc};

use super::clients::RosterClient;
use super::events::RosterEvent;
use super::locks::{LockSpan, LockStreak};
use super::sessions::{EndedSession, FirstSession};
use super::status::{WorkerEvidence, WorkerState, WorkerStatus};
use super::worker::RosterEntry;
use crate::model::{Lease, Sample, Ways};

/// Seconds that a worker gets after a lock on the table, where its leases follow no heartbeat.
const TO_CATCH_UP_S: f64 = 30.0;

/// A job whose holder has gone.
#[derive(Clone, Debug)]
pub(super) struct Orphan {
    pub lease: Lease,
    /// The job's next run.
    pub heir: Option<Lease>,
    pub seen_at: DateTime<Utc>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Roster {
    pub taken_at: DateTime<Utc>,
    pub workers: Vec<RosterEntry>,
    pub clients: Vec<RosterClient>,
    /// The names of pgwake's drains that have a session for this queue.
    pub drains: Vec<String>,
    /// What the previous roster didn't know.
    pub events: Vec<RosterEvent>,
    /// When the last of the workers' sessions ended, if nothing has shown a worker since.
    pub all_left_at: Option<DateTime<Utc>>,
    /// When the last of the clients that had kept their sessions left, if nothing has shown a worker since. That holds on any table.
    pub deserted_at: Option<DateTime<Utc>>,
    /// The last lock on the table, which may be over.
    pub last_lock: Option<LockSpan>,
    pub lock_streak: Option<LockStreak>,
    /// Whether any holder so far had a name, and whether any had none.
    pub has_named_holder: bool,
    pub has_unnamed_holder: bool,
    /// The indexes of each name's entries.
    pub(super) places: HashMap<String, Vec<usize>>,
    pub(super) ended_sessions: Vec<EndedSession>,
    pub(super) first_session: FirstSession,
    /// Whether a worker listens. It keeps that session on any table, however long its jobs take.
    pub(super) has_listener: bool,
    pub(super) last_arrival: Option<DateTime<Utc>>,
    /// By the job's id.
    pub(super) orphans: HashMap<String, Orphan>,
    /// Whether a drain would show by its sessions.
    pub(super) sees_drains: bool,
    pub(super) last_drained: Option<DateTime<Utc>>,
    pub(super) has_dead_of_library: bool,
    /// Whether the sample had all rows of workers.
    pub(super) is_whole: bool,
    pub(super) ways: Ways,
}

impl Roster {
    /// One that knows nothing else, and hasn't judged them.
    pub(super) fn with_workers(
        workers: Vec<RosterEntry>,
        last_lock: Option<LockSpan>,
        sample: &Sample,
    ) -> Self {
        let mut roster = Self {
            workers,
            last_lock,
            taken_at: sample.taken_at,
            ways: sample.ways.clone(),
            ..Self::default()
        };
        for (place, worker) in roster.workers.iter().enumerate() {
            roster.places.entry(worker.name.clone()).or_default().push(place);
            roster.has_dead_of_library |= worker.is_dead() && worker.of_library().is_some();
        }
        roster
    }

    /// A listener that has ended says nothing against a worker that's still connected.
    pub(super) fn ends_of_workers(&self) -> impl DoubleEndedIterator<Item = &EndedSession> {
        self.ended_sessions.iter().filter(|ended| !ended.departure.is_still_connected)
    }

    fn named(&self, name: &str) -> impl Iterator<Item = &RosterEntry> {
        self.places.get(name).into_iter().flatten().map(|place| &self.workers[*place])
    }

    /// Of several entries with this name, the one that's alive and runs jobs.
    pub(crate) fn find(&self, name: &str) -> Option<&RosterEntry> {
        self.named(name).max_by_key(|worker| (worker.counts_as_alive(), worker.role().is_none()))
    }

    /// The processes whose rows were read in this sample.
    pub(crate) fn on_record(&self) -> impl Iterator<Item = &RosterEntry> {
        self.workers.iter().filter(|worker| worker.counts_as_alive() || worker.is_dead())
    }

    pub(super) fn rows_of(&self, name: &str) -> impl Iterator<Item = &RosterEntry> {
        self.named(name).filter(|worker| worker.counts_as_alive() || worker.is_dead())
    }

    /// The workers that run jobs and count as alive.
    pub(crate) fn alive(&self) -> impl Iterator<Item = &RosterEntry> {
        self.workers.iter().filter(|worker| worker.counts_as_alive() && worker.role().is_none())
    }

    /// Whether the name has rows, and all of them are beyond their limit.
    pub(crate) fn is_dead(&self, name: &str) -> bool {
        self.rows_of(name).next().is_some() && self.rows_of(name).all(RosterEntry::is_dead)
    }

    /// The worker on record, or the process with this role, that sent the last heartbeat.
    pub(crate) fn last_to_beat(&self, role: Option<&str>) -> Option<&RosterEntry> {
        self.on_record().filter(|worker| worker.role() == role).max_by_key(|worker| worker.last_heartbeat())
    }

    /// The worker that fell silent or left last. Its row may be gone.
    pub(crate) fn last_to_leave(&self) -> Option<&RosterEntry> {
        let missing =
            self.workers.iter().filter(|worker| worker.role().is_none() && worker.status.is_missing());
        missing.filter(|worker| worker.record.is_some()).max_by_key(|worker| worker.status.since)
    }

    /// The last to fall silent or leave among the workers that count as alive, if all of them have.
    pub(crate) fn last_of_all_missing(&self) -> Option<&RosterEntry> {
        let are_all_missing = self.alive().all(|worker| worker.status.is_missing());
        self.alive().filter(|_| are_all_missing).max_by_key(|worker| worker.status.since)
    }

    pub(crate) fn current_lock(&self) -> Option<LockSpan> {
        self.last_lock.filter(|lock| lock.until == self.taken_at)
    }

    /// Whether a lock explains that a lease has been overdue since this time.
    pub(crate) fn does_lock_explain(&self, overdue_since: DateTime<Utc>) -> bool {
        let rescue = self.ways.rescue.as_ref().filter(|rescue| rescue.heartbeat);
        let limit_s = rescue.and_then(|rescue| rescue.after).map_or(TO_CATCH_UP_S, |it| it as f64);
        self.last_lock
            .is_some_and(|lock| lock.from <= overdue_since && lock.is_within(limit_s, self.taken_at))
    }

    /// What a worker's row, claims and sessions say.
    pub(super) fn status_without_leases(&self, worker: &RosterEntry) -> WorkerStatus {
        let own = worker.own_status(&self.ways, self.taken_at);
        if own.state() == WorkerState::Gone || own.evidence == WorkerEvidence::Unread {
            return own;
        }
        let ended = self.ends_of_workers().rfind(|ended| ended.departure.application == worker.name);
        if let Some(ended) = ended.filter(|ended| !ended.is_back && !ended.is_before(worker.last_sign())) {
            return WorkerStatus::new(WorkerEvidence::SessionEnded, ended.departure.at);
        }
        self.all_left_at
            .filter(|_| !self.ways.may_disconnect)
            .map_or(own, |at| WorkerStatus::new(WorkerEvidence::AllSessionsEnded, at))
    }
}

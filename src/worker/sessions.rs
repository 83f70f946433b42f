//! The worker's database sessions and their responses.
//!
//! A session's claims are pipelined with the statements that record job results. When PostgreSQL finishes a statement,
//! the next is already in its socket, so it never waits for the worker.

use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::FutureExt;
use futures_util::future::join_all;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::timeout;

use super::Setup;
use super::finishing::inflight::Key;
use super::finishing::results::JobResults;
use super::row_lock::{Connections, Taken};
use super::running::handler::HandlerError;
use crate::model::ScanReason;
use crate::postgres::{Backoff, DEADLINE, Error, Outages, Session};
use crate::queue::{ClaimRequest, Finished, HistoryPoint, NextDue, ServerClock};

/// The shortest wait for a response after the worker has been asked to stop.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);

/// How long a stopping worker waits for a response. A longer grace time lets it give jobs back to a slower server.
pub(super) fn stop_patience(grace: Duration) -> Duration {
    (grace / 5).clamp(ANSWER_TIMEOUT, DEADLINE)
}

const CLOSE_TIMEOUT: Duration = Duration::from_millis(500);

pub(super) struct Sessions {
    pub slots: Vec<SessionSlot>,
    tables: Vec<String>,
    pub answers: Answers,
    pub backoff: Backoff,
    /// Times in which a slot had no session.
    pub outages: Outages,
    /// The session for large payloads. A running fetch takes it out of this field.
    pub for_payloads: Option<Session>,
    pub for_row_locks: Arc<Connections>,
}

impl Sessions {
    /// Creates the slots, and puts `first` into one of them.
    pub(super) fn new(setup: &Setup, first: Session, tables: Vec<String>) -> Self {
        let slot = |slot| SessionSlot { id: SessionId { slot, serial: 0 }, ..SessionSlot::default() };
        let mut sessions = Self {
            slots: (0..setup.settings.sessions.max(1)).map(slot).collect(),
            answers: Answers::default(),
            backoff: Backoff::default(),
            outages: Outages::default(),
            for_payloads: None,
            for_row_locks: Connections::new(setup, tables.clone()),
            tables,
        };
        sessions.connected(0, first);
        sessions
    }

    pub(super) fn any(&self) -> Option<(SessionId, Arc<Session>)> {
        self.slots.iter().find_map(SessionSlot::live)
    }

    pub(super) fn free_to_claim(&self) -> Option<(SessionId, Arc<Session>)> {
        self.slots.iter().filter(|slot| slot.claiming == 0).find_map(SessionSlot::live)
    }

    /// The only session, if a second claim can follow the one that it runs. Several sessions keep the server busy
    /// without that.
    pub(super) fn free_for_second_claim(&self) -> Option<(SessionId, Arc<Session>)> {
        match self.slots.as_slice() {
            [only] if only.claiming == 1 => only.live(),
            _ => None,
        }
    }

    /// A session that isn't recording a batch, preferably one that isn't claiming either.
    pub(super) fn free_to_record(&self) -> Option<(SessionId, Arc<Session>)> {
        let free = self.slots.iter().filter(|slot| slot.session.is_some() && slot.recording == 0);
        free.min_by_key(|slot| slot.claiming)?.live()
    }

    pub(super) fn finish_claiming(&mut self, id: SessionId) {
        let slot = &mut self.slots[id.slot];
        if slot.id == id {
            slot.claiming -= 1;
        }
    }

    pub(super) fn finish_recording(&mut self, id: SessionId) {
        let slot = &mut self.slots[id.slot];
        if slot.id == id {
            slot.recording -= 1;
        }
    }

    /// Connects each slot that has no session, once its back-off has elapsed.
    pub(super) fn connect_missing(&mut self, setup: &Setup, now: Instant) {
        for slot in &mut self.slots {
            if slot.session.is_some() || slot.connecting || slot.reconnect_at.is_some_and(|at| at > now) {
                continue;
            }
            slot.connecting = true;
            let (setup, id) = (setup.clone(), slot.id);
            let tables = self.tables.clone();
            self.answers.add(id, async move { Outcome::Connected(super::connect(&setup, &tables).await) });
        }
    }

    pub(super) fn next_reconnect(&self) -> Option<Instant> {
        let waiting = self.slots.iter().filter(|slot| slot.session.is_none() && !slot.connecting);
        waiting.filter_map(|slot| slot.reconnect_at).min()
    }

    pub(super) fn connected(&mut self, at: usize, session: Session) {
        let slot = &mut self.slots[at];
        let id = SessionId { slot: at, serial: slot.id.serial + 1 };
        let ended = session.wait_ended();
        *slot = SessionSlot { session: Some(Arc::new(session)), id, ..SessionSlot::default() };
        self.answers.add(id, async move { Outcome::SessionEnded(Error::Statement(ended.await)) });
        if self.slots.iter().all(|slot| slot.session.is_some()) {
            self.outages.end();
        }
    }

    pub(super) fn connect_failed(&mut self, at: usize) {
        let slot = &mut self.slots[at];
        slot.connecting = false;
        slot.reconnect_at = Some(Instant::now() + self.backoff.next_pause());
    }

    pub(super) fn lost(&mut self, id: SessionId, error: &Error) {
        let slot = &mut self.slots[id.slot];
        if slot.id != id || slot.session.take().is_none() {
            return;
        }
        log::info!("lost a database session, reconnecting: {}", error.details());
        self.outages.begin(error.details());
        // The first attempt is made at once. If the new session fails, too, the pauses get longer.
        let first = self.backoff.attempts() == 0;
        let pause = self.backoff.next_pause();
        slot.reconnect_at = Some(Instant::now() + if first { Duration::ZERO } else { pause });
    }

    /// Drops all sessions after a statement got no response in time. That statement's session is unusable, and the
    /// other sessions connect to the same server.
    pub(super) fn drop_all(&mut self) {
        for slot in 0..self.slots.len() {
            self.lost(self.slots[slot].id, &Error::Deadline(ANSWER_TIMEOUT));
        }
    }

    /// Waits for the sessions to close, because the process may be suspended next. Times out on a dead connection.
    pub(super) async fn close(&mut self) {
        // Statements in flight hold a reference to their session.
        self.answers.0.shutdown().await;
        let sessions = self.slots.iter_mut().filter_map(|slot| Arc::into_inner(slot.session.take()?));
        let sessions = sessions.chain(self.for_payloads.take()).chain(self.for_row_locks.take_all());
        let closed = join_all(sessions.map(Session::close));
        let _ = timeout(CLOSE_TIMEOUT, closed).await;
    }
}

/// Holds one session. The slot outlives a lost session and receives the replacement.
#[derive(Default)]
pub(super) struct SessionSlot {
    pub session: Option<Arc<Session>>,
    pub id: SessionId,
    /// Number of claims in flight. The `NextDueCheck` that follows a claim counts as one.
    pub claiming: usize,
    /// Number of result batches and heartbeats in flight.
    pub recording: usize,
    pub connecting: bool,
    pub reconnect_at: Option<Instant>,
}

impl SessionSlot {
    pub(super) fn live(&self) -> Option<(SessionId, Arc<Session>)> {
        Some((self.id, self.session.clone()?))
    }
}

#[derive(Clone, Debug)]
pub(super) struct SentClaim {
    pub queue: usize,
    pub request: ClaimRequest,
    /// The backend that runs the claim; `None` behind a pooler.
    pub pid: Option<i32>,
    pub reason: ScanReason,
    pub sent_at: Instant,
    /// Index into `Lookbacks` if the claim is a lookback.
    pub lookback: Option<usize>,
    /// The id of the one job to claim, if it's a suspect.
    pub suspect: Option<String>,
}

/// Identifies a session within its slot, so that a response from an earlier session doesn't affect the current one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct SessionId {
    pub slot: usize,
    pub serial: u64,
}

pub(super) struct Answer {
    pub session: SessionId,
    pub outcome: Outcome,
}

/// Pending responses. Each is read on its own task, because an unread response blocks later ones on the same session,
/// and the main loop sometimes awaits a statement itself.
#[derive(Default)]
pub(super) struct Answers(pub JoinSet<Answer>);

impl Answers {
    pub(super) fn add(
        &mut self,
        session: SessionId,
        outcome: impl Future<Output = Outcome> + Send + 'static,
    ) -> AbortHandle {
        // Boxed so that all tasks share one type, which saves compile time.
        self.0.spawn(outcome.map(move |outcome| Answer { session, outcome }).boxed())
    }
}

/// The end of the attempts to give back the jobs of a claim whose response was lost.
pub(super) struct UndoneClaim {
    pub queue: usize,
    pub token: String,
    /// `None` if the server couldn't be asked.
    pub given_back: Option<u64>,
}

pub(super) enum Outcome {
    Connected(Result<Session, Error>),
    SessionEnded(Error),
    /// A heartbeat finished. Holds the server's clock if a dashboard is watching, and each queue's paused job types if
    /// they could be read.
    Reported(Result<Option<ServerClock>, Error>, Vec<Option<Vec<String>>>),
    Claimed(SentClaim, Duration, Box<Result<Taken, Error>>),
    NextDueChecked(NextDueCheck, Result<NextDue, Error>),
    /// A lost claim was undone. Holds the queue's index and the number of jobs given back.
    ClaimUndone(UndoneClaim),
    /// Holds the job, its token, its payload (`None` if the lease is lost), and the session to reuse.
    PayloadFetched(Key, String, Result<Option<Fetched>, HandlerError>, Option<Session>),
    HistoryRead(HistoryPoint),
    Recorded(usize, JobResults, Result<Finished, Error>),
}

pub(super) struct Fetched {
    pub payload: String,
    /// If the queue sends rows.
    pub row: Option<String>,
}

/// A query for when the next job is due, sent after a claim that returned few jobs or none.
pub(super) struct NextDueCheck {
    pub queue: usize,
    /// Whether the preceding claim returned any jobs.
    pub got_jobs: bool,
    /// The query ignores lease expiries.
    pub only_waiting: bool,
    pub claim_took: Duration,
    pub sent_at: Instant,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stopping_worker_waits_a_fifth_of_its_grace_time_for_an_answer_within_limits() {
        for (grace, patience) in [(0, 2), (10, 2), (30, 6), (3600, 10)] {
            assert_eq!(stop_patience(Duration::from_secs(grace)), Duration::from_secs(patience));
        }
    }
}

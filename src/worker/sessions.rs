//! The worker's database sessions, and the answers that come back from them.
//!
//! A session runs one claim at a time, and beside it statements that record the results of jobs. PostgreSQL finds the
//! next statement in its socket when it has finished one, and never waits for the worker.

use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::FutureExt;
use tokio::task::{AbortHandle, JoinSet};

use super::handler::HandlerError;
use super::inflight::Key;
use super::results::JobResults;
use crate::model::ScanReason;
use crate::postgres::{Error, Session};
use crate::queue::{Claim, ClaimRequest, Earliest, Finished, ServerClock};

/// A place for a session. It stays when the session is lost, and gets a new one.
#[derive(Default)]
pub(super) struct SessionSlot {
    pub session: Option<Arc<Session>>,
    pub id: SessionId,
    /// A claim is under way, or the look at the head of the due order that follows an empty one.
    pub claiming: bool,
    /// Statements under way that record results or write the worker's own row.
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
    /// The backend it was sent to; `None` behind a pooler.
    pub pid: Option<i32>,
    pub reason: ScanReason,
    pub sent_at: Instant,
    /// Index of the look for late commits, if it is one.
    pub look: Option<usize>,
}

/// One session in the life of a slot. The answer of an earlier session says nothing about the current one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct SessionId {
    pub slot: usize,
    pub serial: u64,
}

pub(super) struct Answer {
    pub session: SessionId,
    pub outcome: Outcome,
}

/// Answers that the worker waits for. Each is read on a task, because unread ones hold up those behind them, and the main
/// loop sometimes waits for a statement of its own.
#[derive(Default)]
pub(super) struct Answers(pub JoinSet<Answer>);

impl Answers {
    pub(super) fn add(
        &mut self,
        session: SessionId,
        outcome: impl Future<Output = Outcome> + Send + 'static,
    ) -> AbortHandle {
        // Each type of task takes long to compile, so they all have the same.
        self.0.spawn(outcome.map(move |outcome| Answer { session, outcome }).boxed())
    }
}

pub(super) enum Outcome {
    Connected(Result<Session, Error>),
    SessionEnded(Error),
    /// The worker's own rows were written. The server's clock is there if a dashboard watches. Then the paused types of each
    /// queue, if they could be read.
    Reported(Result<Option<ServerClock>, Error>, Vec<Option<Vec<String>>>),
    Claimed(SentClaim, Duration, Result<Claim, Error>),
    HeadChecked(HeadCheck, Result<Earliest, Error>),
    /// A lost claim of this queue was undone, and so many jobs were given back.
    ClaimUndone(usize, u64),
    /// The payload of a job under this token (`None`: its lease has moved), and the session for the next payload.
    PayloadFetched(Key, String, Result<Option<String>, HandlerError>, Option<Session>),
    Recorded(usize, JobResults, Result<Finished, Error>),
}

/// The look at the head of the due order, after a claim that brought few jobs or none.
pub(super) struct HeadCheck {
    pub queue: usize,
    /// Whether the claim brought any.
    pub got_jobs: bool,
    /// Leases that may expire were left out.
    pub only_waiting: bool,
    pub claim_took: Duration,
}

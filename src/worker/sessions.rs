//! The worker's database sessions and their responses.
//!
//! A session runs one claim at a time, pipelined with the statements that record job results. When PostgreSQL finishes
//! a statement, the next is already in its socket, so it never waits for the worker.

use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::FutureExt;
use tokio::task::{AbortHandle, JoinSet};

use super::handler::HandlerError;
use super::inflight::Key;
use super::results::JobResults;
use crate::model::ScanReason;
use crate::postgres::{Error, Session};
use crate::queue::{Claim, ClaimRequest, Finished, HistoryPoint, NextDue, ServerClock};

/// Holds one session. The slot outlives a lost session and receives the replacement.
#[derive(Default)]
pub(super) struct SessionSlot {
    pub session: Option<Arc<Session>>,
    pub id: SessionId,
    /// A claim, or the `NextDueCheck` that follows it, is in flight.
    pub claiming: bool,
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

pub(super) enum Outcome {
    Connected(Result<Session, Error>),
    SessionEnded(Error),
    /// A heartbeat finished. Holds the server's clock if a dashboard is watching, and each queue's paused job types if
    /// they could be read.
    Reported(Result<Option<ServerClock>, Error>, Vec<Option<Vec<String>>>),
    Claimed(SentClaim, Duration, Result<Claim, Error>),
    NextDueChecked(NextDueCheck, Result<NextDue, Error>),
    /// A lost claim was undone. Holds the queue's index and the number of jobs given back.
    ClaimUndone(usize, u64),
    /// Holds the job, its token, its payload (`None` if the lease is lost), and the session to reuse.
    PayloadFetched(Key, String, Result<Option<String>, HandlerError>, Option<Session>),
    HistoryRead(HistoryPoint),
    Recorded(usize, JobResults, Result<Finished, Error>),
}

/// A query for when the next job is due, sent after a claim that returned few jobs or none.
pub(super) struct NextDueCheck {
    pub queue: usize,
    /// Whether the preceding claim returned any jobs.
    pub got_jobs: bool,
    /// The query ignores lease expiries.
    pub only_waiting: bool,
    pub claim_took: Duration,
}

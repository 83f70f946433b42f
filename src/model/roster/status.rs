//! What the roster says about a worker: its state, since when, and the evidence.

use chrono::{DateTime, Utc};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum WorkerState {
    Active,
    Silent,
    Gone,
    Unknown,
}

/// Why a worker counts as dead in alerts and figures.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Death {
    /// Its registered session has ended.
    SessionGone,
    /// Another process runs under its name.
    Restarted,
    /// Nobody holds the lock that goes with the job.
    Unlocked,
    /// The limit for its heartbeats has passed, or a lease that follows them has expired.
    Silent,
    /// Its row is gone, so nothing says when its last heartbeat was. A successor may remove the row of a silent worker.
    Unregistered,
    /// The job doesn't name its worker, and every worker that could hold it is beyond its limit for heartbeats.
    AllSilent,
}

impl Death {
    /// Only a proof spares a person the warning before a release. Many libraries stop their heartbeats at SIGTERM, and then
    /// finish their jobs.
    pub(crate) fn is_proven(self) -> bool {
        matches!(self, Self::SessionGone | Self::Restarted | Self::Unlocked)
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum WorkerEvidence {
    Heartbeat,
    Claim,
    MissedHeartbeats,
    /// It holds a job, and all sessions of the workers began after its last sign of life.
    OthersRestarted,
    /// It holds a job, and its name now claims only as a newer process. Two processes may share a name.
    HasSuccessor,
    Dead(Death),
    /// It has removed its row.
    SignedOff,
    /// The session with its name has ended. It may still run its job.
    SessionEnded,
    /// The sessions of all workers have ended.
    AllSessionsEnded,
    /// A session has ended that may have been its own.
    SomeSessionEnded,
    /// It has missed heartbeats while the table was locked.
    BehindLock,
    /// The last read of its row has failed.
    Unread,
    #[default]
    Nothing,
}

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct WorkerStatus {
    pub evidence: WorkerEvidence,
    /// When it left, or else its last sign of life. By the server's clock.
    pub since: Option<DateTime<Utc>>,
}

impl WorkerStatus {
    pub(super) fn new(evidence: WorkerEvidence, since: DateTime<Utc>) -> Self {
        Self { evidence, since: Some(since) }
    }

    pub(crate) fn state(self) -> WorkerState {
        use WorkerEvidence::*;
        match self.evidence {
            Heartbeat | Claim => WorkerState::Active,
            MissedHeartbeats | OthersRestarted | HasSuccessor => WorkerState::Silent,
            Dead(_) | SignedOff | SessionEnded | AllSessionsEnded => WorkerState::Gone,
            SomeSessionEnded | BehindLock | Unread | Nothing => WorkerState::Unknown,
        }
    }

    pub(crate) fn death(self) -> Option<Death> {
        match self.evidence {
            WorkerEvidence::Dead(death) => Some(death),
            _ => None,
        }
    }

    /// Whether this very worker is silent or gone.
    pub(crate) fn is_missing(self) -> bool {
        matches!(self.state(), WorkerState::Silent | WorkerState::Gone)
    }

    /// Whether anything suggests that it's gone.
    pub(crate) fn is_in_doubt(self) -> bool {
        self.is_missing() || self.evidence == WorkerEvidence::SomeSessionEnded
    }
}

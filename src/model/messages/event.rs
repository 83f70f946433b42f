//! What a worker reports: its listen session, its claims, and notes for a log.

use serde::{Deserialize, Serialize};

use crate::model::{BudgetState, ClaimOutcome, ScanReason};

/// What a worker reports to its [`Sink`].
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub enum Event {
    /// The session that waits for wake-ups has come or gone.
    Listen(Listen),
    /// The worker has done something.
    Worker(WorkerEvent),
    /// A sentence for a log.
    Note(Note),
}

/// Receives a worker's events. Any `Fn(Event)` is one. It must not block, because the worker waits for it.
pub trait Sink: Send + Sync + 'static {
    /// Takes one event.
    fn emit(&self, event: Event);
}

impl<F: Fn(Event) + Send + Sync + 'static> Sink for F {
    fn emit(&self, event: Event) {
        self(event)
    }
}

/// Why a session ended or couldn't start, or why a statement failed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ErrorDetails {
    /// PostgreSQL's code for the error. `None` if the error isn't the server's.
    pub sqlstate: Option<String>,
    /// One line, cleaned.
    pub message: String,
}

impl ErrorDetails {
    #[cfg_attr(feature = "internals", visibility::make(pub))]
    pub(crate) fn new(sqlstate: Option<&str>, message: impl ToString) -> Self {
        Self { sqlstate: sqlstate.map(str::to_owned), message: message.to_string() }
    }

    /// Whether a login met a limit on connections. PgBouncer has one code for all its errors.
    pub(crate) fn is_connection_limit(&self) -> bool {
        match self.sqlstate.as_deref() {
            Some("53300") => true,
            Some("08P01") => {
                ["no more connections", "connections exceeded"].iter().any(|it| self.message.contains(it))
            }
            _ => false,
        }
    }
}

impl std::fmt::Display for ErrorDetails {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match &self.sqlstate {
            Some(code) if code == "55P03" => {
                write!(f, "{code} another session has locked the table or the row")
            }
            Some(code) => write!(f, "{code} {}", self.message),
            None => f.write_str(&self.message),
        }
    }
}

/// Steps of a reconnect, in milliseconds since the connection was lost.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Phases {
    /// The server accepted a new connection.
    pub connected_ms: u64,
    /// LISTEN was committed and confirmed.
    pub listening_ms: u64,
}

/// A change of the session that waits for wake-ups.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Listen {
    /// LISTEN was committed, and confirmed in a later transaction.
    Up {
        /// The session's process on the server.
        pid: i32,
        /// The channels that it listens on.
        channels: Vec<String>,
        /// How long it took.
        phases: Phases,
        /// Whether an earlier session was lost before this one.
        again: bool,
    },
    /// The session has ended. Another one follows.
    Down {
        /// Why it ended.
        loss: ErrorDetails,
        /// How long it had listened.
        up_ms: u64,
    },
    /// Connecting failed.
    Retry {
        /// The number of this attempt.
        attempt: u32,
        /// The time until the next one.
        after_ms: u64,
        /// Why it failed.
        loss: ErrorDetails,
    },
    /// LISTEN has no effect, because a pooler that isn't in session mode sent it to another backend. Only fallback
    /// scans find jobs.
    Deaf {
        /// A sentence for a log.
        why: String,
    },
    /// No queue has a channel, so only fallback scans find jobs.
    Off,
}

/// How a worker got back to work after it had lost its listen session.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recovery {
    /// The steps until it listened again.
    pub phases: Phases,
    /// Time from losing the connection until the first claims returned.
    pub scanned_ms: u64,
    /// Jobs that these claims found.
    pub jobs: u64,
}

/// Something that a worker has done, or couldn't do.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum WorkerEvent {
    /// It has opened its queues.
    Started {
        /// The name on its leases.
        name: String,
    },
    /// It has ended.
    Stopped {
        /// Unfinished jobs that other workers may take at once.
        given_back: u64,
        /// Why the worker stopped. `None` if it was asked to.
        trouble: Option<String>,
    },
    /// It has claimed until no job was due.
    Drained {
        /// The queue's name.
        queue: String,
        /// Why it looked.
        reason: ScanReason,
        /// Jobs that it got.
        jobs: u64,
    },
    /// The server has answered a claim.
    Claim {
        /// The queue's name.
        queue: String,
        /// Whether it found jobs.
        outcome: ClaimOutcome,
        /// Jobs that it got.
        jobs: u64,
        /// How long the answer took.
        ms: f64,
    },
    /// A claim ended in an error. The worker tries again.
    ClaimFailed {
        /// The queue's name.
        queue: String,
        /// The error.
        loss: ErrorDetails,
    },
    /// A job couldn't be finished or renewed, because the worker no longer had the lease.
    Lost {
        /// The queue's name.
        queue: String,
        /// The job's id.
        id: String,
        /// The worker's last step: done, failed or renew.
        what: String,
        /// An earlier try got no response from the server, so it may have succeeded.
        #[serde(default)]
        unanswered: bool,
    },
    /// Jobs were marked failed, because their leases expired too often.
    Exhausted {
        /// The queue's name.
        queue: String,
        /// How many.
        jobs: u64,
    },
    /// Old jobs were deleted, because their retention time was over.
    Pruned {
        /// The queue's name.
        queue: String,
        /// How many.
        jobs: u64,
    },
    /// Old jobs couldn't be deleted.
    PruneFailed {
        /// The queue's name.
        queue: String,
        /// The error.
        loss: ErrorDetails,
    },
    /// It has changed its pace, because of the server's load.
    Budget {
        /// The new pace.
        state: BudgetState,
        /// The figure that caused it.
        why: String,
    },
    /// It listens again, and has looked for the jobs that came meanwhile.
    Recovered(Recovery),
}

/// A sentence for a log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Note {
    /// Whether it's a warning.
    pub warn: bool,
    /// The sentence.
    pub text: String,
}

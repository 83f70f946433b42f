//! Events: everything that the screen, a recording or a log learns about the queues.

use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};

use crate::model::{
    Audited, Backlog, BudgetState, ClaimOutcome, Ended, Guide, JobDetail, JobList, LastHour, Moments,
    Preview, Sample, ScanReason, Server, TableEvent,
};

/// Why a session ended or couldn't start.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ErrorDetails {
    pub sqlstate: Option<String>,
    /// One line, cleaned.
    pub message: String,
}

impl ErrorDetails {
    pub fn new(sqlstate: Option<&str>, message: impl ToString) -> Self {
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

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Link {
    Up(Box<Server>),
    Down(ErrorDetails),
    /// Connecting failed. The next attempt follows after `after_ms`.
    Retry {
        attempt: u32,
        after_ms: u64,
        loss: ErrorDetails,
    },
}

/// Steps of a reconnect, in milliseconds since the connection was lost.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Phases {
    pub connected_ms: u64,
    /// LISTEN was committed and confirmed.
    pub listening_ms: u64,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Listen {
    /// LISTEN was committed, and confirmed in a later transaction.
    Up {
        pid: i32,
        channels: Vec<String>,
        phases: Phases,
        /// Whether an earlier session was lost before this one.
        again: bool,
    },
    Down {
        loss: ErrorDetails,
        up_ms: u64,
    },
    /// Connecting failed. The next attempt follows after `after_ms`.
    Retry {
        attempt: u32,
        after_ms: u64,
        loss: ErrorDetails,
    },
    /// LISTEN has no effect, because a pooler that isn't in session mode sent it to another backend. Only fallback
    /// scans find jobs.
    Deaf {
        why: String,
    },
    /// No queue has a channel, so only fallback scans find jobs.
    Off,
}

/// Wake-ups that arrived together on one channel.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Wake {
    pub channel: String,
    pub count: u64,
    /// Length of the longest payload in bytes, if it's longer than a wake-up's payload should be.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub too_long: Option<usize>,
    /// Due times of the newly committed jobs, in seconds since 1970.
    #[serde(skip)]
    pub due: Vec<f64>,
    /// Whether a wake-up came without a due time, so that `due` may be incomplete.
    #[serde(skip)]
    pub is_due_unknown: bool,
}

impl Wake {
    pub fn new(channel: impl Into<String>, count: u64) -> Self {
        Self { channel: channel.into(), count, too_long: None, due: Vec::new(), is_due_unknown: false }
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recovery {
    pub phases: Phases,
    /// Time from losing the connection until the first claims returned.
    pub scanned_ms: u64,
    /// Jobs that these claims found.
    pub jobs: u64,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum WorkerEvent {
    Started {
        name: String,
    },
    Stopped {
        given_back: u64,
        /// Why the worker stopped. `None` if it was asked to.
        trouble: Option<String>,
    },
    Drained {
        queue: String,
        reason: ScanReason,
        jobs: u64,
    },
    Claim {
        queue: String,
        outcome: ClaimOutcome,
        jobs: u64,
        ms: f64,
    },
    ClaimFailed {
        queue: String,
        loss: ErrorDetails,
    },
    /// A job couldn't be finished or renewed, because the worker no longer had the lease.
    Lost {
        queue: String,
        id: String,
        /// The worker's last step: done, failed or renew.
        what: String,
        /// An earlier try got no response from the server, so it may have succeeded.
        #[serde(default)]
        unanswered: bool,
    },
    /// Jobs that were marked failed because their leases expired too often.
    Exhausted {
        queue: String,
        jobs: u64,
    },
    Pruned {
        queue: String,
        jobs: u64,
    },
    PruneFailed {
        queue: String,
        loss: ErrorDetails,
    },
    Budget {
        state: BudgetState,
        why: String,
    },
    Recovered(Recovery),
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum ActionEvent {
    /// The response to [`Intent::Preview`](crate::model::Intent::Preview).
    Preview(Box<Preview>),
    /// Number of jobs that an operation has handled so far.
    Progress(u64),
    /// A job of a list was changed. Only commands have such lists.
    #[serde(skip)]
    JobChanged(crate::model::JobResult),
    /// Progress message of a careful retry (see `JobMatch::careful`).
    Step(String),
    Ended(Ended),
    FaultDone {
        text: String,
    },
    Refused {
        what: String,
        why: String,
    },
    /// An unknown event, recorded by another version of pgwake.
    #[serde(untagged)]
    Other(serde_json::Value),
}

pub fn lease_lost(what: &str, unanswered: bool) -> String {
    if unanswered {
        return "the lease expired before the server confirmed the result; unless it was saved, the job runs again"
            .to_owned();
    }
    match what {
        "renew" => "lost its lease, so its handler was stopped".to_owned(),
        _ => format!("lost its lease, so the result ({what}) was not saved"),
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Note {
    pub warn: bool,
    pub text: String,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Event {
    Link(Link),
    Sample(Box<Sample>),
    Backlog(Box<Backlog>),
    Jobs(Box<JobList>),
    Job(Box<JobDetail>),
    Listen(Listen),
    Wake(Wake),
    Moments(Moments),
    Worker(WorkerEvent),
    Action(ActionEvent),
    /// A demo lesson or fault started or made progress.
    Guide(Guide),
    Note(Note),
    #[doc(hidden)]
    Table(TableEvent),
    /// The dashboard's worker has a handler now.
    #[doc(hidden)]
    Handler(FoundHandler),
    #[doc(hidden)]
    LastHour(Box<LastHour>),
    /// New entries of the audit tables, oldest first. The first such event may be empty, and shows that there are tables.
    #[doc(hidden)]
    Audited(Vec<Audited>),
}

/// A handler that the configuration file names, or that a person has typed.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct FoundHandler {
    pub name: String,
    /// Its arguments may be secret, so recordings leave it out.
    #[serde(skip)]
    pub runs: Option<String>,
    #[serde(skip)]
    pub queues: Vec<String>,
    /// The command, if a person has typed it into the dashboard.
    #[serde(skip)]
    pub typed: Option<String>,
}

/// An event with the time it arrived, as in a recording.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Stamped {
    /// Milliseconds since the program started.
    pub mono_ms: u64,
    pub wall: DateTime<Utc>,
    pub event: Event,
}

/// Receives events. Implementations must not block: if they're too slow, they drop events.
pub trait Sink: Send + Sync + 'static {
    fn emit(&self, event: Event);
}

impl<F: Fn(Event) + Send + Sync + 'static> Sink for F {
    fn emit(&self, event: Event) {
        self(event)
    }
}

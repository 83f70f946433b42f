//! Messages: everything that the screen, a recording or a log learns about the queues.

use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};

use crate::model::{
    Audited, Backlog, Ended, ErrorDetails, Event, Guide, JobDetail, JobList, LastHour, Listen, Moments,
    Note, Preview, Sample, Server, TableEvent, WorkerEvent,
};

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

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Message {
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
    Table(TableEvent),
    /// The dashboard's worker has a handler now.
    Handler(FoundHandler),
    LastHour(Box<LastHour>),
    /// New entries of the audit tables, oldest first. The first such event may be empty, and shows that there are tables.
    Audited(Vec<Audited>),
}

impl Message {
    /// What a program that embeds the worker hears of it.
    pub(crate) fn into_event(self) -> Option<Event> {
        match self {
            Self::Listen(listen) => Some(Event::Listen(listen)),
            Self::Worker(event) => Some(Event::Worker(event)),
            Self::Note(note) => Some(Event::Note(note)),
            _ => None,
        }
    }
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

/// A message with the time it arrived, as in a recording.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Stamped {
    /// Milliseconds since the program started.
    pub mono_ms: u64,
    pub wall: DateTime<Utc>,
    pub event: Message,
}

/// Receives messages. Implementations must not block: if they're too slow, they drop some.
pub trait MessageSink: Send + Sync + 'static {
    fn emit(&self, event: Message);
}

impl<F: Fn(Message) + Send + Sync + 'static> MessageSink for F {
    fn emit(&self, event: Message) {
        self(event)
    }
}

//! What the sampler of a fleet reports about its databases.

use std::time::Duration;

use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};

use crate::model::{Note, Sample, Server};

/// A database of a fleet, or a server whose databases are listed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Member {
    /// Unique in the fleet, and cleaned: `billing`, or `shop/tenant_7` for a listed database.
    pub name: String,
    /// `host:port`. It may lead to several servers, as a pooler's does.
    pub server: String,
    /// Which of the selected targets it belongs to.
    pub origin: usize,
    pub kind: MemberKind,
    pub label: Option<String>,
    pub bar: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum MemberKind {
    /// A target that names one database.
    #[default]
    Named,
    /// A target that stands for all databases of its server.
    List,
    /// One of those, with its real name.
    Listed(String),
}

/// A queue in a fleet.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Place {
    /// The member's name.
    pub target: String,
    /// Empty: any.
    pub queue: String,
}

/// Why a member couldn't be read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outage {
    pub kind: OutageKind,
    /// Without the address, so that it's the same for all databases of a server.
    pub reason: String,
    /// With the address and advice.
    pub detail: String,
    /// `None` if trying again can't help.
    pub retry_in: Option<Duration>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OutageKind {
    /// It may be the whole server's: refused, silent, or out of connections.
    Server,
    Database,
    Password,
    Trust,
    /// pgwake didn't try, because a pooler would keep one of the last free connections.
    Crowded,
    /// The server's list says that this role can't connect to it any more.
    Closed,
}

/// One look at a database.
#[derive(Clone, Debug)]
pub struct Visit {
    pub server: Server,
    pub samples: Vec<Sample>,
    /// Why some queues aren't read.
    pub left_out: Vec<String>,
    /// Whether jobs have begun to wait, or a table has a new guess, so that a second look follows soon.
    pub looks_again: bool,
}

/// The databases that a server's list leaves out.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Unlisted {
    /// Those that this role may not connect to, or that allow no connections.
    pub closed: usize,
    pub is_cut: bool,
}

#[derive(Clone, Debug)]
pub enum FleetEvent {
    Joined(Member),
    Left,
    Listed(Unlisted),
    /// When the member's server started, which tells it from other servers. It comes before `Read`.
    ServerStarted(DateTime<Utc>),
    Read(Box<Visit>),
    NoQueue,
    Failed(Outage),
    /// News about its queues, such as a new guess.
    Note(Note),
}

/// Receives the events of a fleet, each with the name of its member. It must not wait.
pub(crate) trait FleetSink {
    fn emit(&self, name: &str, event: FleetEvent);

    /// Whether the member's last answer had queues.
    fn has_queues(&self, name: &str) -> bool;
}

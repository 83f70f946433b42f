//! What's known about the connections of a queue's workers: reconnects, claim statements and limits.

use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};

use crate::model::Reading;

/// A worker lost a connection, and has a new one.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Reconnected {
    /// The worker's name. For a seen reconnect, its application and address.
    pub worker: String,
    /// The address of a client without an application name. `worker` then has its role, which reads like the server.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub nameless_on: Option<String>,
    /// When it was back, by the server's clock.
    pub at: DateTime<Utc>,
    pub away_seconds: Option<f64>,
    /// Whether `away_seconds` is only an upper bound, because nobody saw the connection end.
    pub away_at_most: bool,
    pub reason: Option<String>,
    /// The worker didn't report this. A session that listened or claimed ended, and another of the same client began.
    pub seen: bool,
    /// The session showed only its transactions, so it may be another program's.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub uncertain: bool,
    /// The session was seen to listen for this queue.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub listens: bool,
}

/// A session that listened or claimed has ended, and no other has taken its place at once.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Departure {
    /// Its application and address.
    pub worker: String,
    /// Its `application_name`, which may be the name in its leases.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub application: String,
    pub at: DateTime<Utc>,
    /// The session showed only its transactions, so it may be another program's.
    pub uncertain: bool,
    /// The session was seen to listen for this queue.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub listened: bool,
    /// No session of the client ended with it that may have claimed.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub only_listened: bool,
    /// The client has kept such a session, so its worker hasn't left.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_still_connected: bool,
}

/// Some sessions with one application and address.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct ConnectedClient {
    /// Its application and address.
    pub worker: String,
    pub sessions: u64,
    /// When the oldest of them began.
    pub since: DateTime<Utc>,
}

/// A client that was seen to claim or to listen, and still has a session that may do so.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct WorkingClient {
    /// Its application and address.
    pub worker: String,
    /// Its `application_name`, which may be the name in its leases.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub application: String,
    /// Its application, or else its role.
    pub short_name: String,
    pub address: String,
    pub pids: Vec<i32>,
    /// When the oldest of these sessions began.
    pub since: DateTime<Utc>,
    /// In a session that was seen to claim, each transaction counts as a claim.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_claim: Option<DateTime<Utc>>,
    /// When any of its sessions last ran a statement, or was in a transaction.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_statement: Option<DateTime<Utc>>,
    /// Whether one of its sessions has lasted for several claims.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub keeps_session: bool,
}

/// A session has begun that listens or claims, and it takes the place of none of the same client.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Arrival {
    /// Its application and address.
    pub worker: String,
    /// When pgwake saw that it's a worker's.
    pub at: DateTime<Utc>,
}

/// Sessions of the whole database that didn't end in order, since its statistics were reset.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct LostConnections {
    /// The client vanished.
    pub abandoned: u64,
    pub fatal: u64,
    /// An operator or a shutdown ended them.
    pub killed: u64,
}

impl LostConnections {
    pub(crate) fn total(&self) -> u64 {
        self.abandoned.saturating_add(self.fatal).saturating_add(self.killed)
    }
}

/// Figures of the statements that claim a queue's jobs, from `pg_stat_statements`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct ClaimRates {
    pub per_second: f64,
    /// `None` without claims, and for claims inside a function.
    pub jobs_per_claim: Option<f64>,
}

/// The claims behind claim success, as they were counted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct CountedClaims {
    pub claims: u64,
    /// Those that got no job. `None` for claims inside a function.
    pub empty: Option<u64>,
    /// Whether `empty` is a lower bound, because one claim may have got several of the jobs.
    pub are_more_empty: bool,
    pub seconds: f64,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LimitOf {
    /// `max_connections` less the reserved slots.
    Server,
    Database(String),
    /// A role that may work on the queue.
    Role(String),
}

/// A limit on connections that's reached, so that the server refuses new ones.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConnectionLimit {
    pub of: LimitOf,
    pub used: u64,
    pub limit: u64,
    /// The application or role that has most of these connections, and their number.
    pub most: Option<(String, u64)>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Clients {
    /// Reconnects of the last ten minutes, in the order in which pgwake learned of them.
    pub reconnects: Vec<Reconnected>,
    /// Reconnects of listening sessions that pgwake has seen since it started.
    pub seen_reconnects: Reading<u64>,
    /// Read only for queues whose workers don't report.
    pub claims: Reading<ClaimRates>,
    /// An estimate from those claims, which no finding reads. `None` without claims.
    #[serde(skip_serializing_if = "Reading::is_unread")]
    pub claim_success: Reading<Option<f64>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub counted_claims: Option<CountedClaims>,
    /// No statement of this library is a claim, so `pg_stat_statements` wouldn't help.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub lacks_claims: bool,
    /// What's left to do before `pg_stat_statements` shows the claims.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub steps_to_estimate: Option<String>,
    /// Read only while jobs wait, or few connections are left.
    pub limits: Reading<Vec<ConnectionLimit>>,
    /// The notification queue was empty in the sample before, so its entries may still be on their way.
    pub is_usage_new: bool,
    /// When the server started.
    #[serde(skip_serializing_if = "Reading::is_unread")]
    pub server_started: Reading<DateTime<Utc>>,
    #[serde(skip_serializing_if = "Reading::is_unread")]
    pub lost: Reading<LostConnections>,
    /// The database's rollbacks per second in the last minute. `None` if they're few or unknown.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rollback_rate: Option<f64>,
    /// Sessions that were seen to listen or to claim, and whose replacement would be noticed.
    #[serde(skip_serializing_if = "Reading::is_unread")]
    pub followed: Reading<u64>,
    /// Those of the last ten minutes.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub departures: Vec<Departure>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub arrivals: Vec<Arrival>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub listeners: Vec<ConnectedClient>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub working: Vec<WorkingClient>,
    /// Since when that list has been whole. A client that was on it since, and is missing now, has no session left.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub working_since: Option<DateTime<Utc>>,
    /// The addresses whose sessions pass from one client to another. The list leaves them out.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub poolers: Vec<String>,
    /// The names of pgwake's drains that have a session for this queue.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub drains: Vec<String>,
    /// Whether pgwake sees all sessions, and none was seen to listen for this queue.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub lacks_listener: bool,
}

impl Clients {
    /// Why a table of plain columns has no list of workers.
    pub(crate) const NO_REPORTS: &str = "its workers don't report to pgwake";
    pub(crate) const REPORTS_HIDDEN: &str = "no privilege to read pgwake.workers";

    /// When a listener came back that was away at this time.
    pub(crate) fn listener_back_after(&self, at: DateTime<Utc>) -> Option<DateTime<Utc>> {
        let was_away = |event: &&Reconnected| {
            let before_s = (event.at - at).as_seconds_f64();
            event.listens && event.away_seconds.is_some_and(|away_s| (0.0..=away_s).contains(&before_s))
        };
        self.reconnects.iter().find(was_away).map(|event| event.at)
    }

    pub(crate) fn is_unread(&self) -> bool {
        *self == Self::default()
    }
}

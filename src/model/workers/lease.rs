//! Leases, and the workers that hold them.

use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};

use crate::model::Served;

/// Whether a worker that lost its lease can still finish the job.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Fencing {
    /// Every claim has a new token, so a late result is ignored.
    Token,
    /// Worker and number of attempts must match, so a late result is ignored once someone else has claimed the job.
    HolderAttempts,
    /// Nothing is checked, so a late result may finish the run of another worker.
    None,
    /// The library checks the lease.
    Ignored,
    /// The library checks the state or the worker's name, but not which attempt the result belongs to.
    May,
    /// The library checks only the id.
    Will,
}

impl Fencing {
    /// Describes the effect of a late result on a released job.
    pub fn verdict(self) -> &'static str {
        match self {
            Self::HolderAttempts => {
                "A late result of the old worker is ignored once the job is claimed again."
            }
            Self::Token | Self::Ignored => "A late result of the old worker is ignored.",
            Self::None | Self::May => {
                "If the old worker is still running this job, the job may be marked as done while a new worker still runs it."
            }
            Self::Will => {
                "If the old worker is still running this job, the job will be marked as done while a new worker still runs it."
            }
        }
    }

    pub fn ignores_late_results(self) -> bool {
        matches!(self, Self::Token | Self::HolderAttempts | Self::Ignored)
    }
}

/// What a table's number of attempts counts: `job.attempts_count` in a profile.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Counting {
    #[default]
    Claims,
    /// Runs that have ended.
    Ends,
    Failures,
    /// Runs after the first. The limit leaves the first out, too.
    Retries,
}

impl Counting {
    pub(crate) fn is_default(&self) -> bool {
        *self == Self::default()
    }
}

/// The part after the queue in `queue/kind`.
pub fn kind_within<'a>(job_type: &'a str, queue: Option<&str>) -> &'a str {
    queue.and_then(|q| job_type.strip_prefix(q)?.strip_prefix('/')).unwrap_or(job_type)
}

/// A worker's temporary claim on a job, identified by `id` and `token`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Lease {
    pub id: String,
    /// The token, or worker and number of attempts, depending on the table.
    pub token: String,
    pub holder: String,
    /// Type or topic of the job. If the table holds several queues: `queue/type`.
    pub job_type: String,
    /// The queue, if the table holds several.
    #[serde(rename = "queue")]
    pub named_queue: Option<String>,
    /// `None` for infinity.
    pub expires: Option<DateTime<Utc>>,
    pub attempts: Option<i64>,
    pub max_attempts: Option<i64>,
    /// Earlier leases that expired without a result, if attempts don't include them.
    pub expiries: Option<i64>,
    /// When the lease began. `None` if the table doesn't record it.
    #[serde(default)]
    pub since: Option<DateTime<Utc>>,
    #[serde(default, skip_serializing_if = "Counting::is_default")]
    pub counting: Counting,
    #[serde(default, skip_serializing_if = "RunClues::is_empty")]
    pub run: RunClues,
}

/// Evidence on whether a run is stuck, from its row and from earlier samples.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct RunClues {
    /// Seconds that the job's own row allows it to run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timeout_s: Option<f64>,
    /// Whether its worker would hold a lock in the database, and nobody does.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_lost_lock: bool,
    /// Whether its worker now claims jobs of this queue only as a newer process.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_successor: bool,
    /// The last sign of life in the job's own row. It may be that of an earlier run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub heartbeat_at: Option<DateTime<Utc>>,
    /// When the job became due, unless its claim has moved that time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub due: Option<DateTime<Utc>>,
    /// Without a start time: the latest of the row's other times.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub not_before: Option<DateTime<Utc>>,
    /// Without a start time: the first sample that had this lease.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub first_seen: Option<DateTime<Utc>>,
    /// Whether the lease didn't exist in the sample before `first_seen`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_start_seen: bool,
    /// Whether many later jobs have come and gone, by their ids.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_overtaken: bool,
    /// The age that the job's previous run had when this one began, if that run may still go on.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub taken_over_after_s: Option<f64>,
    /// Whether that previous run had replaced another in the same way.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_taken_over_again: bool,
    /// Whether only other holders were seen to start jobs since the workers' oldest session began, which was after this run did.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_holder_replaced: bool,
}

impl RunClues {
    fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

impl Lease {
    /// A job counts as alive for at least this many seconds after a heartbeat.
    pub(crate) const ALIVE_FOR_S: f64 = 120.0;

    /// For two leases of one job.
    pub(crate) fn is_same_run(&self, other: &Self) -> bool {
        self.token == other.token && self.holder == other.holder && self.attempts == other.attempts
    }

    /// `None` if the table is judged as one queue.
    pub(crate) fn served_as(&self, served: Served) -> Option<&str> {
        served.name(&self.job_type, self.named_queue.as_deref())
    }

    /// The start, or else since when pgwake has seen the job running.
    pub(crate) fn known_start(&self) -> Option<DateTime<Utc>> {
        self.since.or(self.run.first_seen)
    }

    /// A lease whose start wasn't seen has begun before its own end.
    pub(crate) fn shown_start(&self) -> Option<DateTime<Utc>> {
        let start = self.known_start()?;
        Some(self.expires.filter(|_| !self.is_start_known()).map_or(start, |end| start.min(end)))
    }

    /// If not, the job may have started long before [`Lease::known_start`].
    pub(crate) fn is_start_known(&self) -> bool {
        self.since.is_some() || self.run.is_start_seen
    }

    pub(crate) fn known_run_s(&self, server_now: DateTime<Utc>) -> Option<f64> {
        Some((server_now - self.known_start()?).as_seconds_f64())
    }

    /// Seconds since the last heartbeat of this run. `None` if it has had none.
    pub(crate) fn silent_s(&self, server_now: DateTime<Utc>) -> Option<f64> {
        let beat = self.run.heartbeat_at?;
        if self.is_start_known() && self.known_start() > Some(beat) {
            return None;
        }
        Some((server_now - beat).as_seconds_f64().max(0.0))
    }

    /// Whether the lease has ended, and no heartbeat since then shows that the job is still running.
    pub(crate) fn has_lapsed(&self, server_now: DateTime<Utc>) -> bool {
        let is_alive = self.silent_s(server_now).is_some_and(|silent| silent <= Self::ALIVE_FOR_S);
        self.is_expired(server_now) && !(is_alive && self.run.heartbeat_at > self.expires)
    }

    pub fn is_expired(&self, server_now: DateTime<Utc>) -> bool {
        self.expires.is_some_and(|e| e <= server_now)
    }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Holder {
    pub name: String,
    /// All leases, including expired ones.
    pub held: u64,
    pub expired: u64,
    /// When this worker's oldest lease began.
    pub oldest_since: Option<DateTime<Utc>>,
    pub next_expiry: Option<DateTime<Utc>>,
    /// Last heartbeat in `pgwake.workers`, if the worker reports there.
    pub heartbeat: Option<DateTime<Utc>>,
    /// Pid of a session whose application_name contains the worker's name.
    pub backend: Option<i32>,
}

impl Holder {
    pub(crate) const STARTS_OF_DESCRIPTIONS: [&str; 4] = ["a ", "an ", "no ", "lease "];

    /// How the name of a dashboard's own worker begins. `listeners.sql` looks for this.
    const DRAIN: &str = "drain:";

    /// `drain:ops@bastion:gpjs`. The server cuts an application name at 63 bytes, so a long user or host loses its end.
    pub(crate) fn name_of_drain(operator: &str, tail: &str) -> String {
        let (user, host) = operator.split_once('@').unwrap_or((operator, ""));
        let (user, host) = (&user[..user.floor_char_boundary(16)], &host[..host.floor_char_boundary(20)]);
        format!("{}{user}@{host}:{tail}", Self::DRAIN)
    }

    /// Who has started this worker, if it's a drain.
    pub(crate) fn operator_of_drain(holder: &str) -> Option<&str> {
        let (operator, _) = holder.strip_prefix(Self::DRAIN)?.rsplit_once(':')?;
        operator.contains('@').then_some(operator)
    }

    /// Whether this is a worker's name. Where a table has none, its profile gives a description, such as `a worker of mail`.
    pub(crate) fn is_name(holder: &str) -> bool {
        !holder.is_empty() && !Self::STARTS_OF_DESCRIPTIONS.iter().any(|start| holder.starts_with(start))
    }
}

//! Possible causes of a stuck queue: locks on tables and rows, and sessions that keep old rows alive.

use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};

use crate::model::{Reading, locker_name, worker_of_session};

/// Maximum lengths of the lists in a sample. A list that reaches its limit may be incomplete.
pub mod bounds {
    pub const SESSIONS: usize = 100;
    pub(crate) const WORKERS: usize = 1_000;
    /// Waiting sessions whose blockers are read, longest waits first.
    pub const WAITS: usize = 50;
    /// VACUUM blockers of each kind.
    pub const VACUUM_BLOCKERS: usize = 30;
}

/// The lock that a session waits for, and who blocks it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct LockWait {
    /// Such as `table pgwake.jobs (AccessExclusiveLock)`, `a row` or `NOTIFY commit lock`.
    pub what: String,
    /// Length of the wait.
    pub seconds: Option<f64>,
    /// Pids of the blockers (`pg_blocking_pids`).
    pub by: Vec<i32>,
    /// Prepared transaction that blocks the session. It has no pid.
    pub prepared: Option<String>,
}

/// A lock on a queue's table that blocks claims or even reads.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct TableLock {
    /// `None` for a prepared transaction.
    pub pid: Option<i32>,
    pub prepared: Option<String>,
    pub application: String,
    /// Whether the session holds the lock. If it's still waiting, later sessions queue up behind it.
    pub granted: bool,
    /// As in `pg_locks`, such as `AccessExclusiveLock`.
    pub mode: String,
    /// Age of the wait, or of the transaction if the session has the lock.
    pub seconds: Option<f64>,
    /// Pids that block this session.
    pub by: Vec<i32>,
    /// Statement without literals. `None` if this role may not see it.
    pub query: Option<String>,
}

/// A row lock this many seconds old is too old to belong to a claim.
const LASTS: f64 = 2.0;

impl TableLock {
    pub fn lasts(&self) -> bool {
        self.seconds.is_some_and(|s| s >= LASTS)
    }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct RowLocker {
    /// `None` for a prepared transaction.
    pub pid: Option<i32>,
    pub prepared: Option<String>,
    /// application_name, or the owner of the prepared transaction.
    pub application: String,
    /// `None` if this role may not see it.
    pub state: Option<String>,
    /// Age of the transaction. `None` if this role may not see it.
    pub seconds: Option<f64>,
    /// Locked rows, among those that were checked.
    pub rows: u64,
    /// The rows don't say who has locked them, and this transaction is one of those that can have. Each row counts for
    /// the likeliest one only.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_probable: bool,
    /// Only where row locks are the leases.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub held: Option<HeldRows>,
}

/// The jobs that one transaction has locked, and what identifies its session.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct HeldRows {
    pub jobs: Vec<HeldJob>,
    /// When the transaction began.
    pub since: Option<DateTime<Utc>>,
    pub user: String,
    pub connected_at: Option<DateTime<Utc>>,
    /// Whether the session has begun no statement for many seconds.
    pub is_silent: bool,
    /// The longest wait among its jobs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub waited_s: Option<f64>,
    /// The longest wait among the checked rows that nobody holds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub free_waited_s: Option<f64>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct HeldJob {
    pub id: String,
    pub job_type: String,
}

impl RowLocker {
    pub(crate) const LONGEST_CLAIM_S: f64 = LASTS;

    /// `pid 71 (relay)`, or `probably pid 71 (relay)`.
    pub(crate) fn name(&self) -> String {
        let name = locker_name(self.pid, self.prepared.as_ref(), &self.application);
        if self.is_probable { format!("probably {name}") } else { name }
    }

    /// Whether the lock is too old for a claim, or its age is hidden.
    pub(crate) fn may_outlast_a_claim(&self) -> bool {
        match self.seconds {
            Some(seconds) => seconds >= LASTS,
            // A session that shows its state but no transaction has just begun or ended it.
            None => self.state.is_none(),
        }
    }

    /// Whether pgwake's worker runs a job under this lock. While it's alive, it runs a statement each second, and keeps the
    /// job's time limit.
    pub(crate) fn is_own_job(&self) -> bool {
        self.held.as_ref().is_some_and(|held| !held.is_silent)
            && worker_of_session(&self.application).is_some()
    }
}

/// Sessions that have locked the first due rows.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct LockedRows {
    pub seen: u64,
    /// Sorted by number of rows, most first.
    pub by: Vec<RowLocker>,
}

impl LockedRows {
    /// The reason given when row locks aren't checked: workers are claiming all due rows, so none can be stuck.
    /// Recordings contain this text, so rewording it would change their verdicts.
    pub const NOT_ASKED: &str = "due rows don't wait";

    pub(crate) fn not_asked() -> Reading<Self> {
        Reading::unknown(crate::model::Trouble::NotApplicable(Self::NOT_ASKED.to_owned()))
    }

    /// The main locker, if at least half the rows are locked. Short transactions, such as claims, don't count.
    /// Nor do the jobs of pgwake's worker.
    pub fn stuck_by(&self) -> Option<&RowLocker> {
        let mut others = self.by.iter().filter(|l| !l.is_own_job());
        let locked: u64 = others.clone().map(|l| l.rows).sum();
        (self.seen > 0 && locked * 2 >= self.seen).then_some(())?;
        others.find(|l| l.may_outlast_a_claim())
    }

    pub fn locked(&self) -> u64 {
        self.by.iter().map(|l| l.rows).sum()
    }
}

/// Sessions whose state this role may not see.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Hidden {
    pub sessions: u64,
    /// This role, quoted for SQL.
    pub role: String,
}

impl Hidden {
    /// `pg_read_all_stats` would do, but the admins of hosted servers may only grant the role that includes it.
    pub fn grant(&self) -> String {
        format!("grant pg_monitor to {}", self.role)
    }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Evidence {
    pub table_locks: Reading<Vec<TableLock>>,
    /// Checked in the first pass, and then only while jobs are waiting.
    pub locked_rows: Reading<LockedRows>,
    /// Growth of the notification queue over the last half minute, as a fraction of its capacity per second.
    pub queue_growth: Reading<f64>,
    /// Whether row security hides rows from this role, so that counts may be too low.
    pub row_security: Reading<bool>,
    pub hidden: Reading<Hidden>,
    /// Age of the oldest open client transaction, in seconds. `None` if there is none.
    pub longest_transaction: Reading<Option<f64>>,
    /// Whether new sessions are read-only, though the server isn't a standby.
    pub read_only: Reading<bool>,
    /// On a standby: seconds behind the primary.
    pub behind: Reading<f64>,
    /// The snapshot that slows down reads at the head of the queue. Set only while those reads are slow.
    pub old_snapshot: Reading<Option<OldSnapshot>>,
}

/// The oldest transaction that holds back VACUUM, so that every read of the queue has to skip dead rows.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct OldSnapshot {
    #[serde(rename = "pin")]
    pub blocker: VacuumBlocker,
    /// Time that the server took to read the first jobs.
    pub read_ms: f64,
}

impl Evidence {
    /// Seconds until the notification queue is full at the current growth rate.
    pub fn full_in(&self, usage: f64) -> Option<f64> {
        let growth = *self.queue_growth.current()?;
        // Usage rises a page at a time, so tiny growth rates are ignored.
        (growth > 1e-7).then(|| (1.0 - usage).max(0.0) / growth)
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum VacuumBlockerKind {
    #[default]
    Session,
    Prepared,
    Slot,
    Standby,
}

/// Something that keeps the server from removing dead rows or old WAL.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct VacuumBlocker {
    pub kind: VacuumBlockerKind,
    pub pid: Option<i32>,
    /// Name of the prepared transaction or slot. For sessions and standbys, the application_name.
    pub name: String,
    pub about: String,
    /// Age of the oldest transaction id that the blocker may still need, in transactions.
    pub xids: Option<i64>,
    pub seconds: Option<f64>,
    /// Bytes of WAL that a slot keeps.
    pub retained: Option<u64>,
}

impl VacuumBlocker {
    /// A transaction that has just begun isn't to blame. Its snapshot is as old as the oldest write in any database.
    pub(crate) fn is_short(&self) -> bool {
        const SHORT_S: f64 = 2.0;
        self.kind == VacuumBlockerKind::Session && self.seconds.is_some_and(|seconds| seconds < SHORT_S)
    }

    pub fn who(&self) -> String {
        match self.kind {
            VacuumBlockerKind::Session => locker_name(self.pid, None, &self.name),
            VacuumBlockerKind::Prepared => locker_name(None, Some(&self.name), ""),
            VacuumBlockerKind::Slot => format!("replication slot {}", self.name),
            VacuumBlockerKind::Standby => format!("standby {}", self.name),
        }
    }
}

/// Rows that no worker will ever claim.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Inconsistent {
    /// Ready or running, but without a due time, for instance because a lease was only half cleared.
    pub without_due: u64,
    /// Running with a lease that never expires.
    pub for_ever: u64,
    /// Ready, but due at infinity, because someone has parked them.
    pub parked: u64,
    /// Whether a count stopped at its limit.
    pub more: bool,
    /// Status values that the profile doesn't know, with their share of the table by the server's statistics.
    pub unknown_states: Vec<(String, f64)>,
}

impl Inconsistent {
    pub fn is_empty(&self) -> bool {
        self.without_due == 0 && self.for_ever == 0 && self.parked == 0 && self.unknown_states.is_empty()
    }
}

/// A trigger on the queue's table that sends notifications.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct NotifyTrigger {
    pub name: String,
    pub function: String,
    /// Runs for each row, not for each statement.
    pub per_row: bool,
    /// Sends the row as the payload, which fails beyond 8000 bytes.
    pub carries_row: bool,
}

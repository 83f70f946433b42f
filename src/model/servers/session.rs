//! Other sessions of the server, from `pg_stat_activity` and `pg_locks`.

use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};

use crate::model::LockWait;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SessionMark {
    LongTransaction,
    /// The session was seen to run LISTEN. The server doesn't show the channels of other sessions, so this is a
    /// guess.
    ProbableListener,
    /// The client doesn't read its socket (wait event ClientWrite), and the session keeps a snapshot.
    NotReading,
    IdleInTransaction,
    NotifyHolder,
    NotifyWaiter,
    Blocking,
    Blocked,
    /// It has advisory locks, by which a queue's workers hold jobs.
    HoldsLocks,
    /// It holds jobs by row locks, in a table that doesn't mark running jobs.
    HoldsRows,
    /// It's idle and has an advisory lock, while no job starts. A relay may wait for that lock.
    IdleWithLock,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Session {
    pub pid: i32,
    pub user: String,
    pub application: String,
    pub state: Option<String>,
    /// Wait event as `Type/event`.
    pub wait: Option<String>,
    /// In seconds.
    pub transaction_age: Option<f64>,
    /// Current or last statement, shortened.
    pub query: Option<String>,
    pub marks: Vec<SessionMark>,
    /// Identifies the session together with the pid, because the server reuses pids.
    pub started: Option<DateTime<Utc>>,
    /// The database, if it isn't the one with the queue.
    pub database: Option<String>,
    /// This role may not see the session's activity, so empty fields are unknown.
    #[serde(default)]
    pub hidden: bool,
    pub lock: Option<LockWait>,
    /// This role lacks the right to end it, or to cancel its statement.
    #[serde(skip)]
    pub is_out_of_reach: bool,
}

/// The lock that serializes the commits of transactions that sent a NOTIFY (in `pg_locks`: an object lock on
/// `pg_database` with database 0).
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct NotifyLock {
    pub holder: Option<i32>,
    pub waiters: u64,
    pub application: String,
    /// Wait event of the holder as `Type/event`. `IPC/SyncRep` means that a standby isn't responding.
    pub wait: Option<String>,
    /// Seconds since the holder's last statement began, which is usually its COMMIT.
    pub committing_s: Option<f64>,
    /// This role may not see the activity of the holder.
    pub hidden: bool,
    /// Longest wait in seconds.
    pub longest: Option<f64>,
    /// Pids, longest wait first.
    pub waiting: Vec<i32>,
}

/// Commits normally take milliseconds, even with a synchronous standby.
const LONG_COMMIT_S: f64 = 2.0;

impl NotifyLock {
    /// Whether producers are waiting for the lock, or it has been held so long that the next producer will have to.
    pub fn is_stuck(&self) -> bool {
        self.waiters > 0 || self.holder.is_some() && self.committing_s.is_some_and(|s| s >= LONG_COMMIT_S)
    }
}

impl Session {
    pub(crate) fn is_listener_of_pgwake(&self) -> bool {
        self.application.starts_with("pgwake") && self.application.ends_with("/listen")
    }

    /// Whether it does nothing, and isn't just between two statements. A parallel `pg_dump` has an idle session while it works.
    pub(crate) fn is_idle(&self) -> bool {
        let is_idle =
            self.marks.contains(&SessionMark::IdleInTransaction) || self.state.as_deref() == Some("idle");
        is_idle && self.application != "pg_dump"
    }

    /// Its statements give up on a lock after a moment, so their waits don't tell how old the lock is.
    pub(crate) fn is_sampler_of_pgwake(&self) -> bool {
        let purpose = self.application.rsplit('/').next();
        self.application.starts_with("pgwake") && matches!(purpose, Some("stats" | "fleet" | "command"))
    }
}

/// The name of pgwake's worker, which it appends to the application_name of its sessions.
pub(crate) fn worker_of_session(application: &str) -> Option<&str> {
    application.split_once("/work ").map(|(_, name)| name)
}

/// Follows the waits from these blockers to those that wait for nobody, or aren't listed. The oldest transaction comes first.
pub(crate) fn roots_of_wait(sessions: &[Session], blockers: &[i32]) -> Vec<i32> {
    let find = |pid: i32| sessions.iter().find(|session| session.pid == pid);
    let (mut to_follow, mut seen, mut roots) = (blockers.to_vec(), Vec::new(), Vec::new());
    while let Some(pid) = to_follow.pop() {
        if seen.contains(&pid) {
            continue;
        }
        seen.push(pid);
        match find(pid).and_then(|session| session.lock.as_ref()) {
            Some(wait) if !wait.by.is_empty() => to_follow.extend(&wait.by),
            _ => roots.push(pid),
        }
    }
    let age = |pid: &i32| find(*pid).and_then(|session| session.transaction_age).unwrap_or(0.0);
    roots.sort_by(|a, b| age(b).total_cmp(&age(a)).then(a.cmp(b)));
    roots
}

/// `pid 4711 (report)`, or only the pid if the session isn't in the list.
pub fn session_name(sessions: &[Session], pid: i32) -> String {
    let application = sessions.iter().find(|s| s.pid == pid).map_or("", |s| s.application.as_str());
    locker_name(Some(pid), None, application)
}

/// `pid 4711 (report)`, or the prepared transaction's name.
pub fn locker_name(pid: Option<i32>, prepared: Option<&String>, application: &str) -> String {
    match (pid, prepared) {
        (Some(pid), _) if application.is_empty() => format!("pid {pid}"),
        (Some(pid), _) => format!("pid {pid} ({application})"),
        (None, Some(gid)) => format!("prepared transaction {gid}"),
        (None, None) => "a prepared transaction".to_owned(),
    }
}

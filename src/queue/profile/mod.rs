//! Profiles describe tables that hold jobs: which columns and states they have, and which channel wakes their workers.
//!
//! Profiles are TOML. Some are built in, and a user's own file works the same way. Names in a profile are exact and
//! always quoted in SQL. Only `queue` knows column names.
//!
//! There are two forms. A plain profile names columns, and pgwake's workers can claim the table's jobs. The profile of a
//! [`Library`] describes another library's tables in SQL, and only the library's own workers claim jobs.

mod action;
mod builtin;
mod creation;
mod expr;
mod library;
mod like;
mod only_if;
mod parse;
mod sections;
mod template;

use serde::{Deserialize, Serialize};

use crate::model::{Fencing, JobState};

#[doc(hidden)]
pub use action::{ActionCase, ActionSql, Compared, OutcomeRule, SkipRule};
pub use builtin::builtin;
#[doc(hidden)]
pub use builtin::{BUILTIN, all_builtin};
#[doc(hidden)]
pub use expr::MAX_EXPIRIES;
#[doc(hidden)]
pub use library::{JobSql, LeaseSql, Library, PausesSql, RowSource};
pub(crate) use like::add_older_releases;
pub use parse::ProfileError;
pub(in crate::queue) use sections::{BlockedSql, HistorySql};
pub(in crate::queue) use template::JOB_ID;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum AttemptsCount {
    /// Every claim counts, even if the worker crashes, so a job that kills its worker eventually fails.
    Claims,
    /// Only recorded failures count. A crash doesn't.
    Failures,
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Profile {
    /// The name of the queue on screens and in JSON.
    pub name: String,
    pub schema: String,
    pub table: String,
    /// The wake-up channel. Without one, workers find jobs only by the fallback scan.
    pub channel: Option<String>,
    pub fencing: Fencing,
    pub attempts_count: AttemptsCount,
    pub columns: Columns,
    pub states: States,
    /// For another library's tables, instead of columns and states.
    #[serde(skip)]
    pub library: Option<Box<Library>>,
    /// Further wake-up channels, found in the database.
    #[serde(skip)]
    pub also: Vec<String>,
    /// The queue to show if a table holds several; `None`: all of them.
    #[serde(skip)]
    pub only_queue: Option<String>,
    /// Whether to skip this profile if its table doesn't exist, because nobody asked for it by name.
    #[serde(skip)]
    pub optional: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Columns {
    /// Primary key, of any type that casts from text.
    pub id: String,
    pub status: String,
    pub run_at: String,
    /// Used instead of `run_at` where that is null.
    pub run_at_unset: Option<String>,
    pub created_at: Option<String>,
    pub job_type: Option<String>,
    pub payload: Option<String>,
    pub key: Option<String>,
    /// Lets receivers recognize a job that they already handled.
    pub idempotency_key: Option<String>,
    pub attempts: Option<String>,
    pub max_attempts: Option<String>,
    /// Number of leases that ended without a result, if attempts don't include them.
    pub expiries: Option<String>,
    pub locked_by: Option<String>,
    pub locked_until: Option<String>,
    /// Each claim writes a new token.
    pub lease_token: Option<String>,
    pub last_error: Option<String>,
    /// Set by each claim.
    pub started_at: Option<String>,
    /// Set when a job is done and when it has failed.
    pub finished_at: Option<String>,
    pub done_at: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct States {
    pub ready: String,
    pub running: String,
    pub done: String,
    pub failed: String,
    /// Jobs that somebody cancelled. Giving up a job sets this state.
    pub cancelled: Option<String>,
}

impl Profile {
    pub fn column_names(&self) -> Vec<String> {
        self.library.as_ref().map_or_else(|| self.columns_except(&[]), |library| library.has.clone())
    }

    /// Columns on which an operator needs UPDATE, because actions on jobs change them. They aren't known for another library's
    /// table.
    pub fn changed_columns(&self) -> Vec<String> {
        if self.library.is_some() {
            return Vec::new();
        }
        let mut columns = self.columns_except(&[
            "id",
            "run_at_unset",
            "created_at",
            "job_type",
            "payload",
            "key",
            "idempotency_key",
            "started_at",
        ]);
        columns.retain(|column| !self.records_creation(column));
        columns
    }

    fn columns_except(&self, keys: &[&str]) -> Vec<String> {
        let columns = toml::Table::try_from(&self.columns).unwrap_or_default().into_iter();
        let columns = columns.filter(|(key, _)| !keys.contains(&key.as_str()));
        columns.filter_map(|(_, name)| name.as_str().map(str::to_owned)).collect()
    }

    /// Whether pgwake's workers can claim jobs, because the table has columns for a lease.
    pub fn has_lease(&self) -> bool {
        self.columns.locked_until.is_some()
    }

    pub fn shows_leases(&self) -> bool {
        self.has_lease() || self.library.is_some()
    }

    /// The table's status value for a waiting, running, failed or cancelled job. For a library's table, pgwake's own state name.
    pub fn word(&self, state: JobState) -> &str {
        match state {
            _ if self.library.is_some() => state.word(),
            JobState::Running => &self.states.running,
            JobState::Failed => &self.states.failed,
            JobState::Cancelled => self.states.cancelled.as_ref().unwrap_or(&self.states.failed),
            _ => &self.states.ready,
        }
    }

    /// Sets the time after which the library takes a running job for lost. Returns whether it has such a time.
    pub(crate) fn set_rescue_after(&mut self, seconds: u64) -> bool {
        let after = self.library.as_mut().and_then(|library| library.rescue.as_mut()?.after.as_mut());
        after.map(|after| *after = seconds).is_some()
    }

    /// The name of the library that the table belongs to; `None` for a plain profile.
    pub fn library_name(&self) -> Option<&str> {
        self.library.as_ref().map(|l| l.library.as_str())
    }
}

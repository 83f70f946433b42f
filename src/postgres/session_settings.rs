//! Settings of a session, such as time limits, which must never reach other clients of a pooler.
//!
//! A pooler in transaction mode hands a backend to the next client without undoing SET. That client's writes would then
//! fail as read-only, and its long queries would hit our statement_timeout. To detect a pooler, each session sends a
//! start-up option that PostgreSQL accepts but poolers refuse or drop (PgBouncer: "unsupported startup parameter"). If
//! the option doesn't reach the server, pgwake wraps each statement in a transaction:
//! `BEGIN; SET LOCAL …; <statement>; COMMIT`.
//! Manual: "SET", "Customized Options"; PgBouncer: "SQL feature map for pooling modes".

use std::sync::atomic::Ordering;
use std::time::Duration;

use futures_util::FutureExt;
use parking_lot::Mutex;
use tokio_postgres::error::SqlState;
use tokio_postgres::{Row, Statement};

use super::error::Error;
use super::{Param, Session};

/// Start-up option that reaches the server only without a pooler.
pub(super) const DIRECT_OPTION: &str = "-c pgwake.direct=on";

/// Disables idle_session_timeout (PostgreSQL 14 and later), which would keep disconnecting our idle sessions (57P05).
pub(super) const DISABLE_IDLE_TIMEOUT: &str = "\
case when pg_catalog.current_setting('idle_session_timeout', true) is not null
     then pg_catalog.set_config('idle_session_timeout', '0', false) end";

/// Settings for every pgwake session. The search_path lists only schemas in which other users can't create objects, so
/// they can't hijack our calls by overloading a built-in function or operator. The 15 s statement_timeout is a
/// backstop; callers set shorter limits.
pub(super) const SETTINGS: &[(&str, &str)] = &[
    ("search_path", "pg_catalog, pg_temp"),
    ("standard_conforming_strings", "on"),
    ("statement_timeout", "'15s'"),
    ("lock_timeout", "'5s'"),
    ("idle_in_transaction_session_timeout", "'10s'"),
    // Our statements are short, but recursion or a disabled scan type inflates their estimated cost. Compiling one
    // would then take much longer than running it.
    ("jit", "off"),
];

/// Undoes for a guest what a sampler has set on the connection.
pub(super) const GUEST_SETTINGS: &[(&str, &str)] = &[
    ("enable_bitmapscan", "default"),
    ("enable_seqscan", "default"),
    ("max_parallel_workers_per_gather", "default"),
    ("plan_cache_mode", "default"),
];

/// Whether the connection could write if pgwake hadn't made it read-only.
pub(super) const WAS_WRITABLE: &str = "\
select reset_val = 'off' and not pg_is_in_recovery() from pg_settings where name = 'default_transaction_read_only'";

/// Whether a pooler refused the connection because of [`DIRECT_OPTION`]: class 08 is a protocol violation (PgBouncer),
/// class 0A an unsupported feature.
pub(super) fn is_option_refused(sqlstate: Option<&str>, text: &str) -> bool {
    sqlstate.is_some_and(|code| {
        code.starts_with("08")
            || code.starts_with("0A")
            || text.contains("startup")
            || text.contains("option")
    })
}

#[derive(Debug, Default)]
pub(super) struct SessionSettings {
    pub(super) is_pooled: bool,
    /// The session uses the connection of another one.
    pub(super) is_guest: bool,
    local: Mutex<Vec<(String, String)>>,
}

impl SessionSettings {
    /// Whether other sessions use the backend between two transactions.
    pub(super) fn is_shared(&self) -> bool {
        self.is_pooled || self.is_guest
    }

    /// `SET LOCAL` for each setting if the backend is shared, otherwise nothing.
    pub(super) fn set_local(&self) -> String {
        if !self.is_shared() {
            return String::new();
        }
        let local = self.local.lock();
        as_sql("set local", local.iter().map(|(name, value)| (name.as_str(), value.as_str())))
    }
}

/// SQL that sets each name to its value. `set` is `set` or `set local`.
pub(super) fn as_sql<'a>(set: &str, settings: impl Iterator<Item = (&'a str, &'a str)>) -> String {
    settings.map(|(name, value)| format!("{set} {name} = {value}; ")).collect()
}

impl Session {
    /// Whether there is a pooler between pgwake and the server, in any mode.
    pub fn is_behind_pooler(&self) -> bool {
        self.settings.is_pooled
    }

    /// Sets each name to its value, both written as SQL, for this session only.
    pub async fn set(&self, settings: &[(&str, &str)]) -> Result<(), Error> {
        if !self.settings.is_shared() {
            return self.batch(&as_sql("set", settings.iter().copied()), Duration::from_secs(10)).await;
        }
        let mut local = self.settings.local.lock();
        for (name, value) in settings {
            local.retain(|(known, _)| known != name);
            local.push(((*name).to_owned(), (*value).to_owned()));
        }
        Ok(())
    }

    /// Sends limits or planner settings ahead of the next statement, and doesn't wait for the answer. Only a lost session
    /// makes them fail, and the next statement reports that.
    pub(crate) fn set_ahead(&self, settings: &[(&str, &str)]) {
        // The first poll sends it.
        let _ = self.set(settings).now_or_never();
    }

    /// Runs `setup_sql`, `check` and a statement in one transaction and one round trip, and leaves nothing behind on the backend.
    pub(super) async fn run_in_transaction(
        &self,
        setup_sql: &str,
        check: Option<&Statement>,
        sql: &str,
        plan: Option<&Statement>,
        params: &[Param<'_>],
    ) -> Result<Vec<Row>, tokio_postgres::Error> {
        let begin = format!("begin; {}{setup_sql}", self.settings.set_local());
        let check = async {
            match check {
                Some(check) => self.client.execute(check, &[]).await.map(drop),
                None => Ok(()),
            }
        };
        let commit = self.with_comment("commit");
        let (begun, checked, rows, ended) = tokio::join!(
            biased;
            self.client.batch_execute(&begin),
            check,
            self.send(sql, plan, params),
            self.client.batch_execute(&commit)
        );
        // The time limit may strike the commit itself, which leaves the transaction open and aborted.
        let is_cancelled = |e: &tokio_postgres::Error| e.code() == Some(&SqlState::QUERY_CANCELED);
        let has_other_transaction =
            self.prepared.open.lock().is_some() || self.connection.is_reserved.load(Ordering::Relaxed);
        if ended.as_ref().is_err_and(is_cancelled) && !has_other_transaction {
            // The first poll sends it.
            let _ = self.client.batch_execute("rollback").now_or_never();
        }
        begun?;
        checked?;
        let rows = rows?;
        ended.map(|()| rows)
    }
}

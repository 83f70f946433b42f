//! A transaction whose results must be dealt with before it's committed.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use futures_util::FutureExt;
use tokio_postgres::Row;

use super::error::Error;
use super::{DEADLINE, Param, Session};
use crate::model::ErrorDetails;

/// A change switches to the role's own search_path for the table's triggers. The next statement mustn't be parsed under that.
const KEEP_PATH: &str = "select set_config('pgwake.safe_path', current_setting('search_path'), true);";
const RESTORE_PATH: &str =
    "select pg_catalog.set_config('search_path', pg_catalog.current_setting('pgwake.safe_path'), true)";

/// A statement that a transaction may run, with the types of its parameters.
pub(crate) struct Planned<'a> {
    pub sql: &'a str,
    pub types: Vec<&'a str>,
}

/// While it exists, the connection takes no guest. Dropping it rolls back what wasn't committed.
///
/// A connection that several sessions share can't keep a transaction open. There, each statement commits at once.
pub(crate) struct Transaction<'a> {
    session: &'a Session,
    is_shared: bool,
    is_over: bool,
    has_run_any: AtomicBool,
}

impl Drop for Transaction<'_> {
    fn drop(&mut self) {
        if self.is_shared {
            return;
        }
        if !self.is_over {
            // The first poll sends it.
            let _ = self.session.client.batch_execute("rollback").now_or_never();
        }
        self.session.connection.is_reserved.store(false, Ordering::Relaxed);
    }
}

impl Session {
    pub(crate) async fn begin_for(&self, statements: &[Planned<'_>]) -> Result<Transaction<'_>, Error> {
        let mut guards = String::new();
        for Planned { sql, types } in statements {
            guards += &Box::pin(self.approve(sql, types)).await?.to_sql();
        }
        let is_shared = Arc::strong_count(&self.client) > 1;
        let transaction =
            Transaction { session: self, is_shared, is_over: false, has_run_any: AtomicBool::new(false) };
        if !is_shared {
            self.connection.is_reserved.store(true, Ordering::Relaxed);
            let begin = format!("begin; {}{KEEP_PATH}{guards}", self.settings.set_local());
            self.within(DEADLINE, self.client.batch_execute(&begin)).await?;
        }
        Ok(transaction)
    }
}

impl Transaction<'_> {
    /// Runs one of the planned statements.
    pub(crate) async fn query(&self, sql: &str, params: &[Param<'_>]) -> Result<Vec<Row>, Error> {
        if self.is_shared {
            return self.session.query(sql, params).await;
        }
        if self.has_run_any.swap(true, Ordering::Relaxed) {
            self.session.within(DEADLINE, self.session.client.batch_execute(RESTORE_PATH)).await?;
        }
        Box::pin(self.session.within(DEADLINE, self.session.send(sql, None, params))).await
    }

    /// Runs the triggers that would wait for the commit, so that the next statement sees what they write.
    pub(crate) async fn run_deferred_triggers(&self) -> Result<(), Error> {
        if self.is_shared {
            return Ok(());
        }
        self.session
            .within(DEADLINE, self.session.client.batch_execute("set constraints all immediate"))
            .await
    }

    /// Rewords an error that came after a change. One without a code doesn't claim that nothing was changed.
    pub(crate) fn after_change(&self, error: Error) -> Error {
        if self.is_shared { Error::Statement(ErrorDetails::new(None, error)) } else { error }
    }

    pub(crate) async fn commit(mut self) -> Result<(), Error> {
        self.is_over = true;
        if !self.is_shared {
            self.session.batch("commit", DEADLINE).await?;
        }
        Ok(())
    }
}

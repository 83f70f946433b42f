//! A transaction whose results must be dealt with before it's committed.
//!
//! Statements that go out together are sent in a fixed order: each is ready before the first is polled, and its first poll
//! sends it. After an error, the server refuses the later ones.

use std::sync::atomic::Ordering;

use futures_util::FutureExt;
use futures_util::future::join_all;
use tokio::join;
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
    /// Begins a transaction with a change, in one round trip. `later` are the other statements that it may run. Also runs
    /// the triggers that would wait for the commit, so that those statements see what they write.
    pub(crate) async fn begin_with(
        &self,
        change: &str,
        params: &[Param<'_>],
        later: &[Planned<'_>],
    ) -> Result<(Transaction<'_>, Vec<Row>), Error> {
        let first = Planned { sql: change, types: params.iter().map(|(_, of)| of.name()).collect() };
        let mut approvals = Vec::new();
        for Planned { sql, types } in std::iter::once(&first).chain(later) {
            approvals.push(self.approve(sql, types));
        }
        let mut begin = format!("begin; {}{KEEP_PATH}", self.settings.set_local());
        for guard in join_all(approvals).await {
            begin += &guard?.to_sql();
        }
        let transaction =
            Transaction { session: self, is_shared: self.shares_connection(), is_over: false };
        if transaction.is_shared {
            return Ok((transaction, self.query(change, params).await?));
        }
        self.connection.is_reserved.store(true, Ordering::Relaxed);
        let run = async {
            let (begun, rows, triggered) = join!(
                biased;
                self.client.batch_execute(&begin),
                self.send(change, None, params),
                self.stopwatch.time(self.client.batch_execute("set constraints all immediate"))
            );
            let rows = begun.and(rows)?;
            triggered.map(|()| rows)
        };
        let rows = Box::pin(self.within(DEADLINE, run)).await?;
        Ok((transaction, rows))
    }
}

impl Transaction<'_> {
    /// Runs one of the planned statements.
    pub(crate) async fn query(&self, sql: &str, params: &[Param<'_>]) -> Result<Vec<Row>, Error> {
        let session = self.session;
        if self.is_shared {
            return session.query(sql, params).await;
        }
        let run = async {
            let (restored, rows) =
                join!(biased; session.client.batch_execute(RESTORE_PATH), session.send(sql, None, params));
            restored.and(rows)
        };
        Box::pin(session.within(DEADLINE, run)).await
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

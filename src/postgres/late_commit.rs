//! A transaction whose results must be dealt with before it's committed.
//!
//! Statements that go out together are sent in a fixed order: each is ready before the first is polled, and its first poll
//! sends it. After an error, the server refuses the later ones.
//!
//! Between the change and its commit, only simple queries go out. While the server waits for the rest of one, it counts as idle,
//! and that has a time limit. Before PostgreSQL 17, no limit runs in the middle of an extended query.

use std::sync::atomic::Ordering;

use futures_util::FutureExt;
use futures_util::future::join_all;
use tokio::join;
use tokio_postgres::Row;

use super::error::Error;
use super::{DEADLINE, Param, Session, TextRow};
use crate::model::ErrorDetails;

/// A change switches to the role's own search_path for the table's triggers. The next statement mustn't be parsed under that.
const KEEP_PATH: &str = "select set_config('pgwake.safe_path', current_setting('search_path'), true);";
const RESTORE_PATH: &str =
    "select pg_catalog.set_config('search_path', pg_catalog.current_setting('pgwake.safe_path'), true)";

/// A server that waits for the end of the change, or can't send its answer, isn't idle. Only these limits end its transaction then.
const LIMIT_SILENCE: &str = "set local tcp_user_timeout = '30s'; \
     set local tcp_keepalives_idle = 10; set local tcp_keepalives_interval = 5; \
     select set_config('transaction_timeout', '30s', true) where current_setting('transaction_timeout', true) is not null;";

/// A transaction, with the answers to its first statements.
pub(crate) struct Begun<'a> {
    pub transaction: Transaction<'a>,
    pub changed: Vec<Row>,
    /// `None` if the connection is shared. The change is then committed already.
    pub first_read: Option<Vec<TextRow>>,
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
    /// Begins a transaction with a change and the first of its `reads`, in one round trip. Also runs the triggers that would
    /// wait for the commit, so that the reads see what they write.
    pub(crate) async fn begin_with(
        &self,
        change: &str,
        params: &[Param<'_>],
        reads: &[&str],
    ) -> Result<Begun<'_>, Error> {
        let types: Vec<&str> = params.iter().map(|(_, of)| of.name()).collect();
        let mut approvals = vec![self.approve(change, &types)];
        for sql in reads {
            approvals.push(self.approve(sql, &[]));
        }
        let mut begin = format!("begin; {}{KEEP_PATH}{LIMIT_SILENCE}", self.settings.set_local());
        for guard in join_all(approvals).await {
            begin += &guard?.to_sql();
        }
        let transaction =
            Transaction { session: self, is_shared: self.shares_connection(), is_over: false };
        if transaction.is_shared {
            return Ok(Begun { transaction, changed: self.query(change, params).await?, first_read: None });
        }
        self.connection.is_reserved.store(true, Ordering::Relaxed);
        let run = async {
            let (begun, rows, triggered, restored) = join!(
                biased;
                self.client.batch_execute(&begin),
                self.send(change, None, params),
                self.stopwatch.time(self.client.batch_execute("set constraints all immediate")),
                self.client.batch_execute(RESTORE_PATH)
            );
            let rows = begun.and(rows)?;
            triggered.and(restored).map(|()| rows)
        };
        let first_read = transaction.read(reads.first().copied().unwrap_or_default());
        let (changed, first_read) =
            join!(biased; Box::pin(self.within(DEADLINE, run)), Box::pin(first_read));
        Ok(Begun { transaction, changed: changed?, first_read: Some(first_read?) })
    }
}

impl Transaction<'_> {
    /// Runs one of the reads that it was begun with. Not for a shared connection.
    pub(crate) async fn read(&self, sql: &str) -> Result<Vec<TextRow>, Error> {
        self.session.query_simple(sql).await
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

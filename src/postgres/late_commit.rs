//! Runs a statement whose result must be dealt with before it's committed.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use futures_util::FutureExt;
use tokio::join;
use tokio_postgres::Row;

use super::error::Error;
use super::query::first_row;
use super::{DEADLINE, Param, Session};
use crate::model::ErrorDetails;

/// While it exists, the connection takes no guest. Dropping it rolls back what wasn't committed.
struct OpenTransaction<'a> {
    session: &'a Session,
    is_over: bool,
}

impl Drop for OpenTransaction<'_> {
    fn drop(&mut self) {
        if !self.is_over {
            // The first poll sends it.
            let _ = self.session.client.batch_execute("rollback").now_or_never();
        }
        self.session.connection.is_reserved.store(false, Ordering::Relaxed);
    }
}

impl Session {
    /// Runs a statement that returns one row, and commits only if `before_commit` succeeds with that row.
    ///
    /// A connection that several sessions share can't keep a transaction open. There, the commit comes first.
    pub(crate) async fn query_then_commit(
        &self,
        sql: &str,
        params: &[Param<'_>],
        before_commit: impl FnOnce(&Row) -> Result<(), Error>,
    ) -> Result<Row, Error> {
        let types: Vec<&str> = params.iter().map(|(_, of)| of.name()).collect();
        let guard = Box::pin(self.approve(sql, &types)).await?;
        if Arc::strong_count(&self.client) > 1 {
            let row = self.query_one(sql, params).await?;
            // An error without a code doesn't claim that nothing was changed.
            before_commit(&row).map_err(|e| Error::Statement(ErrorDetails::new(None, e)))?;
            return Ok(row);
        }
        self.connection.is_reserved.store(true, Ordering::Relaxed);
        let mut transaction = OpenTransaction { session: self, is_over: false };
        let begin = format!("begin; {}{}", self.settings.set_local(), guard.to_sql());
        let run = async {
            let (begun, rows) =
                join!(biased; self.client.batch_execute(&begin), self.send(sql, None, params));
            begun.and(rows)
        };
        let row = first_row(Box::pin(self.within(DEADLINE, run)).await?)?;
        before_commit(&row)?;
        transaction.is_over = true;
        self.batch("commit", DEADLINE).await?;
        Ok(row)
    }
}

//! Keeps a transaction alive that [`Session::begin_prepared`] has left open, and ends it.

use std::time::Duration;

use futures_util::FutureExt;
use tokio_postgres::Row;

use super::{Error, Session, column};

/// PostgreSQL 17 has brought it.
const HAS_TRANSACTION_TIMEOUT: &str =
    "select current_setting('transaction_timeout', true) is not null as has_it";

impl Session {
    /// Replaces the server's limits on transactions. It still ends one whose client has been silent for `silence`.
    pub(crate) async fn allow_long_transactions(&self, silence: Duration) -> Result<(), Error> {
        let silence = silence.as_millis().to_string();
        let mut settings =
            vec![("idle_in_transaction_session_timeout", silence.as_str()), ("lock_timeout", "'5s'")];
        if column(&self.query_catalog_one(HAS_TRANSACTION_TIMEOUT, &[]).await?, "has_it")? {
            settings.push(("transaction_timeout", "0"));
        }
        self.set(&settings).await
    }

    /// Runs a statement that names only `pg_catalog`, and leaves the transaction open. The server would otherwise show
    /// the same `pg_stat_activity` until its end.
    pub(crate) async fn read_activity_in_transaction(
        &self,
        sql: &str,
        patience: Duration,
    ) -> Result<Vec<Row>, Error> {
        let read = async {
            let forget = self.client.batch_execute("select pg_stat_clear_snapshot()");
            let (forgotten, rows) = tokio::join!(biased; forget, self.send(sql, None, &[]));
            forgotten.and(rows)
        };
        self.within(patience, read).await
    }

    /// Sends a rollback if the transaction is still open. It doesn't wait, so a `Drop` can call it.
    pub(crate) fn abandon_transaction(&self) {
        if self.prepared.open.lock().take().is_some() {
            // The first poll sends it.
            let _ = self.client.batch_execute(&self.with_comment("rollback")).now_or_never();
        }
    }
}

//! Finds claims that take long among the server's sessions. That needs no report of a worker.

use tokio_postgres::types::Type;

use crate::model::SlowClaims;
use crate::postgres::{Error, Param, Session, column, fill, raw_text};
use crate::queue::Queue;

impl Queue {
    /// `None` if this role sees none.
    pub(crate) async fn slow_claims(&self, session: &Session) -> Result<Option<SlowClaims>, Error> {
        let names = self.names_in_claims();
        let params: [Param<'_>; 2] = [(&names, Type::TEXT_ARRAY), (&SlowClaims::AFTER_S, Type::FLOAT8)];
        let sql = fill!("../sql/slow_claims.sql", query = raw_text("query", 8192));
        let rows = session.query(&sql, &params).await?;
        let Some(row) = rows.first() else { return Ok(None) };
        Ok(Some(SlowClaims {
            sessions: column::<i64>(row, "sessions")?.unsigned_abs(),
            pid: column(row, "pid")?,
            seconds: column(row, "seconds")?,
        }))
    }

    /// A claim has one of these in its text.
    fn names_in_claims(&self) -> Vec<String> {
        let profile = self.profile();
        let mut names = vec![profile.table.clone()];
        // A library's claim may be a function, which is named after the library or is in its schema.
        if !profile.is_of_application() {
            names.extend(profile.library_name().map(str::to_owned));
            names.extend(Some(profile.schema.clone()).filter(|schema| schema != "public"));
        }
        names.extend_from_slice(&self.inner.description.sources.tables_of_ready_jobs);
        names
    }
}

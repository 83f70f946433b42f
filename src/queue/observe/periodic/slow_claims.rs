//! Finds claims that take long among the server's sessions. That needs no report of a worker.

use tokio_postgres::types::Type;

use super::read::{Asking, PeriodicRead, ReadPace};
use crate::model::SlowClaims;
use crate::postgres::{Error, Param, column, fill, raw_text};
use crate::queue::Queue;

pub(super) const READ: PeriodicRead<SlowClaims> = PeriodicRead {
    pace: ReadPace::BesideTable,
    subject: None,
    read: |asking| Box::pin(read(asking)),
    place: |answers| &mut answers.activity.slow_claims,
};

/// `None` if this role sees none.
async fn read(asking: Asking<'_>) -> Result<Option<SlowClaims>, Error> {
    let Asking { session, queue, oldest_s, is_standby, .. } = asking;
    // A claim may wait for a job on purpose, but not while one is due.
    if is_standby || oldest_s.is_some_and(|seconds| seconds < SlowClaims::AFTER_S) {
        return Ok(None);
    }
    let names = queue.names_in_claims();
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

impl Queue {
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

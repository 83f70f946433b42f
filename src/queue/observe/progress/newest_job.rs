//! Reads whether a table has got a job lately.

use crate::postgres::{Error, Session};
use crate::queue::Queue;
use crate::queue::sql::LibraryBuilder;
use crate::queue::statement::Statement;
use crate::queue::statement::parameters::{LIMIT, SPAN_S};

/// Ids aren't quite in the order of the times.
const NEWEST_ROWS: i64 = 1_000;
/// Without a numbered key, the new rows may be anywhere.
const ANY_ROWS: i64 = 1_000_000;

impl Queue {
    /// Goes by the time of creation, or else by the due time. False if the table has neither.
    pub(crate) async fn has_job_within(&self, session: &Session, seconds: f64) -> Result<bool, Error> {
        let rows = if self.inner.description.id.is_whole { NEWEST_ROWS } else { ANY_ROWS };
        let found =
            self.builder().recent_job().rows(session, &[LIMIT.is(&rows), SPAN_S.is(&seconds)]).await?;
        Ok(!found.is_empty())
    }
}

impl LibraryBuilder<'_> {
    fn recent_job(&self) -> Statement {
        let job = &self.l.job;
        let ago = self.ago(job.created_at.as_ref().unwrap_or(&job.run_at));
        let order =
            if self.description.id.is_whole { format!(" order by {} desc", job.id) } else { String::new() };
        let table = self.p.relation();
        Statement::new(&format!(
            "select 1 from (select {ago} as ago from {table} t{order} limit {LIMIT}) r where abs(r.ago) <= {SPAN_S} limit 1"
        ))
    }
}

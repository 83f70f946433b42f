//! Reads for how long jobs waited in vain before something cancelled them.

use tokio_postgres::types::Type;

use crate::model::{JobState, Unserved};
use crate::postgres::{Error, Session, column};
use crate::queue::Queue;
use crate::queue::sql::{LibraryBuilder, fill};

const STATEMENT: &str = include_str!("sql/activity/unserved.sql");
const ROWS: i64 = 20_000;

impl Queue {
    /// Covers the last `seconds`. `None` if the table doesn't date cancellations, or if it `is_large` and has no cheap way to them.
    pub(crate) async fn unserved(
        &self,
        session: &Session,
        seconds: f64,
        is_large: bool,
    ) -> Result<Option<Unserved>, Error> {
        if self.lacks_due_times() {
            return Ok(None);
        }
        let Some(sql) = self.builder().unserved(is_large) else { return Ok(None) };
        let row = session.query_one(&sql, &[(&ROWS, Type::INT8), (&seconds, Type::FLOAT8)]).await?;
        Ok(Some(Unserved {
            jobs: column::<i64>(&row, "jobs")?.unsigned_abs(),
            more: column(&row, "more")?,
            minutes: column::<i64>(&row, "minutes")?.unsigned_abs(),
            due_for_s: column(&row, "due_for")?,
            last_ago_s: column(&row, "last_ago")?,
        }))
    }
}

impl LibraryBuilder<'_> {
    fn unserved(&self, is_large: bool) -> Option<String> {
        let job = &self.l.job;
        let ended = job.finished_at.as_ref()?;
        let sources = self.l.sources(JobState::Cancelled).iter().filter(|source| source.from.is_none());
        let conditions: Vec<String> = sources.map(|source| format!("({})", self.is(source))).collect();
        if conditions.is_empty() {
            return None;
        }
        let mut wanted = format!(
            "({}) and coalesce({}, 0) = 0",
            conditions.join(" or "),
            Self::whole(job.attempts.as_ref())
        );
        if let Some(started) = &job.started_at {
            wanted += &format!(" and ({started}) is null");
        }
        let newest = match self.has_whole_ids() {
            true => format!("order by {} desc", job.id),
            false if is_large => return None,
            false => format!("where {wanted} order by ({ended}) desc nulls last"),
        };
        let due = format!("greatest({}, {})", job.run_at, job.created_at.as_ref().unwrap_or(&job.run_at));
        Some(fill(
            STATEMENT,
            &[
                ("table", &self.p.relation()),
                ("newest", &newest),
                ("wanted", &wanted),
                ("due_ago", &self.ago(&due)),
                ("ended_ago", &self.ago(ended)),
            ],
        ))
    }
}

//! Reads for how long jobs waited in vain before something cancelled them.

use crate::model::{JobState, Unserved};
use crate::postgres::{Error, Session, column};
use crate::queue::Queue;
use crate::queue::sql::LibraryBuilder;
use crate::queue::statement::parameters::{CERTAIN_SPAN_S, LIMIT, SPAN_S};
use crate::queue::statement::{Statement, fill};

const ROWS: i64 = 20_000;

impl Queue {
    /// Covers the last `seconds`, or only the last `certain_s` if the table may delete its successes.
    /// `None` if the table doesn't date cancellations, or if it `is_large` and has no cheap way to them.
    pub(crate) async fn unserved(
        &self,
        session: &Session,
        seconds: f64,
        certain_s: f64,
        is_large: bool,
    ) -> Result<Option<Unserved>, Error> {
        if self.lacks_due_times() {
            return Ok(None);
        }
        let Some(sql) = self.builder().unserved(is_large) else { return Ok(None) };
        let row = sql
            .row(session, &[LIMIT.is(&ROWS), SPAN_S.is(&seconds), CERTAIN_SPAN_S.is(&certain_s)])
            .await?;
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
    /// Leaves out the rows of other queues.
    fn is_own_in_state(&self, state: JobState) -> String {
        let mut condition = "false".to_owned();
        for source in self.l.sources(state).iter().filter(|source| source.from.is_none()) {
            condition += &format!(" or {}", self.is(source));
        }
        format!("({condition})")
    }

    fn unserved(&self, is_large: bool) -> Option<Statement> {
        let job = &self.l.job;
        let ended = job.finished_at.as_ref()?;
        if !self.has_state_in_table(JobState::Cancelled) {
            return None;
        }
        let done = self.is_own_in_state(JobState::Done);
        let mut wanted = format!(
            "{} and coalesce({}, 0) = 0",
            self.is_own_in_state(JobState::Cancelled),
            Self::whole(job.attempts.as_ref())
        );
        if let Some(started) = &job.started_at {
            wanted += &format!(" and ({started}) is null");
        }
        let newest = match self.description.id.is_whole {
            true => format!("order by {} desc", job.id),
            false if is_large => return None,
            false => format!("where {wanted} or {done} order by ({ended}) desc nulls last"),
        };
        let due = format!("greatest({}, {})", job.run_at, job.created_at.as_ref().unwrap_or(&job.run_at));
        Some(Statement::new(&fill!(
            "../sql/activity/unserved.sql",
            table = self.p.relation(),
            newest,
            done,
            wanted,
            due_ago = self.ago(&due),
            ended_ago = self.ago(ended)
        )))
    }
}

//! Reads the library's poll interval in seconds, unless a wake-up should have started one of the ready jobs.

use super::read::{Asking, PeriodicRead, ReadPace};
use crate::model::JobState;
use crate::postgres::{Error, column};
use crate::queue::observe::progress::activity_plan::ROWS;
use crate::queue::plans::MissingFigures;
use crate::queue::sql::LibraryBuilder;
use crate::queue::statement::Statement;
use crate::queue::statement::parameters::LIMIT;

pub(super) const READ: PeriodicRead<f64> = PeriodicRead {
    pace: ReadPace::OfTable,
    subject: None,
    read: |asking| Box::pin(read(asking)),
    place: |answers| &mut answers.activity.poll,
};

async fn read(asking: Asking<'_>) -> Result<Option<f64>, Error> {
    let Asking { session, queue, counts, .. } = asking;
    let Some(poll) = &queue.inner.library.poll else { return Ok(None) };
    if Asking::may_have(&counts.ready)
        && let Some(sql) = &queue.inner.sql.activity.awaits_poll
    {
        session.doubt(sql.text());
        let rows = queue.query(session, sql, &[LIMIT.is(&ROWS)]).await?;
        if let Some(row) = rows.first()
            && !column::<bool>(row, "awaits_poll")?
        {
            return Ok(None);
        }
    }
    Ok(Some(f64::from(poll.seconds)))
}

impl LibraryBuilder<'_> {
    /// Whether the first `LIMIT` ready jobs of each source all wait for a poll.
    pub(in crate::queue::observe) fn awaits_poll(&self, missing: &MissingFigures) -> Option<Statement> {
        let is_polled = self.l.poll.as_ref().and_then(|poll| poll.only_for.as_ref())?;
        let mut tests = Vec::new();
        for rows in self.first_rows(&[JobState::Ready], missing) {
            tests.push(format!("not exists (select from {rows} where ({is_polled}) is not true)"));
        }
        if tests.is_empty() {
            return None;
        }
        Some(Statement::new(&format!("select {} as awaits_poll", tests.join("\n   and "))))
    }
}

//! Reads the scheduled jobs that the library should have made ready.

use super::read::{Asking, PeriodicRead, ReadPace};
use crate::model::{JobState, Overdue, Subject};
use crate::postgres::Error;
use crate::queue::observe::columns::{seconds, whole};
use crate::queue::observe::progress::activity_plan::{ROWS, chosen};
use crate::queue::profile::RowSource;
use crate::queue::sql::LibraryBuilder;
use crate::queue::statement::Statement;
use crate::queue::statement::parameters::LIMIT;

/// Seconds that a mover has before a job counts as overdue.
const MOVED_WITHIN: u32 = 5;

pub(super) const READ: PeriodicRead<Overdue> = PeriodicRead {
    pace: ReadPace::OfTable,
    subject: Some(Subject::OverdueJobs),
    read: |asking| Box::pin(read(asking)),
    place: |answers| &mut answers.activity.overdue,
};

async fn read(asking: Asking<'_>) -> Result<Option<Overdue>, Error> {
    let Asking { session, queue, plan: Some(plan), counts, .. } = asking else { return Ok(None) };
    let has_recurring = queue.inner.library.mover.as_ref().is_some_and(|mover| mover.has_recurring);
    if !Asking::may_have(&counts.scheduled) && !has_recurring {
        return Ok(Some(Overdue::default()));
    }
    let Some(sql) = chosen(&plan.overdue)? else { return Ok(None) };
    let row = sql.row(session, &[LIMIT.is(&ROWS)]).await?;
    let jobs = whole(&row, "jobs")?;
    Ok(Some(Overdue {
        jobs,
        more: jobs >= ROWS.unsigned_abs(),
        longest_s: seconds(&row, "longest_s")?.unwrap_or(0.0),
    }))
}

impl LibraryBuilder<'_> {
    pub(in crate::queue::observe) fn overdue(&self) -> Option<Statement> {
        let mover = self.l.mover.as_ref()?;
        let sources = if mover.rows.is_empty() { self.l.sources(JobState::Scheduled) } else { &mover.rows };
        let select = |source: &RowSource| {
            let due = self.due(source);
            format!(
                "(select {ago} from {rows}\n   \
                 and {due} < {now} - interval '{MOVED_WITHIN} seconds' and isfinite({due}) order by {due} limit {LIMIT})",
                ago = self.ago(&due),
                rows = self.rows(source),
                now = self.l.now()
            )
        };
        let sources: Vec<String> = sources.iter().map(select).collect();
        if sources.is_empty() {
            return None;
        }
        Some(Statement::new(&format!(
            "select count(*) as jobs, max(o.ago) as longest_s from (\n  {sources}\n) o(ago)",
            sources = sources.join("\n  union all\n  ")
        )))
    }
}

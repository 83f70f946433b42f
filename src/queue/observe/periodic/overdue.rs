//! Reads the scheduled jobs that the library should have made ready.

use super::read::{Asking, PeriodicRead, ReadPace};
use crate::model::{Overdue, Subject};
use crate::postgres::Error;
use crate::queue::observe::columns::{seconds, whole};
use crate::queue::observe::progress::activity_plan::{ROWS, chosen};
use crate::queue::statement::parameters::LIMIT;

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

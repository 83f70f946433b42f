//! Reads which jobs keep coming back.

use tokio_postgres::Row;

use super::read::{Asking, PeriodicRead, ReadPace};
use crate::model::{Repeater, Repeats, Subject};
use crate::postgres::{Error, clean_column, column, text_column};
use crate::queue::observe::columns::whole;
use crate::queue::observe::progress::activity_plan::ROWS;
use crate::queue::shown_id;
use crate::queue::statement::parameters::{LIMIT, MOST_RESULTS};
use crate::text::error::headline;

/// Number of jobs that are named.
const NAMED: i64 = 5;

pub(super) const READ: PeriodicRead<Repeats> = PeriodicRead {
    pace: ReadPace::OfTable,
    subject: Some(Subject::RepeatedJobs),
    read: |asking| Box::pin(read(asking)),
    place: |answers| &mut answers.activity.repeats,
};

async fn read(asking: Asking<'_>) -> Result<Option<Repeats>, Error> {
    let Asking { session, queue, .. } = asking;
    if !asking.may_have_open_jobs() {
        return Ok(Some(Repeats::default()));
    }
    let Some(sql) = &queue.inner.sql.activity.repeats else { return Ok(None) };
    let rows = queue.query(session, sql, &[LIMIT.is(&ROWS), MOST_RESULTS.is(&NAMED)]).await?;
    let jobs = rows.first().map_or(Ok(0), |row| whole(row, "jobs"))?;
    Ok(Some(Repeats { jobs, worst: rows.iter().map(repeater).collect::<Result<_, Error>>()? }))
}

fn repeater(row: &Row) -> Result<Repeater, Error> {
    Ok(Repeater {
        id: text_column(row, "id")?.as_deref().map(shown_id).unwrap_or_default(),
        job_type: clean_column(row, "kind")?.unwrap_or_default(),
        attempts: whole(row, "attempts")?,
        lost_runs: whole(row, "lost")?,
        backs_off: column(row, "backs_off")?,
        age_s: column::<Option<f64>>(row, "age_s")?.filter(|seconds| seconds.is_finite()),
        previous_holder: clean_column(row, "previous_holder")?,
        error: text_column(row, "error")?.as_deref().map(headline).filter(|error| !error.is_empty()),
    })
}

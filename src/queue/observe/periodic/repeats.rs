//! Reads which jobs keep coming back.

use tokio_postgres::Row;

use super::read::{Asking, PeriodicRead, ReadPace};
use crate::model::{JobState, Repeater, Repeats, Subject};
use crate::postgres::{Error, clean_column, column, text_column};
use crate::queue::observe::columns::whole;
use crate::queue::observe::progress::activity_plan::ROWS;
use crate::queue::plans::MissingFigures;
use crate::queue::shown_id;
use crate::queue::sql::{ID, LibraryBuilder, NAME};
use crate::queue::statement::parameters::{LIMIT, MOST_RESULTS};
use crate::queue::statement::{Statement, fill};
use crate::text::error::headline;

/// Number of jobs that are named.
const NAMED: i64 = 5;
/// A job that waits this many seconds between two attempts backs off, and is in no tight loop.
const BACKOFF_S: u32 = 30;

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

impl LibraryBuilder<'_> {
    pub(in crate::queue::observe) fn repeats(&self, missing: &MissingFigures) -> Option<Statement> {
        let job = &self.l.job;
        let attempts = Self::whole(Some(job.attempts.as_ref()?));
        let error = job.error.as_deref().unwrap_or("null");
        // A job that was only put off has attempts, too, but no error.
        let has_error =
            if job.error.is_some() { format!(" and ({error}) is not null") } else { String::new() };
        let age = job.created_at.as_ref().map_or_else(|| "0".to_owned(), |at| self.ago(at));
        let shows_failures =
            job.error.is_some() || self.l.history.iter().any(|history| history.has_retries);
        let backs_off = format!(
            "{shows_failures} and ({age} > {attempts} * {BACKOFF_S} or {} < -{BACKOFF_S})",
            self.ago(&job.run_at)
        );
        let select = |state: JobState| {
            let lost =
                job.lost_runs.as_ref().filter(|_| state == JobState::Running).or(job.expiries.as_ref());
            let (id, kind, lost) = (self.id(), self.kind(), Self::whole(lost));
            // A job that is put off may also keep an older error.
            let has_failed = job.has_failed.as_ref().filter(|_| state != JobState::Running);
            let has_error = has_failed.map_or_else(|| has_error.clone(), |sql| format!(" and ({sql})"));
            let previous = match &job.previous_holder {
                Some(sql) if state == JobState::Running => sql,
                _ => "null",
            };
            let of = |rows: String| {
                format!(
                    "(select {id}, {kind}, {attempts}, {lost}, ({error})::text,\n          \
                     {backs_off}, nullif({age}, 0)::float8, ({previous_holder})::text\n   \
                     from {rows} where {attempts} >= {many_attempts}{has_error} or {lost} >= {many_lost})",
                    previous_holder = previous,
                    many_attempts = Repeater::ATTEMPTS,
                    many_lost = Repeater::LOST_RUNS
                )
            };
            self.first_rows(&[state], missing).into_iter().map(of).collect::<Vec<_>>()
        };
        let sources = [JobState::Running, JobState::Ready, JobState::Scheduled].map(select).concat();
        if sources.is_empty() {
            return None;
        }
        Some(Statement::new(&fill!(
            "../sql/activity/repeats.sql",
            id = self.types.excerpt("r.id", ID),
            kind = self.types.excerpt("r.kind", NAME),
            error = self.types.error_excerpt("r.error"),
            many_lost = Repeater::LOST_RUNS,
            previous_holder = self.types.excerpt("r.previous_holder", NAME),
            sources = sources.join("\n  union all\n  ")
        )))
    }
}

//! Reads whether most of a large backlog was added in one burst.

use chrono::{DateTime, Local, Utc};

use super::read::{Asking, PeriodicRead, ReadPace};
use crate::model::constants::FLOOD_JOBS;
use crate::model::{Burst, Flood, JobState};
use crate::postgres::{Error, clean_column, column};
use crate::queue::observe::columns::whole;
use crate::queue::plans::{MissingFigures, Part};
use crate::queue::sql::{LibraryBuilder, NAME};
use crate::queue::statement::Statement;
use crate::queue::statement::parameters::LIMIT;

const MOST_ROWS: i64 = 25_000;
/// A burst is shorter than this many seconds, so the quieter ones aren't sent.
const MOST_SECONDS: u32 = 600;
/// A backlog that's younger has no verdict to explain.
const BACKLOG_S: f64 = 5.0;

pub(super) const READ: PeriodicRead<Flood> = PeriodicRead {
    pace: ReadPace::OfTable,
    subject: None,
    read: |asking| Box::pin(read(asking)),
    place: |answers| &mut answers.activity.flood,
};

async fn read(asking: Asking<'_>) -> Result<Option<Flood>, Error> {
    let Asking { session, queue, counts, oldest_s, now, cap, .. } = asking;
    let ready = counts.ready.value().copied().unwrap_or(0);
    let Some(sql) = &queue.inner.sql.activity.additions else { return Ok(None) };
    if ready < FLOOD_JOBS || oldest_s < Some(BACKLOG_S) {
        return Ok(None);
    }
    // An exact count reads as many rows in each pass.
    let is_counted = counts.ready.exact_value().is_some() && ready < MOST_ROWS.unsigned_abs();
    let most = if is_counted { MOST_ROWS } else { MOST_ROWS.min(cap) };
    let rows = match queue.query(session, sql, &[LIMIT.is(&most)]).await {
        Err(e) if e.is_session_lost() => return Err(e),
        // The verdict is whole without it.
        rows => rows.unwrap_or_default(),
    };
    let Some(first) = rows.first() else { return Ok(None) };
    let mut times: Vec<DateTime<Utc>> = Vec::new();
    for row in &rows {
        times.extend(std::iter::repeat_n(
            column::<DateTime<Utc>>(row, "added")?,
            whole(row, "jobs")? as usize,
        ));
    }
    times.sort_unstable();
    let read = whole(first, "all_jobs")?;
    let Some(burst) = Burst::among(&times).filter(|it| it.jobs * 2 > read && it.stands_out(ready, now))
    else {
        return Ok(None);
    };
    Ok(Some(Flood {
        job_type: clean_column(first, "kind")?.unwrap_or_default(),
        burst,
        is_cut: read >= most.unsigned_abs(),
        utc_offset_s: burst.since.with_timezone(&Local).offset().local_minus_utc(),
    }))
}

impl LibraryBuilder<'_> {
    /// Among the first `LIMIT` ready jobs: how many of the most common type were added in each second.
    pub(in crate::queue::observe) fn additions(&self, missing: &MissingFigures) -> Option<Statement> {
        let added = self.finite(Some(self.l.job.created_at.as_ref()?));
        let mut selects = Vec::new();
        for rows in self.first_rows(&[JobState::Ready], missing) {
            selects.push(format!("select {}, date_trunc('second', {added}) from {rows}", self.kind()));
        }
        if selects.is_empty() || missing.has(Part::Ready) {
            return None;
        }
        Some(Statement::new(&format!(
            "with pgwake_seconds as (select kind, added, count(*) as jobs from (\n  {}\n) j(kind, added) group by 1, 2)\n\
             select {} as kind, added, jobs, (select sum(jobs)::int8 from pgwake_seconds) as all_jobs from pgwake_seconds\n\
             where kind = (select kind from pgwake_seconds group by kind order by sum(jobs) desc limit 1) and added is not null\n\
             order by jobs desc limit {MOST_SECONDS}",
            selects.join("\n  union all\n  "),
            self.types.excerpt("kind", NAME)
        )))
    }
}

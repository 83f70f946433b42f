//! Reads the workers in a library's table of heartbeats, sorted by name.

use tokio_postgres::Row;

use super::read::{Asking, PeriodicRead, ReadPace};
use crate::model::{LibraryWorker, bounds};
use crate::postgres::{Error, clean_column, column};
use crate::queue::sql::{LibraryBuilder, NAME};
use crate::queue::statement::parameters::LIMIT;
use crate::queue::statement::{Statement, fill};
use crate::text::clean;

const MAX_WORKERS: i64 = bounds::WORKERS as i64;

pub(super) const READ: PeriodicRead<Vec<LibraryWorker>> = PeriodicRead {
    pace: ReadPace::EveryPass,
    subject: None,
    read: |asking| Box::pin(read(asking)),
    place: |answers| &mut answers.library_workers,
};

async fn read(asking: Asking<'_>) -> Result<Option<Vec<LibraryWorker>>, Error> {
    let Asking { session, queue, .. } = asking;
    let Some(sql) = &queue.inner.sql.activity.workers else { return Ok(None) };
    session.doubt(sql.text());
    let rows = sql.rows(session, &[LIMIT.is(&MAX_WORKERS)]).await?;
    let mut workers = rows.iter().map(worker).collect::<Result<Vec<_>, _>>()?;
    // Of several rows with one name, the one that was seen last stays.
    workers.sort_by(|a, b| a.name.cmp(&b.name));
    workers.dedup_by(|later, first| later.name == first.name && later.role == first.role);
    Ok(Some(workers))
}

fn worker(row: &Row) -> Result<LibraryWorker, Error> {
    let queues: Option<Vec<Option<String>>> = column(row, "queues")?;
    Ok(LibraryWorker {
        name: clean_column(row, "name")?.unwrap_or_default(),
        host: clean_column(row, "host")?,
        pid: column(row, "pid")?,
        started_at: column(row, "started")?,
        seen_at: column(row, "seen")?,
        dead_after_s: column::<Option<f64>>(row, "dead_after")?
            .filter(|s| s.is_finite())
            .unwrap_or(f64::MAX),
        queues: queues.map(|all| all.iter().flatten().map(|name| clean(name)).collect()),
        role: clean_column(row, "role")?,
    })
}

impl LibraryBuilder<'_> {
    pub(in crate::queue::observe) fn workers(&self) -> Option<Statement> {
        let workers = self.l.workers.as_ref()?;
        let sql = fill!(
            "../sql/activity/workers.sql",
            name = self.types.excerpt("w.name::text", NAME),
            host = self.types.excerpt("w.host::text", NAME),
            role = self.types.excerpt("w.role::text", NAME),
            started = self.finite(Some(&"w.started".to_owned())),
            seen = self.l.to_timestamptz("w.seen"),
            is_shown = Self::is_shown("w.seen"),
            select = workers.select
        );
        Some(Statement::numbered(&[LIMIT], &sql))
    }
}

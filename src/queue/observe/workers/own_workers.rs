//! Reads `pgwake.workers`, and the clock by which its rows age.

use chrono::{DateTime, Utc};
use tokio_postgres::Row;

use crate::model::{BudgetState, Counters, Percentiles, WorkerRow};
use crate::postgres::{Error, Fields, Session, column};
use crate::queue::Queue;
use crate::queue::own_schema::TIMES;
use crate::queue::statement::parameters::QUEUE_NAME;
use crate::queue::statement::{Statement, fill};
use crate::text::clean;

fn list() -> Statement {
    Statement::new(&fill!(
        "../sql/own_workers.sql",
        counters = Counters::NAMES.join(", "),
        times = TIMES.join(", "),
        most_types = WorkerRow::MOST_TYPES + 1,
        most = crate::model::bounds::WORKERS
    ))
}

/// Reads the workers of a queue that were seen in the last hour. If there are too many, the dead ones are left out first.
pub async fn workers(session: &Session, queue: &str) -> Result<Vec<WorkerRow>, Error> {
    let rows = list().rows(session, &[QUEUE_NAME.is(&queue)]).await?;
    rows.iter().map(worker).collect()
}

impl Queue {
    /// Reads [`workers`]. A database without their table logs no error.
    pub(crate) async fn workers(&self, session: &Session) -> Result<Vec<WorkerRow>, Error> {
        if !self.inner.had_workers_table {
            session.doubt(list().text());
        }
        workers(session, self.name()).await
    }
}

fn worker(row: &Row) -> Result<WorkerRow, Error> {
    let t: Vec<Option<f64>> = column(row, "times")?;
    let times = |i: usize| {
        let at = |i: usize| t.get(i).copied().flatten();
        Percentiles { p50: at(i), p95: at(i + 1), p99: at(i + 2) }
    };
    Ok(WorkerRow {
        name: clean(column(row, "name")?),
        queue: clean(column(row, "ledger")?),
        host: clean(column(row, "host")?),
        pid: column(row, "pid")?,
        version: clean(column(row, "version")?),
        started_at: column(row, "started_at")?,
        seen_at: column(row, "seen_at")?,
        counters: Counters::from_values(
            column::<Vec<i64>>(row, "counters")?.try_into().unwrap_or_default(),
        ),
        reconnects: column(row, "reconnects")?,
        recovery: times(0),
        wake_latency: times(3),
        claim: times(6),
        budget: BudgetState::from_word(column(row, "budget")?).unwrap_or_default(),
        types: column::<Vec<String>>(row, "types")?.iter().map(|t| clean(t)).collect(),
        backend: column(row, "backend")?,
        idle_s: None,
        connected: None,
    })
}

pub async fn server_now(session: &Session) -> Result<DateTime<Utc>, Error> {
    session.query_catalog_one("select clock_timestamp()", &[]).await?.field(0)
}

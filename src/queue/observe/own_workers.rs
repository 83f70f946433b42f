//! Reads `pgwake.workers`, and the clock by which its rows age.

use chrono::{DateTime, Utc};
use tokio_postgres::Row;
use tokio_postgres::types::Type;

use crate::model::{BudgetState, Counters, Percentiles, WorkerRow};
use crate::postgres::{Error, Fields, Session};
use crate::queue::Queue;
use crate::queue::own_schema::TIMES;
use crate::text::clean;

fn list_sql() -> String {
    let (counters, times) = (Counters::NAMES.join(", "), TIMES.join(", "));
    let types = WorkerRow::MOST_TYPES + 1;
    let workers = crate::model::bounds::WORKERS;
    format!(
        "select name, ledger, host, pid, version, started_at, seen_at, array[{counters}], array[{times}], budget, reconnects,
           array(select left(t.name, 200) from jsonb_array_elements_text(whole -> 'types') t(name) limit {types}),
           (whole ->> 'backend')::int
         from (select * from pgwake.workers
               where ledger = $1 and seen_at > now() - interval '1 hour'
                 and isfinite(seen_at) and isfinite(started_at)
               order by seen_at desc limit {workers}) w,
              lateral (select to_jsonb(w) offset 0) j(whole)
         order by name"
    )
}

/// Reads the workers of a queue that were seen in the last hour. If there are too many, the dead ones are left out first.
pub async fn workers(session: &Session, queue: &str) -> Result<Vec<WorkerRow>, Error> {
    let rows = session.query(&list_sql(), &[(&queue, Type::TEXT)]).await?;
    rows.iter().map(worker).collect()
}

impl Queue {
    /// Reads [`workers`]. A database without their table logs no error.
    pub(crate) async fn workers(&self, session: &Session) -> Result<Vec<WorkerRow>, Error> {
        if !self.inner.had_workers_table {
            session.doubt(&list_sql());
        }
        workers(session, self.name()).await
    }
}

fn worker(row: &Row) -> Result<WorkerRow, Error> {
    let t: Vec<Option<f64>> = row.field(8)?;
    let times = |i: usize| {
        let at = |i: usize| t.get(i).copied().flatten();
        Percentiles { p50: at(i), p95: at(i + 1), p99: at(i + 2) }
    };
    Ok(WorkerRow {
        name: clean(row.field(0)?),
        queue: clean(row.field(1)?),
        host: clean(row.field(2)?),
        pid: row.field(3)?,
        version: clean(row.field(4)?),
        started_at: row.field(5)?,
        seen_at: row.field(6)?,
        counters: Counters::from_values(row.field::<Vec<i64>>(7)?.try_into().unwrap_or_default()),
        reconnects: row.field(10)?,
        recovery: times(0),
        wake_latency: times(3),
        claim: times(6),
        budget: BudgetState::from_word(row.field(9)?).unwrap_or_default(),
        types: row.field::<Vec<String>>(11)?.iter().map(|t| clean(t)).collect(),
        backend: row.field(12)?,
        idle_s: None,
        connected: None,
    })
}

pub async fn server_now(session: &Session) -> Result<DateTime<Utc>, Error> {
    session.query_one("select clock_timestamp()", &[]).await?.field(0)
}

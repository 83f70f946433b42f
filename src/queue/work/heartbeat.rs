//! Writes `pgwake.workers`, where each worker keeps a row for its queue, and reads the server's load.

use tokio_postgres::types::Type;

use crate::model::{Counters, WorkerRow};
use crate::postgres::{Error, Fields, Param, Session, sqlstate};
use crate::queue::own_schema::TIMES;

const SWEEP: &str = "delete from pgwake.workers where seen_at < now() - interval '1 day'";

/// $8 are the counters, and $9 the percentiles.
/// A new process under an old name has started no later than its session. Leases from before that are orphans.
const STARTED: &str = "\
case when (workers.host, workers.pid) is distinct from (excluded.host, excluded.pid)
          or excluded.claims_got < workers.claims_got
     then coalesce((select backend_start from pg_stat_get_activity(pg_backend_pid())), now())
     else workers.started_at end";

fn upsert_sql() -> String {
    let others = ["host", "pid", "version", "budget", "reconnects"];
    let others = others.iter().zip(3..).map(|(name, at)| (*name, format!("${at}")));
    let counters = Counters::NAMES.iter().zip(1..).map(|(name, at)| (*name, format!("$8[{at}]")));
    let times = TIMES.iter().zip(1..).map(|(name, at)| (*name, format!("$9[{at}]")));
    let (names, values): (Vec<&str>, Vec<String>) = others.chain(counters).chain(times).unzip();
    let changes: Vec<String> = names.iter().map(|name| format!("{name} = excluded.{name}")).collect();
    format!(
        "insert into pgwake.workers (name, ledger, {}) values ($1, $2, {})
         on conflict (name, ledger) do update set seen_at = now(), started_at = {STARTED}, {}",
        names.join(", "),
        values.join(", "),
        changes.join(", ")
    )
}

/// A separate statement, because schemas before V8 lack these columns. It writes only on a change, which is rare.
const IDENTITY: &str = "\
update pgwake.workers set types = $3, backend = $4
where name = $1 and ledger = $2 and (types <> $3 or backend is distinct from $4)";

/// Whether the table exists and this role may write to it. If so, also deletes old rows.
pub async fn has_workers(session: &Session) -> Result<bool, Error> {
    let sql = "select coalesce((select has_table_privilege(c.oid, 'insert') and has_table_privilege(c.oid, 'update') and has_table_privilege(c.oid, 'select')
                 from pg_class c join pg_namespace n on n.oid = c.relnamespace
                 where n.nspname = 'pgwake' and c.relname = 'workers' and has_schema_privilege(n.oid, 'usage')), false)";
    let may_write = session.query_one(sql, &[]).await?.field(0)?;
    if may_write {
        // It doesn't matter if this role may not delete.
        let _ = session.query(SWEEP, &[]).await;
    }
    Ok(may_write)
}

/// Inserts or updates a worker's row. The server sets `started_at` and `seen_at`.
pub async fn upsert_worker(session: &Session, w: &WorkerRow) -> Result<(), Error> {
    let counters = w.counters.values();
    let times: Vec<Option<f64>> =
        [w.recovery, w.wake_latency, w.claim].iter().flat_map(|p| [p.p50, p.p95, p.p99]).collect();
    let budget = w.budget.word();
    let params: [Param<'_>; 9] = [
        (&w.name, Type::TEXT),
        (&w.queue, Type::TEXT),
        (&w.host, Type::TEXT),
        (&w.pid, Type::INT4),
        (&w.version, Type::TEXT),
        (&budget, Type::TEXT),
        (&w.reconnects, Type::INT8),
        (&&counters[..], Type::INT8_ARRAY),
        (&times, Type::FLOAT8_ARRAY),
    ];
    session.query(&upsert_sql(), &params).await?;
    let backend = (!session.is_behind_pooler()).then(|| session.pid());
    let args: [Param<'_>; 4] = [
        (&w.name, Type::TEXT),
        (&w.queue, Type::TEXT),
        (&w.types, Type::TEXT_ARRAY),
        (&backend, Type::INT4),
    ];
    match session.query(IDENTITY, &args).await {
        Err(e) if e.sqlstate() != Some(sqlstate::UNDEFINED_COLUMN) => Err(e),
        _ => Ok(()),
    }
}

/// Deletes a worker's rows when it stops, but not those of another process with the same name.
pub async fn delete_worker(session: &Session, name: &str, host: &str, pid: i32) -> Result<(), Error> {
    let sql = "delete from pgwake.workers where name = $1 and host = $2 and pid = $3";
    let params: [Param<'_>; 3] = [(&name, Type::TEXT), (&host, Type::TEXT), (&pid, Type::INT4)];
    session.query(sql, &params).await.map(drop)
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Load {
    pub queue_usage: f64,
    pub connections: i64,
    pub max_connections: i64,
}

pub async fn read_load(session: &Session) -> Result<Load, Error> {
    let sql = "select pg_notification_queue_usage(),
                      (select count(*) from pg_stat_activity where backend_type = 'client backend'),
                      current_setting('max_connections')::bigint";
    let row = session.query_one(sql, &[]).await?;
    Ok(Load { queue_usage: row.field(0)?, connections: row.field(1)?, max_connections: row.field(2)? })
}

//! Writes `pgwake.workers`, where each worker keeps a row for its queue, and reads the server's load.

use std::time::Instant;

use chrono::DateTime;
use tokio_postgres::types::Type;

use super::steps::{ServerClock, select_watched};
use crate::model::{Counters, WorkerRow};
use crate::postgres::{Arg, Error, Fields, Param, Session};
use crate::queue::own_schema::TIMES;
use crate::queue::statement::parameters::{
    BACKEND, BUDGET, COUNTERS, HOLDER, HOST, PERCENTILES, PID, QUEUE_NAME, RECONNECTS, RELEASE, TYPES,
};
use crate::queue::statement::{Statement, fill};

const SWEEP: &str = "delete from pgwake.workers where seen_at < now() - interval '1 day'";

fn upsert(select_pauses: Option<&str>) -> Statement {
    let (mut names, mut values) = (Vec::new(), Vec::new());
    for (array, columns) in [(COUNTERS, &Counters::NAMES[..]), (PERCENTILES, &TIMES[..])] {
        for (at, name) in columns.iter().enumerate() {
            names.push(*name);
            values.push(format!("({array})[{}]", at + 1));
        }
    }
    let changes: Vec<String> = names.iter().map(|name| format!("{name} = excluded.{name}")).collect();
    let paused = match select_pauses {
        Some(select) => format!("to_json(array(select p.name from ({select}) p(name)))"),
        None => "null".to_owned(),
    };
    Statement::new(&fill!(
        "sql/heartbeat.sql",
        figures = names.join(", "),
        values = values.join(", "),
        changed_figures = changes.join(", "),
        watched = select_watched(),
        paused
    ))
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
#[cfg(feature = "internals")]
pub async fn upsert_worker(session: &Session, w: &WorkerRow) -> Result<(), Error> {
    write_heartbeat(session, w, None).await.map(drop)
}

/// The answer to a heartbeat.
#[derive(Debug, Default)]
pub(crate) struct HeartbeatAnswer {
    /// The server's clock, if a dashboard is watching.
    pub watched: Option<ServerClock>,
    /// `None` if the paused types weren't read.
    pub paused: Option<Vec<String>>,
}

/// Writes a worker's row. The same statement looks for dashboards, and runs `select_pauses`.
pub(crate) async fn write_heartbeat(
    session: &Session,
    w: &WorkerRow,
    select_pauses: Option<&str>,
) -> Result<HeartbeatAnswer, Error> {
    let counters = number_array(w.counters.values().into_iter().map(Some));
    let times =
        number_array([w.recovery, w.wake_latency, w.claim].iter().flat_map(|p| [p.p50, p.p95, p.p99]));
    let types: Vec<&str> = w.types.iter().map(String::as_str).collect();
    let backend = (!session.is_behind_pooler()).then(|| session.pid());
    let backend_sql = number_or_null(backend);
    let values = [
        HOLDER.with(Arg::Text(&w.name)),
        QUEUE_NAME.with(Arg::Text(&w.queue)),
        HOST.with(Arg::Text(&w.host)),
        PID.with(Arg::Int(w.pid.into())),
        RELEASE.with(Arg::Text(&w.version)),
        BUDGET.with(Arg::Text(w.budget.word())),
        RECONNECTS.with(Arg::Int(w.reconnects)),
        COUNTERS.with(Arg::Sql("int8[]", &counters)),
        PERCENTILES.with(Arg::Sql("float8[]", &times)),
        TYPES.with(Arg::Texts(&types)),
        BACKEND.with(Arg::Sql("int4", &backend_sql)),
    ];
    let upsert = upsert(select_pauses);
    let sent = Instant::now();
    let rows = upsert.text_rows(session, &values).await?;
    let Some(row) = rows.first() else { return Ok(HeartbeatAnswer::default()) };
    let answer = HeartbeatAnswer {
        watched: row
            .number_in("watched_at_us")
            .and_then(DateTime::from_timestamp_micros)
            .map(|time| ServerClock::answered(sent, time)),
        paused: row.text_in("paused").and_then(|json| serde_json::from_str(json).ok()),
    };
    if row.is_true_in("has_other_identity") {
        let params: [Param<'_>; 4] = [
            (&w.name, Type::TEXT),
            (&w.queue, Type::TEXT),
            (&w.types, Type::TEXT_ARRAY),
            (&backend, Type::INT4),
        ];
        session.query(IDENTITY, &params).await?;
    }
    Ok(answer)
}

fn number_or_null<T: ToString>(number: Option<T>) -> String {
    number.map_or("null".to_owned(), |number| number.to_string())
}

fn number_array<T: ToString>(numbers: impl Iterator<Item = Option<T>>) -> String {
    let numbers: Vec<String> = numbers.map(number_or_null).collect();
    format!("'{{{}}}'", numbers.join(","))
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

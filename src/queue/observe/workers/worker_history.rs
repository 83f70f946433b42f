//! The columns `last_reconnects` and `earlier_claims` of `pgwake.workers`. Schemas before V16 lack them.

use chrono::{DateTime, Utc};
use serde::Deserialize;
use serde_json::Value;
use tokio_postgres::types::{Json, Type};

use crate::model::Counters;
use crate::postgres::{Error, Fields, Session};
use crate::queue::Queue;
use crate::queue::own_schema::shorten;
use crate::text::clean;

/// A list is SQL's null if there's no such column, and JSON's null if the worker keeps none.
const READ: &str = "\
select name, ledger, case when length(reconnects::text) > 10000 then '[]' else reconnects end,
       case when length(claims::text) <= 10000 then claims end
from (select name, ledger, whole -> 'last_reconnects' as reconnects, whole -> 'earlier_claims' as claims
      from (select * from pgwake.workers where ledger = any ($1) and seen_at > now() - interval '1 hour'
            order by seen_at desc limit 2000) w,
           lateral (select to_jsonb(w) offset 0) j(whole)) w";

/// An entry of a worker's list.
#[derive(Clone, Debug, Deserialize)]
pub(crate) struct ReportedReconnect {
    pub number: i64,
    pub at: DateTime<Utc>,
    pub away_ms: Option<f64>,
    pub reason: Option<String>,
    /// The session that ended. Only the SQL functions write it.
    pub backend: Option<i32>,
}

#[derive(Clone, Debug)]
pub(crate) struct WorkerPast {
    pub worker: String,
    pub queue: String,
    pub is_in_schema: bool,
    /// `None` if the worker keeps no list.
    pub reconnects: Option<Vec<ReportedReconnect>>,
    /// Earlier reports, oldest first. They have only the counts of claims.
    pub claims: Vec<(DateTime<Utc>, Counters)>,
}

pub(crate) async fn read_pasts(session: &Session, queues: &[&Queue]) -> Result<Vec<WorkerPast>, Error> {
    if queues.iter().any(|queue| !queue.inner.had_workers_table) {
        session.doubt(READ);
    }
    let queues: Vec<&str> = queues.iter().map(|queue| queue.name()).collect();
    let mut pasts = Vec::new();
    for row in session.query(READ, &[(&queues, Type::TEXT_ARRAY)]).await? {
        let json = |at| row.field::<Option<Json<Value>>>(at).map(|json| json.map(|Json(value)| value));
        let reconnects = json(2)?;
        pasts.push(WorkerPast {
            worker: clean(row.field(0)?),
            queue: clean(row.field(1)?),
            is_in_schema: reconnects.is_some(),
            reconnects: reconnects.and_then(parse_entries),
            claims: json(3)?.and_then(parse_claims).unwrap_or_default(),
        });
    }
    Ok(pasts)
}

fn parse_claims(list: Value) -> Option<Vec<(DateTime<Utc>, Counters)>> {
    let numbers: Vec<i64> = serde_json::from_value(list).ok()?;
    let report = |numbers: &[i64]| {
        let [ms, claims_got, claims_empty, claims_contended, claims_error] = numbers.try_into().ok()?;
        let counters =
            Counters { claims_got, claims_empty, claims_contended, claims_error, ..Counters::default() };
        Some((DateTime::from_timestamp_millis(ms)?, counters))
    };
    numbers.chunks(5).map(report).collect()
}

/// The column is untrusted: another program may have written any JSON to it.
fn parse_entries(list: Value) -> Option<Vec<ReportedReconnect>> {
    let mut entries: Vec<ReportedReconnect> = serde_json::from_value(list).ok()?;
    for entry in &mut entries {
        entry.reason = entry.reason.as_deref().map(shorten);
    }
    Some(entries)
}

//! Writes the column `last_reconnects` of `pgwake.workers`. Schemas before V16 lack it.

use tokio_postgres::types::Type;

use crate::model::WorkerRow;
use crate::postgres::{Error, Outage, Param, Session, sqlstate};
use crate::queue::own_schema::shorten;

const WRITE: &str = "\
update pgwake.workers set last_reconnects = (
  select coalesce(jsonb_agg(jsonb_build_object(
           'number', r.number, 'at', clock_timestamp() - make_interval(secs => r.ago),
           'away_ms', round(r.away * 1000), 'reason', r.reason) order by r.number), '[]')
  from unnest($3::int8[], $4::float8[], $5::float8[], $6::text[]) r(number, ago, away, reason))
where name = $1 and ledger = $2";

#[derive(Clone, Debug)]
pub(crate) struct NumberedOutage {
    /// Counted from 1 in each worker process.
    pub number: i64,
    pub outage: Outage,
}

pub(crate) async fn write_reconnects(
    session: &Session,
    worker: &WorkerRow,
    all: &[NumberedOutage],
) -> Result<(), Error> {
    let outages = || all.iter().map(|one| &one.outage);
    let numbers: Vec<i64> = all.iter().map(|one| one.number).collect();
    let ago: Vec<f64> = outages().map(|o| o.back_at.elapsed().as_secs_f64()).collect();
    let away: Vec<f64> = outages().map(|o| (o.back_at - o.lost_at).as_secs_f64()).collect();
    let reasons: Vec<String> = outages().map(|o| shorten(&o.loss.to_string())).collect();
    let params: [Param<'_>; 6] = [
        (&worker.name, Type::TEXT),
        (&worker.queue, Type::TEXT),
        (&numbers, Type::INT8_ARRAY),
        (&ago, Type::FLOAT8_ARRAY),
        (&away, Type::FLOAT8_ARRAY),
        (&reasons, Type::TEXT_ARRAY),
    ];
    let would_repeat = [sqlstate::UNDEFINED_COLUMN, sqlstate::UNTRANSLATABLE].map(Some);
    session.doubt(WRITE);
    match session.query(WRITE, &params).await {
        Err(e) if !would_repeat.contains(&e.sqlstate()) => Err(e),
        _ => Ok(()),
    }
}

//! Moments: a dashboard that shows the steps of workers says so with an advisory lock, and workers then write them into
//! their rows. NOTIFY would wake the very workers that somebody watches.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use chrono::{DateTime, TimeDelta, Utc};
use serde_json::Value;
use tokio_postgres::types::{Json, Type};

use crate::model::{Moments, TimedStep, Who};
use crate::postgres::{Error, Fields, Param, Session, sqlstate};
use crate::text::{change_strings, clean};

/// The advisory lock that dashboards share. An arbitrary constant; `pg_locks` shows it in two halves.
const WATCH: i64 = 0x7067_7761_7463;

/// Returns the server's clock if a dashboard watches, otherwise nothing. Usually the lock is free, which is cheap to find
/// out. If another worker asks in the same moment, `pg_locks` decides.
const ASK: &str = "\
select case when pg_try_advisory_xact_lock($1) then null
            when exists (select from pg_locks
                         where locktype = 'advisory' and mode = 'ShareLock' and granted and objsubid = 1
                           and classid::bigint << 32 | objid::bigint = $1
                           and database = (select oid from pg_database where datname = current_database()))
            then clock_timestamp() end";

const WRITE: &str = "update pgwake.workers set moments = $3, moments_at = clock_timestamp() where name = $1 and ledger = $2";

/// Rows that changed since the last reading. Clocks are read before a commit, so the last two seconds are read again.
const READ: &str = "\
select name, ledger, moments, moments_at from pgwake.workers
where moments_at > greatest($1 - interval '2 seconds', now() - interval '1 minute') and pg_column_size(moments) < 100000
order by name, ledger
limit 100";

/// The server's clock at some moment.
#[derive(Clone, Copy, Debug)]
pub struct ServerClock {
    pub read_at: Instant,
    pub time: DateTime<Utc>,
}

impl ServerClock {
    pub fn at(&self, moment: Instant) -> DateTime<Utc> {
        let delta = |d: Duration| TimeDelta::from_std(d).unwrap_or_default();
        self.time + delta(moment.saturating_duration_since(self.read_at))
            - delta(self.read_at.saturating_duration_since(moment))
    }
}

/// Returns the server's clock if a dashboard watches the workers of this database.
pub async fn ask_for_watchers(session: &Session) -> Result<Option<ServerClock>, Error> {
    let sent = Instant::now();
    let row = session.query_one(ASK, &[(&WATCH, Type::INT8)]).await?;
    let read_at = sent + sent.elapsed() / 2;
    Ok(row.field::<Option<DateTime<Utc>>>(0)?.map(|time| ServerClock { read_at, time }))
}

pub async fn write_moments(
    session: &Session,
    worker: &str,
    queue: &str,
    moments: &[TimedStep],
) -> Result<(), Error> {
    let params: [Param<'_>; 3] =
        [(&worker, Type::TEXT), (&queue, Type::TEXT), (&Json(moments), Type::JSONB)];
    match session.query(WRITE, &params).await {
        // A schema before V9.
        Err(e) if e.sqlstate() != Some(sqlstate::UNDEFINED_COLUMN) => Err(e),
        _ => Ok(()),
    }
}

/// Makes all workers of this database write their steps until the session ends.
pub async fn watch_workers(session: &Session) -> Result<(), Error> {
    session.query("select pg_advisory_lock_shared($1)", &[(&WATCH, Type::INT8)]).await.map(drop)
}

/// Reads steps that are new to this reader.
#[derive(Debug, Default)]
pub struct MomentReader {
    since: DateTime<Utc>,
    /// The last step of each queue and worker.
    last: HashMap<(String, String), DateTime<Utc>>,
}

impl MomentReader {
    pub async fn read(&mut self, session: &Session) -> Result<Vec<Moments>, Error> {
        let rows = session.query(READ, &[(&self.since, Type::TIMESTAMPTZ)]).await?;
        let mut all = Vec::new();
        for row in rows {
            let (worker, queue): (String, String) = (clean(row.field(0)?), clean(row.field(1)?));
            self.since = self.since.max(row.field(3)?);
            // Another program may have written anything there.
            let Ok(Json(mut steps)) = row.try_get::<_, Json<Value>>(2) else { continue };
            change_strings(&mut steps, &|text| Some(clean(text)));
            let Ok(mut moments) = serde_json::from_value::<Vec<TimedStep>>(steps) else { continue };
            let last = self.last.entry((queue.clone(), worker.clone())).or_default();
            moments.retain(|m| m.at > *last);
            *last = moments.iter().map(|m| m.at).fold(*last, DateTime::max);
            if !moments.is_empty() {
                all.push(Moments { queue, who: Who::Worker(worker), moments });
            }
        }
        Ok(all)
    }
}

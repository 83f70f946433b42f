//! Sends workers' steps (`TimedStep`) to dashboards. A dashboard holds a shared advisory lock to signal that it's
//! watching. Workers check for that lock and, while it's held, write their steps to `pgwake.workers.moments`. NOTIFY
//! isn't used, because it would wake the workers being observed.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use chrono::{DateTime, TimeDelta, Utc};
use serde_json::Value;
use tokio_postgres::types::{Json, Type};

use crate::model::{Moments, TimedStep, Who};
use crate::postgres::{Error, Fields, Param, Session, sqlstate};
use crate::text::{change_strings, clean};

/// Key of the advisory lock that watching dashboards hold. Arbitrary; `pg_locks` splits it into `classid` and `objid`.
const WATCH: i64 = 0x7067_7761_7463;

/// Returns the server's time if a dashboard is watching, otherwise null. The try-lock is a cheap test for the usual
/// case that nobody is. It also fails while another worker runs this query, so a failure is confirmed in `pg_locks`.
const ASK: &str = "\
select case when pg_try_advisory_xact_lock($1) then null
            when exists (select from pg_locks
                         where locktype = 'advisory' and mode = 'ShareLock' and granted and objsubid = 1
                           and classid::bigint << 32 | objid::bigint = $1
                           and database = (select oid from pg_database where datname = current_database()))
            then clock_timestamp() end";

const WRITE: &str = "update pgwake.workers set moments = $3, moments_at = clock_timestamp() where name = $1 and ledger = $2";

/// Rows changed since the last read ($1). A row is timestamped before it commits, so reads overlap by two seconds.
const READ: &str = "\
select name, ledger, moments, moments_at from pgwake.workers
where moments_at > greatest($1 - interval '2 seconds', now() - interval '1 minute') and pg_column_size(moments) < 100000
order by name, ledger
limit 100";

/// A server timestamp and the local `Instant` at which it was read. Converts other `Instant`s to server time.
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

/// Returns the server's clock if a dashboard is watching this database's workers.
pub async fn ask_for_watchers(session: &Session) -> Result<Option<ServerClock>, Error> {
    let sent = Instant::now();
    let row = session.query_one(ASK, &[(&WATCH, Type::INT8)]).await?;
    let read_at = sent + sent.elapsed() / 2;
    Ok(row.field::<Option<DateTime<Utc>>>(0)?.map(|time| ServerClock { read_at, time }))
}

pub async fn write_steps(
    session: &Session,
    worker: &str,
    queue: &str,
    moments: &[TimedStep],
) -> Result<(), Error> {
    let params: [Param<'_>; 3] =
        [(&worker, Type::TEXT), (&queue, Type::TEXT), (&Json(moments), Type::JSONB)];
    match session.query(WRITE, &params).await {
        // Schemas before V9 lack these columns, so ignore that error.
        Err(e) if e.sqlstate() != Some(sqlstate::UNDEFINED_COLUMN) => Err(e),
        _ => Ok(()),
    }
}

/// Takes the advisory lock that makes all workers in this database report their steps, until `session` ends.
pub async fn watch_workers(session: &Session) -> Result<(), Error> {
    session.query("select pg_advisory_lock_shared($1)", &[(&WATCH, Type::INT8)]).await.map(drop)
}

/// Polls `pgwake.workers` for steps, and returns each step only once.
#[derive(Debug, Default)]
pub struct StepReader {
    since: DateTime<Utc>,
    /// Time of the newest step returned so far, by (queue, worker).
    last: HashMap<(String, String), DateTime<Utc>>,
}

impl StepReader {
    pub async fn read(&mut self, session: &Session) -> Result<Vec<Moments>, Error> {
        let rows = session.query(READ, &[(&self.since, Type::TIMESTAMPTZ)]).await?;
        let mut all = Vec::new();
        for row in rows {
            let (worker, queue): (String, String) = (clean(row.field(0)?), clean(row.field(1)?));
            self.since = self.since.max(row.field(3)?);
            // The column is untrusted: another program may have written arbitrary JSON to it.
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

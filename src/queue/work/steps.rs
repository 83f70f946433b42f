//! Sends workers' steps (`TimedStep`) to dashboards. A dashboard holds a shared advisory lock to signal that it's
//! watching. Workers check for that lock and, while it's held, write their steps to `pgwake.workers.moments`. NOTIFY
//! isn't used, because it would wake the workers being observed.

use std::time::{Duration, Instant};

use chrono::{DateTime, TimeDelta, Utc};
use tokio_postgres::types::{Json, Type};

use crate::model::TimedStep;
use crate::postgres::{Error, Fields, Param, Session, sqlstate};
use crate::queue::own_schema::WATCH;

/// Returns the server's time if a dashboard is watching, otherwise null. The try-lock is a cheap test for the usual
/// case that nobody is. It also fails while another worker runs this query, so a failure is confirmed in `pg_locks`.
pub(super) fn select_watched() -> String {
    format!(
        "select case when pg_try_advisory_xact_lock({WATCH}) then null
            when exists (select from pg_locks
                         where locktype = 'advisory' and mode = 'ShareLock' and granted and objsubid = 1
                           and classid::bigint << 32 | objid::bigint = {WATCH}
                           and database = (select oid from pg_database where datname = current_database()))
            then clock_timestamp() end"
    )
}

const WRITE: &str = "update pgwake.workers set moments = $3, moments_at = clock_timestamp() where name = $1 and ledger = $2";

/// A server timestamp and the local `Instant` at which it was read. Converts other `Instant`s to server time.
#[derive(Clone, Copy, Debug)]
pub struct ServerClock {
    pub read_at: Instant,
    pub time: DateTime<Utc>,
}

impl ServerClock {
    /// `time` has just arrived in the answer to a statement.
    pub(super) fn answered(sent: Instant, time: DateTime<Utc>) -> Self {
        Self { read_at: sent + sent.elapsed() / 2, time }
    }

    pub(crate) async fn read(session: &Session) -> Result<Self, Error> {
        let sent = Instant::now();
        let time = session.query_catalog_one("select clock_timestamp()", &[]).await?.field(0)?;
        Ok(Self::answered(sent, time))
    }

    pub fn at(&self, moment: Instant) -> DateTime<Utc> {
        let delta = |d: Duration| TimeDelta::from_std(d).unwrap_or_default();
        self.time + delta(moment.saturating_duration_since(self.read_at))
            - delta(self.read_at.saturating_duration_since(moment))
    }
}

/// Returns the server's clock if a dashboard is watching this database's workers.
pub async fn ask_for_watchers(session: &Session) -> Result<Option<ServerClock>, Error> {
    let sent = Instant::now();
    let row = session.query_catalog_one(&select_watched(), &[]).await?;
    Ok(row.field::<Option<DateTime<Utc>>>(0)?.map(|time| ServerClock::answered(sent, time)))
}

pub async fn write_steps(
    session: &Session,
    worker: &str,
    queue: &str,
    moments: &[TimedStep],
) -> Result<(), Error> {
    let params: [Param<'_>; 3] =
        [(&worker, Type::TEXT), (&queue, Type::TEXT), (&Json(moments), Type::JSONB)];
    session.doubt(WRITE);
    match session.query(WRITE, &params).await {
        // Schemas before V9 lack these columns, so ignore that error.
        Err(e) if e.sqlstate() != Some(sqlstate::UNDEFINED_COLUMN) => Err(e),
        _ => Ok(()),
    }
}

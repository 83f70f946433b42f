//! Reads figures of the server itself, such as its clock and its number of connections.

use std::time::Duration;

use chrono::{DateTime, Utc};
use tokio::join;
use tokio_postgres::types::Type;

use crate::model::{Hidden, as_age};
use crate::postgres::{Error, Fields, Session, column};
use crate::queue;
use crate::text::{clean, quote_ident};

/// Text that the server shows instead of a statement that this role isn't allowed to see.
pub(in crate::sampler) const HIDDEN: &str = "<insufficient privilege>";

pub(in crate::sampler) const MAX_BACKENDS: usize = 1000;

/// The server's time, and whether it's a standby.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Clock {
    pub now: DateTime<Utc>,
    pub in_recovery: bool,
}

pub(crate) async fn clock(session: &Session) -> Result<Clock, Error> {
    let row = session.query_one("select now(), pg_is_in_recovery()", &[]).await?;
    Ok(Clock { now: row.field(0)?, in_recovery: row.field(1)? })
}

/// `default_transaction_read_only` for new sessions. pgwake's own SET of this parameter doesn't affect these fields.
///
/// Manual: "ALTER ROLE", "pg_db_role_setting". A setting for role and database wins, then one for the role, then one for
/// the database.
#[derive(Clone, Debug)]
pub(crate) struct ReadOnlyDefault {
    role_setting: Option<String>,
    /// Whether `role_setting` is specific to this role, rather than for all roles. `None` if there's no setting.
    is_for_role: Option<bool>,
    /// Value that RESET would restore.
    reset: String,
    /// When the server last read its configuration files.
    loaded_at: DateTime<Utc>,
}

impl PartialEq for ReadOnlyDefault {
    fn eq(&self, other: &Self) -> bool {
        (&self.role_setting, self.is_for_role, &self.reset)
            == (&other.role_setting, other.is_for_role, &other.reset)
    }
}

impl ReadOnlyDefault {
    /// Whether new sessions are read-only. Correct only just after the session has started, when `reset` is current.
    pub(crate) fn is_on(&self) -> bool {
        self.reset == "on"
    }

    /// Whether sessions are read-only because of a setting on this role. Other roles may still be able to write.
    pub(crate) fn is_only_for_this_role(&self) -> bool {
        self.is_on() && self.is_for_role == Some(true)
    }
}

/// The server builds the list of all its settings for this. That's left out if it hasn't reloaded them since an `earlier` answer
/// of the same session.
pub(crate) async fn read_only_default(
    session: &Session,
    earlier: Option<&ReadOnlyDefault>,
) -> Result<ReadOnlyDefault, Error> {
    let sql = "
select s.value, s.is_for_role, d.loaded_at,
       case when d.loaded_at = $1 then $2
            else (select reset_val from pg_settings where name = 'default_transaction_read_only') end as reset_val
from (select pg_conf_load_time() as loaded_at) d
left join lateral (
  select split_part(one, '=', 2) as value, s.setrole <> 0 as is_for_role
  from pg_db_role_setting s cross join lateral unnest(s.setconfig) as one
  where one like 'default\\_transaction\\_read\\_only=%'
    and s.setdatabase in (0, (select oid from pg_database where datname = current_database()))
    and s.setrole in (0, (select oid from pg_roles where rolname = session_user))
  order by s.setrole <> 0 desc, s.setdatabase <> 0 desc limit 1) s on true";
    let (loaded_at, reset) = (earlier.map(|it| it.loaded_at), earlier.map(|it| it.reset.as_str()));
    let row =
        session.query_catalog_one(sql, &[(&loaded_at, Type::TIMESTAMPTZ), (&reset, Type::TEXT)]).await?;
    Ok(ReadOnlyDefault {
        role_setting: column(&row, "value")?,
        is_for_role: column(&row, "is_for_role")?,
        reset: column(&row, "reset_val")?,
        loaded_at: column(&row, "loaded_at")?,
    })
}

/// Reads the version as text and as number, and whether the server is a standby.
pub(crate) async fn server(session: &Session) -> Result<(String, i32, bool), Error> {
    let sql = "select current_setting('server_version'), current_setting('server_version_num')::int,
                      pg_is_in_recovery()";
    let row = session.query_catalog_one(sql, &[]).await?;
    let version: String = row.field(0)?;
    let short = version.split_whitespace().next().unwrap_or_default();
    Ok((clean(short), row.field(1)?, row.field(2)?))
}

/// The lock timeout. It's short, so that one locked table doesn't hold up the figures of other queues.
pub(in crate::sampler) fn lock_limit(probe: Duration) -> Duration {
    (probe / 10).clamp(Duration::from_millis(20), Duration::from_millis(50))
}

/// Runs pipelined statements. Also returns how many milliseconds the server worked on them, by its own clock. Network
/// time and timed-out lock waits are excluded, because they put no load on the server.
pub(in crate::sampler) async fn measure<T>(
    session: &Session,
    probe: Duration,
    run: impl Future<Output = T>,
) -> (T, f64) {
    let (done, timing) = measure_and_date(session, probe, run).await;
    (done, timing.took_ms)
}

/// By the server's clock.
pub(super) struct Timing {
    /// `None` if the clock couldn't be read.
    pub began: Option<DateTime<Utc>>,
    pub took_ms: f64,
}

/// Like [`measure`], and also says when `run` began.
pub(super) async fn measure_and_date<T>(
    session: &Session,
    probe: Duration,
    run: impl Future<Output = T>,
) -> (T, Timing) {
    // Statements that run before the first clock or after the second are neither timed nor subtracted.
    let clock = async || (queue::server_now(session).await, session.lock_timeouts());
    let last_clock = async {
        let _gathering = session.gather_answers();
        clock().await
    };
    let ((began, timeouts_before), done, (ended, timeouts)) = join!(biased; clock(), run, last_clock);
    let waited = lock_limit(probe) * timeouts.wrapping_sub(timeouts_before);
    // Zero is a safe default: if the clock can't be read, the pass fails anyway.
    let began = began.ok();
    let worked = began.and_then(|began| Some(ended.ok()? - began)).unwrap_or_default();
    (done, Timing { began, took_ms: (worked.as_seconds_f64() - waited.as_secs_f64()).max(0.0) * 1e3 })
}

/// Sets the statement and lock timeouts, in milliseconds. Also makes the planner avoid bitmap and sequential
/// scans: LIMIT bounds an index scan, but a bitmap scan first reads every match, and a sequential scan may read the whole
/// table to find a few rows.
pub(crate) fn set_limits(session: &Session, statement: u128, lock: u128) {
    session.set_ahead(&[
        ("statement_timeout", &statement.to_string()),
        ("lock_timeout", &lock.to_string()),
        ("enable_bitmapscan", "off"),
        ("enable_seqscan", "off"),
        // A sequential scan of a tiny table then looks expensive enough to start parallel workers.
        ("max_parallel_workers_per_gather", "0"),
    ]);
}

/// Reads how full the notification queue is. As a side effect, the server removes old entries.
pub(crate) async fn queue_usage(session: &Session) -> Result<f64, Error> {
    session.query_one("select pg_notification_queue_usage()", &[]).await?.field(0)
}

/// Client sessions and max_connections, the sessions that are hidden from this role, and the age of the longest transaction.
pub(crate) type Connections = ((i64, i64), Hidden, Option<f64>);

/// Counts client sessions and reads max_connections. Also counts the sessions that are hidden from this role. Without
/// pg_read_all_stats, the type of other roles' backends is hidden, so those with a role and a database count as clients.
pub(crate) async fn connections(session: &Session) -> Result<Connections, Error> {
    let row = session
        .query_one(
            "select count(*) filter (where backend_type = 'client backend'
                           or (backend_type is null and usesysid is not null and datid is not null)),
                        current_setting('max_connections')::bigint,
                        count(*) filter (where query = $1), current_user::text,
                        extract(epoch from now() - min(xact_start) filter
                          (where backend_type = 'client backend' and state <> 'idle' and pid <> pg_backend_pid()))::float8
                 from pg_stat_activity",
            &[(&HIDDEN, Type::TEXT)],
        )
        .await?;
    let sessions = u64::try_from(row.field::<i64>(2)?).unwrap_or(0);
    let hidden = Hidden { sessions, role: quote_ident(&clean(row.field(3)?)) };
    Ok(((row.field(0)?, row.field(1)?), hidden, as_age(row.field(4)?)))
}

/// Lists application_name and process id of this database's sessions, to find the session of each worker. Without
/// pg_read_all_stats, the type of other roles' backends is hidden.
pub(crate) async fn backends(session: &Session) -> Result<Vec<(String, i32)>, Error> {
    let rows = session
        .query(
            "select application_name, pid from pg_stat_activity
         where datname = current_database() and coalesce(backend_type, 'client backend') = 'client backend'
           and application_name <> ''
         limit $1",
            &[(&(MAX_BACKENDS as i64), Type::INT8)],
        )
        .await?;
    rows.iter().map(|r| Ok((clean(r.field(0)?), r.field(1)?))).collect()
}

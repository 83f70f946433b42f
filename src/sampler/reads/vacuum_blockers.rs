//! Finds everything that keeps VACUUM from removing dead rows: old snapshots of sessions and standbys, forgotten prepared
//! transactions, and replication slots. Slots also retain WAL.

use tokio_postgres::types::Type;

use crate::model::{VacuumBlocker, VacuumBlockerKind, bounds};
use crate::postgres::{Error, Fields, Session, raw_text};

/// Suffix of [`VacuumBlocker::about`] for a slot that holds back VACUUM only in system catalogs, not in queue tables.
pub(in crate::sampler) const CATALOGS_ONLY: &str = "catalogs only";

/// Maximum number of blockers. The limit is per kind, so that many short-lived snapshots can't hide an abandoned slot.
const MAX_PER_KIND: i64 = bounds::VACUUM_BLOCKERS as i64;

/// Skips sessions in other databases, which don't hold back VACUUM in this one, and active slots with neither `xmin`
/// nor `catalog_xmin`. Prepared transactions in other databases don't hold it back either, so their `xids` is null.
/// They are still listed, because someone has to commit or roll back each of them.
const SQL: &str = "\
with wal as (
  select {lsn} as lsn
), blockers as (
  select 'session' as kind, a.pid, coalesce(nullif(a.application_name, ''), a.backend_type, '') as name,
         concat_ws(', ', a.usename::text, a.state) as about,
         greatest(age(a.backend_xmin), age(a.backend_xid))::int8 as xids,
         extract(epoch from clock_timestamp() - a.xact_start)::float8 as seconds, null::int8 as retained
  from pg_stat_activity a
  where a.datname = current_database() and a.pid <> pg_backend_pid()
    and (a.backend_xmin is not null or a.backend_xid is not null)
    and coalesce(a.backend_type, '') <> 'walsender'
    and (a.state is distinct from 'idle' or a.wait_event = 'ClientWrite')
  union all
  select 'prepared', null, p.gid, p.owner::text || ' in ' || p.database::text, case when p.database = current_database() then age(p.transaction)::int8 end,
         extract(epoch from clock_timestamp() - p.prepared)::float8, null
  from pg_prepared_xacts p
  union all
  select 'slot', s.active_pid, s.slot_name::text,
         s.slot_type || case when s.active then ', read' else ', nobody reads it' end
         || case when s.xmin is null and s.catalog_xmin is not null then ', catalogs only' else '' end,
         greatest(age(s.xmin), age(s.catalog_xmin))::int8, null,
         case when s.restart_lsn is not null and wal.lsn is not null
              then greatest(pg_wal_lsn_diff(wal.lsn, s.restart_lsn), 0)::int8 end
  from pg_replication_slots s, wal
  where s.xmin is not null or s.catalog_xmin is not null or not s.active
  union all
  select 'standby', r.pid, r.application_name, concat_ws(', ', r.state, r.sync_state), age(r.backend_xmin)::int8,
         extract(epoch from r.replay_lag)::float8, null
  from pg_stat_replication r
)
select kind, pid, {name}, {about}, xids, seconds, retained
from (select *, row_number() over (partition by kind order by {order}) as nth
      from blockers) ranked
where nth <= $1 order by {order}";

/// Sorts by transaction ID age, oldest first. An age of 0, typical of a short statement's snapshot, is treated as null,
/// so that it sorts after slots that only retain WAL.
const ORDER: &str =
    "nullif(xids, 0) desc nulls last, retained desc nulls last, seconds desc nulls last, name";

const LSN: &str =
    "case when pg_is_in_recovery() then pg_last_wal_replay_lsn() else pg_current_wal_lsn() end";

pub(in crate::sampler) async fn find_vacuum_blockers(
    session: &Session,
) -> Result<Vec<VacuumBlocker>, Error> {
    match read(session, LSN).await {
        // Some managed services refuse the functions for the WAL. Then only the WAL that slots keep is unknown.
        Err(e) if e.is_unsupported() => read(session, "null::pg_lsn").await,
        blockers => blockers,
    }
}

async fn read(session: &Session, lsn: &str) -> Result<Vec<VacuumBlocker>, Error> {
    // Read as bytes, because names and roles from other databases may use a different encoding.
    let sql = SQL.replace("{name}", &raw_text("name", 512)).replace("{about}", &raw_text("about", 512));
    let sql = sql.replace("{order}", ORDER).replace("{lsn}", lsn);
    let rows = session.query(&sql, &[(&MAX_PER_KIND, Type::INT8)]).await?;
    rows.iter()
        .map(|r| {
            Ok(VacuumBlocker {
                kind: match r.field::<&str>(0)? {
                    "prepared" => VacuumBlockerKind::Prepared,
                    "slot" => VacuumBlockerKind::Slot,
                    "standby" => VacuumBlockerKind::Standby,
                    _ => VacuumBlockerKind::Session,
                },
                pid: r.field(1)?,
                name: r.clean_text(2)?.unwrap_or_default(),
                about: r.clean_text(3)?.unwrap_or_default(),
                xids: r.field(4)?,
                seconds: r.field(5)?,
                retained: r.field::<Option<i64>>(6)?.and_then(|n| u64::try_from(n).ok()),
            })
        })
        .collect()
}

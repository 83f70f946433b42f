-- Skips sessions in other databases, which don't hold back VACUUM in this one, and active slots with neither `xmin`
-- nor `catalog_xmin`. Prepared transactions in other databases don't hold it back either, so their `xids` is null.
-- They are still listed, because someone has to commit or roll back each of them.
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
where nth <= $1 order by {order}

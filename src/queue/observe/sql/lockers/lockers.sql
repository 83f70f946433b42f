-- `pg_locks` doesn't list row locks. But a locked row has the locker's transaction id as its xmax, and each transaction holds
-- a lock on its own id. For a prepared transaction, that lock has no backend.
-- If several transactions or savepoints have locked a row, its xmax is a multixact. Its strongest member is the holder.
-- A released savepoint has an id, but no lock. It belongs to one of the older transactions that use the table.
with due as materialized (
  select row_number() over () as place, d.* from (
  {due}
  ) d
), locks as materialized (
  select locktype, relation, transactionid as xid, virtualtransaction as vxid, pid from pg_locks
  where (select count(*) from due where x <> '0') > 0 and granted and pid is distinct from pg_backend_pid()
    and (locktype = 'transactionid' or mode in ('RowShareLock', 'RowExclusiveLock') and relation in (select rel from due)
         and database = (select oid from pg_database where datname = current_database()))
), ids as (
  select place, rel, x as xid, 0 as weakness from due where x <> '0'
  union all
  -- No column says whether an xmax is a multixact, so each is tried that could be one.
  select place, rel, m.xid, array_position(array['upd', 'forupd', 'nokeyupd', 'fornokeyupd', 'sh', 'keysh'], m.mode)
  from due, pg_get_multixact_members(
    case when not pg_is_in_recovery()
          and mxid_age(x) between 1 and (select mxid_age(datminmxid) from pg_database where datname = current_database())
         then x end) m
), open_ids as (
  select distinct on (i.place) i.place, i.rel, i.xid, own.vxid
  from ids i
  cross join (select txid_snapshot_xmin(txid_current_snapshot()) as full_id) oldest
  cross join lateral (select age(mod(oldest.full_id, 4294967296)::text::xid)) oldest_age(xids)
  left join locks own on own.xid = i.xid
    and (i.weakness = 0 or exists (select from locks u where u.vxid = own.vxid and u.relation = i.rel))
  where case when own.vxid is not null then true
             when age(i.xid) between 1 and oldest_age.xids
             then txid_status(oldest.full_id + oldest_age.xids - age(i.xid)) = 'in progress' end
  order by i.place, i.weakness
), holders as (
  select o.place, o.vxid, false as is_probable, true as is_likeliest from open_ids o where o.vxid is not null
  union all
  select o.place, l.vxid, true, row_number() over (partition by o.place order by min(age(l.xid))) = 1
  from open_ids o
  join locks l on age(l.xid) > age(o.xid) and exists (select from locks u where u.vxid = l.vxid and u.relation = o.rel)
  where o.vxid is null
  group by o.place, l.vxid
), held as (
  select h.vxid, (select min(l.pid) from locks l where l.vxid = h.vxid) as pid,
         bool_and(h.is_probable) or bool_or(h.is_probable and h.is_likeliest) as is_probable,
         count(*) filter (where h.is_likeliest) as n{sums}
  from holders h join due on due.place = h.place
  group by h.vxid
)
select (select count(*) from due) as seen, h.n as jobs, h.pid, h.is_probable, {prepared} as prepared,
       {application} as application, a.state,
       extract(epoch from clock_timestamp() - coalesce(a.xact_start, p.prepared))::float8 as seconds{columns}
from (select 1) one
left join held h on true
left join pg_stat_activity a on a.pid = h.pid
left join pg_prepared_xacts p on h.pid is null and p.transaction = any (array(select l.xid from locks l where l.vxid = h.vxid))
order by h.n desc nulls last, h.pid
limit {LIMIT}

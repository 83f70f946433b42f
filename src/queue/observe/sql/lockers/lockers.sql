-- `pg_locks` doesn't list row locks. But a locked row has the locker's transaction id as its xmax, and each transaction holds
-- a lock on its own id. For a prepared transaction, that lock has no backend.
with due as materialized (
  {due}
), held as (
  select l.pid, min(l.virtualtransaction) as vxid, count(*) as n{sums}
  from due join pg_locks l on l.locktype = 'transactionid' and l.granted and l.transactionid = due.x
  where exists (select from due where x <> '0') and l.pid is distinct from pg_backend_pid()
  group by l.pid, case when l.pid is null then l.virtualtransaction end
)
select (select count(*) from due) as seen, h.n as jobs, h.pid, {prepared} as prepared,
       {application} as application, a.state,
       extract(epoch from clock_timestamp() - coalesce(a.xact_start, p.prepared))::float8 as seconds{columns}
from (select 1) one
left join held h on true
left join pg_stat_activity a on a.pid = h.pid
left join pg_prepared_xacts p on h.pid is null and p.transaction = any (array(
  select t.transactionid from pg_locks t
  where t.pid is null and t.locktype = 'transactionid' and t.virtualtransaction = h.vxid))
order by h.n desc nulls last, h.pid
limit {LIMIT}

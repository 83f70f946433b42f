-- The sessions that wait for this one, and those that wait for them. Another role's session may show only its name.
with waiting as materialized (
  select l.pid, l.locktype, pg_blocking_pids(l.pid) as blockers
  from pg_locks l
  where not l.granted and l.pid is not null
  order by l.waitstart
  limit 100
), direct as (
  select pid from waiting where pg_backend_pid() = any (blockers)
)
select w.pid, coalesce(a.application_name, '') as application, w.locktype <> 'relation' as wants_row,
       w.locktype <> 'relation' and (a.state is null or a.query ~* '\m(update|delete)\M'
                                     and a.query !~* '\mfor\s+(no\s+key\s+)?update\M') as may_update
from waiting w left join pg_stat_activity a on a.pid = w.pid
where w.pid in (select pid from direct) or w.blockers && array(select pid from direct)
order by w.pid not in (select pid from direct)

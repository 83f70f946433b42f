select {name} as name, {host} as host, w.pid::int8 as pid, {started} as started, {seen} as seen,
       w.dead_after::float8 as dead_after,
       -- A worker with hundreds of queues counts as serving all.
       case when cardinality(w.queues::text[]) <= 200 then w.queues::text[] end as queues, {role} as role
from ({select}) w(name, host, pid, started, seen, dead_after, queues, role)
where {is_shown}
order by w.seen desc
limit {LIMIT}

-- $1 names of the queue's tables and its schema, $2 seconds. A claim locks rows, or calls a function with such a word in its name.
-- One that waits for a lock isn't slow itself. A statement is compared as escaped bytes, because its encoding may be another one.
select pid, extract(epoch from clock_timestamp() - query_start)::float8 as seconds, count(*) over () as sessions
from (select pid, query_start, lower(encode({query}, 'escape')) as query
      from pg_stat_activity
      where datname = current_database() and backend_type = 'client backend' and state = 'active'
        and query_start < clock_timestamp() - make_interval(secs => $2) and wait_event_type is distinct from 'Lock'
        and application_name !~ '/(stats|fleet|listen|prune|operator|command)( |$)') a
where exists (select from unnest($1::text[]) n where strpos(query, lower(n)) > 0)
  and query ~ '\mskip\s+locked\M|\mfor\s+(no\s+key\s+)?update\M|try_advisory|(claim|fetch_job|get_job|poll|\mread|\mpop|move_to_active)\w*"?\s*[(]'
order by query_start
limit 1

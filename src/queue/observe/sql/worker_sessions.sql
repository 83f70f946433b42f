-- $1 the profile's pattern for a worker's statement, or null. $2 names of the table and its schema, $3 channels, $4 limit of pids,
-- $5 LIKE patterns of claims, $6 the table's word in the comment of pgwake's workers. Older ones have no comment.
-- A statement is compared as escaped bytes, because its encoding may be another one.
with sessions as (
  select pid, query_start, backend_start, wait_event_type, wait_event, usesysid, application_name, names_queue,
         query like any ($5::text[]) or query ~ 'skip\s+locked' as may_claim,
         query ~ '^\s*(<insufficient privilege>|begin|commit|end|rollback|discard all|deallocate \S+)?\s*;?\s*$' as is_unclear,
         query ~ '^(\s|--[^\n]*\n)*listen'
           and exists (select from unnest($3::text[]) c where strpos(query, lower(c)) > 0) as listens,
         application_name like '%/work%' or not only_counts and coalesce(query ~* $1::text,
           names_queue and query !~ '^\s*(with \w+ as \(\s*)?insert|add_job|enqueue|defer_job|\.send' and not only_adds) as works
  from (select pid, query_start, backend_start, wait_event_type, wait_event, usesysid, application_name,
               lower(encode({query}, 'escape')) as query
        from pg_stat_activity
        where datname = current_database() and pid <> pg_backend_pid() and usesysid is not null
          and coalesce(backend_type, 'client backend') = 'client backend'
          and application_name !~ '/(stats|fleet|listen|prune|operator|command)( |$)') a,
       -- a monitor's query may have the same conditions as a claim
       lateral (select query ~ '^(\s|--[^\n]*\n|/\*[^*]*\*/)*(select|with)\s' and query ~ '\m(count|min|max|avg|sum)\s*\('
                       and query !~ '\m(update|delete|insert)\M|advisory') c(only_counts),
       -- a producer may notify a channel that has the table's name
       lateral (select query ~ '\m(insert\s+into|notify|pg_notify)\M'
                       and query !~ '(?<!\mdo\s)\m(update|delete)\M|advisory') p(only_adds),
       lateral (select exists (select from unnest($2::text[]) n where strpos(query, lower(n)) > 0)) q(names_queue)
  where query !~ '^/\* pgwake works on: ' or strpos(split_part(query, '*/', 1), ' ' || $6::text || ' ') > 0
)
select count(*) filter (where works or listens) as workers,
       count(*) filter (where listens) as listeners,
       count(*) filter (where is_unclear) as unclear,
       max(query_start) filter (where is_active) as last_active,
       (array_agg(pid order by query_start desc nulls last) filter (where is_active))[1] as active_pid,
       max(query_start) filter (where is_active and may_claim) as last_claim,
       (array_agg(pid order by query_start) filter (where works and wait_event in ('transactionid', 'tuple')))[1] as waiting_pid,
       case when bool_or(works or listens) and bool_and(backend_start is not null) filter (where may_hold)
            then min(backend_start) filter (where may_hold) end as first_started,
       max(backend_start) filter (where listens) as last_listener_started,
       case when count(*) <= $4 then coalesce(array_agg(pid), '{}') end as pids,
       case when count(*) <= $4 then array_agg(pid) filter (where works or listens) end as worker_pids,
       case when count(*) <= $4 then array_agg(pid) filter (where works or listens or is_unclear) end as candidates
from (
  select *, works and not listens and wait_event_type is distinct from 'Lock' as is_active,
         -- without a session for LISTEN, a busy worker may show only the statements of its job
         works or listens or not bool_or(listens) over ()
           and (is_unclear or not names_queue and bool_or(works) over (partition by usesysid, application_name)) as may_hold
  from sessions
) s

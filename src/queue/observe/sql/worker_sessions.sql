-- $1 the profile's pattern for a worker's statement, or null. $2 names of the table and its schema, $3 channels, $4 limit of pids.
-- A statement is compared as escaped bytes, because its encoding may be another one.
select count(*) filter (where works or listens) as workers,
       count(*) filter (where listens) as listeners,
       count(*) filter (where is_unclear) as unclear,
       max(query_start) filter (where works and not listens and wait_event_type is distinct from 'Lock') as last_active,
       case when count(*) <= $4 then coalesce(array_agg(pid), '{}') end as pids,
       case when count(*) <= $4 then array_agg(pid) filter (where works or listens or is_unclear) end as candidates
from (
  select pid, query_start, wait_event_type,
         query ~ '^\s*(<insufficient privilege>|begin|commit|end|rollback|discard all|deallocate \S+)?\s*;?\s*$' as is_unclear,
         query ~ '^(\s|--[^\n]*\n)*listen'
           and exists (select from unnest($3::text[]) c where strpos(query, lower(c)) > 0) as listens,
         application_name like '%/work%' or not only_counts and coalesce(query ~* $1::text,
           exists (select from unnest($2::text[]) n where strpos(query, lower(n)) > 0)
           and query !~ '^\s*(with \w+ as \(\s*)?insert|add_job|enqueue|defer_job|\.send') as works
  from (select pid, query_start, wait_event_type, application_name, lower(encode({query}, 'escape')) as query
        from pg_stat_activity
        where datname = current_database() and pid <> pg_backend_pid() and usesysid is not null
          and coalesce(backend_type, 'client backend') = 'client backend'
          and application_name !~ '/(stats|fleet|listen|prune|operator|command)( |$)') a,
       -- a monitor's query may have the same conditions as a claim
       lateral (select query ~ '^(\s|--[^\n]*\n|/\*[^*]*\*/)*(select|with)\s' and query ~ '\m(count|min|max|avg|sum)\s*\('
                       and query !~ '\m(update|delete|insert)\M|advisory') c(only_counts)
) s

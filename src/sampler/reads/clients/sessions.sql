-- One row has the pids of all sessions. Each other row is a session that has started or run a statement after $1, or still runs one.
-- Of another database, it's only one that's new or mentions LISTEN or DISCARD ALL, and none without $10.
-- pgwake's own listeners are left out, because they report their reconnects. Of its workers, only the tables are read.
-- $2 has a sign for each kind of queue. $3 says whether it's a pattern, or else a name in the statement. $4 says whether claims are guessed
-- by that name. $5 has its table with the schema, and $6 without.
-- $7 LIKE patterns for the claims that profiles describe. $8 the columns of leases. $9 the limit.
-- A statement is compared as escaped bytes, because its encoding may be another one.
with all_signs as materialized (
  select * from unnest($2::text[], $3::bool[], $4::bool[], $5::text[], $6::text[]) s(sign, is_pattern, is_guess, relation, table_name)
), everybody as materialized (
  select a.*, is_here, is_here and application_name ~ '/work( |$)' as is_own_worker,
         is_here and application_name !~ '/(listen|stats|fleet|work|prune|operator|command)( |$)' as may_work
  from pg_stat_activity a, lateral (select coalesce(datname = current_database(), false)) d(is_here)
  where usesysid is not null and coalesce(backend_type, 'client backend') = 'client backend' and pid <> pg_backend_pid()
    and application_name !~ '/(listen|stats|fleet)$' and (is_here or $10 and backend_start is not null)
), changed as materialized (
  select e.*, head, words, coalesce(encode(substring(head for 400), 'escape') ~* 'listen|discard\s+all', false) as mentions,
         may_work and (words ~ '^(\s|/\*[^*]*\*/)*(begin|commit|end|rollback|discard|deallocate)\M[^;]*;?\s*$'
                       or words like '%reset all;') as may_hide_claim
  from everybody e, lateral (select {head}) h(head), lateral (select coalesce(lower(encode(head, 'escape')), '')) w(words)
  where case when backend_start is null then is_own_worker
             else $1 is null or greatest(state_change, backend_start) > $1 or state is distinct from 'idle' end
), writers as materialized (
  -- A COMMIT or a pool's reset may hide a claim on any table that the role may change.
  select usesysid, array(select sign from all_signs where has_any_column_privilege(usesysid, to_regclass(relation), 'update')) as signs
  from (select distinct usesysid from changed where may_hide_claim) roles
), judged as (
  select c.*,
         array(select sign from all_signs
               where may_work and (strpos(words, table_name) > 0 or not is_pattern and strpos(words, sign) > 0)) as named,
         array(select sign from all_signs where may_work and is_pattern and words ~* sign) as matched
  from changed c
  where is_here or mentions or backend_start > $1
  order by backend_start limit $9
), sessions as (
  select pid, backend_start, coalesce(host(client_addr), 'the local socket') as address, {user} as role_name, application_name, is_here,
         case when mentions then substring(head for 400) end as about_listening,
         case when is_own_worker then substring(head for 420) end as of_own_worker,
         case when may_work and words like any ($7) then head end as like_a_claim,
         pg_postmaster_start_time() as server_started, query_start,
         case when state = 'idle' then state_change else statement_timestamp() end as last_used,
         coalesce(wait_event_type = 'Lock', false) as waits_for_lock,
         coalesce(wait_event in ('transactionid', 'tuple'), false) as waits_for_row,
         may_hide_claim or may_work and words ~ '^\s*;?\s*$' as is_unclear,
         words ~ 'skip\s+locked' as skips_locked,
         named, signs,
         -- A monitor's query may have the same conditions as a claim. A producer may notify a channel that has the table's name.
         array(select sign from all_signs
               where case when sign <> all (case when is_pattern then matched else named end) then false
                          when words ~ '^(\s|--[^\n]*\n|/\*[^*]*\*/)*(select|with)\s' and words ~ '\m(count|min|max|avg|sum)\s*\('
                               and words !~ '\m(update|delete|insert)\M|advisory' then false
                          when is_pattern then true
                          when words ~ '^\s*(with \w+ as \(\s*)?insert|add_job|enqueue|defer_job|\.send' then false
                          else words !~ '\m(insert\s+into|notify|pg_notify)\M'
                               or words ~ '(?<!\mdo\s)\m(update|delete)\M|advisory' end) as uses,
         -- A sign is sure if the statement has the whole name, and it picks rows, or gives or checks a lease.
         array(select sign from all_signs
               where case when sign <> all (signs) then false
                          when is_pattern then true
                          when sign !~ '\W' and sign <> all (regexp_split_to_array(words, '\W+')) then false
                          else words ~ 'skip\s+locked|for update|advisory_lock|get_job|claim\w*\(|\mlimit\M'
                               or exists (select from regexp_matches(words, '(\w+)"?(?:::\w+)?\s*=(?!\s*null\M)', 'g') m(names)
                                          where names[1] = any ($8)) end) as sure_signs,
         coalesce((select w.signs from writers w where may_hide_claim and w.usesysid = j.usesysid), '{}') as possible_signs
  from judged j, lateral (
    select array(select sign from all_signs
                 -- A pattern that fits any statement doesn't tell a claim.
                 where case when is_pattern then sign = any (matched) and 'commit' !~* sign
                            else is_guess and sign = any (named) and strpos(words, sign) > 0
                                 and words ~ 'skip\s+locked|for update|advisory_lock|^\s*(begin\s*;\s*)?update\s|get_job|claim\w*\('
                                 and words !~ '^\s*insert' end)
    offset 0) s(signs)
)
select * from (
  select statement_timestamp() as read_at, array(select pid from everybody where backend_start is not null) as pids,
         array(select pid from everybody where backend_start is null and may_work) as hidden_pids
) whole full join sessions on false

-- The sessions in $1, and those that have started, mentioned LISTEN or DISCARD ALL, or perhaps claimed after $2. pgwake's own listeners and
-- workers are left out, because they report their reconnects.
-- $3 the signs of claims. $4 says for each whether it's a pattern, or else a name in the statement. $5 the limit.
-- $6 has the table of each sign. A COMMIT or a pool's reset may hide a claim on any table that the role may change.
-- $7 says for each name whether claims are guessed by it. $8 LIKE patterns for the claims that profiles describe.
-- $9 the columns of leases. A sign is sure if the statement has the whole name, and it picks rows, or gives or checks a lease.
-- $10 the applications of the followed sessions. Their other sessions count while they're in use. Of a drain, only its tables are read.
select pid, backend_start, coalesce(host(client_addr), 'the local socket'), {user}, application_name,
       coalesce(datname = current_database(), false), case when mentions then substring(head for 400) end,
       pg_postmaster_start_time(), signs, possible_signs, query_start, like_a_claim,
       array(select sign from unnest($3::text[], $4::bool[]) s(sign, is_pattern)
             where case when sign <> all (signs) then false
                        when is_pattern then true
                        when sign !~ '\W' and sign <> all (regexp_split_to_array(words, '\W+')) then false
                        else words ~ 'skip\s+locked|for update|advisory_lock|get_job|claim\w*\(|\mlimit\M'
                             or exists (select from regexp_matches(words, '(\w+)"?(?:::\w+)?\s*=(?!\s*null\M)', 'g') m(names)
                                        where names[1] = any ($9)) end) as sure_signs,
       case when state = 'idle' then state_change else statement_timestamp() end as last_used,
       case when is_drain then substring(head for 420) end as of_drain
from (
  select a.*, head, words, is_sibling, datname = current_database() and application_name like '%/work drain:%' as is_drain,
         coalesce(encode(substring(head for 400), 'escape') ~* 'listen|discard\s+all', false) as mentions,
         case when may_claim and words like any ($8) then head end as like_a_claim,
         array(select sign from unnest($3::text[], $4::bool[], $7::bool[]) s(sign, is_pattern, is_guess)
               where may_claim
                 -- A pattern that fits any statement doesn't tell a claim.
                 and case when is_pattern then words ~* sign and 'commit' !~* sign
                          else is_guess and strpos(words, sign) > 0
                               and words ~ 'skip\s+locked|for update|advisory_lock|^\s*(begin\s*;\s*)?update\s|get_job|claim\w*\('
                               and words !~ '^\s*insert' end) as signs,
         case when may_claim and (words ~ '^(\s|/\*[^*]*\*/)*(begin|commit|end|rollback|discard|deallocate)\M[^;]*;?\s*$'
                                  or words like '%reset all;')
              then array(select sign from unnest($3::text[], $6::text[]) s(sign, relation)
                         where has_any_column_privilege(usesysid, to_regclass(relation), 'update'))
              else '{}' end as possible_signs
  from pg_stat_activity a, lateral (select {head}) h(head), lateral (select lower(encode(head, 'escape'))) w(words),
       lateral (select datname = current_database() and application_name !~ '/(work|prune|operator|command)( |$)') c(may_claim),
       lateral (select may_claim and application_name = any ($10)) b(is_sibling)
  where backend_type = 'client backend' and pid <> pg_backend_pid()
    and backend_start is not null and application_name !~ '/(listen|stats|fleet)$'
    and ($2 is null or greatest(state_change, backend_start) > $2 or pid = any ($1) or is_sibling and state <> 'idle')
  offset 0
) a
where mentions or like_a_claim is not null or signs <> '{}' or possible_signs <> '{}' or pid = any ($1) or backend_start > $2
  or is_sibling or is_drain
order by backend_start limit $5

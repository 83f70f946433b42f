-- The statements that listen, notify or claim. Of a client that listens, also those that change rows or may hide a claim.
select distinct query, client, has_name from (
  select *, bool_or(words ~ 'listen') over (partition by client) as listens
  from (select {query} as query, lower(encode({query}, 'escape')) as words, application_name <> '' as has_name,
               concat_ws(' ', client_addr, usesysid, application_name) as client
        from pg_stat_activity
        where datname = current_database() and pid <> pg_backend_pid()
          and application_name !~ '/(stats|fleet|listen|work|prune|operator|command)( |$)') a
) a
where words ~ 'listen|notify|skip\s+locked' or listens and words ~ '\mupdate\M|^\s*(begin|start|commit|end|rollback)\M'
limit 500

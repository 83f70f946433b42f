select distinct {query} from pg_stat_activity
where datname = current_database() and pid <> pg_backend_pid()
  and application_name !~ '/(stats|fleet|listen|work|prune|operator|command)( |$)'
  and lower(encode({query}, 'escape')) ~ 'listen|notify|skip\s+locked'
limit 200

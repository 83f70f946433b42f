-- $1 says whether to search the texts. Otherwise only the statements in $2 are read. $3 LIKE patterns for claims.
select queryid, sum(calls)::int8, sum(rows)::int8, {text}, coalesce(min(query) ~* 'skip\s+locked', false) as skips_locked
from {function}($1)
where dbid = (select oid from pg_database where datname = current_database()) and queryid is not null
  and (queryid = any ($2) or query ~* 'skip\s+locked' or lower(query) like any ($3))
group by queryid order by 2 desc limit 200

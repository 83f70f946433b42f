-- A connection limit of -2 marks a database that's half dropped.
select datname::text as name, datistemplate as is_template, datallowconn as allows_connections,
       has_database_privilege(oid, 'connect') as may_connect
from pg_database
where datconnlimit <> -2
order by 1 limit 50000

-- Rows of the kind `pool` name a role that has a connection to a database.
with clients as materialized (select usename, datname from pg_stat_activity where {is_client}
), counts(kind, role, database, used, most) as (
  select 'server', session_user::name, current_database(), count(*), {server_limit} from clients
  union all
  select 'role', rolname, null, count(c.usename), rolconnlimit
  from pg_roles left join clients c on c.usename = rolname
  where rolconnlimit >= 0 and rolcanlogin and not rolsuper group by rolname, rolconnlimit
  union all
  select 'database', null, d.datname, count(c.datname), d.datconnlimit
  from pg_database d left join clients c on c.datname = d.datname
  where d.datconnlimit >= 0 group by d.datname, d.datconnlimit
  union all
  select 'pool', usename, datname, count(*), 0 from clients group by usename, datname
)
select kind, {role} as role, {database} as database, used, most::int8,
       (date_part('epoch', pg_postmaster_start_time()) * 1e6)::int8::text as server
from counts limit 50000

-- $1 are the queues' tables. A role concerns a queue if it may change the table, or may call pgwake's
-- claim functions. Manual: "Connection Settings", "CREATE ROLE", "CREATE DATABASE".
with clients as materialized (
  select datid, usesysid, coalesce(nullif(application_name, ''), 'role ' || usename) as name
  from pg_stat_activity
  where {is_client}
), limits(kind, name, id, most) as (
  select 1, '', 0::oid, {server_limit}
  union all
  select 2, datname::text, oid, datconnlimit from pg_database
  where datname = current_database() and datconnlimit >= 0
  union all
  select 3, rolname::text, oid, rolconnlimit from pg_roles
  where rolconnlimit >= 0 and rolcanlogin and not rolsuper
)
select l.kind, {name}, coalesce(u.used, 0), l.most::int8, {user}, u.sessions,
       array(select l.kind < 3 or coalesce((
               select has_any_column_privilege(l.id, c.oid, 'update')
                      or has_table_privilege(l.id, c.oid, 'delete')
                      or n.nspname = 'pgwake' and exists (
                        select from pg_proc p
                        where p.proname >= 'claim' and p.proname < 'clain' and p.pronamespace = n.oid
                          and has_function_privilege(l.id, p.oid, 'execute'))
               from pg_class c join pg_namespace n on n.oid = c.relnamespace
               where c.oid = to_regclass(r.name)), false)
             from unnest($1::text[]) with ordinality r(name, place) order by r.place)
from limits l left join lateral (
  select c.name, count(*) as sessions, (sum(count(*)) over ())::int8 as used from clients c
  where l.kind = 1 or l.id = case l.kind when 2 then c.datid else c.usesysid end
  group by c.name order by count(*) desc, c.name limit 1) u on true
where coalesce(u.used, 0) >= l.most
order by l.kind, u.used desc nulls last limit 100

//! Finds the limits on connections that are reached: the server's, the database's, and those of roles.

use tokio_postgres::types::Type;

use crate::model::{ConnectionLimit, LimitOf};
use crate::postgres::{Error, Fields, Session, raw_text};

/// Whether a row of pg_stat_activity is a client. The type of another role's backend may be hidden, so those with
/// a role and a database count.
pub(in crate::sampler) const IS_CLIENT: &str = "backend_type = 'client backend' \
    or backend_type is null and usesysid is not null and datid is not null";

/// The connections that ordinary roles may have on the server.
pub(in crate::sampler) const SERVER_LIMIT: &str = "\
current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int
  - coalesce(nullif(current_setting('reserved_connections', true), '')::int, 0)";

/// $1 are the queues' tables. A role concerns a queue if it may change the table, or may call pgwake's
/// claim functions. Manual: "Connection Settings", "CREATE ROLE", "CREATE DATABASE".
const SQL: &str = "\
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
order by l.kind, u.used desc nulls last limit 100";

/// Returns the limits that are reached, for each of the relations.
pub(super) async fn read(
    session: &Session,
    relations: &[String],
) -> Result<Vec<Vec<ConnectionLimit>>, Error> {
    let sql = SQL
        .replace("{is_client}", IS_CLIENT)
        .replace("{server_limit}", SERVER_LIMIT)
        .replace("{name}", &raw_text("l.name", 512))
        .replace("{user}", &raw_text("u.name", 512));
    let mut reached = vec![Vec::new(); relations.len()];
    for row in session.query(&sql, &[(&relations, Type::TEXT_ARRAY)]).await? {
        let name = row.clean_text(1)?.unwrap_or_default();
        let number = |at| Ok::<_, Error>(row.field::<Option<i64>>(at)?.unwrap_or(0).max(0).unsigned_abs());
        let limit = ConnectionLimit {
            of: match row.field::<i32>(0)? {
                1 => LimitOf::Server,
                2 => LimitOf::Database(name),
                _ => LimitOf::Role(name),
            },
            used: number(2)?,
            limit: number(3)?,
            most: row.clean_text(4)?.zip(Some(number(5)?)),
        };
        let concerned = reached.iter_mut().zip(row.field::<Vec<bool>>(6)?).filter(|(_, is)| *is);
        concerned.for_each(|(of_queue, _)| of_queue.push(limit.clone()));
    }
    Ok(reached)
}

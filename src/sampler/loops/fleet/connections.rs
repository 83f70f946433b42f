//! Counts a server's connections against the limits of the server, its roles and its databases.

use std::collections::{HashMap, HashSet};

use crate::postgres::{Error, Fields, Session, raw_text};
use crate::sampler::reads::clients::{IS_CLIENT, SERVER_LIMIT};

/// Rows of the kind `pool` name a role that has a connection to a database.
const SQL: &str = "\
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
from counts limit 50000";

/// A role and a database. A pooler keeps connections for each such pair.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Pool {
    pub role: String,
    pub database: String,
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Usage {
    pub used: i64,
    pub limit: i64,
}

#[derive(Debug, Default)]
pub(super) struct Connections {
    /// Tells the servers behind one pooler apart.
    pub server: String,
    /// The session that counted, by the server's names. A pooler may have other names.
    pub own: Pool,
    pub of_server: Usage,
    pub of_roles: HashMap<String, Usage>,
    pub of_databases: HashMap<String, Usage>,
    /// The pools that have a connection.
    pub open: HashSet<Pool>,
}

pub(super) async fn count(session: &Session) -> Result<Connections, Error> {
    let sql = SQL
        .replace("{is_client}", IS_CLIENT)
        .replace("{server_limit}", SERVER_LIMIT)
        .replace("{role}", &raw_text("role::text", 512))
        .replace("{database}", &raw_text("database::text", 512));
    let mut found = Connections::default();
    for row in session.query(&sql, &[]).await? {
        let at = |name: &str| row.columns().iter().take_while(|it| it.name() != name).count();
        let role = row.clean_text(at("role"))?.unwrap_or_default();
        let database = row.clean_text(at("database"))?.unwrap_or_default();
        let usage = Usage { used: row.field(at("used"))?, limit: row.field(at("most"))? };
        match row.field::<String>(at("kind"))?.as_str() {
            "server" => {
                found.server = row.field(at("server"))?;
                found.own = Pool { role, database };
                found.of_server = usage;
            }
            "role" => {
                found.of_roles.insert(role, usage);
            }
            "database" => {
                found.of_databases.insert(database, usage);
            }
            _ => {
                found.open.insert(Pool { role, database });
            }
        }
    }
    Ok(found)
}

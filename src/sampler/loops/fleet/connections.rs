//! Counts a server's connections against the limits of the server, its roles and its databases.

use std::collections::{HashMap, HashSet};

use crate::postgres::{Error, Fields, Session, fill, raw_text};
use crate::sampler::reads::clients::{IS_CLIENT, SERVER_LIMIT};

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
    let sql = fill!(
        "connections.sql",
        is_client = IS_CLIENT,
        server_limit = SERVER_LIMIT,
        role = raw_text("role::text", 512),
        database = raw_text("database::text", 512)
    );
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

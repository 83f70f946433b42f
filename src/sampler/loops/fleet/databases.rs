//! Reads the list of a server's databases.

use std::collections::BTreeMap;

use super::rounds::Reader;
use super::setup::Patterns;
use crate::model::{Outage, OutageKind};
use crate::postgres::{Session, column};
use crate::queue::QueueError;
use crate::text::{clean, quote_ident};

/// Hosted servers let nobody into their own databases.
const OF_PROVIDERS: [&str; 8] = [
    "_aiven",
    "_dodb",
    "alloydbadmin",
    "alloydbmetadata",
    "azure_maintenance",
    "azure_sys",
    "cloudsqladmin",
    "rdsadmin",
];

pub(super) type Databases = BTreeMap<String, Access>;

#[derive(Clone, Copy)]
pub(super) struct Access {
    pub is_template: bool,
    allows_connections: bool,
    may_connect: bool,
}

impl Access {
    pub(super) fn is_closed(self) -> bool {
        !self.allows_connections || !self.may_connect
    }

    /// Why a closed database can't be read.
    pub(super) fn outage(self, database: &str) -> Outage {
        let database = clean(&quote_ident(database));
        let (reason, detail) = if self.allows_connections {
            ("closed to this role", format!("this role has lost CONNECT on the database {database}"))
        } else {
            ("allows no connections", format!("ALLOW_CONNECTIONS is off for the database {database}"))
        };
        Outage { kind: OutageKind::Closed, reason: reason.to_owned(), detail, retry_in: None }
    }
}

pub(super) struct List<'a> {
    pub patterns: &'a Patterns,
}

impl Reader for List<'_> {
    type Found = Databases;

    fn effort(&self) -> u32 {
        1
    }

    async fn read(&mut self, session: &Session) -> Result<Databases, QueueError> {
        let mut databases = Databases::new();
        for row in session.query(include_str!("databases.sql"), &[]).await? {
            let name: String = column(&row, "name")?;
            if OF_PROVIDERS.contains(&name.as_str()) || !self.patterns.matches(&name) {
                continue;
            }
            // Null for a database that was dropped while the statement ran.
            let Some(may_connect) = column(&row, "may_connect")? else { continue };
            let is_template = column(&row, "is_template")?;
            let allows_connections = column(&row, "allows_connections")?;
            databases.insert(name, Access { is_template, allows_connections, may_connect });
        }
        Ok(databases)
    }
}

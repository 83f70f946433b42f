//! A short value that changes whenever a table comes, goes or changes. It spares the search for queues.

use chrono::{DateTime, Utc};

use crate::postgres::{Error, Fields, Session};

/// A table that doubles in size may need an index by now.
const STAMP: &str = "\
select pg_postmaster_start_time(), (select oid::int8 from pg_database where datname = current_database()),
 pg_is_in_recovery(), coalesce(sum(hashtext(concat(oid, relname, relnamespace::regnamespace, relnatts, relowner, relacl,
 floor(ln(greatest(reltuples, 1000)) / ln(2))))), 0)::int8
from pg_class where oid >= 16384 and relpersistence <> 't'";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct CatalogStamp {
    pub server_started: DateTime<Utc>,
    database: i64,
    is_standby: bool,
    tables: i64,
}

impl CatalogStamp {
    pub(crate) async fn read(session: &Session) -> Result<Self, Error> {
        let row = session.query_catalog_one(STAMP, &[]).await?;
        let (server_started, database) = (row.field(0)?, row.field(1)?);
        Ok(Self { server_started, database, is_standby: row.field(2)?, tables: row.field(3)? })
    }

    /// Whether it's the same database, on a server that has kept running in the same role.
    pub(crate) fn is_same_place(&self, other: &Self) -> bool {
        *self == Self { tables: self.tables, ..*other }
    }
}

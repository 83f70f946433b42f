//! A short value that changes with anything in the catalog that decides how queues are read. It spares the search for queues.

use chrono::{DateTime, Utc};

use crate::postgres::{Error, Fields, Session};

/// A table that doubles in size may need an index by now. Each change of a row of the catalog gives it another `xmin`.
const STAMP: &str = "\
select pg_postmaster_start_time(), (select oid::int8 from pg_database where datname = current_database()), pg_is_in_recovery(),
 hashtextextended(concat_ws(' ',
  (select sum(hashtext(concat(oid, relname, relnamespace, relowner, relacl, relrowsecurity,
                              floor(ln(greatest(reltuples, 1000)) / ln(2)),
     case when relkind = 'i' then (select indisvalid::text from pg_index where indexrelid = c.oid)
          when relkind in ('r', 'p', 'v', 'f') and not relispartition
          then (select sum(xmin::text::int8)::text from pg_attribute where attrelid = c.oid and attnum > 0) end)))
   from pg_class c where oid >= 16384 and relpersistence <> 't'),
  (select sum(xmin::text::int8) from pg_namespace where oid >= 2200 and nspname !~ '^pg_'),
  (select sum(xmin::text::int8) from pg_proc where oid >= 16384),
  (select sum(xmin::text::int8) from pg_enum where oid >= 16384),
  (select sum(xmin::text::int8) from pg_rewrite where oid >= 16384),
  (select sum(xmin::text::int8) from pg_trigger where oid >= 16384),
  (select sum(hashtext(concat(roleid, ' ', member))) from pg_auth_members where pg_has_role(member, 'member')),
  current_setting('is_superuser')), 0)";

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

//! Reads how large a queue's tables are, and where its key says that jobs move.

use tokio_postgres::types::Type;

use crate::postgres::{Error, Param, Session, count_column};
use crate::queue::observe::sql::EXTENT;
use crate::queue::plans::{AS_MONITOR, Affordable, flaw, relations, sizes};
use crate::queue::statement::parameters::LIMIT;
use crate::queue::{Queue, Scan};

/// Rows at each end of the key whose pages are read.
const KEY_ROWS: i64 = 40;

/// How large a scan's table is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Extent {
    /// Pages of the largest partition. A range of pages means that range in every partition.
    pub pages: u64,
    /// Pages of all partitions together.
    pub all_pages: u64,
    /// By the server's statistics. 0 if it has none.
    pub live_rows: u64,
    pub dead_rows: u64,
    /// Changes when the table is rewritten or truncated.
    pub files: i64,
    /// The server's counts of deleted rows, and of those that were deleted or updated. A standby has none.
    pub deleted: Option<i64>,
    pub changed: Option<i64>,
}

impl Queue {
    pub(crate) async fn extent(&self, session: &Session, scan: &Scan) -> Result<Extent, Error> {
        self.extent_of(session, &scan.tables).await
    }

    pub(in crate::queue::observe) async fn extent_of(
        &self,
        session: &Session,
        tables: &[String],
    ) -> Result<Extent, Error> {
        let params: [Param<'_>; 2] = [(&self.profile().schema, Type::TEXT), (&tables, Type::TEXT_ARRAY)];
        let row = session.query_one(EXTENT, &params).await?;
        if row.try_get::<_, Option<bool>>("has_pages")? != Some(true) {
            return Err(Error::NotApplicable("the table isn't stored in pages of this server".to_owned()));
        }
        let has_counters: bool = row.try_get("has_counters")?;
        let deleted: i64 = row.try_get("deleted")?;
        let updated: i64 = row.try_get("updated")?;
        Ok(Extent {
            pages: count_column(&row, "pages")?,
            all_pages: count_column(&row, "all_pages")?,
            live_rows: count_column(&row, "live_rows")?,
            dead_rows: count_column(&row, "dead_rows")?,
            files: row.try_get::<_, Option<i64>>("files")?.unwrap_or(0),
            deleted: has_counters.then_some(deleted),
            changed: has_counters.then_some(deleted + updated),
        })
    }

    /// Whether the key's index can show where new jobs are.
    pub(crate) async fn has_ordered_key(&self, session: &Session) -> Result<bool, Error> {
        let Some(sql) = self.builder().pages_by_key() else { return Ok(false) };
        let plan = sql.plan(session, AS_MONITOR, &[LIMIT.with(KEY_ROWS.to_string().as_str())]).await?;
        let plan = &plan[0]["Plan"];
        let most = Affordable::every_second(&self.inner.library);
        Ok(flaw(plan, &sizes(session, &relations(plan)).await?, most).is_none())
    }

    /// The pages of the job table where jobs come and go, by the order of the key.
    pub(crate) async fn pages_by_key(&self, session: &Session) -> Result<Vec<u64>, Error> {
        let Some(sql) = self.builder().pages_by_key() else { return Ok(Vec::new()) };
        let rows = sql.rows(session, &[LIMIT.is(&KEY_ROWS)]).await?;
        rows.iter().map(|row| count_column(row, "page")).collect()
    }
}

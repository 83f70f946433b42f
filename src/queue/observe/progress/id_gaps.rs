//! Reads where ids are missing among the newest rows.

use crate::postgres::{Error, Session, column};
use crate::queue::Queue;
use crate::queue::statement::parameters::{LIMIT, MOST_RESULTS};

/// Five minutes of a queue with over 60 jobs a second. Only the primary key's index is read.
const ROWS: i64 = 20_000;
const GAPS: i64 = 100;

#[derive(Clone, Debug)]
pub(crate) struct IdGaps {
    pub newest: i64,
    /// The highest first. The last one may only be the end of what was read.
    pub gaps: Vec<IdGap>,
}

/// This many ids are missing below a row.
#[derive(Clone, Copy, Debug)]
pub(crate) struct IdGap {
    pub below: i64,
    pub missing: i64,
}

impl Queue {
    /// `None` if the table is empty, its ids aren't numbers, or a row that's still there may have succeeded unseen.
    pub(crate) async fn id_gaps(&self, session: &Session) -> Result<Option<IdGaps>, Error> {
        let Some(sql) = &self.inner.sql.activity.id_gaps else { return Ok(None) };
        let rows = self.query(session, sql, &[LIMIT.is(&ROWS), MOST_RESULTS.is(&GAPS)]).await?;
        let Some(first) = rows.first() else { return Ok(None) };
        let mut gaps = Vec::new();
        for row in &rows {
            let missing: Option<i64> = column(row, "missing")?;
            gaps.push(IdGap { below: column(row, "id")?, missing: missing.unwrap_or(0) });
        }
        Ok(Some(IdGaps { newest: column(first, "newest")?, gaps }))
    }
}

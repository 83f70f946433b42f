//! A job's whole row, for tables whose jobs have more to them than a payload.

use serde::Deserialize;

use crate::postgres::{Error, Session, column};
use crate::queue::Queue;
use crate::queue::statement::parameters::WANTED_ID;
use crate::queue::statement::required;

#[derive(Clone, Debug, Default, PartialEq)]
pub struct ClaimedRow {
    /// As JSON, after the claim. `None` if it's too large, and has to be fetched.
    pub(crate) json: Option<String>,
    pub(crate) before: Option<RowExcerpt>,
}

/// The beginning of each value, in the order of the columns.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
pub(crate) struct RowExcerpt(pub Vec<Cell>);

#[derive(Clone, Debug, PartialEq, Deserialize)]
pub(crate) struct Cell {
    pub column: String,
    pub json: String,
}

impl RowExcerpt {
    pub(super) fn parse(hex: &str) -> Option<Self> {
        let mut bytes = Vec::new();
        for at in (0..hex.len()).step_by(2) {
            bytes.push(u8::from_str_radix(hex.get(at..at + 2)?, 16).ok()?);
        }
        serde_json::from_str(&String::from_utf8_lossy(&bytes)).ok()
    }
}

impl Queue {
    pub(crate) fn sends_rows(&self) -> bool {
        self.inner.types.sent_rows.claimed
    }

    /// Fetches the row of a claimed job as JSON. `None` if the caller has lost the lease.
    pub(crate) async fn whole_row(
        &self,
        session: &Session,
        id: &str,
        token: &str,
    ) -> Result<Option<String>, Error> {
        let bytes = Self::fetch_chunks(session, required(&self.inner.sql.whole_row)?, id, token).await?;
        Ok(bytes.map(|bytes| String::from_utf8_lossy(&bytes).into_owned()))
    }

    /// `None` if the row is gone.
    pub(crate) async fn row_excerpt(
        &self,
        session: &Session,
        id: &str,
    ) -> Result<Option<RowExcerpt>, Error> {
        let row = required(&self.inner.sql.row_excerpt)?.row(session, &[WANTED_ID.is(&id)]).await?;
        Ok(column::<Option<&str>>(&row, "excerpt")?.and_then(RowExcerpt::parse))
    }
}

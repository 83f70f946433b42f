//! Reads the server's statistics of a table's rows.

use tokio_postgres::types::Type;

use crate::postgres::{Error, Session, column};
use crate::queue::Queue;

/// Sessions report these about once a second.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct RowChanges {
    /// The server counts nothing for a view or a foreign table.
    pub is_counted: bool,
    /// These two include what was rolled back.
    pub inserted: i64,
    pub deleted: i64,
    /// It follows only the commits.
    pub live: i64,
    /// How often `VACUUM` or `ANALYZE` has set `live` anew.
    pub recounts: i64,
    /// The transactions that were rolled back, in the whole database.
    pub aborted: i64,
    /// `None` before the first `VACUUM`, for a table with partitions, and if only one of its queues is watched.
    pub since_vacuum: Option<SinceVacuum>,
}

/// The server knows when this count began, so a single read gives a rate.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SinceVacuum {
    pub inserted: i64,
    pub seconds: f64,
}

impl Queue {
    pub(crate) async fn row_changes(&self, session: &Session) -> Result<RowChanges, Error> {
        let table = self.profile().relation();
        let row =
            session.query_one(include_str!("../sql/row_changes.sql"), &[(&table, Type::TEXT)]).await?;
        let since_vacuum = match column(&row, "vacuumed_ago_s")? {
            Some(seconds) if self.profile().only_queue.is_none() => {
                Some(SinceVacuum { inserted: column(&row, "inserted_since_vacuum")?, seconds })
            }
            _ => None,
        };
        Ok(RowChanges {
            is_counted: column(&row, "is_counted")?,
            inserted: column(&row, "inserted")?,
            deleted: column(&row, "deleted")?,
            live: column(&row, "live")?,
            recounts: column(&row, "recounts")?,
            aborted: column(&row, "aborted")?,
            since_vacuum,
        })
    }
}

//! Reads a single fact from beside the job table.

use crate::postgres::{Error, Fields, Session};
use crate::queue::profile::LookupSql;

pub(in crate::queue) async fn look_up(
    session: &Session,
    lookup: &LookupSql,
) -> Result<Option<String>, Error> {
    let sql = format!("select left(l.answer::text, 200) from ({}) l(answer) limit 1", lookup.select);
    session.doubt(&sql);
    match session.query(&sql, &[]).await?.first() {
        Some(row) => row.text(0),
        None => Ok(None),
    }
}

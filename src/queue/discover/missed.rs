//! Says which of the tables that have vanished are missed. Dropping a schema, or one of a library's many tables,
//! removes a queue on purpose.

use std::collections::HashSet;

use tokio_postgres::types::Type;

use crate::postgres::{Error, Fields, Session};
use crate::queue::Queue;
use crate::queue::profile::Profile;

/// The relations of the libraries' tables that were open `before`, and are gone although their schema is still there.
pub(super) async fn missed_tables(
    session: &Session,
    profiles: &[Profile],
    before: &[Queue],
    open: &[Queue],
) -> Result<HashSet<String>, Error> {
    let mut gone = Vec::new();
    for old in before.iter().map(Queue::profile) {
        // A newer release of the library may have another table.
        let is_successor = |new: &Queue| {
            let new = new.profile();
            let is_new = before.iter().all(|known| known.profile().relation() != new.relation());
            new.schema == old.schema
                && (new.table == old.table || is_new && new.library_name() == old.library_name())
        };
        let is_one_of_many =
            profiles.iter().any(|it| it.library_name() == old.library_name() && it.has_table_per_queue());
        if !old.is_of_application() && !is_one_of_many && !open.iter().any(is_successor) {
            gone.push(old);
        }
    }
    if gone.is_empty() {
        return Ok(HashSet::new());
    }
    let schemas = Vec::from_iter(gone.iter().map(|profile| profile.schema.as_str()));
    let sql = "select nspname::text from pg_namespace where nspname = any ($1::text[])";
    let mut missed = HashSet::new();
    for row in session.query_catalog(sql, &[(&schemas, Type::TEXT_ARRAY)]).await? {
        let schema: String = row.field(0)?;
        missed.extend(
            gone.iter().filter(|profile| profile.schema == schema).map(|profile| profile.relation()),
        );
    }
    Ok(missed)
}

//! Says which of the tables that have vanished are missed. Dropping a schema, or one of a library's many tables,
//! removes a queue on purpose.

use std::collections::HashSet;

use tokio_postgres::types::Type;

use crate::postgres::{Error, Fields, Session};
use crate::queue::Queue;
use crate::queue::profile::Profile;
use crate::text::qualified;

/// A table that's still there, and only doesn't fit its profile any more, has a warning of its own.
const ABSENT: &str = "\
select t.schema, t.name from unnest($1::text[], $2::text[]) t(schema, name) join pg_namespace n on n.nspname = t.schema
where not exists (select from pg_class c where c.relnamespace = n.oid and c.relname = t.name)";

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
    let tables = Vec::from_iter(gone.iter().map(|profile| profile.table.as_str()));
    let mut missed = HashSet::new();
    for row in
        session.query_catalog(ABSENT, &[(&schemas, Type::TEXT_ARRAY), (&tables, Type::TEXT_ARRAY)]).await?
    {
        missed.insert(qualified(row.field(0)?, row.field(1)?));
    }
    Ok(missed)
}

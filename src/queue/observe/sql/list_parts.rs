//! Filters and groups the rows of a list of jobs.

use crate::queue::sql::{NAME, Types};

/// Filter for a job list: $2 hash of the type, $5 cause, $6 substring of the type or error. Each may be null. With
/// `payload`, $7 is a regular expression that the payload must match. A cause only rules out jobs without an error. The
/// caller compares the others.
pub(super) fn matches_query(payload: bool) -> String {
    let payload = if payload { "\n   and b.payload::text ~ $7::text" } else { "" };
    format!(
        "($2::text is null or md5(b.kind) = $2::text)\n   and (coalesce($5::text, '') = '' or b.error is not null)\n   \
         and ($6::text is null or strpos(lower(concat_ws(' ', b.kind, b.error)), lower($6::text)) > 0){payload}"
    )
}

/// Counts jobs by type. `rows` selects kind, queue and edge, with $1 as limit; $2 limit of types. `more` adds columns.
pub(super) fn group_by_type(types: &Types, rows: &str, more: &str) -> String {
    format!(
        "select md5(s.kind), {}, count(*), max(s.edge), (sum(count(*)) over ())::int8, min(s.queue){more}\n\
         from ({rows}) s\ngroup by s.kind\norder by 3 desc, 2\nlimit $2",
        types.excerpt("s.kind", NAME),
    )
}

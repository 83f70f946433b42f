//! Filters the rows of a list of jobs.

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

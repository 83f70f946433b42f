//! Finds the table in which a queue's pauses are kept.

use tokio_postgres::types::Type;

use crate::postgres::{Param, Session, Used};
use crate::queue::profile::{PausesSql, Profile};
use crate::text::quote_literal;

/// The statements that list, pause and resume. `None` if the queue has no trusted pause table that this role may read.
pub(super) async fn find_pauses(session: &Session, profile: &Profile) -> Option<PausesSql> {
    let queue = quote_literal(&profile.table);
    let sql = match profile.library() {
        Some(library) => library.pauses.clone()?,
        None if profile.schema != "pgwake" => return None,
        None => PausesSql {
            table: "pgwake.pauses".to_owned(),
            list: format!(
                "select job_type, paused_at, paused_by from pgwake.pauses where queue = {queue} and isfinite(paused_at)"
            ),
            pause: format!(
                "insert into pgwake.pauses (queue, job_type, paused_by) values ({queue}, $1, $2) on conflict do nothing returning 1"
            ),
            // An empty type resumes the whole queue.
            resume: format!(
                "delete from pgwake.pauses where queue = {queue} and $1 in ('', job_type) returning 1"
            ),
            ..PausesSql::default()
        },
    };
    let fits = sql.only_if.as_deref().unwrap_or("true");
    let there = format!("select (has_table_privilege(to_regclass($1), 'select') and ({fits})) is true");
    let params: [Param<'_>; 1] = [(&sql.table, Type::TEXT)];
    let (may_read, trusted) =
        tokio::join!(session.query_one(&there, &params), session.ensure_trusted(Used::Read(&sql.table)));
    (may_read.ok()?.get(0) && trusted.is_ok()).then_some(sql)
}

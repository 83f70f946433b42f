//! Finds workers that don't report to pgwake: in their library's table of heartbeats, and among the server's sessions.

use tokio_postgres::Row;
use tokio_postgres::types::Type;

use super::activity::whole;
use crate::model::{LibraryWorker, WorkerSessions};
use crate::postgres::{Error, Fields, Param, Session, raw_text};
use crate::queue::Queue;
use crate::text::clean;

const MAX_WORKERS: i64 = 1_000;

/// $1 the profile's pattern for a worker's statement, or null. $2 names of the table and its schema, $3 channels.
/// A statement is compared as escaped bytes, because its encoding may be another one.
const SESSIONS: &str = r"
select count(*) filter (where works or listens), count(*) filter (where listens),
       count(*) filter (where query ~ '^\s*(<insufficient privilege>|begin|commit|end|rollback|discard all|deallocate \S+)?\s*;?\s*$')
from (
  select query,
         query ~ '^(\s|--[^\n]*\n)*listen'
           and exists (select from unnest($3::text[]) c where strpos(query, lower(c)) > 0) as listens,
         application_name like '%/work%' or coalesce(query ~* $1::text,
           exists (select from unnest($2::text[]) n where strpos(query, lower(n)) > 0)
           and query !~ '^\s*(with \w+ as \(\s*)?insert|add_job|enqueue|defer_job|\.send') as works
  from (select application_name, lower(encode({query}, 'escape')) as query
        from pg_stat_activity
        where datname = current_database() and pid <> pg_backend_pid() and usesysid is not null
          and coalesce(backend_type, 'client backend') = 'client backend'
          and application_name !~ '/(stats|fleet|listen|prune|operator|command)( |$)') a
) s";

impl Queue {
    /// `None` if the library has no table of heartbeats. Sorted by name.
    pub(crate) async fn library_workers(
        &self,
        session: &Session,
    ) -> Result<Option<Vec<LibraryWorker>>, Error> {
        let sql = &self.inner.sql.activity.workers;
        if sql.is_empty() {
            return Ok(None);
        }
        session.doubt(sql);
        let rows = session.query(sql, &[(&MAX_WORKERS, Type::INT8)]).await?;
        let mut workers = rows.iter().map(worker).collect::<Result<Vec<_>, _>>()?;
        // Of several rows with one name, the one that was seen last stays.
        workers.sort_by(|a, b| a.name.cmp(&b.name));
        workers.dedup_by(|later, first| later.name == first.name && later.role == first.role);
        Ok(Some(workers))
    }

    pub(crate) async fn worker_sessions(&self, session: &Session) -> Result<WorkerSessions, Error> {
        let profile = self.profile();
        let pattern = self.inner.library.sessions.as_ref().map(|sessions| sessions.worker.as_str());
        let mut names = vec![profile.table.clone()];
        if profile.library.is_some() && profile.schema != "public" {
            names.push(profile.schema.clone());
        }
        let channels: Vec<&str> = self.channels().collect();
        let params: [Param<'_>; 3] =
            [(&pattern, Type::TEXT), (&names, Type::TEXT_ARRAY), (&channels, Type::TEXT_ARRAY)];
        let row =
            session.query_one(&SESSIONS.replace("{query}", &raw_text("query", 2048)), &params).await?;
        Ok(WorkerSessions {
            workers: whole(&row, 0)?,
            listeners: whole(&row, 1)?,
            unclear: whole(&row, 2)?,
        })
    }
}

fn worker(row: &Row) -> Result<LibraryWorker, Error> {
    let queues: Option<Vec<Option<String>>> = row.field(6)?;
    Ok(LibraryWorker {
        name: row.clean_text(0)?.unwrap_or_default(),
        host: row.clean_text(1)?,
        pid: row.field(2)?,
        started_at: row.field(3)?,
        seen_at: row.field(4)?,
        dead_after_s: row.field::<Option<f64>>(5)?.filter(|s| s.is_finite()).unwrap_or(f64::MAX),
        queues: queues.map(|all| all.iter().flatten().map(|name| clean(name)).collect()),
        role: row.clean_text(7)?,
    })
}

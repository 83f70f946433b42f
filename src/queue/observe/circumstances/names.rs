//! Searches a library's tables for the named queue that `--queue` chooses.

use tokio::join;

use crate::model::Trouble;
use crate::postgres::{Error, Fields, Session, text_column};
use crate::queue::Queue;

#[derive(Debug)]
pub(crate) struct NameSearch {
    /// Whether a job in any state has the name.
    pub has_job: Result<bool, Trouble>,
    /// The library's own list of queues. If that's cut, the chosen one stays in it.
    pub listed: Vec<String>,
    /// The queues of the first jobs in each state, if no job has the name.
    pub of_jobs: Vec<String>,
}

impl Queue {
    /// The named queue that it's limited to, unless that has a table of its own.
    pub(crate) fn chosen_name(&self) -> Option<&str> {
        let is_constant = self.inner.library.job.queue.as_ref()?.starts_with('\'');
        self.profile().only_queue.as_deref().filter(|_| !is_constant)
    }

    /// The name that `--profile` takes for its library.
    pub(crate) fn profile_name(&self) -> &str {
        &self.inner.library.profile_name
    }

    pub(crate) async fn search_name(&self, session: &Session) -> Result<NameSearch, Error> {
        let builder = self.builder();
        let (list, any_job) = (builder.listed_queues(), builder.has_any_job());
        let (listed, has_job) = join!(read_names(session, list), session.query_one(&any_job, &[]));
        let has_job = has_job.and_then(|row| row.field(0)).map_err(|e| e.trouble());
        let of_jobs = read_names(session, (has_job != Ok(true)).then(|| builder.queues_of_jobs())).await?;
        Ok(NameSearch { has_job, listed: listed?, of_jobs })
    }
}

/// A read that fails shows no name.
async fn read_names(session: &Session, sql: Option<String>) -> Result<Vec<String>, Error> {
    let Some(sql) = sql else { return Ok(Vec::new()) };
    let rows = match session.query(&sql, &[]).await {
        Ok(rows) => rows,
        Err(e) if e.is_session_lost() => return Err(e),
        Err(_) => return Ok(Vec::new()),
    };
    let mut names = Vec::new();
    for row in &rows {
        names.extend(text_column(row, "name")?);
    }
    Ok(names)
}

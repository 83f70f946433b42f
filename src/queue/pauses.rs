//! Types and queues that a person has paused. pgwake's workers read them with each heartbeat, and claim none of those jobs.

use tokio_postgres::Row;
use tokio_postgres::types::Type;

use super::profile::{PausesSql, Profile};
use super::{Queue, used_params};
use crate::model::Pause;
use crate::postgres::{Error, Fields, Param, Session, Used};
use crate::text::{clean, quote_literal};

/// Ready jobs that aren't paused: their number, whether there are more, and seconds since the oldest became due.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Claimable {
    pub jobs: u64,
    pub more: bool,
    pub oldest: Option<f64>,
    /// Whether the search stopped at a limit before it could find the oldest job.
    pub is_cut: bool,
}

impl Claimable {
    pub(crate) fn oldest_if_known(self) -> Result<Option<f64>, Error> {
        if self.is_cut {
            return Err(Error::Value("too many jobs or types to look past the paused ones".to_owned()));
        }
        Ok(self.oldest)
    }
}

/// The statements that list, pause and resume. `None` if the queue has no trusted pause table that this role may read.
pub(super) async fn find_pauses(session: &Session, profile: &Profile) -> Option<PausesSql> {
    let queue = quote_literal(&profile.table);
    let sql = match &profile.library {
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
        },
    };
    let there = "select coalesce(has_table_privilege(to_regclass($1), 'select'), false)";
    let may_read = session.query_one(there, &[(&sql.table, Type::TEXT)]).await.ok()?;
    let is_trusted = session.ensure_trusted(Used::Read(&sql.table)).await.is_ok();
    (may_read.get(0) && is_trusted).then_some(sql)
}

impl Queue {
    pub fn pauses_table(&self) -> Option<&str> {
        self.inner.pauses.as_ref().map(|sql| sql.table.as_str())
    }

    /// Whether pauses apply to a library's named queues rather than to individual job types.
    pub fn pauses_named_queues(&self) -> bool {
        self.profile().library.is_some()
    }

    pub async fn pauses(&self, session: &Session) -> Result<Vec<Pause>, Error> {
        let is_queue = self.pauses_named_queues();
        let pause = |r: &Row| {
            Ok(Pause { job_type: clean(r.field(0)?), is_queue, since: r.field(1)?, by: clean(r.field(2)?) })
        };
        self.read_pauses(session).await?.iter().map(pause).collect()
    }

    /// The paused job types as stored, not cleaned. An empty string stands for the whole queue.
    pub async fn paused_types(&self, session: &Session) -> Result<Vec<String>, Error> {
        self.read_pauses(session).await?.iter().map(|r| r.field(0)).collect()
    }

    fn pauses_sql(&self) -> Result<&PausesSql, Error> {
        self.inner
            .pauses
            .as_ref()
            .ok_or_else(|| Error::NotApplicable("this queue can't be paused".to_owned()))
    }

    async fn read_pauses(&self, session: &Session) -> Result<Vec<Row>, Error> {
        let sql = format!("{} order by 1 limit 1000", self.pauses_sql()?.list);
        session.query(&sql, &[]).await
    }

    /// Pauses a type, or resumes it if `by` is `None`. An empty type means all types. Returns whether anything changed.
    pub async fn set_paused(
        &self,
        session: &Session,
        job_type: &str,
        by: Option<&str>,
    ) -> Result<bool, Error> {
        let sql = self.pauses_sql()?;
        let sql = if by.is_some() { &sql.pause } else { &sql.resume };
        let params: [Param<'_>; 2] = [(&job_type, Type::TEXT), (&by, Type::TEXT)];
        Ok(!session.query(sql, used_params(sql, &params)).await?.is_empty())
    }

    /// Counts the ready jobs that aren't paused, up to `cap`.
    pub async fn claimable(&self, session: &Session, cap: i64) -> Result<Claimable, Error> {
        let rows = session.query(&self.inner.sql.claimable, &[(&(cap + 1), Type::INT8)]).await?;
        let row = rows.first().ok_or_else(|| Error::NotApplicable("not counted here".to_owned()))?;
        let (jobs, oldest, more): (i64, Option<f64>, bool) = (row.field(0)?, row.field(1)?, row.field(2)?);
        // A library's jobs are read oldest first, so any job that isn't paused is the right one. Ours are read type by type.
        let is_cut = more && (oldest.is_none() || !self.pauses_named_queues());
        Ok(Claimable { jobs: jobs.min(cap).unsigned_abs(), more: more || jobs > cap, oldest, is_cut })
    }
}

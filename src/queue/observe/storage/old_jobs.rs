//! Estimates how much of a table is jobs that finished long ago, from a sample of its pages.

use crate::model::JobState;
use crate::postgres::{Error, Session, column};
use crate::queue::Queue;

/// About this many pages are read, however large the table is.
const SAMPLED_PAGES: f64 = 200.0;
/// Rows that one run of the suggested DELETE removes.
const DELETED_AT_ONCE: u32 = 100_000;

/// Estimates for a whole table.
pub(crate) struct OldJobs {
    pub rows: u64,
    pub old: u64,
}

impl Queue {
    /// Estimates the jobs that finished more than `days` ago. `None` if the table keeps none, or can't be sampled.
    pub(crate) async fn estimate_old_jobs(
        &self,
        session: &Session,
        days: u32,
    ) -> Result<Option<OldJobs>, Error> {
        let finished = [JobState::Done, JobState::Failed, JobState::Cancelled];
        let Some(is_old) = self.is_old(&finished, days) else { return Ok(None) };
        let relation = self.profile().relation();
        let Some(pages) = self.table_pages(session).await? else { return Ok(None) };
        let share = (SAMPLED_PAGES / pages.max(1.0)).min(1.0);
        let sql = format!(
            "select count(*) as sampled, count(*) filter (where {is_old}) as old\n\
             from {table} t tablesample system ({percent}) repeatable (1)",
            table = relation,
            percent = share * 100.0
        );
        let row = session.query_one(&sql, &[]).await?;
        let whole = |sampled: i64| (sampled as f64 / share).round() as u64;
        Ok(Some(OldJobs { rows: whole(column(&row, "sampled")?), old: whole(column(&row, "old")?) }))
    }

    /// A statement for a person to run, which deletes some of the jobs that have been done for more than `days`.
    pub(crate) fn delete_old_jobs_sql(&self, days: u32) -> Option<String> {
        let (relation, is_old) = (self.profile().relation(), self.is_old(&[JobState::Done], days)?);
        Some(format!(
            "delete from {relation} where (tableoid, ctid) in \
             (select t.tableoid, t.ctid from {relation} t where {is_old} limit {DELETED_AT_ONCE});"
        ))
    }

    /// The condition for jobs that reached one of `states` more than `days` ago. A job without a time for that counts
    /// from when it was last started or due.
    fn is_old(&self, states: &[JobState], days: u32) -> Option<String> {
        let library = &self.inner.library;
        // A profile of columns may use one status for several states.
        let is_distinct = |state: &&JobState| {
            self.plain_table().is_none_or(|table| {
                !["", table.word(JobState::Ready), table.word(JobState::Running)]
                    .contains(&table.word(**state))
            })
        };
        let sources = states.iter().filter(is_distinct).flat_map(|state| library.sources(*state));
        let conditions: Vec<String> =
            sources.filter(|source| source.from.is_none()).map(|s| format!("({})", s.condition)).collect();
        let job = &library.job;
        let times =
            job.finished_at.iter().chain(&job.started_at).chain([&job.run_at]).chain(&job.created_at);
        let times: Vec<String> = times.map(|time| library.to_timestamptz(time)).collect();
        (!conditions.is_empty()).then(|| {
            let (is_finished, times) = (conditions.join(" or "), times.join(", "));
            format!("({is_finished}) and coalesce({times}) < now() - interval '{days} days'")
        })
    }
}

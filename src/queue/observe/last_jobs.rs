//! Reads how the last jobs of each type ended.

use tokio_postgres::Row;
use tokio_postgres::types::Type;

use super::activity_plan::ActivityPlan;
use super::sql::LISTED_JOBS;
use crate::model::Attempts;
use crate::postgres::{Error, Fields, Session, column};
use crate::queue::Queue;

/// Times are seconds before the read.
#[derive(Clone, Debug, Default)]
pub(crate) struct EndedJobs {
    pub types: Vec<EndsOfType>,
    /// Whether the record of attempts would show successes, and whether those may have been deleted.
    pub keeps_successes: bool,
    pub may_delete: bool,
    /// Whether due times stand in for the ends. They give an order, but date no success.
    pub is_dated_by_due: bool,
    /// Whether it has every attempt of its time. The newest rows by key miss old jobs that ended just now.
    pub is_whole: bool,
    /// Whether nearly all ids between its rows are there.
    pub is_dense: bool,
    /// Its rows that were read, whether it has more, and the age of the oldest.
    pub rows: i64,
    pub is_cut: bool,
    pub reach_s: Option<f64>,
    /// Whether the jobs that failed for good were read, too.
    pub has_failed_jobs: bool,
    pub are_failures_cut: bool,
    pub failed_ids: Option<FailedIds>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct FailedIds {
    pub count: f64,
    pub first: f64,
    pub last: f64,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct EndsOfType {
    pub job_type: String,
    /// Of any attempt.
    pub last_failure_s: Option<f64>,
    pub ends: Vec<JobEnd>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct JobEnd {
    pub ago_s: Option<f64>,
    pub result: JobResult,
    /// Whether the job is in the record of attempts, and not only in the list of its state.
    pub is_logged: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum JobResult {
    Succeeded,
    /// One of its first attempts has failed.
    Retried,
    Failed,
}

impl Queue {
    /// Reads up to `limit` recorded attempts. `None` if the table shows no failures.
    pub(crate) async fn last_jobs(
        &self,
        session: &Session,
        plan: &ActivityPlan,
        limit: i64,
    ) -> Result<Option<EndedJobs>, Error> {
        let activity = &self.inner.sql.activity;
        let source = plan.history.as_ref().ok().and_then(Option::as_deref);
        let sql = source.map_or(&activity.last_failed_jobs, |source| &source.last_jobs);
        if sql.is_empty() {
            return Ok(None);
        }
        let rows =
            self.query(session, sql, &[(&limit, Type::INT8), (&Attempts::MAX_TYPES, Type::INT8)]).await?;
        let Some(first) = rows.first() else { return Ok(None) };
        let mut types = Vec::new();
        for row in &rows {
            types.extend(of_type(row)?);
        }
        let failures =
            types.iter().flat_map(|of| &of.ends).filter(|end| end.result != JobResult::Succeeded);
        let logged: i64 = column(first, "logged")?;
        Ok(Some(EndedJobs {
            keeps_successes: source.is_some_and(|it| {
                it.is_dated_by_due || it.has_successes && (!it.may_delete || activity.has_done_jobs)
            }),
            is_dated_by_due: source.is_some_and(|source| source.is_dated_by_due),
            may_delete: source.is_none_or(|source| source.may_delete),
            is_whole: source.is_some_and(|source| source.is_whole),
            is_dense: column::<Option<bool>>(first, "is_dense")? == Some(true),
            rows: logged,
            is_cut: logged >= limit,
            reach_s: column::<Option<f64>>(first, "reach")?.filter(|seconds| seconds.is_finite()),
            has_failed_jobs: activity.lists_failed_jobs,
            are_failures_cut: failures.count() >= LISTED_JOBS,
            failed_ids: failed_ids(first)?,
            types,
        }))
    }

    /// About how many of the `jobs` that were last marked as failed a person gave up.
    pub(crate) async fn newest_given_up(&self, session: &Session, jobs: i64) -> Result<i64, Error> {
        const MOST_READ: i64 = 100;
        let sql = &self.inner.sql.activity.newest_given_up;
        if sql.is_empty() {
            return Ok(0);
        }
        let rows = self.query(session, sql, &[(&jobs.min(MOST_READ), Type::INT8)]).await?;
        let Some(row) = rows.first() else { return Ok(0) };
        Ok(jobs * column::<i64>(row, "given_up")? / column::<i64>(row, "jobs")?.max(1))
    }
}

fn failed_ids(row: &Row) -> Result<Option<FailedIds>, Error> {
    let Some(first) = column::<Option<i64>>(row, "first_id")? else { return Ok(None) };
    let count = column::<i64>(row, "ids")? as f64;
    Ok(Some(FailedIds { count, first: first as f64, last: column::<i64>(row, "last_id")? as f64 }))
}

/// Spreads the jobs of each group evenly over its time.
fn of_type(row: &Row) -> Result<Option<EndsOfType>, Error> {
    let Some(results) = column::<Option<Vec<i32>>>(row, "results")? else { return Ok(None) };
    let are_logged: Vec<bool> = column(row, "are_logged")?;
    let jobs: Vec<i64> = column(row, "jobs")?;
    let newest: Vec<Option<f64>> = column(row, "newest")?;
    let oldest: Vec<Option<f64>> = column(row, "oldest")?;
    let mut ends = Vec::new();
    for (group, result) in results.into_iter().enumerate() {
        let result = match result {
            0 => JobResult::Succeeded,
            1 => JobResult::Retried,
            _ => JobResult::Failed,
        };
        for job in 0..jobs[group] {
            let part = job as f64 / (jobs[group] - 1).max(1) as f64;
            let ago_s =
                newest[group].zip(oldest[group]).map(|(from, to)| (from + (to - from) * part).max(0.0));
            ends.push(JobEnd { ago_s, result, is_logged: are_logged[group] });
        }
    }
    let job_type = row.clean_text(0)?.unwrap_or_default();
    Ok(Some(EndsOfType { job_type, last_failure_s: column(row, "last_failure")?, ends }))
}

//! Reads how the newest attempts ended. Times are seconds since 1970, by the server's clock.

use std::sync::Arc;

use tokio_postgres::Row;
use tokio_postgres::types::Type;

use super::activity_plan::ActivityPlan;
use super::activity_plan::chosen;
use super::id_gaps::IdGaps;
use crate::model::{Attempts, JobState};
use crate::postgres::{Error, Session, column, text_column, texts_column};
use crate::queue::Queue;
use crate::queue::observe::sql::{HASH, HistorySource, LISTED_JOBS, NUMBER, Record};
use crate::queue::statement::parameters::{
    LIMIT, MOST_FAILED, MOST_RESULTS, MOST_WAITING, NAMED_TYPES, NEWER_THAN_S,
};
use crate::text::clean;
use crate::text::error::most_common;

/// If this share of the ids between the rows is still there, no job that succeeded was deleted.
const DENSE: f64 = 0.8;

/// How much of the ends is read.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Span {
    /// Rows of the record.
    pub rows: i64,
    /// Older ones are left on the server, and so are the failed jobs outside the record. `None`: all are read.
    pub newer_than_s: Option<f64>,
    /// The first jobs of each waiting state, among which retries are looked for.
    pub waiting: i64,
}

impl Span {
    pub(crate) fn all_of(rows: i64) -> Self {
        Self { rows, newer_than_s: None, waiting: LISTED_JOBS as i64 }
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Ends {
    pub now: f64,
    pub span: Span,
    pub record: Record,
    /// Why a better record wasn't read.
    pub gap: Option<String>,
    /// The record's rows that were looked at, the time of the oldest, and whether it has more.
    pub rows: i64,
    pub oldest_at: Option<f64>,
    pub is_cut: bool,
    /// The lowest id among those rows, and whether nearly all later ones are there. `None` if the ids aren't numbers.
    pub first_id: Option<i64>,
    pub is_dense: Option<bool>,
    /// Read apart, and only while many jobs fail.
    pub ids: Option<IdGaps>,
    pub types: Vec<EndsOfType>,
}

/// Each list has the newest first.
#[derive(Clone, Debug, Default)]
pub(crate) struct EndsOfType {
    pub job_type: String,
    /// As in [`crate::model::TypeCount`]. Empty for the ends of all types that were too many to list.
    pub key: String,
    pub named_queue: Option<String>,
    /// The most common error since the last success, or of the last minute.
    pub error: Option<String>,
    /// From the record of attempts.
    pub logged: Vec<End>,
    /// The jobs that have failed for good.
    pub failed: Vec<End>,
    /// The jobs that wait for a retry, or run one.
    pub retried: Vec<End>,
    /// In an application's table: the other held rows with an error, and the ids of the other waiting ones. It may be an old error.
    pub held_with_error: Vec<End>,
    pub with_old_error: Vec<i64>,
}

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct End {
    /// The job's id. One that's no number has a negative one in its place.
    pub job: i64,
    pub outcome: Outcome,
    /// `None` if the table doesn't say.
    pub at: Option<f64>,
    /// Outside the record, it's the job's creation.
    pub due: Option<f64>,
    pub started: Option<f64>,
    pub attempts: i64,
    /// Whether the record says that this failure wasn't the job's last attempt.
    pub is_retried: bool,
    /// Whether it was seen to gain its error, and still has its lease.
    pub is_still_held: bool,
    /// For a job that's retried: the first of its failures that an earlier read had.
    pub first_failed: Option<f64>,
    /// It stands for this many more ends of about the same time.
    pub others: u64,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Outcome {
    #[default]
    Succeeded,
    Failed,
    WaitsForRetry,
    RunsAgain,
}

/// The due times of the first ready and running jobs.
#[derive(Debug, Default)]
pub(crate) struct OpenJobs {
    pub jobs: Vec<OpenJob>,
    /// Whether more jobs are ready.
    pub is_cut: bool,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct OpenJob {
    pub job: i64,
    pub due_s: f64,
    pub is_ready: bool,
}

impl EndsOfType {
    /// Such ends count for the queue, and for no type.
    pub(crate) fn is_of_other_types(&self) -> bool {
        self.key.is_empty()
    }
}

impl End {
    pub(crate) fn has_failed(&self) -> bool {
        self.outcome != Outcome::Succeeded
    }

    pub(crate) fn jobs(&self) -> u64 {
        self.others + 1
    }
}

impl Queue {
    /// Whether neither a job's row nor a record of ends shows a failed attempt.
    pub(in crate::queue::observe) fn may_take_failures_for_successes(&self) -> bool {
        self.inner.description.habits.has_silent_failures && self.inner.sql.activity.history.is_empty()
    }

    /// Whether [`Queue::ends`] may show when jobs succeeded. Without a plan, any of its statements may be chosen.
    pub(crate) fn may_date_successes(&self, plan: Option<&ActivityPlan>) -> bool {
        let dates =
            |source: &Arc<HistorySource>| source.record.has_successes && !source.record.lacks_end_times;
        match plan {
            Some(plan) => plan.history.iter().flatten().any(dates),
            None => self.inner.sql.activity.history.iter().any(dates),
        }
    }

    /// `None` if the table says nothing about how attempts end.
    pub(crate) async fn ends(
        &self,
        session: &Session,
        plan: &ActivityPlan,
        span: Span,
        named_types: &[String],
    ) -> Result<Option<Ends>, Error> {
        let Some(source) = chosen(&plan.history)? else { return Ok(None) };
        let failed_jobs = if span.newer_than_s.is_none() { LISTED_JOBS as i64 } else { 0 };
        let newer_than_s = span.newer_than_s.unwrap_or(f64::INFINITY);
        let values = [
            LIMIT.is(&span.rows),
            MOST_RESULTS.is(&Attempts::MAX_TYPES),
            MOST_FAILED.is(&failed_jobs),
            NEWER_THAN_S.is(&newer_than_s),
            NAMED_TYPES.is(&named_types),
            MOST_WAITING.is(&span.waiting),
        ];
        let rows = self.query(session, &source.statement, &values).await?;
        let Some(first) = rows.first() else { return Ok(None) };
        let now: f64 = column(first, "now")?;
        let logged: i64 = column(first, "logged")?;
        let first_id: Option<i64> = column(first, "first_id")?;
        let ids =
            first_id.zip(column::<Option<i64>>(first, "last_id")?).map(|(first, last)| last - first + 1);
        let mut types = Vec::new();
        for row in &rows {
            types.extend(of_type(row, now)?);
        }
        Ok(Some(Ends {
            now,
            span,
            record: source.record,
            gap: plan.better_history.clone().filter(|_| !source.record.has_successes),
            rows: logged,
            oldest_at: before(now, column(first, "reach")?),
            is_cut: logged >= span.rows,
            first_id,
            is_dense: ids.map(|ids| logged >= 3 && logged as f64 >= ids as f64 * DENSE),
            ids: None,
            types,
        }))
    }

    /// Reads up to `limit` jobs of each source.
    pub(crate) async fn open_jobs(&self, session: &Session, limit: i64) -> Result<OpenJobs, Error> {
        let is_unread = self.may_miss(JobState::Ready) || self.inner.missing.lacks_state(JobState::Ready);
        let mut open = OpenJobs { jobs: Vec::new(), is_cut: is_unread };
        let Some(sql) = &self.inner.sql.activity.open_jobs else { return Ok(open) };
        let mut ready = 0;
        for row in self.query(session, sql, &[LIMIT.is(&limit)]).await? {
            let is_ready = column(&row, "is_ready")?;
            ready += i64::from(is_ready);
            if let Some(due_s) = column::<Option<f64>>(&row, "due")?.filter(|seconds| seconds.is_finite()) {
                let job = column::<Option<i64>>(&row, "number")?.unwrap_or(0);
                open.jobs.push(OpenJob { job, due_s, is_ready });
            }
        }
        open.is_cut |= ready >= limit;
        Ok(open)
    }
}

/// What [`End::job`] is for each of these ids.
pub(crate) async fn numbers_in_ends(session: &Session, ids: &[String]) -> Result<Vec<i64>, Error> {
    let sql = format!("select coalesce({NUMBER}, {HASH}) as number from unnest($1::text[]) job");
    let rows = session.query(&sql, &[(&ids, Type::TEXT_ARRAY)]).await?;
    rows.iter().map(|row| column(row, "number")).collect()
}

/// `None` for an infinite time.
fn before(now: f64, ago_s: Option<f64>) -> Option<f64> {
    ago_s.filter(|seconds| seconds.is_finite()).map(|seconds| now - seconds)
}

fn of_type(row: &Row, now: f64) -> Result<Option<EndsOfType>, Error> {
    let key: Option<String> = column(row, "key")?;
    let outcomes: Option<Vec<&str>> = column(row, "outcomes")?;
    if key.is_none() && outcomes.is_none() {
        return Ok(None);
    }
    let mut of = EndsOfType {
        key: key.unwrap_or_default(),
        job_type: clean(&text_column(row, "kind")?.unwrap_or_default()),
        named_queue: text_column(row, "queue")?.as_deref().map(clean),
        error: most_common(&texts_column(row, "errors")?),
        ..EndsOfType::default()
    };
    let Some(outcomes) = outcomes else { return Ok(Some(of)) };
    let jobs: Vec<Option<i64>> = column(row, "jobs")?;
    let attempts: Vec<Option<i64>> = column(row, "attempts")?;
    let agos: Vec<Option<f64>> = column(row, "agos")?;
    let dues: Vec<Option<f64>> = column(row, "dues")?;
    let starts: Vec<Option<f64>> = column(row, "starts")?;
    for (place, word) in outcomes.into_iter().enumerate() {
        let (outcome, list) = match word {
            "succeeded" => (Outcome::Succeeded, &mut of.logged),
            "failed" | "retried" => (Outcome::Failed, &mut of.logged),
            "dead" => (Outcome::Failed, &mut of.failed),
            "waits" => (Outcome::WaitsForRetry, &mut of.retried),
            "holds" => (Outcome::RunsAgain, &mut of.held_with_error),
            "old" => {
                of.with_old_error.extend(jobs[place]);
                continue;
            }
            _ => (Outcome::RunsAgain, &mut of.retried),
        };
        list.push(End {
            job: jobs[place].unwrap_or(0),
            outcome,
            at: before(now, agos[place]),
            due: before(now, dues[place]),
            started: before(now, starts[place]),
            attempts: attempts[place].unwrap_or(0),
            is_retried: word == "retried",
            is_still_held: false,
            first_failed: None,
            others: 0,
        });
    }
    of.logged.retain(|end| end.at.is_some());
    for list in [&mut of.logged, &mut of.failed, &mut of.retried] {
        list.sort_by(|a, b| b.at.unwrap_or(0.0).total_cmp(&a.at.unwrap_or(0.0)));
    }
    Ok(Some(of))
}

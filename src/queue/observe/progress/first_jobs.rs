//! Reads the jobs that are first in line, and looks up later what has become of them.

use std::collections::HashMap;
use std::time::Duration;

use chrono::{DateTime, Utc};
use tokio_postgres::Row;

use crate::model::JobState;
use crate::postgres::{Error, Session, clean_column, column};
use crate::queue::Queue;
use crate::queue::statement::parameters::{LIMIT, MARK, WANTED_IDS};
use crate::queue::statement::required;

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct FirstJob {
    pub id: String,
    /// Empty if the table is one queue.
    pub named_queue: String,
    pub due: DateTime<Utc>,
    pub attempts: Option<i64>,
    pub last_run: Option<LastRun>,
}

/// What a row that's rescheduled after each run says about the last one.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct LastRun {
    /// A hash of its time.
    pub time: i64,
    /// `None` if the table doesn't count them.
    pub failures: Option<i64>,
    /// A hash of the row's error.
    pub error: Option<i64>,
}

impl LastRun {
    fn of(row: &Row) -> Result<Option<Self>, Error> {
        Ok(match column::<Option<Vec<Option<i64>>>>(row, "last_run")?.as_deref() {
            Some(&[Some(time), failures, error]) => Some(Self { time, failures, error }),
            _ => None,
        })
    }

    /// Whether the row has run since `earlier`, and didn't fail.
    pub(crate) fn is_success_after(self, earlier: Self) -> bool {
        // An application may never clear an error. Only a count tells that from the same error once more.
        let is_error_old = self.error == earlier.error && self.failures.is_some();
        self.time != earlier.time
            && self.failures <= earlier.failures
            && (self.error.is_none() || is_error_old)
    }
}

#[derive(Default)]
pub(crate) struct FirstInLine {
    pub jobs: Vec<FirstJob>,
    pub has_put_off_job: bool,
    /// The server's time for finding them.
    pub took: Duration,
}

/// A job that's still in the table.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct FoundJob {
    /// `None` if the profile has no name for it.
    pub state: Option<JobState>,
    pub attempts: Option<i64>,
    pub last_run: Option<LastRun>,
}

impl Queue {
    /// The first ready jobs that became due at `from` or later. `None` if they can't be followed.
    pub(crate) async fn first_in_line(
        &self,
        session: &Session,
        from: DateTime<Utc>,
        limit: i64,
    ) -> Result<Option<FirstInLine>, Error> {
        let Some(sql) = &self.inner.sql.activity.first_jobs else { return Ok(None) };
        if self.may_miss(JobState::Ready) {
            return Ok(None);
        }
        let from = from.timestamp() as f64;
        let mut line = FirstInLine::default();
        for row in self.query(session, sql, &[LIMIT.is(&limit), MARK.is(&from)]).await? {
            let due_ms = column::<f64>(&row, "due")? * 1e3;
            let Some(id) = column(&row, "id")? else { return Ok(None) };
            let Some(due) = DateTime::from_timestamp_millis(due_ms as i64) else { return Ok(None) };
            let named_queue = clean_column(&row, "named_queue")?.unwrap_or_default();
            line.jobs.push(FirstJob {
                id,
                named_queue,
                due,
                attempts: column(&row, "attempts")?,
                last_run: LastRun::of(&row)?,
            });
            line.has_put_off_job = column(&row, "has_put_off_job")?;
            line.took = Duration::try_from_secs_f64(column(&row, "took")?).unwrap_or_default();
        }
        Ok(Some(line))
    }

    /// Whether [`Queue::first_in_line`] passes over earlier jobs without reading them.
    pub(crate) fn is_ordered_by_due(&self) -> bool {
        self.inner.library.sources(JobState::Ready).iter().all(|source| source.order.is_none())
    }

    /// Those of these jobs that still exist, by id. Ask [`Queue::can_find_jobs`] first.
    pub(crate) async fn find_jobs(
        &self,
        session: &Session,
        ids: &[String],
    ) -> Result<HashMap<String, FoundJob>, Error> {
        let mut found = HashMap::new();
        if ids.is_empty() {
            return Ok(found);
        }
        let sql = required(&self.inner.sql.activity.followed_jobs)?;
        for row in sql.rows(session, &[WANTED_IDS.is(&ids)]).await? {
            let word: Option<&str> = column(&row, "state")?;
            let state = JobState::ALL.into_iter().find(|state| Some(state.word()) == word);
            found.insert(
                column(&row, "id")?,
                FoundJob { state, attempts: column(&row, "attempts")?, last_run: LastRun::of(&row)? },
            );
        }
        Ok(found)
    }
}

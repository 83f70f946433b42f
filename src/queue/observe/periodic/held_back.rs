//! Reads which jobs can't start, keep coming back or are overdue. `Ok(None)` means that the queue has no such thing.

use std::collections::HashMap;

use tokio_postgres::Row;

use super::activity_plan::{ActivityPlan, Choice, ROWS};
use crate::model::{
    Attempts, Blocked, ErrorDetails, HeldBack, Hindrance, JobState, Obstacle, Overdue, Repeater, Repeats,
    Trouble, Unclaimable,
};
use crate::postgres::{Error, Session, clean_column, column, text_column};
use crate::queue::statement::parameters::{LIMIT, MOST_RESULTS, WANTED_ID};
use crate::queue::{Queue, shown_id};
use crate::text::clean;
use crate::text::error::headline;

const MAX_GROUPS: i64 = 100;
/// Number of jobs that are named.
const NAMED: i64 = 5;

/// Jobs per second that became due lately and are still ready.
#[derive(Clone, Debug, Default)]
pub(crate) struct Inflow {
    pub all: f64,
    pub by_named_queue: HashMap<String, f64>,
}

impl Queue {
    pub(crate) async fn held_back(
        &self,
        session: &Session,
        plan: &ActivityPlan,
    ) -> Result<Option<HeldBack>, Error> {
        let Some(source) = chosen(&plan.held_back)? else { return Ok(None) };
        let rows =
            self.query(session, &source.of_queue, &[LIMIT.is(&ROWS), MOST_RESULTS.is(&MAX_GROUPS)]).await?;
        let more = rows.len() as i64 >= MAX_GROUPS || self.may_miss(JobState::Ready);
        let mut held = HeldBack { more, ..HeldBack::default() };
        for row in &rows {
            let (jobs, are_ready) = (whole(row, "jobs")?, column(row, "is_ready")?);
            let waited_s = seconds(row, "waited")?.unwrap_or(0.0);
            held.more |= column::<bool>(row, "is_cut")?;
            if let Some(why) = clean_column(row, "unclaimable")? {
                let example = text_column(row, "example")?.as_deref().map(shown_id).unwrap_or_default();
                held.unclaimable.push(Unclaimable { jobs, example, why });
            } else if let Some(by) = obstacle(row)?.filter(|by| !by.is_next_to_start()) {
                held.blocked.push(Blocked { jobs, are_ready, waited_s, by });
            } else if are_ready {
                held.oldest_free_s = held.oldest_free_s.or(Some(waited_s));
            }
        }
        Ok(Some(held))
    }

    /// What keeps one waiting job from starting.
    pub(crate) async fn hindrance(&self, session: &Session, id: &str) -> Result<Option<Hindrance>, Error> {
        let choice = self.plan_held_back(session).await?;
        let Some(source) = chosen(&choice)? else { return Ok(None) };
        let rows = source.of_job.rows(session, &[WANTED_ID.is(&id)]).await?;
        let Some(row) = rows.first() else { return Ok(None) };
        let blocked = obstacle(row)?.filter(|by| by.job.as_deref() != Some(id)).map(Hindrance::Blocked);
        Ok(clean_column(row, "unclaimable")?.map(Hindrance::Unclaimable).or(blocked))
    }

    pub(crate) async fn repeats(&self, session: &Session) -> Result<Option<Repeats>, Error> {
        let Some(sql) = &self.inner.sql.activity.repeats else { return Ok(None) };
        let rows = self.query(session, sql, &[LIMIT.is(&ROWS), MOST_RESULTS.is(&NAMED)]).await?;
        let repeater = |row: &Row| {
            Ok(Repeater {
                id: text_column(row, "id")?.as_deref().map(shown_id).unwrap_or_default(),
                job_type: clean_column(row, "kind")?.unwrap_or_default(),
                attempts: whole(row, "attempts")?,
                lost_runs: whole(row, "lost")?,
                backs_off: column(row, "backs_off")?,
                age_s: column::<Option<f64>>(row, "age_s")?.filter(|seconds| seconds.is_finite()),
                previous_holder: clean_column(row, "previous_holder")?,
                error: text_column(row, "error")?
                    .as_deref()
                    .map(headline)
                    .filter(|error| !error.is_empty()),
            })
        };
        let jobs = rows.first().map_or(Ok(0), |row| whole(row, "jobs"))?;
        Ok(Some(Repeats { jobs, worst: rows.iter().map(repeater).collect::<Result<_, Error>>()? }))
    }

    pub(crate) async fn overdue(
        &self,
        session: &Session,
        plan: &ActivityPlan,
    ) -> Result<Option<Overdue>, Error> {
        let Some(sql) = chosen(&plan.overdue)? else { return Ok(None) };
        let row = sql.row(session, &[LIMIT.is(&ROWS)]).await?;
        let jobs = whole(&row, "jobs")?;
        Ok(Some(Overdue {
            jobs,
            more: jobs >= ROWS.unsigned_abs(),
            longest_s: seconds(&row, "longest_s")?.unwrap_or(0.0),
        }))
    }

    /// Whether jobs can be overdue although none is scheduled.
    pub(crate) fn has_recurring_jobs(&self) -> bool {
        self.inner.library.mover.as_ref().is_some_and(|mover| mover.has_recurring)
    }

    /// The library's poll interval in seconds, unless a wake-up should have started one of the ready jobs.
    pub(crate) async fn awaited_poll(
        &self,
        session: &Session,
        has_ready: bool,
    ) -> Result<Option<f64>, Error> {
        let Some(poll) = &self.inner.library.poll else { return Ok(None) };
        if has_ready && let Some(sql) = &self.inner.sql.activity.awaits_poll {
            session.doubt(sql.text());
            let rows = self.query(session, sql, &[LIMIT.is(&ROWS)]).await?;
            if let Some(row) = rows.first()
                && !column::<bool>(row, "awaits_poll")?
            {
                return Ok(None);
            }
        }
        Ok(Some(f64::from(poll.seconds)))
    }

    /// `None` if more than `cap` jobs have become due.
    pub(crate) async fn became_due(&self, session: &Session, cap: i64) -> Result<Option<Inflow>, Error> {
        let Some(sql) = &self.inner.sql.activity.became_due else { return Ok(None) };
        let mut inflow = Inflow::default();
        let mut all = 0;
        for row in sql.rows(session, &[LIMIT.is(&cap)]).await? {
            let jobs: i64 = column(&row, "jobs")?;
            all += jobs;
            let name = clean(&text_column(&row, "queue")?.unwrap_or_default());
            *inflow.by_named_queue.entry(name).or_default() += jobs as f64 / Attempts::RATE_SPAN_S;
        }
        inflow.all = all as f64 / Attempts::RATE_SPAN_S;
        Ok((all < cap).then_some(inflow))
    }
}

/// A statement that has failed when it was planned fails as if it had run.
pub(in crate::queue::observe) fn chosen<T>(choice: &Choice<T>) -> Result<Option<&T>, Error> {
    match choice {
        Ok(source) => Ok(source.as_ref()),
        Err(Trouble::Failed { sqlstate: Some(code), text }) => {
            Err(Error::Statement(ErrorDetails::new(Some(code), text)))
        }
        Err(Trouble::Failed { sqlstate: None, text }) => Err(Error::Value(text.clone())),
        Err(why) => Err(Error::unasked(why)),
    }
}

/// A count. Null and negative numbers are 0.
pub(in crate::queue) fn whole(row: &Row, name: &str) -> Result<u64, Error> {
    Ok(column::<Option<i64>>(row, name)?.and_then(|n| u64::try_from(n).ok()).unwrap_or(0))
}

/// Seconds, unless they come from an infinite time.
pub(in crate::queue::observe) fn seconds(row: &Row, name: &str) -> Result<Option<f64>, Error> {
    Ok(column::<Option<f64>>(row, name)?
        .filter(|s| s.is_finite())
        .map(|s| (s.max(0.0) * 1e3).round() / 1e3))
}

fn obstacle(row: &Row) -> Result<Option<Obstacle>, Error> {
    let Some(what) = clean_column(row, "what")? else { return Ok(None) };
    Ok(Some(Obstacle {
        what,
        job: text_column(row, "job")?.as_deref().map(shown_id),
        worker: clean_column(row, "worker")?,
        held_s: seconds(row, "held_s")?,
        is_stuck: column(row, "is_stuck")?,
        is_waiting: column(row, "is_waiting")?,
        due_in_s: seconds(row, "due_in_s")?.filter(|seconds| *seconds > 0.0),
        is_free: column(row, "is_free")?,
    }))
}

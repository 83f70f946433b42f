//! Reads the last hour of a queue from the times in its rows.

use tokio_postgres::Row;
use tokio_postgres::types::Type;

use super::activity::{seconds, whole};
use super::rebuild::{Mark, Marks, Traces};
use crate::model::{JobState, Rebuilt, Trouble};
use crate::postgres::{Error, Fields, Session};
use crate::queue::Queue;

/// Rows that are read from each source. The second limit is used only if the first doesn't cover the hour.
const ROWS: [i64; 2] = [2_000, 30_000];
/// The job with this rank by age stands for the retried jobs, so that one or two old stragglers don't.
const RANK: usize = 3;

impl Queue {
    pub(crate) async fn last_hour(&self, session: &Session) -> Result<Rebuilt, Error> {
        let plan = Box::pin(self.plan_activity(session)).await?;
        let source = plan.history.as_ref().ok().and_then(Option::as_ref);
        let sql = source.map_or(&self.inner.sql.activity.hour_without_attempts, |source| &source.last_hour);
        let traces = Traces {
            has_failures: source.is_some(),
            has_successes: source.is_some_and(|source| source.has_successes),
            may_delete: source.is_none_or(|source| source.may_delete),
        };
        let [few, many] = ROWS;
        let mut marks = read_marks(session, self, sql, few).await?;
        if marks.is_cut() {
            match read_marks(session, self, sql, many).await {
                Ok(more) => marks = more,
                Err(e) if e.trouble() == Trouble::TimedOut => {}
                Err(e) => return Err(e),
            }
        }
        for (job_type, ids) in std::mem::take(&mut marks.retried) {
            marks.first_tried.extend(self.age_of_retried(session, &ids).await.map(|age| (job_type, age)));
        }
        marks.is_ready_cut |=
            self.may_miss(JobState::Ready) || self.inner.missing.lacks_state(JobState::Ready);
        let mut rebuilt = marks.rebuild(traces);
        rebuilt.gap = rebuilt.gap.map(|gap| plan.better_history.clone().unwrap_or(gap));
        Ok(rebuilt)
    }

    /// A row keeps only the time of its last attempt. The first one wasn't before the job was created.
    async fn age_of_retried(&self, session: &Session, ids: &[String]) -> Option<f64> {
        let sql = Some(&self.inner.sql.activity.ages).filter(|sql| !sql.is_empty())?;
        let rows = session.query(sql, &[(&ids, Type::TEXT_ARRAY)]).await.ok()?;
        seconds(rows.get(RANK - 1).or(rows.last())?, 0).ok()?
    }
}

async fn read_marks(session: &Session, queue: &Queue, sql: &str, limit: i64) -> Result<Marks, Error> {
    let mut marks = Marks::default();
    for row in queue.query(session, sql, &[(&limit, Type::INT8)]).await? {
        let mark = read_mark(&row)?;
        let is_cut = mark.jobs >= limit.unsigned_abs();
        match row.field(0)? {
            "seen" => marks.cut_at_s = is_cut.then_some(mark.earliest_s),
            "ready" => (marks.ready, marks.is_ready_cut) = (mark, is_cut),
            // Ids that aren't UTF-8 can't be looked up.
            "retried" => marks.retried.extend(mark.job_type.zip(row.field(5).ok())),
            "succeeded" => marks.succeeded.push(mark),
            "failed" => marks.failed.push(mark),
            "arrived" => marks.arrived.push(mark),
            "due" => marks.due.push(mark),
            "started" => marks.started.push(mark),
            _ => {}
        }
    }
    Ok(marks)
}

fn read_mark(row: &Row) -> Result<Mark, Error> {
    Ok(Mark {
        job_type: row.clean_text(1)?,
        stretch: usize::try_from(whole(row, 2)?).unwrap_or(usize::MAX),
        jobs: whole(row, 3)?,
        earliest_s: seconds(row, 4)?.unwrap_or(0.0),
    })
}

//! Reads which jobs can't start, and what holds them back.

use tokio_postgres::Row;

use super::read::{Asking, PeriodicRead, ReadPace};
use crate::model::{Blocked, HeldBack, Hindrance, JobState, Obstacle, Subject, Unclaimable};
use crate::postgres::{Error, Session, clean_column, column, text_column};
use crate::queue::observe::columns::{seconds, whole};
use crate::queue::observe::progress::activity_plan::{ActivityPlan, ROWS, chosen};
use crate::queue::statement::parameters::{LIMIT, MOST_RESULTS, WANTED_ID};
use crate::queue::{Queue, shown_id};

const MAX_GROUPS: i64 = 100;

pub(super) const READ: PeriodicRead<HeldBack> = PeriodicRead {
    pace: ReadPace::OfTable,
    subject: Some(Subject::HeldBackJobs),
    read: |asking| Box::pin(read(asking)),
    place: |answers| &mut answers.activity.held_back,
};

async fn read(asking: Asking<'_>) -> Result<Option<HeldBack>, Error> {
    let Asking { session, queue, plan: Some(plan), counts, .. } = asking else { return Ok(None) };
    if !Asking::may_have(&counts.ready) && !counts.blocked.as_ref().is_some_and(Asking::may_have) {
        return Ok(Some(HeldBack::default()));
    }
    queue.held_back(session, plan).await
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

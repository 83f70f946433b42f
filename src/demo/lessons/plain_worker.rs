//! The steps of a worker that's written in plain SQL. Each is worded after what the server answered.

use std::time::Duration;

use tokio::time::sleep;

use super::stage::{Actor, QUIET, Stage, did};
use crate::demo::DemoError;
use crate::model::SessionStage;
use crate::postgres::DEADLINE;
use crate::queue::lesson_sql as sql;
use crate::text::counted;

/// The pause between two steps, which keeps them apart on the timeline.
pub(super) const PAUSE: Duration = Duration::from_millis(1200);
const JOB_TAKES: Duration = Duration::from_millis(400);

pub(super) async fn count_rows(actor: &Actor, statement: &str) -> Result<u64, DemoError> {
    Ok(actor.session.query(statement, &[]).await?.len() as u64)
}

/// Claims the due jobs, runs them and finishes them. Returns their number.
pub(super) async fn scan(stage: &mut Stage<'_>, worker: &Actor, how: &str) -> Result<u64, DemoError> {
    let jobs = count_rows(worker, sql::CLAIM_JOBS).await?;
    if jobs == 0 {
        let finds = did(format!("{how}, and finds no job"));
        stage.record(&worker.who, finds, &[sql::CLAIM_JOBS], Some(SessionStage::FoundNothing));
        return Ok(0);
    }
    let claims = did(format!("{how}, and claims {}", counted(jobs, "job")));
    stage.record(&worker.who, claims, &[sql::CLAIM_JOBS], Some(SessionStage::Working));
    sleep(JOB_TAKES).await;
    let done = count_rows(worker, sql::FINISH_JOBS).await?;
    let finishes = did(format!("finishes {}", counted(done, "job")));
    stage.record(&worker.who, finishes, &[sql::FINISH_JOBS], None);
    Ok(done)
}

/// Waits for a wake-up beyond the first `before`. Returns whether one came.
pub(super) async fn wait_for_wakeup(
    stage: &mut Stage<'_>,
    listener: &Actor,
    before: u64,
    place: &str,
) -> Result<bool, DemoError> {
    let has_heard = stage.wait_until(|_| listener.heard() > before).await?;
    let hears = did(format!("hears {}{place}", counted(listener.heard() - before, "wake-up")));
    stage.run(listener, hears, &[sql::FETCH_WAKEUPS], has_heard.then_some(SessionStage::Woken)).await?;
    Ok(has_heard)
}

/// Gives a wake-up time to arrive. Returns whether the worker has never heard one, although a job waits.
pub(super) async fn wait_in_vain(stage: &mut Stage<'_>, worker: &Actor) -> Result<bool, DemoError> {
    sleep(QUIET).await;
    // A late wake-up would arrive with this answer.
    let waiting = count_rows(worker, sql::SHOW_WAITING).await?;
    let heard = worker.heard();
    let text = format!("has heard {}, with {} waiting", counted(heard, "wake-up"), counted(waiting, "job"));
    stage.record(&worker.who, did(text), &[sql::SHOW_WAITING], None);
    Ok(heard == 0 && waiting > 0)
}

pub(super) async fn sign_off(stage: &Stage<'_>) -> Result<(), DemoError> {
    Ok(stage.session.batch(sql::FORGET_WORKER, DEADLINE).await?)
}

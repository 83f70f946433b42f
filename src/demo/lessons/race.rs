//! The race at the start: a job is committed between a worker's scan and its LISTEN, in both orders.

use tokio::time::sleep;

use super::plain_worker::{PAUSE, scan, sign_off, wait_for_wakeup, wait_in_vain};
use super::stage::{Stage, did};
use crate::demo::DemoError;
use crate::model::{Lesson, SessionStage};
use crate::queue::lesson_sql as sql;

pub(super) async fn start_race(stage: &mut Stage<'_>) -> Result<(), DemoError> {
    let producer = stage.producer().await?;
    let scans_first = stage.actor(Lesson::SCANS_FIRST).await?;
    let listens_first = stage.actor(Lesson::LISTENS_FIRST).await?;

    scan(stage, &scans_first, "starts, scans").await?;
    sleep(PAUSE).await;
    stage.commit_job(&producer).await?;
    sleep(PAUSE / 2).await;
    let listens = did("LISTEN, and waits for a wake-up");
    stage.run(&scans_first, listens, &[sql::LISTEN], Some(SessionStage::Listening)).await?;
    let has_missed = wait_in_vain(stage, &scans_first).await?;
    stage.tick(has_missed);
    stage.run(&scans_first, did("stops"), &[sql::UNLISTEN], Some(SessionStage::Idle)).await?;

    let listens = did("starts with LISTEN");
    stage.run(&listens_first, listens, &[sql::LISTEN], Some(SessionStage::Listening)).await?;
    sleep(PAUSE).await;
    stage.commit_job(&producer).await?;
    let has_heard = wait_for_wakeup(stage, &listens_first, 0, "").await?;
    stage.tick(has_heard);
    sleep(PAUSE / 2).await;
    let jobs = scan(stage, &listens_first, "scans").await?;
    stage.tick(jobs == 2);
    sign_off(stage).await
}

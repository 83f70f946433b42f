//! A pooled connection: the worker runs LISTEN on a borrowed session, gives it back, and gets another one.
//!
//! The lesson lends two sessions in turn, as an application's pool does, or a pooler in transaction mode.

use tokio::time::sleep;

use super::plain_worker::{PAUSE, count_rows, scan, sign_off, wait_for_wakeup, wait_in_vain};
use super::stage::{Actor, Stage, did};
use crate::demo::DemoError;
use crate::model::{Lesson, SessionStage};
use crate::queue::lesson_sql as sql;
use crate::text::counted;

pub(super) async fn pooled_connection(stage: &mut Stage<'_>) -> Result<(), DemoError> {
    let producer = stage.producer().await?;
    let first = stage.actor(Lesson::POOL[0]).await?;
    let second = stage.actor(Lesson::POOL[1]).await?;

    let listens = did("is lent to the worker, which runs LISTEN");
    stage.run(&first, listens, &[sql::LISTEN], Some(SessionStage::Listening)).await?;
    sleep(PAUSE).await;
    stage.commit_job(&producer).await?;
    let has_heard = wait_for_wakeup(stage, &first, 0, " for the worker").await?;
    stage.tick(has_heard);
    sleep(PAUSE / 4).await;
    scan(stage, &first, "scans").await?;

    change_hands(stage, &first, "goes back to the pool", SessionStage::InPool).await?;
    change_hands(stage, &second, "is lent to the worker", SessionStage::Lent).await?;
    sleep(PAUSE * 2).await;
    let before = first.heard();
    stage.commit_job(&producer).await?;
    let has_heard = wait_for_wakeup(stage, &first, before, " in the pool, where nobody looks").await?;
    stage.tick(has_heard);
    let has_missed = wait_in_vain(stage, &second).await?;
    stage.tick(has_missed);

    sleep(PAUSE / 4).await;
    scan(stage, &second, "scans without a wake-up").await?;
    sign_off(stage).await
}

/// Records who has the session now, and asks the server whether it listens.
async fn change_hands(
    stage: &mut Stage<'_>,
    actor: &Actor,
    what: &str,
    next: SessionStage,
) -> Result<(), DemoError> {
    let channels = count_rows(actor, sql::SHOW_CHANNELS).await?;
    let text = format!("{what}, listening on {}", counted(channels, "channel"));
    stage.record(&actor.who, did(text), &[sql::SHOW_CHANNELS], Some(next));
    Ok(())
}

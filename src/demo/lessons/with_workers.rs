//! The lessons in which pgwake's own workers take part. Their reports show what they heard and did.

use std::time::Duration;

use tokio::time::sleep;

use super::stage::{QUIET, Stage, did};
use crate::demo::DemoError;
use crate::model::{Lesson, ScanReason, SessionStage, Step, Who};
use crate::queue::{self, lesson_sql as sql};
use crate::text::counted;

/// Number of workers in a lesson. The crashing worker doesn't take part.
const WORKERS: usize = 3;
/// Notifications of 8 kB each, so that the notification queue visibly grows.
const BALLAST: i64 = 100;
const BURST: u64 = 1000;

/// Starts the workers, and waits until each has found the queue empty.
async fn start_idle_workers(stage: &mut Stage<'_>) -> Result<(), DemoError> {
    stage.start_workers().await;
    stage.wait_until(|s| s.count(|step| u64::from(*step == Step::FoundNothing)).len() >= WORKERS).await?;
    stage.steps.clear();
    stage.record(
        &Who::Worker("workers".to_owned()),
        did("listen, and have nothing to do"),
        &[sql::LISTEN],
        None,
    );
    Ok(())
}

pub(super) async fn at_commit(stage: &mut Stage<'_>) -> Result<(), DemoError> {
    start_idle_workers(stage).await?;
    let producer = stage.producer().await?;
    let begins = did("BEGIN, adds a job, NOTIFY … and doesn't commit");
    stage.run(&producer, begins, &[sql::BEGIN, sql::ADD_JOB, sql::NOTIFY], None).await?;
    stage.expect_silence().await?;
    stage.run(&producer, Step::Committed { jobs: 1, wakeups: 1 }, &[sql::COMMIT], None).await?;
    stage.expect(|s| s.heard().len() >= WORKERS).await?;
    stage.expect(|s| s.done() == 1).await?;
    let rolls_back = did("BEGIN, adds a job, NOTIFY, ROLLBACK");
    stage.run(&producer, rolls_back, &[sql::BEGIN, sql::ADD_JOB, sql::NOTIFY, sql::ROLLBACK], None).await?;
    stage.expect_silence().await
}

pub(super) async fn folding(stage: &mut Stage<'_>) -> Result<(), DemoError> {
    start_idle_workers(stage).await?;
    let producer = stage.producer().await?;
    let commits = Step::Committed { jobs: BURST, wakeups: BURST };
    let statements = [sql::BEGIN, sql::ADD_1000_JOBS, sql::NOTIFY_1000_TIMES, sql::COMMIT];
    stage.run(&producer, commits, &statements, None).await?;
    stage.expect(|s| s.heard().len() >= WORKERS && s.heard().values().all(|n| *n == 1)).await?;
    stage.expect(|s| s.done() == BURST).await
}

pub(super) async fn broadcast(stage: &mut Stage<'_>) -> Result<(), DemoError> {
    start_idle_workers(stage).await?;
    let producer = stage.producer().await?;
    stage.commit_job(&producer).await?;
    stage.expect(|s| s.heard().len() >= WORKERS).await?;
    stage.expect(|s| s.count(|step| u64::from(matches!(step, Step::Claimed { .. }))).len() == 1).await?;
    stage.expect(|s| s.count(|step| u64::from(*step == Step::FoundNothing)).len() >= WORKERS - 1).await?;
    stage.wait_until(|s| s.done() == 1).await.map(drop)
}

pub(super) async fn nobody_listens(stage: &mut Stage<'_>) -> Result<(), DemoError> {
    let producer = stage.producer().await?;
    let workers = Who::Worker("workers".to_owned());
    stage.record(&workers, did("are stopped, so nobody listens"), &[sql::UNLISTEN], None);
    stage.commit_job(&producer).await?;
    sleep(QUIET).await;
    stage.record(&workers, did("are started"), &[sql::LISTEN], None);
    stage.start_workers().await;
    let is_found = |step: &Step| matches!(step, Step::Claimed { reason: ScanReason::Startup, .. });
    stage.expect(|s| !s.count(|step| u64::from(is_found(step))).is_empty()).await?;
    stage.expect(|s| s.done() == 1).await?;
    stage.expect_silence().await
}

pub(super) async fn listener_in_transaction(stage: &mut Stage<'_>) -> Result<(), DemoError> {
    start_idle_workers(stage).await?;
    let producer = stage.producer().await?;
    let listener = stage.actor(Lesson::SESSION).await?;
    let begins = did("LISTEN, BEGIN … and stays in its transaction");
    let statements = [sql::LISTEN, sql::LISTEN_TO_BALLAST, sql::BEGIN];
    stage.run(&listener, begins, &statements, Some(SessionStage::InTransaction)).await?;
    let fills = did(format!("sends {BALLAST} large notifications"));
    stage.run(&producer, fills, &[&sql::send_ballast(BALLAST)], None).await?;
    let began = stage.acted;
    for _ in 0..3 {
        stage.commit_job(&producer).await?;
        sleep(Duration::from_millis(400)).await;
    }
    stage.acted = began;
    stage.expect(|s| s.heard().len() >= WORKERS && s.heard().values().all(|n| *n == 3)).await?;
    stage.wait_until(|s| s.done() == 3).await?;
    stage.tick(listener.heard() == 0);
    let pages = show_notification_pages(stage).await?;
    // The first and last page may be shared with other notifications.
    stage.tick(pages >= BALLAST - 2);
    stage.run(&listener, did("COMMIT"), &[sql::COMMIT], Some(SessionStage::Idle)).await?;
    stage.expect(|_| listener.heard() == 3).await?;
    let hears = did(format!("hears {} together", counted(listener.heard(), "wake-up")));
    stage.run(&listener, hears, &[sql::FETCH_WAKEUPS], Some(SessionStage::Woken)).await?;
    let pages = show_notification_pages(stage).await?;
    stage.tick(pages <= 1);
    Ok(())
}

async fn show_notification_pages(stage: &mut Stage<'_>) -> Result<i64, DemoError> {
    let pages = queue::notification_pages(&stage.session).await?;
    let keeps = did(format!("keeps {} of notifications", counted(pages.unsigned_abs(), "page")));
    stage.record(&Who::Worker("the server".to_owned()), keeps, &[sql::NOTIFICATION_PAGES], None);
    Ok(pages)
}

pub(super) async fn wake_ups_lost(stage: &mut Stage<'_>) -> Result<(), DemoError> {
    start_idle_workers(stage).await?;
    let producer = stage.producer().await?;
    stage.run(&producer, Step::Committed { jobs: 3, wakeups: 0 }, &[sql::ADD_3_JOBS_QUIETLY], None).await?;
    stage.expect_silence().await?;
    let is_found = |step: &Step| matches!(step, Step::Claimed { reason: ScanReason::Fallback, .. });
    stage.expect(|s| !s.count(|step| u64::from(is_found(step))).is_empty()).await?;
    stage.expect(|s| s.done() == 3).await
}

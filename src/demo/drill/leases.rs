//! Drills that break workers while they run jobs.

use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::sync::Notify;

use super::fixture::{Fixture, all_done, jobs, settings};
use super::process::Process;
use super::worker::{DrillHandler, HandlerLog, Hang, POISON};
use super::{DemoError, Report};
use crate::config;
use crate::queue::{self, EffectCount, NewJob, Tally};

const FALLBACK: Duration = Duration::from_secs(1);

/// Settings with a short fallback interval, so that abandoned jobs are reclaimed quickly.
fn successor() -> config::WorkerSettings {
    config::WorkerSettings { fallback: FALLBACK, ..settings() }
}

/// Settings for a worker that will crash. Its lease is short, but can be renewed in time.
fn doomed(fixture: &Fixture<'_>) -> config::WorkerSettings {
    config::WorkerSettings { lease: fixture.slack(), ..successor() }
}

pub(super) async fn worker_killed(fixture: &Fixture<'_>) -> Result<Report, DemoError> {
    enqueue_slow(fixture, 20).await?;
    let lease = format!("{}s", doomed(fixture).lease.as_secs());
    let mut process = Process::start(fixture, &["--lease", &lease])?;
    let running = fixture.wait_for_tally(|t| t.running >= 10).await?.running;
    process.kill().await?;
    let began = Instant::now();
    let worker = fixture.start_worker(successor(), fixture.handler());
    fixture.wait_for_tally(|t| t.done == 20).await?;
    let took = began.elapsed();
    let mut report = fixture.judge(Report::default(), worker, all_done(20), Some(20)).await?;
    report.evidence.push(format!("the process was running {running} jobs when it was killed"));
    report
        .expect(running == 10, || format!("it should run a batch of 10 when it is killed, not {running}"));
    report.recovered(took);
    Ok(report)
}

/// Adds jobs that take 30 s each in a worker process, which sleeps for the time in the payload. In-process workers
/// ignore the payload.
async fn enqueue_slow(fixture: &Fixture<'_>, n: usize) -> Result<(), DemoError> {
    let slow = NewJob { payload: r#"{"ms": 30000}"#.to_owned(), ..jobs("drill", 1).remove(0) };
    fixture.queue.enqueue(&fixture.session, &vec![slow; n]).await?;
    Ok(())
}

pub(super) async fn late_completion(fixture: &Fixture<'_>) -> Result<Report, DemoError> {
    fixture.enqueue(1).await?;
    let end = Arc::new(Notify::new());
    let slow = DrillHandler { hang: Some(Hang::Until(end.clone())), ..fixture.handler() };
    // The late worker must not renew its lease during the job, or have a free slot to claim the job again.
    let once = config::WorkerSettings { lease: Duration::from_secs(3600), concurrency: 1, ..settings() };
    let late = fixture.start_worker(once, slow);
    fixture.poll_until(async || Ok(fixture.log.count_running()), |n| *n == 1).await?;
    let expired = queue::expire_leases(&fixture.session).await?;
    // Use a separate log, because this drill runs the job twice concurrently on purpose.
    let log = HandlerLog::new(fixture.conninfo.clone());
    let hanging = DrillHandler { log: log.clone(), hang: Some(Hang::AtOnce), ..fixture.handler() };
    let new_worker =
        fixture.start_worker(config::WorkerSettings { lease: once.lease, ..successor() }, hanging);
    let taken = fixture.poll_until(async || Ok(log.count_running()), |n| *n == 1).await?;
    end.notify_one();
    let effects = async || queue::count_effects(&fixture.session).await;
    let sent = fixture.poll_until(effects, |e| e.applied == 1).await?;
    // Stop gracefully, so that the late worker tries to record the job's result.
    late.stop().await;
    let after = fixture.queue.tally(&fixture.session).await?;
    new_worker.crash().await;
    queue::expire_leases(&fixture.session).await?;
    let worker = fixture.start_worker(successor(), fixture.handler());
    fixture.wait_for_tally(|t| t.done == 1).await?;
    let mut report = Report::default();
    report.expect((expired, taken, sent.applied) == (1, 1, 1), || {
        format!(
            "another worker should take over before the job ends, not {:?}",
            (expired, taken, sent.applied)
        )
    });
    report.expect(after.running == 1 && after.done == 0, || {
        "the late result should change nothing, but the new worker lost the job".to_owned()
    });
    report.evidence.push(format!("after the late end: done {}, running {}", after.done, after.running));
    fixture.judge(report, worker, all_done(1), Some(2)).await
}

pub(super) async fn poison(fixture: &Fixture<'_>) -> Result<Report, DemoError> {
    fixture.queue.enqueue(&fixture.session, &jobs(POISON, 1)).await?;
    fixture.enqueue(50).await?;
    let one_at_a_time =
        config::WorkerSettings { batch: 1, concurrency: 1, fallback: FALLBACK, ..settings() };
    let worker = fixture.start_worker(one_at_a_time, fixture.handler());
    fixture.wait_for_tally(|t| t.done == 50 && t.failed == 1).await?;
    // 55 attempts: 50 with an effect, plus the poison job's five failures.
    let want = Tally { done: 50, failed: 1, ..Tally::default() };
    fixture.judge(Report::default(), worker, want, Some(55)).await
}

pub(super) async fn outbox_crash(fixture: &Fixture<'_>) -> Result<Report, DemoError> {
    fixture.enqueue(10).await?;
    let hanging = DrillHandler { hang: Some(Hang::AroundEffect), ..fixture.handler() };
    let victim = fixture.start_worker(doomed(fixture), hanging);
    let effects = async || queue::count_effects(&fixture.session).await;
    let is_half = |e: &EffectCount| e.attempted >= 5 && fixture.log.count_running() == 10;
    let half = fixture.poll_until(effects, is_half).await?;
    victim.crash().await;
    let began = Instant::now();
    let worker = fixture.start_worker(successor(), fixture.handler());
    fixture.wait_for_tally(|t| t.done == 10).await?;
    // A faulty worker may mark messages SENT before it publishes them, so wait for the effects, too.
    fixture.poll_until(effects, |e| e.applied == 10).await?;
    let took = began.elapsed();
    let mut report = fixture.judge(Report::default(), worker, all_done(10), Some(15)).await?;
    report.evidence.push(format!("{} of 10 were published before the crash", half.attempted));
    report.expect(half.attempted == 5, || "5 should be published before the crash".to_owned());
    report.recovered(took);
    Ok(report)
}

/// The worker's grace period, far shorter than its running jobs.
const GRACE: Duration = Duration::from_secs(1);
/// Extra time for a process to start and exit on a busy machine.
const SPARE: Duration = Duration::from_secs(10);

pub(super) async fn worker_stopped(fixture: &Fixture<'_>) -> Result<Report, DemoError> {
    enqueue_slow(fixture, 20).await?;
    let mut process = Process::start(fixture, &["--grace", &format!("{}s", GRACE.as_secs())])?;
    let running = fixture.wait_for_tally(|t| t.running >= 10).await?.running;
    let began = Instant::now();
    process.terminate()?;
    let status = process.wait(GRACE + SPARE).await?;
    let took = began.elapsed();
    let after = fixture.queue.tally(&fixture.session).await?;
    let worker = fixture
        .start_worker(config::WorkerSettings { fallback: FALLBACK, ..settings() }, fixture.handler());
    let mut report = Report::default();
    report.expect(running == 10, || {
        format!("it should run a batch of 10 when it gets the signal, not {running}")
    });
    report.expect(status.is_some_and(|s| s.success()), || match status {
        None => "it did not exit in time".to_owned(),
        Some(status) => format!("it should exit gracefully, not with {status}"),
    });
    report.expect(after.running == 0, || format!("{} jobs were left leased", after.running));
    if report.held() {
        fixture.wait_for_tally(|t| t.done == 20).await?;
    }
    report.evidence.push(format!(
        "{running} jobs running at the signal, {} leased after its exit {:.1} s later",
        after.running,
        took.as_secs_f64()
    ));
    fixture.judge(report, worker, all_done(20), Some(20)).await
}

//! Workers under contention: other sessions hold locks for a long time, or add jobs constantly.

use std::time::{Duration, Instant};

use tokio::sync::watch;

use crate::support::figures::report_time;
use crate::support::{DEADLINE, wait_until};
use crate::work::{Bench, Do, Effects, Running, SHORT_LEASE, profile, settings};
use pgwake::config;
use pgwake::model::WorkerEvent;
use pgwake::queue::Job;
use pgwake::worker::Setup;

/// An operator locks one row in a transaction and goes to lunch.
#[tokio::test]
async fn a_locked_row_does_not_affect_other_jobs() {
    let bench = Bench::new().await;
    let other = bench.db.connect().await;
    let effects = Effects::default();
    let told = effects.clone();
    // Jobs up to this id may finish.
    let (may_finish, allowed) = watch::channel(0);
    let handler = Do(move |job: Job| {
        told.add(job.id.clone());
        let mut allowed = allowed.clone();
        async move {
            allowed.wait_for(|id| *id >= job.id.parse::<i64>().unwrap()).await.unwrap();
            Ok(())
        }
    });
    let settings = config::WorkerSettings { lease: SHORT_LEASE, concurrency: 3, ..settings() };
    let worker = bench.start(settings, handler).await;
    bench.enqueue(2).await;
    bench.until(2, "jobs held", "select count(*) from pgwake.jobs where status = 'running'").await;
    other.batch_execute("begin; select from pgwake.jobs where id = 1 for update").await.unwrap();
    // Job 1 finishes while its row is locked. The lease of job 2 is still renewed.
    may_finish.send_replace(1);
    let expiry = bench.text("select locked_until from pgwake.jobs where id = 2").await;
    let renewed = format!("select count(*) from pgwake.jobs where id = 2 and locked_until > '{expiry}'");
    bench.until(1, "a renewal", &renewed).await;
    may_finish.send_replace(2);
    let row_2 = "select count(*) from pgwake.jobs where id = 2 and status = 'done' and attempts = 1";
    bench.until(1, "the other job done at its first attempt", row_2).await;
    bench.until_counter("jobs_done", 1).await;
    other.batch_execute("commit").await.unwrap();
    bench.until_done(2).await;
    worker.stop().await;
    assert_eq!(effects.all().iter().filter(|id| *id == "2").count(), 1);
}

#[tokio::test]
async fn jobs_added_during_a_scan_do_not_count_as_contention() {
    let bench = Bench::new().await;
    let worker = bench
        .start(config::WorkerSettings { eager: true, ..settings() }, Effects::default().handler())
        .await;
    let other = bench.db.connect().await;
    for _ in 0..1500 {
        other.batch_execute("select pgwake.enqueue('t')").await.unwrap();
    }
    bench.until_done(1500).await;
    let contended = bench.number("select sum(claims_contended) from pgwake.workers").await;
    worker.stop().await;
    assert_eq!(contended, 0);
}

/// Runs 20 jobs one after the other while another session holds `lock`. Returns how many claims failed.
async fn goes_on_beside(lock: &str) -> usize {
    let bench = Bench::new().await;
    let often = config::WorkerSettings { heartbeat: Duration::from_millis(500), ..settings() };
    let setup = Setup { profiles: vec![profile("jobs"), profile("outbox")], ..bench.setup(often) };
    let worker = Running::start(setup, Effects::default().handler());
    bench.until(2, "reports", "select count(*) from pgwake.workers").await;
    let other = bench.db.connect().await;
    other.batch_execute(&format!("begin; {lock}")).await.unwrap();
    let began = Instant::now();
    for n in 1..=20 {
        bench.enqueue(1).await;
        bench.until_done(n).await;
    }
    report_time("20 jobs beside a lock", began.elapsed());
    let failed = worker.count(|event| matches!(event, WorkerEvent::ClaimFailed { .. }));
    other.batch_execute("commit").await.unwrap();
    worker.stop().await;
    failed
}

#[tokio::test]
async fn a_locked_workers_table_doesnt_hold_up_jobs() {
    goes_on_beside("lock table pgwake.workers in share mode").await;
}

#[tokio::test]
async fn a_locked_worker_row_doesnt_hold_up_jobs() {
    goes_on_beside("select from pgwake.workers for update").await;
}

#[tokio::test]
async fn a_locked_queue_doesnt_hold_up_others() {
    let began = Instant::now();
    let failed = goes_on_beside("lock table pgwake.outbox").await;
    let seconds = began.elapsed().as_secs() as usize;
    assert!(failed > 0 && failed <= seconds + 1, "{failed} claims waited for the lock in {seconds} s");
}

#[tokio::test]
async fn a_worker_that_stops_gives_its_job_back_once_the_table_is_free() {
    let bench = Bench::new().await;
    bench.insert(1).await;
    let worker = bench.start(settings(), Do(|_: Job| std::future::pending())).await;
    bench.until(1, "it runs", "select count(*) from pgwake.jobs where status = 'running'").await;
    let other = bench.db.connect().await;
    other.batch_execute("begin; lock table pgwake.jobs").await.unwrap();
    let tries = "select coalesce(max(extract(epoch from query_start) * 1000), 0) from pg_stat_activity
                 where wait_event_type = 'Lock' and application_name like 'pgwake/work%' and datname = current_database()";
    let unlock = async {
        let first =
            wait_until("it waits", DEADLINE, async || Some(bench.number(tries).await).filter(|at| *at > 0))
                .await;
        wait_until("it tries again", DEADLINE, async || (bench.number(tries).await > first).then_some(()))
            .await;
        other.batch_execute("commit").await.unwrap();
    };
    let (summary, ()) = tokio::join!(worker.stop_at_once(), unlock);
    assert_eq!(summary.given_back, 1);
    assert_eq!(bench.text("select status from pgwake.jobs").await, "ready");
}

#[tokio::test]
async fn heartbeats_continue_while_the_pauses_are_locked() {
    let bench = Bench::new().await;
    let often = config::WorkerSettings { heartbeat: Duration::from_millis(500), ..settings() };
    let setup = Setup { profiles: vec![profile("jobs")], ..bench.setup(often) };
    let worker = Running::start(setup, Effects::default().handler());
    bench.until(1, "a report", "select count(*) from pgwake.workers").await;
    let other = bench.db.connect().await;
    other.batch_execute("begin; lock table pgwake.pauses").await.unwrap();
    bench.run("delete from pgwake.workers").await;
    bench.until(1, "another report", "select count(*) from pgwake.workers").await;
    other.batch_execute("commit").await.unwrap();
    worker.stop().await;
}

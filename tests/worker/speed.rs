//! The worker's optimizations: claiming ahead, recording results in batches, using several sessions, and starting
//! claims from a mark in the due order. None of them may lose a job or run one twice.

use std::sync::Arc;
use std::time::Duration;

use crate::support::{DEADLINE, wait_until};
use crate::work::{Bench, Do, Effects, Running, gated, settings};
use pgwake::config;
use pgwake::model::{BudgetState, WorkerEvent};
use pgwake::queue::Job;
use pgwake::worker::Setup;
use tokio::sync::Semaphore;

fn open(batch: usize, sessions: usize) -> config::WorkerSettings {
    config::WorkerSettings { batch, concurrency: 2 * batch, sessions, ..settings() }
}

#[tokio::test]
async fn each_job_runs_once_with_one_or_four_sessions_and_with_or_without_history() {
    for (sessions, keep) in [(1, None), (4, None), (1, Some(Duration::ZERO)), (4, Some(Duration::ZERO))] {
        let bench = Bench::new().await;
        bench.insert(5000).await;
        let effects = Effects::default();
        let s = config::WorkerSettings { keep, ..open(100, sessions) };
        let setup = Setup { until_empty: true, ..bench.setup(s) };
        let summary = Running::start(setup, effects.handler()).task.await.unwrap().unwrap();
        assert_eq!((summary.done, summary.lost, summary.given_back, summary.unrecorded), (5000, 0, 0, 0));
        effects.assert_each_once(5000);
        let done = "select count(*) from pgwake.jobs where status = 'done' and attempts = 1";
        assert_eq!(bench.number(done).await, if keep.is_none() { 5000 } else { 0 }, "{sessions} {keep:?}");
        let rest = "select count(*) from pgwake.jobs where status <> 'done'";
        assert_eq!(bench.number(rest).await, 0);
    }
}

#[tokio::test]
async fn a_stop_records_all_results_and_refunds_jobs_claimed_ahead() {
    let bench = Bench::new().await;
    bench.insert(75).await;
    let (effects, gate) = (Effects::default(), Arc::new(Semaphore::new(0)));
    let s =
        config::WorkerSettings { batch: 10, concurrency: 5, grace: Duration::from_secs(1), ..settings() };
    let worker = Running::start(bench.setup(s), gated(&effects, 60, &gate));
    wait_until("five are at work", DEADLINE, async || (effects.len() == 65).then_some(())).await;
    bench.until_done(60).await;
    let ahead = "select count(*) from pgwake.jobs where status = 'ready'";
    bench.until(0, "the other ten are claimed ahead", ahead).await;
    // Two of the five running jobs finish during the stop.
    gate.add_permits(2);
    let summary = worker.stop().await;
    assert_eq!((summary.done, summary.lost, summary.unrecorded), (62, 0, 0));
    assert_eq!(summary.given_back, 13);
    assert_eq!(bench.number("select count(*) from pgwake.jobs where status = 'done'").await, 62);
    assert_eq!(bench.number("select count(*) from pgwake.jobs where status = 'ready'").await, 13);
    assert_eq!(effects.len(), 65, "none of those that waited was begun");
    let counted = "select count(*) from pgwake.jobs where status = 'ready' and attempts > 0";
    assert_eq!(bench.number(counted).await, 3, "only those that were begun");
}

#[tokio::test]
async fn a_lease_is_kept_while_its_job_waits_behind_slow_ones() {
    let bench = Bench::new().await;
    bench.insert(60).await;
    let effects = Effects::default();
    let ran = effects.clone();
    let handler = Do(move |job: Job| {
        ran.add(job.id.clone());
        async move {
            if job.id.parse::<i64>().unwrap() > 52 {
                tokio::time::sleep(Duration::from_millis(1500)).await;
            }
            Ok(())
        }
    });
    let lease = Duration::from_secs(1);
    let s = config::WorkerSettings { batch: 10, concurrency: 2, lease, ..settings() };
    let worker = Running::start(bench.setup(s), handler);
    let waiting = "select count(*) from pgwake.jobs where status = 'running'";
    wait_until("some wait", DEADLINE, async || (bench.number(waiting).await > 4).then_some(())).await;
    bench.until_done(60).await;
    effects.assert_each_once(60);
    assert_eq!(bench.number("select max(attempts) from pgwake.jobs").await, 1);
    assert_eq!(worker.stop().await.lost, 0);
}

#[tokio::test]
async fn losing_sessions_mid_batch_loses_no_result_and_reruns_no_job() {
    let bench = Bench::new().await;
    bench.insert(3000).await;
    let effects = Effects::default();
    let worker = Running::start(bench.setup(open(10, 2)), effects.handler());
    for _ in 0..5 {
        let before = effects.len();
        wait_until("it goes on", DEADLINE, async || (effects.len() > before.min(2900)).then_some(())).await;
        for pid in bench.pids("work").await {
            bench.terminate(pid).await;
        }
    }
    // Jobs from a claim whose reply got lost may stay leased for a while. All other jobs must run exactly once.
    let rest = "select count(*) from pgwake.jobs where status = 'ready'";
    bench.until(0, "nothing is ready", rest).await;
    wait_until("all that ran is recorded", DEADLINE, async || {
        let done = bench.number("select count(*) from pgwake.jobs where status = 'done'").await;
        (usize::try_from(done).unwrap() == effects.len()).then_some(())
    })
    .await;
    let all = effects.all();
    let mut once = all.clone();
    once.dedup();
    assert_eq!(once.len(), all.len(), "none ran twice");
    assert_eq!(worker.stop().await.lost, 0);
}

#[tokio::test]
async fn late_commits_are_found_by_their_wakeup_or_by_the_fallback_scan() {
    let bench = Bench::new().await;
    // Keep one scan running. Its first claim starts at the head of the due order, and later ones start at the mark.
    bench.run("insert into pgwake.jobs (job_type, run_at) select 'old', now() - interval '1 minute' from generate_series(1, 2)").await;
    let (effects, gate) = (Effects::default(), Arc::new(Semaphore::new(0)));
    let fallback = Duration::from_secs(15);
    let s = config::WorkerSettings { batch: 1, concurrency: 1, fallback, ..settings() };
    let worker = bench.start(config::WorkerSettings { eager: true, ..s }, gated(&effects, 2, &gate)).await;
    bench.until_counter("found_startup", 2).await;
    bench.enqueue(20).await;
    wait_until("the first of them is at work", DEADLINE, async || (effects.len() == 3).then_some(())).await;
    // This job is committed now, but was due an hour before the job that was just claimed.
    bench.run("select pgwake.enqueue('late', run_at => now() - interval '1 hour')").await;
    gate.add_permits(21);
    bench.until_done(23).await;
    bench.until_counter("found_notify", 21).await;
    let silent = "insert into pgwake.jobs (job_type, run_at) values ('silent', now() - interval '1 hour')";
    bench.run(silent).await;
    gate.add_permits(1);
    bench.until_done(24).await;
    bench.until_counter("found_fallback", 1).await;
    worker.stop().await;
}

#[tokio::test]
async fn a_job_without_a_wake_up_is_found_under_load_behind_an_old_snapshot() {
    let bench = Bench::new().await;
    let old = bench.db.connect().await;
    old.batch_execute("begin isolation level repeatable read; select 1").await.unwrap();
    // The old snapshot keeps the deleted jobs' index entries, so the worker avoids the head of the due order.
    bench.insert(100_000).await;
    bench.run("delete from pgwake.jobs").await;
    let fallback = Duration::from_secs(1);
    let worker =
        bench.start(config::WorkerSettings { fallback, ..settings() }, Effects::default().handler()).await;
    let done = "select count(*) from pgwake.jobs where job_type = 'quiet' and status = 'done'";
    // The startup scan may find the first job, so repeat a few times.
    for n in 1..=3 {
        bench
            .run("insert into pgwake.jobs (job_type, run_at) values ('quiet', now() - interval '1 hour')")
            .await;
        wait_until("a job without a wake-up is done", DEADLINE, async || {
            bench.enqueue(1).await;
            (bench.number(done).await == n).then_some(())
        })
        .await;
    }
    worker.stop().await;
}

#[tokio::test]
async fn an_expiry_behind_an_old_snapshot_is_noticed_without_a_fallback_scan() {
    let bench = Bench::new().await;
    let old = bench.db.connect().await;
    old.batch_execute("begin isolation level repeatable read; select 1").await.unwrap();
    // The old snapshot keeps the deleted jobs' index entries, so the worker rarely checks for the next lease expiry.
    bench.insert(100_000).await;
    bench.run("delete from pgwake.jobs").await;
    let worker = bench.start(settings(), Effects::default().handler()).await;
    bench
        .run(
            "insert into pgwake.jobs (job_type, status, locked_by, locked_until, lease_token, attempts)
             values ('left', 'running', 'dead', now() + interval '5 s', gen_random_uuid(), 1)",
        )
        .await;
    // One job leads to a scan, and then nothing happens until the lease expires.
    bench.enqueue(1).await;
    let done = "select count(*) from pgwake.jobs where status = 'done'";
    wait_until("both jobs are done", DEADLINE, async || (bench.number(done).await == 2).then_some(()))
        .await;
    worker.stop().await;
}

#[tokio::test]
async fn an_old_snapshot_and_wake_ups_dont_throttle_a_drain() {
    let _turn = crate::MILLION_ROWS.lock().await;
    let bench = Bench::new().await;
    let old = bench.db.connect().await;
    old.batch_execute("begin isolation level repeatable read; select 1").await.unwrap();
    // The old snapshot keeps the deleted jobs' index entries, so a claim from the head of the due order is slow.
    bench.run("set statement_timeout = 0").await;
    bench.insert(1_000_000).await;
    bench.run("delete from pgwake.jobs").await;
    bench.insert(1500).await;
    let budget = config::WorkerSettings::default().budget;
    let worker = Running::start(
        bench.setup(config::WorkerSettings { budget, ..settings() }),
        Effects::default().handler(),
    );
    let done = "select count(*) from pgwake.jobs where status = 'done'";
    wait_until("the backlog is done", DEADLINE, async || {
        bench.enqueue(1).await;
        (bench.number(done).await >= 1500).then_some(())
    })
    .await;
    let waits = |e: &WorkerEvent| matches!(e, WorkerEvent::Budget { state: BudgetState::Waiting, .. });
    assert_eq!(worker.count(waits), 0);
    worker.stop().await;
}

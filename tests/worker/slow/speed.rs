//! The worker's optimizations: claiming ahead, recording results in batches, using several sessions, and starting
//! claims from a mark in the due order. None of them may lose a job or run one twice.

use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::support::figures::{is_benchmark, report, report_time, sized};
use crate::support::queue::entries_read;
use crate::support::{DEADLINE, wait_until};
use crate::work::{Bench, Effects, Running, SHORT_LEASE, gated, settings};
use pgwake::config;
use pgwake::model::{BudgetState, WorkerEvent};
use pgwake::worker::Setup;
use tokio::sync::Semaphore;

fn open(batch: usize, sessions: usize) -> config::WorkerSettings {
    config::WorkerSettings { batch, concurrency: 2 * batch, sessions, ..settings() }
}

#[tokio::test]
async fn each_job_runs_once_with_one_or_four_sessions_and_with_or_without_history() {
    for (sessions, keep) in [(1, None), (4, None), (1, Some(Duration::ZERO)), (4, Some(Duration::ZERO))] {
        let bench = Bench::new().await;
        bench.insert(2000).await;
        let effects = Effects::default();
        let s = config::WorkerSettings { keep, ..open(100, sessions) };
        let setup = Setup { until_empty: true, ..bench.setup(s) };
        let summary = Running::start(setup, effects.handler()).task.await.unwrap().unwrap();
        assert_eq!((summary.done, summary.lost, summary.given_back, summary.unrecorded), (2000, 0, 0, 0));
        effects.assert_each_once(2000);
        let done = "select count(*) from pgwake.jobs where status = 'done' and attempts = 1";
        assert_eq!(bench.number(done).await, if keep.is_none() { 2000 } else { 0 }, "{sessions} {keep:?}");
        let rest = "select count(*) from pgwake.jobs where status <> 'done'";
        assert_eq!(bench.number(rest).await, 0);
    }
}

#[tokio::test]
async fn a_stop_records_all_results_and_refunds_jobs_claimed_ahead() {
    let bench = Bench::new().await;
    bench.insert(75).await;
    let (effects, gate) = (Effects::default(), Arc::new(Semaphore::new(0)));
    let s = config::WorkerSettings { batch: 10, concurrency: 5, ..settings() };
    let worker = Running::start(bench.setup(s), gated(&effects, 60, &gate));
    wait_until("five are at work", DEADLINE, async || (effects.len() == 65).then_some(())).await;
    bench.until_done(60).await;
    let ahead = "select count(*) from pgwake.jobs where status = 'ready'";
    bench.until(0, "the other ten are claimed ahead", ahead).await;
    // Two of the five running jobs finish during the stop.
    gate.add_permits(2);
    worker.stop.stop();
    bench.until_done(62).await;
    let summary = worker.stop_at_once().await;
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
    let (effects, gate) = (Effects::default(), Arc::new(Semaphore::new(0)));
    let s = config::WorkerSettings { batch: 10, concurrency: 2, lease: SHORT_LEASE, ..settings() };
    let worker = Running::start(bench.setup(s), gated(&effects, 52, &gate));
    // Jobs 53 and 54 are slow. Those that were claimed with them wait until their leases are due for renewal.
    wait_until("some wait", DEADLINE, async || (worker.claimed() > 54).then_some(())).await;
    let expiry = bench.text("select max(locked_until) from pgwake.jobs").await;
    let first_leases = format!("select count(*) from pgwake.jobs where locked_until <= '{expiry}'");
    bench.until(0, "each job is renewed or given back", &first_leases).await;
    gate.add_permits(8);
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
    let s = config::WorkerSettings { batch: 1, concurrency: 1, eager: true, ..settings() };
    let worker = bench.start(s, gated(&effects, 2, &gate)).await;
    bench.until_counter("found_startup", 2).await;
    bench.enqueue(20).await;
    wait_until("the first of them is at work", DEADLINE, async || (effects.len() == 3).then_some(())).await;
    // This job is committed now, but was due an hour before the job that was just claimed.
    bench.run("select pgwake.enqueue('late', run_at => now() - interval '1 hour')").await;
    gate.add_permits(21);
    bench.until_done(23).await;
    bench.until_counter("found_notify", 21).await;
    worker.stop().await;

    // Frequent fallback scans could have found any of those jobs, so they get a worker of their own.
    bench.insert(2).await;
    let fallback = Duration::from_secs(1);
    let worker = bench.start(config::WorkerSettings { fallback, ..s }, effects.handler()).await;
    bench.until_counter("found_startup", 2).await;
    let silent = "insert into pgwake.jobs (job_type, run_at) values ('silent', now() - interval '1 hour')";
    bench.run(silent).await;
    bench.until_done(26).await;
    bench.until_counter("found_fallback", 1).await;
    worker.stop().await;
}

#[tokio::test]
async fn a_job_without_a_wake_up_is_found_under_load_behind_an_old_snapshot() {
    let bench = Bench::new().await;
    let old = bench.db.connect().await;
    old.batch_execute("begin isolation level repeatable read; select 1").await.unwrap();
    // The old snapshot keeps the deleted jobs' index entries, so the worker avoids the head of the due order.
    bench.insert(50_000).await;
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
    bench.insert(50_000).await;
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
    let bench = Bench::new().await;
    let old = bench.db.connect().await;
    old.batch_execute("begin isolation level repeatable read; select 1").await.unwrap();
    // The old snapshot keeps the deleted jobs' index entries, so a claim from the head of the due order is slow.
    let dead = sized(50_000, 1_000_000);
    bench
        .run(&format!(
            "set statement_timeout = 0;
             insert into pgwake.jobs (job_type, run_at) select 't', now() - interval '20 s' from generate_series(1, {dead});
             delete from pgwake.jobs"
        ))
        .await;
    bench.insert(1500).await;
    // On a busy machine, the budget would pause the worker for a good reason.
    let budget = sized(None, config::WorkerSettings::default().budget);
    let began = Instant::now();
    let worker = Running::start(
        bench.setup(config::WorkerSettings { budget, ..settings() }),
        Effects::default().handler(),
    );
    // Each wake-up may lead to a claim from the head, so the test sends few.
    let mut wake_ups = 0..sized(8, usize::MAX);
    wait_until("the backlog is done", DEADLINE, async || {
        if wake_ups.next().is_some() {
            bench.enqueue(1).await;
        }
        (worker.claimed() >= 1500).then_some(())
    })
    .await;
    report_time("drain of 1,500 jobs", began.elapsed());
    let waits = |e: &WorkerEvent| matches!(e, WorkerEvent::Budget { state: BudgetState::Waiting, .. });
    report("pauses for the budget", worker.count(waits) as f64);
    let recorded = async || (bench.counter("jobs_done").await >= 1500).then_some(());
    wait_until("the results are recorded", DEADLINE, recorded).await;
    worker.stop().await;
    // The budget judges the median claim, so fewer than half of the 150 claims may read the dead entries.
    let passes = entries_read(&bench.sql, "jobs").await / dead;
    assert!(passes < 75 || is_benchmark(), "the dead entries were read {passes} times");
}

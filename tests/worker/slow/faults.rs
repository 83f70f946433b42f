//! How the worker handles lost sessions, server outages and failing statements.

use std::fs;
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::support::figures::{assert_no_busy_loop, report, report_time};
use crate::support::{DEADLINE, connect, premigrated, wait_until};
use crate::work::{Bench, Do, Effects, Running, busy, settings};
use pgwake::config;
use pgwake::demo::{Halt, Options, Server};
use pgwake::model::{BudgetState, ScanReason, WorkerEvent};
use pgwake::queue::Job;
use pgwake::worker::{HandlerError, Setup};
use tokio::sync::Notify;

fn own_server(settings: &[(&str, &str)]) -> Server {
    let settings = settings.iter().map(|(k, v)| ((*k).to_owned(), (*v).to_owned())).collect();
    Server::start(Options { settings, ..premigrated() }).unwrap()
}

#[tokio::test]
async fn losing_the_session_before_recording_a_result_does_not_rerun_the_job() {
    let bench = Bench::new().await;
    bench.insert(1).await;
    let effects = Effects::default();
    let (ran, conninfo) = (effects.clone(), bench.db.conninfo().to_owned());
    let cut_off = Do(move |job: Job| {
        ran.add(job.id);
        // The handler ends by killing the session that would record its result. It blocks until that's done,
        // so that the worker sees the finished job and the lost session at the same moment.
        let conninfo = conninfo.clone();
        std::thread::spawn(move || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
            let sql = "select pg_terminate_backend(pid, 5000) from pg_stat_activity \
                       where datname = current_database() and application_name like '%/work w'";
            runtime.block_on(async { connect(&conninfo).await.batch_execute(sql).await.unwrap() });
        })
        .join()
        .unwrap();
        std::future::ready(Ok(()))
    });
    let worker = bench.start(settings(), cut_off).await;
    bench.until_done(1).await;
    assert_eq!(bench.number("select attempts from pgwake.jobs").await, 1);
    let summary = worker.stop().await;
    assert_eq!((summary.done, summary.lost), (1, 0));
    effects.assert_each_once(1);
}

#[tokio::test]
async fn a_listener_killed_twenty_times_is_counted_and_the_next_wakeup_works() {
    let bench = Bench::new().await;
    let effects = Effects::default();
    let _worker = bench.start(settings(), effects.handler()).await;
    let mut last = 0;
    for _ in 0..20 {
        last =
            wait_until("a new listen session", DEADLINE, async || match bench.pids("listen").await[..] {
                [pid] if pid != last => Some(pid),
                _ => None,
            })
            .await;
        // Let the session live for a while. If sessions die right away, the listener backs off.
        tokio::time::sleep(Duration::from_millis(550)).await;
        bench.terminate(last).await;
    }
    wait_until("it listens again", DEADLINE, async || match bench.pids("listen").await[..] {
        [pid] if pid != last => Some(()),
        _ => None,
    })
    .await;
    wait_until("the losses are counted", DEADLINE, async || {
        (bench.counter("reconnects").await >= 19).then_some(())
    })
    .await;
    // The scan after the last reconnect may find the first job, so keep adding jobs.
    let mut asked = 0;
    wait_until("a job is found by its wake-up", DEADLINE, async || {
        bench.enqueue(1).await;
        asked += 1;
        bench.until_done(asked).await;
        (bench.counter("found_notify").await >= 1).then_some(())
    })
    .await;
    let n = bench.counter("reconnects").await;
    assert!((19..=21).contains(&n), "{n} losses");
    let p95 = bench.text("select coalesce(recovery_p95_ms, -1) from pgwake.workers").await;
    assert!(p95.parse::<f64>().unwrap() > 0.0, "recovery is timed");
}

#[tokio::test]
async fn a_server_outage_counts_as_one_reconnect_and_reruns_no_job() {
    let mut server = own_server(&[]);
    let bench = Bench::on(&server).await;
    bench.insert(2).await;
    let (effects, gate) = (Effects::default(), Arc::new(Notify::new()));
    let (ran, open) = (effects.clone(), gate.clone());
    let waiting = Do(move |job: Job| {
        ran.add(job.id);
        let open = open.clone();
        async move {
            open.notified().await;
            Ok(())
        }
    });
    let worker = Running::listening(bench.setup(settings()), waiting).await;
    wait_until("two are in hand", DEADLINE, async || (effects.len() == 2).then_some(())).await;
    server.stop_only(Halt::Immediate).unwrap();
    wait_until("it has tried to come back", DEADLINE, async || {
        use pgwake::model::{Listen, Message};
        let events = worker.events.lock().unwrap();
        events
            .iter()
            .any(|e| matches!(e, Message::Listen(Listen::Retry { attempt: 3.., .. })))
            .then_some(())
    })
    .await;
    gate.notify_waiters();
    server.start_again().unwrap();
    let bench = Bench { sql: bench.db.connect().await, ..bench };
    bench.until_done(2).await;
    bench.until_counter("reconnects", 1).await;
    worker.until("it has recovered", |e| matches!(e, WorkerEvent::Recovered(_))).await;
    assert_eq!(bench.number("select max(attempts) from pgwake.jobs").await, 1);
    effects.assert_each_once(2);
}

#[tokio::test]
async fn a_stop_during_an_outage_ends_after_the_grace_period_without_spinning() {
    let mut server = own_server(&[]);
    let bench = Bench::on(&server).await;
    bench.insert(1).await;
    let (effects, gate) = (Effects::default(), Arc::new(Notify::new()));
    let (ran, open) = (effects.clone(), gate.clone());
    let waiting = Do(move |job: Job| {
        let (ran, open) = (ran.clone(), open.clone());
        async move {
            ran.add(job.id);
            open.notified().await;
            ran.add("ended");
            Ok(())
        }
    });
    let grace = Duration::from_secs(2);
    let worker = Running::start(bench.setup(config::WorkerSettings { grace, ..settings() }), waiting);
    wait_until("it is in hand", DEADLINE, async || (effects.len() == 1).then_some(())).await;
    server.stop_only(Halt::Immediate).unwrap();
    gate.notify_waiters();
    wait_until("the work is done", DEADLINE, async || (effects.len() == 2).then_some(())).await;
    let (began, spent) = (Instant::now(), busy());
    let summary = worker.stop().await;
    let spent = busy() - spent;
    report_time("exit after the grace period", began.elapsed().saturating_sub(grace));
    report_time("processor time of the stop", spent);
    assert_no_busy_loop("the worker", spent, began.elapsed().max(grace));
    assert_eq!((summary.done, summary.given_back), (0, 0), "what was not recorded is not claimed to be");
}

#[tokio::test]
async fn a_worker_backs_off_while_the_database_is_read_only_then_resumes() {
    let bench = Bench::new().await;
    let effects = Effects::default();
    let worker = bench.start(settings(), effects.handler()).await;
    let alter =
        |on: &str| format!("alter database {} set default_transaction_read_only = {on}", bench.db.name);
    bench.run(&alter("on")).await;
    bench.terminate(bench.pids("work").await[0]).await;
    let began = Instant::now();
    bench.enqueue(1).await;
    let refused = |e: &WorkerEvent| matches!(e, WorkerEvent::ClaimFailed { loss, .. } if loss.sqlstate.as_deref() == Some("25006"));
    wait_until("it has been refused for a while", DEADLINE, async || {
        (worker.count(refused) >= 3 && began.elapsed() > Duration::from_secs(1)).then_some(())
    })
    .await;
    let tries = worker.count(refused);
    let seconds = began.elapsed().as_secs() as usize;
    assert!(tries <= 10 * seconds, "{tries} tries in {seconds} s");
    // This session was opened before the database became read-only, so it can still write.
    bench.run(&alter("off")).await;
    bench.until_done(1).await;
    effects.assert_each_once(1);
}

#[tokio::test]
async fn a_deadlocked_claim_is_retried_before_the_next_fallback_scan() {
    let bench = Bench::new().await;
    let effects = Effects::default();
    // Keep heartbeats rare, because they would wake the worker.
    let s = config::WorkerSettings { heartbeat: Duration::from_secs(3600), ..settings() };
    let worker = bench.start(s, effects.handler()).await;
    bench
        .run(
            "create function trip() returns trigger language plpgsql as $$ begin \
               raise exception 'deadlock detected' using errcode = '40P01'; end $$; \
             create trigger trip before update on pgwake.jobs for each row execute function trip()",
        )
        .await;
    bench.enqueue(5).await;
    worker.until("a failed claim", |e| matches!(e, WorkerEvent::ClaimFailed { .. })).await;
    bench.run("drop trigger trip on pgwake.jobs").await;
    let again = Instant::now();
    bench.until_done(5).await;
    report_time("jobs done after a deadlock", again.elapsed());
    effects.assert_each_once(5);
    let found =
        |e: &WorkerEvent| matches!(e, WorkerEvent::Drained { reason: ScanReason::Notify, jobs: 5, .. });
    worker.until("it still knows why it looked", found).await;
}

#[tokio::test]
async fn a_spent_budget_waits_under_load_and_is_renewed_without_load() {
    let server = own_server(&[("max_connections", "20")]);
    let bench = Bench::on(&server).await;
    let mut crowd = Vec::new();
    for _ in 0..15 {
        crowd.push(connect(bench.db.conninfo()).await);
    }
    bench.insert(60).await;
    let within = |budget_window| config::WorkerSettings { budget: Some(20), budget_window, ..settings() };
    let effects = Effects::default();
    // This window outlasts the test.
    let worker = Running::start(bench.setup(within(Duration::from_secs(3600))), effects.handler());
    let waiting = |e: &WorkerEvent| matches!(e, WorkerEvent::Budget { state: BudgetState::Waiting, .. });
    let WorkerEvent::Budget { why, .. } = worker.until("it waits", waiting).await else { unreachable!() };
    // On a busy machine, slow claims also count as load.
    assert!(why.contains("connections in use") || why.starts_with("claims take"), "{why}");
    bench.until_done(20).await;
    bench.until(1, "it says so", "select count(*) from pgwake.workers where budget = 'waiting'").await;
    assert_eq!(worker.stop().await.done, 20);
    let sessions = "select count(*) from pg_stat_activity where application_name like 'pgwake/%'";
    bench.until(0, "its connections are free", sessions).await;

    // The other 40 jobs need two windows.
    let (window, began) = (Duration::from_secs(3), Instant::now());
    let worker = Running::start(bench.setup(within(window)), effects.handler());
    bench.until_done(60).await;
    assert!(began.elapsed() >= window, "the window was waited for: {:?}", began.elapsed());
    let pause = "select extract(epoch from max(finished_at) - min(finished_at)) * 1000
                 from pgwake.jobs where id > 20";
    report("pause for a window of 3 s", bench.number(pause).await as f64);
    drop(crowd);
    // Keep adding jobs until there is a quiet moment.
    wait_until("it is renewed", DEADLINE, async || {
        bench.insert(20).await;
        bench.run("notify pgwake_work, 'ready'").await;
        let renewed =
            |e: &WorkerEvent| matches!(e, WorkerEvent::Budget { state: BudgetState::Renewed, .. });
        (worker.count(renewed) > 0).then_some(())
    })
    .await;
}

#[tokio::test]
async fn draining_a_thousand_jobs_sends_no_notification() {
    let server = own_server(&[("log_statement", "all")]);
    let bench = Bench::on(&server).await;
    bench.insert(1000).await;
    let before = fs::metadata(server.folder().join("log")).unwrap().len() as usize;
    let effects = Effects::default();
    let setup = Setup {
        until_empty: true,
        ..bench.setup(config::WorkerSettings { batch: 100, concurrency: 100, ..settings() })
    };
    let summary = Running::listening(setup, effects.handler()).await.wait_for_exit().await;
    assert_eq!(summary.done, 1000);
    effects.assert_each_once(1000);
    let log = fs::read_to_string(server.folder().join("log")).unwrap()[before..].to_lowercase();
    assert!(log.contains("skip locked") && log.contains("listen \"pgwake_work\""), "statements are logged");
    let sent: Vec<&str> =
        log.lines().filter(|l| l.contains("pg_notify") || l.contains(": notify")).collect();
    assert!(sent.is_empty(), "{sent:?}");
    // Results are recorded in batches, not one by one.
    let records = bench.number("select count(distinct xmin::text) from pgwake.jobs").await;
    assert!((1..=200).contains(&records), "{records} transactions for 1000 jobs");
}

#[tokio::test]
async fn an_error_too_long_for_its_column_is_truncated() {
    let bench = Bench::new().await;
    bench.run("alter table pgwake.jobs alter last_error type varchar(255)").await;
    bench.run("insert into pgwake.jobs (job_type, max_attempts) values ('t', 1)").await;
    let fail = Do(|_| std::future::ready(Err(HandlerError::new("x".repeat(1900)))));
    let _worker = bench.start(settings(), fail).await;
    let failed = "select count(*) from pgwake.jobs where status = 'failed' and length(last_error) = 255";
    bench.until(1, "the job has failed", failed).await;
}

/// The pauses between failed claims soon get longer than the fallback interval, so the timer begins the next scan.
#[tokio::test]
async fn jobs_whose_claims_failed_count_as_found_by_their_wakeup() {
    let bench = Bench::new().await;
    let s = config::WorkerSettings { fallback: Duration::from_secs(1), ..settings() };
    let worker = bench.start(s, Effects::default().handler()).await;
    bench
        .run(
            "create function public.refuse() returns trigger language plpgsql as $$ begin
               raise exception 'no space left on device' using errcode = '53100';
             end $$;
             create trigger refuse before update on pgwake.jobs for each row execute function public.refuse()",
        )
        .await;
    bench.enqueue(3).await;
    let failed = |event: &WorkerEvent| matches!(event, WorkerEvent::ClaimFailed { .. });
    worker.until("six failed claims", |_| worker.count(failed) >= 6).await;
    bench.run("drop trigger refuse on pgwake.jobs").await;
    bench.until_counter("jobs_done", 3).await;
    assert_eq!((bench.counter("found_notify").await, bench.counter("found_fallback").await), (3, 0));
}

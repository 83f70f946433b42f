//! A worker on a high-latency link. Jobs may be delayed by the network round trips, but by nothing more.

use std::future::pending;
use std::time::{Duration, Instant};

use crate::support::figures::{report, side_by_side, sized};
use crate::support::proxy::far_away;
use crate::support::{DEADLINE, server, wait_until};
use crate::work::{Bench, Do, Effects, Running, settings};
use pgwake::config;
use pgwake::model::{BudgetState, WorkerEvent};
use pgwake::postgres::{Conninfo, Options};
use pgwake::queue::Job;
use pgwake::worker::{Handler, Setup};
use tokio_postgres::Client;

/// Test settings with the default debounce, and a heartbeat every second. Only the benchmark has the default budget,
/// because a budget pauses a worker on a busy machine.
fn usual() -> config::WorkerSettings {
    let defaults = config::WorkerSettings::default();
    let heartbeat = Duration::from_secs(1);
    config::WorkerSettings {
        debounce: defaults.debounce,
        budget: sized(None, defaults.budget),
        heartbeat,
        ..settings()
    }
}

/// The setup of a worker whose replies are delayed by `ms`, and the proxy's socket directory, which must be kept alive.
fn far(bench: &Bench, ms: u64, settings: config::WorkerSettings) -> (Setup, tempfile::TempDir) {
    let socket = server().socket_dir().join(format!(".s.PGSQL.{}", server().port()));
    let folder = far_away(socket, Duration::from_millis(ms));
    let text = format!("host={} port=5432 user=postgres dbname={}", folder.path().display(), bench.db.name);
    let options = Options { conninfo: Some(text), ..Options::default() };
    let conninfo = Conninfo::resolve(&options, &|_| None).unwrap();
    (Setup { conninfo, ..bench.setup(settings) }, folder)
}

async fn start<H: Handler>(setup: Setup, handler: H) -> Running {
    let running = Running::start(setup, handler);
    running.until("the first drain", |e| matches!(e, WorkerEvent::Drained { .. })).await;
    running
}

/// A handler that never finishes jobs of type `late`, so that their lease shows when they were claimed.
fn keeps_late_ones() -> impl Handler {
    Do(|job: Job| async move { if job.job_type == "late" { pending().await } else { Ok(()) } })
}

/// Adds a job with a due time in the past. Its wake-up doesn't include a due time.
const OTHER_DUE_TIME: &str = "select pgwake.enqueue('late', run_at => $due)::text";
/// Simulates a transaction that began at `$due`: the job is due then, and the wake-up includes that time.
const LONG_TRANSACTION: &str = "with added as (
        insert into pgwake.jobs (job_type, run_at) values ('late', $due) returning id, run_at
    ) select id::text, pg_notify('pgwake_work', 'ready ' || extract(epoch from run_at)) from added";

/// Adds a job that was due `due` ago, and commits it only after `others` newer jobs are done. Checks that
/// it's claimed long before a fallback scan, and reports the time from commit to claim by the server's clock.
async fn late_commit(bench: &Bench, producer: &Client, add: &str, due: &str, others: usize) {
    producer.batch_execute("begin").await.unwrap();
    let late = add.replace("$due", &format!("now() - interval '{due}'"));
    let id: String = producer.query_one(&late, &[]).await.unwrap().get(0);
    for _ in 0..others {
        bench.enqueue(1).await;
        let done = "select count(*) from pgwake.jobs where job_type = 't' and status <> 'done'";
        bench.until(0, "the others are done", done).await;
    }
    let committed: f64 = producer
        .query_one("select extract(epoch from clock_timestamp())::float8", &[])
        .await
        .unwrap()
        .get(0);
    producer.batch_execute("commit").await.unwrap();
    let claimed = format!(
        "select extract(epoch from locked_until)::float8 from pgwake.jobs where id = {id} and status = 'running'"
    );
    let until: f64 = wait_until("the late job is claimed", DEADLINE, async || {
        bench.sql.query_opt(&claimed, &[]).await.unwrap().map(|row| row.get(0))
    })
    .await;
    let claimed = until - settings().lease.as_secs_f64();
    report("late commit claimed", (claimed - committed) * 1000.0);
}

async fn late_commits(ms: u64, old_snapshot: bool) {
    let bench = Bench::new().await;
    let (producer, old) = (bench.db.connect().await, bench.db.connect().await);
    if old_snapshot {
        old.batch_execute("begin isolation level repeatable read; select 1").await.unwrap();
        // Leave dead index entries at the head of the due order.
        bench.insert(sized(10_000, 50_000)).await;
        bench.run("update pgwake.jobs set status = 'done', finished_at = now()").await;
    }
    let concurrency = 30;
    let (setup, _way) = far(&bench, ms, config::WorkerSettings { concurrency, ..usual() });
    let worker = start(setup, keeps_late_ones()).await;
    for others in [1, 1, 2, 1, 3, 1] {
        late_commit(&bench, &producer, OTHER_DUE_TIME, "1 hour", others).await;
    }
    worker.task.abort();
}

#[tokio::test]
async fn a_late_commit_is_claimed_by_its_wake_up_without_latency() {
    side_by_side([late_commits(0, false), late_commits(0, true)]).await;
}

#[tokio::test]
async fn a_late_commit_is_claimed_by_its_wake_up_at_any_latency() {
    side_by_side(
        [110, 16, 200].into_iter().flat_map(|ms| [late_commits(ms, false), late_commits(ms, true)]),
    )
    .await;
}

/// Commits jobs late behind an old snapshot with many dead index entries. The worker has `ms` of latency.
async fn behind_dead_entries(ms: u64, add: &str, ages: [&str; 6]) {
    let bench = Bench::new().await;
    let (producer, old) = (bench.db.connect().await, bench.db.connect().await);
    old.batch_execute("begin isolation level repeatable read; select 1").await.unwrap();
    let dead = sized(30_000, 1_000_000);
    bench
        .run(&format!(
            "set statement_timeout = 0;
             insert into pgwake.jobs (job_type, run_at)
               select 't', now() - interval '1 hour' + n * interval '50 min' / {dead} from generate_series(1, {dead}) n;
             delete from pgwake.jobs"
        ))
        .await;
    let (setup, _way) = far(&bench, ms, config::WorkerSettings { concurrency: 30, ..usual() });
    let worker = start(setup, keeps_late_ones()).await;
    for due in ages {
        late_commit(&bench, &producer, add, due, 2).await;
    }
    worker.task.abort();
}

#[tokio::test]
async fn a_late_commit_is_claimed_behind_dead_index_entries() {
    let ages = ["3 s", "5 s", "8 s", "30 s", "1 min", "5 s"];
    behind_dead_entries(0, OTHER_DUE_TIME, ages).await;
}

#[tokio::test]
async fn a_late_commit_of_a_long_transaction_is_claimed_behind_dead_index_entries() {
    let ages = ["2 min", "10 min", "3 s", "50 min", "59 min", "2 h"];
    side_by_side([0, 200].map(|ms| behind_dead_entries(ms, LONG_TRANSACTION, ages))).await;
}

#[tokio::test]
async fn latency_neither_throttles_a_worker_nor_inflates_its_claim_times() {
    // The budget pauses a worker whose claims take more than 100 ms. Only the benchmark can stay that close to it.
    let latency = sized(600, 110);
    let jobs = sized(100, 500);
    let bench = Bench::new().await;
    bench.insert(jobs).await;
    let budget = sized(Some(40), usual().budget);
    let s = config::WorkerSettings { batch: 100, concurrency: 100, budget, ..usual() };
    let (setup, _way) = far(&bench, latency, s);
    let worker = Running::start(setup, Effects::default().handler());
    let waits = |e: &WorkerEvent| matches!(e, WorkerEvent::Budget { state: BudgetState::Waiting, .. });
    wait_until("the end, or a pause", DEADLINE, async || {
        let done = bench.counter("jobs_done").await;
        (done == jobs as i64 || done > 0 && worker.count(waits) > 0).then_some(())
    })
    .await;
    let p50 = bench.number("select (1000 * coalesce(max(claim_p50_ms), 0))::int from pgwake.workers").await;
    report("median claim time", p50 as f64 / 1000.0);
    report("pauses for the budget", worker.count(waits) as f64);
    // By the server's clock, a job ends a claim and a round trip after its claim began.
    let whole = "select 1e6 * extract(epoch from max(finished_at - started_at)) from pgwake.jobs";
    let most = bench.number(whole).await - 1000 * latency as i64 / 2;
    assert!((1..most).contains(&p50), "a claim time of {p50} µs includes the latency");
    // A busy machine may slow the claims themselves, but the server's clock would show that.
    let is_for_latency = |event: &WorkerEvent| {
        let WorkerEvent::Budget { state: BudgetState::Waiting, why } = event else { return false };
        let ms = why.strip_prefix("claims take ").and_then(|rest| rest.strip_suffix(" ms"));
        ms.is_some_and(|ms| 1000 * ms.parse::<i64>().unwrap() >= most)
    };
    assert!(worker.count(|e| matches!(e, WorkerEvent::Budget { .. })) > 0, "the budget was never spent");
    assert_eq!(worker.count(is_for_latency), 0, "the worker paused because of the latency");
    worker.stop().await;
}

/// Runs 500 jobs that become due `apart_ms` apart. Checks that they take few claims.
async fn one_after_the_other(ms: u64, apart_ms: u64) {
    let bench = Bench::new().await;
    bench
        .run(&format!(
            "insert into pgwake.jobs (job_type, run_at)
             select 't', now() + interval '1 s' + n * interval '{apart_ms} ms' from generate_series(1, 500) n"
        ))
        .await;
    let began = Instant::now();
    let (setup, _way) = far(&bench, ms, config::WorkerSettings { batch: 100, concurrency: 100, ..usual() });
    let worker = start(setup, Effects::default().handler()).await;
    bench.until_done(500).await;
    let claims = worker.count(|e| matches!(e, WorkerEvent::Claim { .. }));
    let late = "select 1000 * extract(epoch from max(finished_at - run_at)) from pgwake.jobs";
    let late = bench.number(late).await;
    report("scheduled jobs done after they're due", late as f64);
    report("claims per second", claims as f64 / (1 + apart_ms / 2) as f64);
    let seconds = 1 + began.elapsed().as_secs() as usize;
    assert!(claims <= 25 * seconds, "{claims} claims in {seconds} s, {ms} ms away, {apart_ms} ms apart");
    worker.stop().await;
}

#[tokio::test]
async fn jobs_that_become_due_one_after_the_other_are_claimed_together() {
    side_by_side([(0, 10), (16, 10), (0, 2)].map(|(ms, apart)| one_after_the_other(ms, apart))).await;
}

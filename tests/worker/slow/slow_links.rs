//! Workers on links that are slow or lose replies. A lost claim must not use up an attempt, and large payloads
//! must not delay small jobs.

use std::future::pending;
use std::time::{Duration, Instant};

use crate::support::figures::{report_time, sized};
use crate::support::proxy::Link;
use crate::support::queue::PLAIN;
use crate::support::{DEADLINE, server, wait_until};
use crate::work::{Bench, Do, Effects, Running, profile, settings};
use pgwake::config;
use pgwake::model::WorkerEvent;
use pgwake::postgres::{Conninfo, Options};
use pgwake::queue::Job;
use pgwake::worker::Setup;

/// Link speed in bytes per second.
const TEN_MBIT: f64 = 1.25e6;
const FAST: f64 = 1e9;
/// Text that matches only claims: no other statement has the worker name and the lease length as adjacent arguments.
const CLAIM: &str = "'120', 'w'";

async fn link(bytes_per_second: f64) -> Link {
    let socket = server().socket_dir().join(format!(".s.PGSQL.{}", server().port()));
    Link::to(socket, bytes_per_second).await
}

fn behind(link: &Link, bench: &Bench, settings: config::WorkerSettings) -> Setup {
    let given = Options { conninfo: Some(link.conninfo(&bench.db.name)), ..Options::default() };
    Setup { conninfo: Conninfo::resolve(&given, &|_| None).unwrap(), ..bench.setup(settings) }
}

/// The default settings, except that a stopping worker waits for a slow server.
fn defaults() -> config::WorkerSettings {
    config::WorkerSettings { grace: DEADLINE, ..config::WorkerSettings::default() }
}

/// Inserts jobs with a payload that can't be compressed: its pattern repeats too rarely. The server needn't try.
async fn insert_large(bench: &Bench, jobs: usize, bytes: usize) {
    bench
        .run(&format!(
            "alter table pgwake.jobs alter payload set storage external;
             with pattern as (select string_agg(md5(random()::text), '') as text from generate_series(1, 3125)),
                  payload as materialized (select to_jsonb(repeat(text, {bytes} / 100000)) as json from pattern)
             insert into pgwake.jobs (job_type, payload) select 'large', json from payload, generate_series(1, {jobs})"
        ))
        .await;
}

#[tokio::test]
async fn ten_jobs_of_2_mb_each_run_once_over_a_10_mbit_link() {
    let bench = Bench::new().await;
    insert_large(&bench, 10, 2_000_000).await;
    let link = link(TEN_MBIT).await;
    let effects = Effects::default();
    let ran = effects.clone();
    let handler = Do(move |job: Job| {
        assert_eq!(job.payload.len(), 2_000_002);
        ran.add(job.id);
        std::future::ready(Ok(()))
    });
    let worker = Running::start(behind(&link, &bench, defaults()), handler);
    bench.until_done(10).await;
    effects.assert_each_once(10);
    assert_eq!(bench.number("select max(attempts) from pgwake.jobs").await, 1);
    assert_eq!(worker.stop().await.done, 10);
}

#[tokio::test]
async fn small_jobs_dont_wait_for_large_payloads_and_a_stop_gives_those_back() {
    let bench = Bench::new().await;
    insert_large(&bench, 6, 20_000_000).await;
    bench.insert(20).await;
    // No large payload can arrive before the deadline for the small jobs.
    let link = link(sized(20e6 / DEADLINE.as_secs_f64(), TEN_MBIT)).await;
    let began = Instant::now();
    let s = config::WorkerSettings { concurrency: 2, ..defaults() };
    let worker = Running::start(behind(&link, &bench, s), Effects::default().handler());
    bench.until_done(20).await;
    report_time("20 small jobs beside large ones", began.elapsed());
    worker.stop().await;
    let waiting = "select count(*) from pgwake.jobs where status = 'ready' and attempts = 0";
    assert_eq!(bench.number(waiting).await, 6);
}

#[tokio::test]
async fn a_claim_whose_reply_got_lost_is_given_back_and_its_attempt_refunded() {
    let bench = Bench::new().await;
    let link = link(FAST).await;
    let effects = Effects::default();
    bench.insert(5).await;
    link.lose_answers_to(CLAIM, 3);
    let worker = Running::start(behind(&link, &bench, settings()), effects.handler());
    bench.until_done(5).await;
    assert!(worker.count(|e| matches!(e, WorkerEvent::ClaimFailed { .. })) >= 3);
    effects.assert_each_once(5);
    assert_eq!(bench.number("select max(attempts) from pgwake.jobs").await, 1);
    assert_eq!(worker.stop().await.lost, 0);
}

/// Blocks updates of jobs until the test releases its advisory lock.
const GATE: &str = "
    create function public.gate() returns trigger language plpgsql as
    'begin perform pg_advisory_xact_lock_shared(7); return new; end';
    create trigger gate before update on pgwake.jobs for each row execute function public.gate();
    select pg_advisory_lock(7)";

#[tokio::test]
async fn a_claim_still_running_when_the_worker_stops_takes_no_jobs_later() {
    let bench = Bench::new().await;
    bench.insert(5).await;
    bench.run(GATE).await;
    let link = link(FAST).await;
    let effects = Effects::default();
    let worker = Running::start(behind(&link, &bench, settings()), effects.handler());
    let waits = "select count(*) from pg_locks where locktype = 'advisory' and not granted
                 and database = (select oid from pg_database where datname = current_database())";
    bench.until(1, "the claim runs", waits).await;
    let summary = worker.stop().await;
    assert_eq!(summary.done, 0);
    bench.until(0, "the claim was ended", waits).await;
    bench.run("select pg_advisory_unlock(7)").await;
    let untouched = "select count(*) from pgwake.jobs where status = 'ready' and attempts = 0";
    assert_eq!(bench.number(untouched).await, 5);
}

#[tokio::test]
async fn without_tokens_a_lost_claim_is_given_back_but_running_jobs_are_kept() {
    let bench = Bench::new().await;
    bench.run(PLAIN).await;
    bench.run("insert into public.jobs (job_type, status) values ('t', 'ready')").await;
    let link = link(FAST).await;
    let s = config::WorkerSettings { fallback: Duration::from_secs(1), ..settings() };
    let setup = Setup { profiles: vec![profile("jobs-plain")], ..behind(&link, &bench, s) };
    let effects = Effects::default();
    let ran = effects.clone();
    let worker = Running::start(
        setup,
        Do(move |job: Job| {
            ran.add(job.id.clone());
            async move { if job.id == "1" { pending().await } else { Ok(()) } }
        }),
    );
    wait_until("the first is at work", DEADLINE, async || (effects.len() == 1).then_some(())).await;
    worker.until("nothing else is due", |e| matches!(e, WorkerEvent::Drained { .. })).await;
    link.lose_answers_to(CLAIM, usize::MAX);
    bench
        .run("insert into public.jobs (job_type, status) select 't', 'ready' from generate_series(1, 3)")
        .await;
    bench.until(3, "claimed again", "select count(*) from public.jobs where attempts > 1").await;
    link.lose_answers_to(CLAIM, 0);
    bench.until(3, "done", "select count(*) from public.jobs where status = 'done'").await;
    assert_eq!(
        bench.number("select attempts from public.jobs where id = 1 and status = 'running'").await,
        1
    );
    assert_eq!(effects.all(), ["1", "2", "3", "4"]);
    worker.stop_at_once().await;
}

#[tokio::test]
async fn a_payload_that_never_arrives_is_a_failure_that_names_the_job() {
    let bench = Bench::new().await;
    insert_large(&bench, 1, 100_000).await;
    bench.insert(1).await;
    let link = link(FAST).await;
    link.lose_answers_to("textsend", usize::MAX);
    let effects = Effects::default();
    let worker = Running::start(behind(&link, &bench, settings()), effects.handler());
    bench.until(1, "given up", "select count(*) from pgwake.jobs where status = 'failed'").await;
    let error = bench.text("select last_error from pgwake.jobs where id = 1").await;
    assert!(error.contains("the payload of job 1 could not be fetched"), "{error}");
    assert_eq!(bench.number("select attempts from pgwake.jobs where id = 1").await, 5);
    assert_eq!(effects.all(), ["2"]);
    worker.stop().await;
}

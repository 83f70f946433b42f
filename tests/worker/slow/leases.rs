//! Short leases on bad links. A handler must stop before another worker can claim its job, and a lease is reported
//! as lost only if it really was.

use crate::support;
use crate::work;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use crate::support::figures::{report, sized};
use crate::support::proxy::Proxy;
use crate::support::queue::{
    LONG, OVER, act, act_on_all, ask, claim_one, fill, key, lease_of, migrated, refusal, release_expired,
    run, shown, with_queue,
};
use crate::support::{DEADLINE, server, wait_until};
use crate::work::{Bench, Do, Effects, Running, SHORT_LEASE, gated, settings};
use pgwake::config;
use pgwake::model::{JobAction, JobMatch, JobQuery, JobState, Message, WorkerEvent};
use pgwake::postgres::{Conninfo, Options, Session};
use pgwake::queue::{ClaimRequest, Job, NewJob, Queue};
use pgwake::worker::{Exec, Setup};
use tokio::sync::Semaphore;

/// Every request contains a zero byte, so a proxy that holds back matching requests freezes the link.
const EVERYTHING: &[u8] = b"\0";

/// A lease that a test waits out. It lasts long enough for its job to begin, even if the claim's answer is 5 s late.
const EXPIRING_LEASE: Duration = Duration::from_secs(9);

fn socket() -> std::path::PathBuf {
    server().socket_dir().join(format!(".s.PGSQL.{}", server().port()))
}

fn through(proxy: &Proxy, bench: &Bench, settings: config::WorkerSettings) -> Setup {
    let conninfo = Some(proxy.conninfo(&bench.db.name));
    let given = Options { conninfo, ..Options::default() };
    let conninfo = Conninfo::resolve(&given, &|_| None).unwrap();
    Setup { name: "far".to_owned(), conninfo, ..bench.setup(settings) }
}

/// The times at which handlers started and stopped, each with a label.
type Runs = Arc<Mutex<Vec<(&'static str, Instant)>>>;

struct Ends(Runs, &'static str);

impl Drop for Ends {
    fn drop(&mut self) {
        self.0.lock().unwrap().push((self.1, Instant::now()));
    }
}

fn at(runs: &Runs, what: &str) -> Option<Instant> {
    runs.lock().unwrap().iter().find(|(name, _)| *name == what).map(|(_, at)| *at)
}

/// Both workers run on one thread, so that a stall delays them alike.
async fn nobody_works_on_a_job_of_another(heartbeat: Duration) {
    let bench = Bench::new().await;
    bench.insert(1).await;
    let proxy = Proxy::before(socket(), EVERYTHING, |_| ());
    let runs = Runs::default();
    let far = runs.clone();
    let endless = Do(move |_: Job| {
        far.lock().unwrap().push(("far begins", Instant::now()));
        let ends = Ends(far.clone(), "far ends");
        async move {
            let _ends = ends;
            std::future::pending().await
        }
    });
    let short = config::WorkerSettings { lease: EXPIRING_LEASE, heartbeat, ..settings() };
    let worker = Running::start(through(&proxy, &bench, short), endless);
    wait_until("the job begins", DEADLINE, async || at(&runs, "far begins")).await;
    proxy.hold(true);
    let near = runs.clone();
    let quick = Do(move |_: Job| {
        near.lock().unwrap().push(("near begins", Instant::now()));
        std::future::ready(Ok(()))
    });
    let other = Running::start(Setup { name: "near".to_owned(), ..bench.setup(settings()) }, quick);
    bench.until_done(1).await;
    let begins = at(&runs, "near begins").unwrap();
    let ends = wait_until("the handler is stopped", DEADLINE, async || at(&runs, "far ends")).await;
    assert!(ends < begins, "both ran for {:?}", ends - begins);
    proxy.hold(false);
    assert_eq!(other.stop().await.done, 1);
    assert_eq!(worker.stop().await.lost, 1);
}

#[tokio::test]
async fn a_hung_renewal_does_not_keep_a_handler_running_past_its_lease() {
    nobody_works_on_a_job_of_another(Duration::from_secs(3600)).await;
}

#[tokio::test]
async fn a_hung_heartbeat_does_not_keep_a_handler_running_past_its_lease() {
    nobody_works_on_a_job_of_another(Duration::from_millis(50)).await;
}

/// Another worker claims the job as soon as its lease ends, and the first handler must have stopped by then. Both
/// workers run on one thread, so that a stall delays them alike.
#[tokio::test]
async fn a_stop_on_a_frozen_link_does_not_keep_a_handler_past_its_lease() {
    let bench = Bench::new().await;
    bench.insert(2).await;
    let proxy = Proxy::before(socket(), EVERYTHING, |_| ());
    let runs = Runs::default();
    let far = runs.clone();
    let endless = Do(move |_: Job| {
        far.lock().unwrap().push(("far begins", Instant::now()));
        let ends = Ends(far.clone(), "far ends");
        async move {
            let _ends = ends;
            std::future::pending().await
        }
    });
    // The grace period outlasts the test, so only the lease can stop the handler.
    let (lease, grace) = (sized(EXPIRING_LEASE, Duration::from_secs(2)), Duration::from_secs(3600));
    let short = config::WorkerSettings { lease, concurrency: 1, grace, ..settings() };
    let worker = Running::start(through(&proxy, &bench, short), endless);
    wait_until("a job begins", DEADLINE, async || at(&runs, "far begins")).await;
    proxy.hold(true);
    worker.stop.stop();
    let asked = Instant::now();
    let left = "select extract(epoch from max(locked_until) - clock_timestamp()) from pgwake.jobs";
    let left: f64 = bench.text(left).await.parse().unwrap();
    let held = bench.text("select min(id) from pgwake.jobs where status = 'running'").await;
    let near = runs.clone();
    let quick = Do(move |job: Job| {
        if job.id == held {
            near.lock().unwrap().push(("near begins", Instant::now()));
        }
        std::future::ready(Ok(()))
    });
    let other = Running::start(Setup { name: "near".to_owned(), ..bench.setup(settings()) }, quick);
    bench.until_done(2).await;
    let order: Vec<&str> = runs.lock().unwrap().iter().map(|(what, _)| *what).collect();
    assert_eq!(order, ["far begins", "far ends", "near begins"]);
    let stopped = at(&runs, "far ends").unwrap().saturating_duration_since(asked);
    report("handler stopped after its lease", (stopped.as_secs_f64() - left) * 1000.0);
    proxy.hold(false);
    other.stop().await;
    worker.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_recorded_result_whose_reply_got_lost_is_not_reported_as_lost() {
    for (ok, state) in [(true, "done"), (false, "failed")] {
        let bench = Bench::new().await;
        // The proxy matches on this id, which appears only in the statement that records the result.
        bench
            .run(
                "insert into pgwake.jobs (id, job_type, max_attempts) overriding system value values (424242, 't', 1)",
            )
            .await;
        let proxy = Proxy::before(socket(), b"424242", |_| ());
        proxy.lose_next_answer();
        let handler = Do(move |_: Job| {
            std::future::ready(if ok { Ok(()) } else { Err(pgwake::worker::HandlerError::new("no")) })
        });
        let worker = Running::start(through(&proxy, &bench, settings()), handler);
        bench
            .until(1, "recorded", &format!("select count(*) from pgwake.jobs where status = '{state}'"))
            .await;
        proxy.caught(2).await;
        let events = worker.events.clone();
        let summary = worker.stop().await;
        assert_eq!((summary.lost, summary.done + summary.failed), (0, 1), "{state}");
        let lost = |e: &Message| matches!(e, Message::Worker(WorkerEvent::Lost { .. }));
        assert!(!events.lock().unwrap().iter().any(lost), "{state}");
    }
}

/// Milliseconds since 1970.
fn clock() -> u128 {
    std::time::SystemTime::UNIX_EPOCH.elapsed().unwrap().as_millis()
}

/// A worker that stands still can't kill its command in time. The script needs a `date` that prints milliseconds.
#[tokio::test]
#[ignore = "timed"]
async fn timed_a_command_that_ignores_sigterm_is_killed_before_another_worker_gets_its_job() {
    for lease in sized(vec![EXPIRING_LEASE], vec![Duration::from_secs(1), Duration::from_secs(3)]) {
        let bench = Bench::new().await;
        bench.insert(1).await;
        let proxy = Proxy::before(socket(), EVERYTHING, |_| ());
        let folder = tempfile::tempdir().unwrap();
        let beat = folder.path().join("beat");
        let pause = sized("0.1", "0.01");
        let script =
            format!("trap '' TERM; while :; do date +%s%3N > {}; sleep {pause}; done", beat.display());
        let stubborn = Exec::new("sh", &["-c".into(), script.into()]).unwrap();
        let short = config::WorkerSettings { lease, ..settings() };
        let worker = Running::start(through(&proxy, &bench, short), stubborn);
        wait_until("the command runs", DEADLINE, async || beat.exists().then_some(())).await;
        proxy.hold(true);
        let (begins, began) = std::sync::mpsc::channel();
        let quick = Do(move |_: Job| {
            begins.send(clock()).unwrap();
            std::future::ready(Ok(()))
        });
        let other = Running::start(Setup { name: "near".to_owned(), ..bench.setup(settings()) }, quick);
        bench.until_done(1).await;
        worker.until("the command is stopped", |e| matches!(e, WorkerEvent::Lost { .. })).await;
        proxy.hold(false);
        // This also waits for the command.
        worker.stop().await;
        let last_beat: u128 = std::fs::read_to_string(&beat).unwrap().trim().parse().unwrap_or(0);
        let began = began.recv().unwrap();
        report("command alive after its job went to another worker", last_beat as f64 - began as f64);
        assert!(last_beat < began, "both ran for {} ms with a lease of {lease:?}", last_beat - began);
        other.stop().await;
    }
}

/// Simulates a worker crash: the leases of all running messages expire without a result.
async fn crash(client: &tokio_postgres::Client) {
    run(client, "update pgwake.outbox set locked_until = now() where status = 'PROCESSING'").await;
}

async fn outbox(max_expiries: &str) -> (support::Db, Session, Queue) {
    let (db, session, queue) = with_queue("outbox").await;
    session.set(&[("pgwake.max_expiries", max_expiries)]).await.unwrap();
    (db, session, queue)
}

#[tokio::test]
async fn a_message_fails_after_max_expiries_and_a_retry_resets_the_count() {
    let (db, session, queue) = outbox("3").await;
    let client = db.connect().await;
    let id = fill(&session, &queue, 1).await.remove(0);
    for _ in 0..2 {
        for n in 0..3 {
            assert_eq!(claim_one(&session, &queue, "w", LONG).await.attempt, Some(1));
            let lease = lease_of(&session, &queue, &id).await;
            assert_eq!((lease.attempts, lease.expiries), (Some(0), Some(n)));
            crash(&client).await;
        }
        let claim = queue.claim_with(&session, &ClaimRequest::new("w", 1, LONG)).await.unwrap();
        assert_eq!((claim.jobs.len(), claim.gave_up), (0, 1));
        let facts = queue.job(&session, &id, false).await.unwrap().unwrap();
        assert_eq!((facts.row.state, facts.row.attempts), (Some(JobState::Failed), Some(0)));
        assert_eq!(facts.row.expiries, Some(3));
        let error = facts.error.clone().unwrap();
        assert!(error.starts_with("lease expired 3 times without a result; held by w until 20"), "{error}");
        let listed = queue.jobs(&session, &JobQuery::default(), 10, 10).await.unwrap();
        assert_eq!(listed[0].expiries, Some(3));
        let seen = shown(&session, &queue, &id).await;
        assert!(act(&session, &queue, JobAction::Retry, &seen).await);
        assert_eq!(ask(&client, "select expiries from pgwake.outbox").await.unwrap(), "0");
    }
    // A bulk retry also resets the expiries.
    run(&client, "update pgwake.outbox set status = 'FAILED', expiries = 3").await;
    assert_eq!(act_on_all(&session, &queue, JobAction::Retry, &JobMatch::default()).await, [1]);
    assert_eq!(ask(&client, "select expiries from pgwake.outbox").await.unwrap(), "0");
    // Releasing an expired lease by hand counts as an expiry, just like a takeover by another worker.
    claim_one(&session, &queue, "w", LONG).await;
    crash(&client).await;
    assert_eq!(release_expired(&session, &queue, None).await, 1);
    assert_eq!(ask(&client, "select expiries from pgwake.outbox").await.unwrap(), "1");
}

#[tokio::test]
async fn a_message_that_crashes_workers_does_not_fail_the_rest_of_its_batch() {
    let (db, session, queue) = outbox("5").await;
    let client = db.connect().await;
    let ids = fill(&session, &queue, 10).await;
    for _ in 0..100 {
        let claim = queue.claim_with(&session, &ClaimRequest::new("w", 10, LONG)).await.unwrap();
        if claim.jobs.iter().any(|j| j.id == ids[4]) {
            crash(&client).await;
        } else {
            let claims: Vec<_> = claim.jobs.iter().map(key).collect();
            queue.done(&session, &claims).await.unwrap();
        }
    }
    let states = "select string_agg(status, ' ' order by id) from pgwake.outbox";
    assert_eq!(ask(&client, states).await.unwrap(), "SENT SENT SENT SENT FAILED SENT SENT SENT SENT SENT");
}

#[tokio::test]
async fn a_worker_applies_its_max_expiries_setting() {
    let bench = Bench::new().await;
    bench.run("select pgwake.publish('t', 'k'); update pgwake.outbox set expiries = 1, status = 'PROCESSING', locked_by = 'dead', locked_until = now(), lease_token = gen_random_uuid()").await;
    let setup = Setup {
        profiles: vec![work::profile("outbox")],
        ..bench.setup(config::WorkerSettings { max_expiries: 2, ..settings() })
    };
    let worker = Running::start(setup, Effects::default().handler());
    worker.until("it has failed", |e| matches!(e, WorkerEvent::Exhausted { jobs: 1, .. })).await;
    assert_eq!(bench.text("select status from pgwake.outbox").await, "FAILED");
    worker.stop().await;
}

#[tokio::test]
async fn an_idempotency_key_is_random_and_the_same_for_every_attempt() {
    for profile in ["jobs", "outbox"] {
        let (db, session, queue) = with_queue(profile).await;
        let client = db.connect().await;
        let mut keys = std::collections::HashSet::new();
        for _ in 0..2 {
            fill(&session, &queue, 1).await;
            let job = claim_one(&session, &queue, "w", OVER).await;
            let again = claim_one(&session, &queue, "other", LONG).await;
            assert_eq!(job.idempotency_key, again.idempotency_key);
            assert!(keys.insert(job.idempotency_key), "used before the table was emptied");
            run(&client, &format!("truncate pgwake.{profile} restart identity")).await;
        }
        let own = NewJob {
            job_type: "t".into(),
            payload: "{}".into(),
            idempotency_key: Some("order 7".into()),
            ..NewJob::default()
        };
        queue.enqueue(&session, &[own]).await.unwrap();
        assert_eq!(claim_one(&session, &queue, "w", LONG).await.idempotency_key, "order 7");
        // A job from before the key column existed keeps the `queue/id` key that its earlier attempts used.
        run(&client, &format!("update pgwake.{profile} set idempotency_key = null, locked_until = now()"))
            .await;
        assert_eq!(claim_one(&session, &queue, "w", LONG).await.idempotency_key, format!("{profile}/1"));
    }
}

#[tokio::test]
async fn producers_may_set_the_idempotency_key_in_every_function() {
    let db = migrated().await;
    let client = db.connect().await;
    run(
        &client,
        "select pgwake.enqueue('t', '{}', now(), 'a'), pgwake.enqueue_debounced('t', null, null, 'b');
        select pgwake.enqueue_many('{t,t}', '{null,null}', null, '{c,null}');
        select pgwake.enqueue_many_debounced('{t,t}', '{null,null}', '{now,now}', '{d,null}');
        select pgwake.publish('t', 'k', '{}', 'a'), pgwake.publish_debounced('t', null, null, 'b');
        select pgwake.publish_many('{t,t}', '{k,null}', '{null,null}', '{c,null}');
        select pgwake.publish_many_debounced('{t,t}', '{k,null}', '{null,null}', '{d,null}')",
    )
    .await;
    for table in ["jobs", "outbox"] {
        let keys = format!(
            "select string_agg(case length(idempotency_key) when 36 then '?' else idempotency_key end, '' order by id)
             from pgwake.{table}"
        );
        assert_eq!(ask(&client, &keys).await.unwrap(), "abc?d?", "{table}");
    }
    for call in [
        "enqueue_many('{a}', '{null}', null, '{k,k}')",
        "enqueue_many_debounced('{a}', '{null}', null, null)",
        "publish_many('{a}', '{k}', '{null}', '{}')",
        "publish_many_debounced('{a}', '{k}', '{null}', '{k,k}')",
    ] {
        assert_eq!(refusal(&client, &format!("select pgwake.{call}")).await, "2202E", "{call}");
    }
}

#[tokio::test]
async fn a_job_finished_in_an_outage_longer_than_its_lease_does_not_run_again() {
    let bench = Bench::new().await;
    bench.insert(1).await;
    let proxy = Arc::new(Proxy::before(socket(), EVERYTHING, |_| ()));
    let effects = Effects::default();
    let (ran, link) = (effects.clone(), proxy.clone());
    // The handler begins the outage and ends in the same step, so its lease can't run out in between.
    let handler = Do(move |job: Job| {
        ran.add(job.id);
        link.hold(ran.len() == 1);
        std::future::ready(Ok(()))
    });
    let s = config::WorkerSettings { lease: Duration::from_secs(3), ..settings() };
    let worker = Running::start(through(&proxy, &bench, s), handler);
    wait_until("the job begins", DEADLINE, async || effects.all().pop()).await;
    let over = "select count(*) from pgwake.jobs where locked_until < clock_timestamp()";
    bench.until(1, "its lease is over", over).await;
    proxy.hold(false);
    bench.until_done(1).await;
    assert_eq!(effects.len(), 1);
    worker.stop().await;
}

#[tokio::test]
async fn jobs_that_wait_behind_slow_ones_go_back_to_idle_workers() {
    let bench = Bench::new().await;
    bench.insert(60).await;
    let (effects, gate) = (Effects::default(), Arc::new(Semaphore::new(0)));
    let s = config::WorkerSettings { lease: SHORT_LEASE, batch: 10, concurrency: 2, ..settings() };
    let slow = Running::start(bench.setup(s), gated(&effects, 40, &gate));
    wait_until("two are slow", DEADLINE, async || (effects.len() == 42).then_some(())).await;
    let quick = Setup { name: "quick".to_owned(), ..bench.setup(s) };
    let quick = Running::start(quick, effects.handler());
    bench.until_done(58).await;
    gate.add_permits(2);
    bench.until_done(60).await;
    effects.assert_each_once(60);
    quick.stop().await;
    slow.stop().await;
}

#[tokio::test]
async fn a_worker_that_waits_for_its_last_job_still_sends_heartbeats() {
    let bench = Bench::new().await;
    bench.insert(1).await;
    let (effects, gate) = (Effects::default(), Arc::new(Semaphore::new(0)));
    let worker = Running::start(bench.setup(settings()), gated(&effects, 0, &gate));
    wait_until("the job begins", DEADLINE, async || (effects.len() == 1).then_some(())).await;
    bench.until(1, "the worker has a row", "select count(*) from pgwake.workers").await;
    worker.stop.stop();
    let seen = "select (extract(epoch from max(seen_at)) * 1000)::bigint from pgwake.workers";
    let stopped = bench.number(seen).await;
    wait_until("it's seen a second later", DEADLINE, async || {
        (bench.number(seen).await > stopped + 1000).then_some(())
    })
    .await;
    gate.add_permits(1);
    assert_eq!(worker.wait_for_exit().await.done, 1);
}

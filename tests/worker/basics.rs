//! The worker against a real server: how it finds jobs, which scan reason it reports, and how the jobs end.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use crate::support::figures::{assert_no_busy_loop, is_benchmark, report, report_time, sized};
use crate::support::{DEADLINE, wait_until};
use crate::work::{Bench, Do, Effects, Running, SHORT_LEASE, busy, gated, profile, settings};
use pgwake::config;
use pgwake::model::{ClaimOutcome, Listen, Message, MessageSink, ScanReason, WorkerEvent};
use pgwake::postgres::{Conninfo, Host, ListenConfig, Listener, Options};
use pgwake::queue::Job;
use pgwake::worker::{self, Handler, HandlerError, Practice, Setup, Stop, WorkerError};
use tokio::net::{TcpListener, UnixStream};
use tokio::sync::Semaphore;

/// The reasons of the finished scans that found jobs.
fn reasons(worker: &Running) -> Vec<ScanReason> {
    let reason = |event| match event {
        WorkerEvent::Drained { reason, jobs: 1.., .. } => Some(reason),
        _ => None,
    };
    worker.worker_events().into_iter().filter_map(reason).collect()
}

async fn until_jobs_found(worker: &Running, reason: ScanReason) {
    wait_until("the end of the scan", DEADLINE, async || reasons(worker).contains(&reason).then_some(()))
        .await;
}

#[tokio::test]
async fn the_four_scan_reasons_are_counted_separately() {
    let bench = Bench::new().await;
    let effects = Effects::default();
    let counted =
        "select concat_ws(' ', found_startup, found_notify, found_reconnect, found_fallback, found_timed)
                   from pgwake.workers";
    bench.enqueue(3).await;
    let worker = bench.start(settings(), effects.handler()).await;
    bench.until_counter("found_startup", 3).await;
    // This job has no wake-up, so the scan after the reconnect finds it.
    bench.insert(1).await;
    bench.terminate(bench.listener().await).await;
    bench.until_counter("found_reconnect", 1).await;
    // A scan that is still running could pick up the next jobs, so wait for each scan to end.
    until_jobs_found(&worker, ScanReason::Reconnect).await;
    // The wake-up comes last, because lookbacks may follow its scan much later.
    bench.enqueue(2).await;
    bench.until_counter("found_notify", 2).await;
    until_jobs_found(&worker, ScanReason::Notify).await;
    assert_eq!(bench.text(counted).await, "3 2 1 0 0");
    assert_eq!(reasons(&worker), [ScanReason::Startup, ScanReason::Reconnect, ScanReason::Notify]);
    let recovered = worker.count(|e| matches!(e, WorkerEvent::Recovered(r) if r.jobs == 1));
    assert_eq!(recovered, 1, "{:?}", worker.worker_events());
    worker.stop().await;

    // Frequent fallback scans could have found any of those jobs, so they get a worker of their own.
    let fallback = Duration::from_secs(1);
    let worker = bench.start(config::WorkerSettings { fallback, ..settings() }, effects.handler()).await;
    let before = Instant::now();
    bench.insert(4).await;
    bench.until_counter("found_fallback", 4).await;
    report_time("job found after the fallback interval", before.elapsed().saturating_sub(fallback));
    until_jobs_found(&worker, ScanReason::Fallback).await;
    assert_eq!(bench.text(counted).await, "0 0 0 4 0");
    assert_eq!(reasons(&worker), [ScanReason::Fallback]);
    bench.until_done(10).await;
    effects.assert_each_once(10);
}

#[tokio::test]
async fn recovery_ends_with_the_first_claim_and_not_with_the_backlog() {
    let bench = Bench::new().await;
    let slow = Do(|_: Job| async {
        tokio::time::sleep(Duration::from_millis(50)).await;
        Ok(())
    });
    let worker = Running::start(bench.setup(config::WorkerSettings { concurrency: 2, ..settings() }), slow);
    // The backlog lasts longer than any wait below.
    bench.insert(5000).await;
    bench.enqueue(1).await;
    let done = "select count(*) from pgwake.jobs where status = 'done'";
    wait_until("it works", DEADLINE, async || (bench.number(done).await > 0).then_some(())).await;
    bench.terminate(bench.listener().await).await;
    worker.until("it has recovered", |e| matches!(e, WorkerEvent::Recovered(_))).await;
    let left = bench.number("select count(*) from pgwake.jobs where status = 'ready'").await;
    assert!(left > 50, "{left} jobs are still waiting");
}

/// Starts a proxy to the server that delays each new connection by `delay`. Returns its port.
async fn slow_way_to(conninfo: &Conninfo, delay: Duration) -> u16 {
    let place = conninfo.hosts[0].clone();
    let (Host::Socket(dir), port) = (place.host, place.port) else { panic!("not a socket") };
    let socket = dir.join(format!(".s.PGSQL.{port}"));
    let way = TcpListener::bind(("127.0.0.1", 0)).await.unwrap();
    let port = way.local_addr().unwrap().port();
    tokio::spawn(async move {
        while let Ok((mut near, _)) = way.accept().await {
            tokio::time::sleep(delay).await;
            let mut far = UnixStream::connect(&socket).await.unwrap();
            tokio::spawn(async move { tokio::io::copy_bidirectional(&mut near, &mut far).await });
        }
    });
    port
}

#[tokio::test]
async fn the_first_scan_waits_for_a_slow_listen() {
    let bench = Bench::new().await;
    let port = slow_way_to(&bench.conninfo, Duration::from_millis(500)).await;
    let given =
        format!("host=127.0.0.1 port={port} user=postgres dbname={} sslmode=disable", bench.db.name);
    let given = Options { conninfo: Some(given), ..Options::default() };
    let slow = Conninfo::resolve(&given, &|_| None).unwrap();
    let (stop, ear) = Stop::new();
    let events: Arc<Mutex<Vec<Message>>> = Arc::default();
    let told = events.clone();
    let sink: Arc<dyn MessageSink> = Arc::new(move |event: Message| told.lock().unwrap().push(event));
    let config = ListenConfig::new(slow, vec!["pgwake_work".to_owned()]).unwrap();
    let listener = Arc::new(Listener::start(config, sink.clone()));
    let handler = Effects::default().handler();
    let began = Instant::now();
    let worker = tokio::spawn(worker::run_with_messages(
        bench.setup(settings()),
        handler,
        Some(listener),
        sink,
        ear,
    ));
    let at = |which: fn(&Message) -> bool| events.lock().unwrap().iter().position(which);
    let claim = |e: &Message| matches!(e, Message::Worker(WorkerEvent::Claim { .. }));
    let scanned = wait_until("it scans", DEADLINE, async || at(claim)).await;
    let listening = at(|e| matches!(e, Message::Listen(Listen::Up { .. })));
    // After 3 s, a worker scans without its listener.
    let has_waited = began.elapsed() >= Duration::from_secs(3);
    assert!(listening.is_some_and(|at| at < scanned) || has_waited, "{:?}", events.lock().unwrap());
    stop.stop();
    worker.await.unwrap().unwrap();
}

#[tokio::test]
async fn a_storm_of_wakeups_makes_a_bounded_number_of_claims() {
    let bench = Bench::new().await;
    let debounce = Duration::from_millis(200);
    let worker =
        bench.start(config::WorkerSettings { debounce, ..settings() }, Effects::default().handler()).await;
    let claims = |w: &Running| w.count(|e| matches!(e, WorkerEvent::Claim { .. }));
    let (before, began) = (claims(&worker), Instant::now());
    for _ in 0..300 {
        bench.run("notify pgwake_work, 'ready'").await;
    }
    bench.until_counter("wakeups", 300).await;
    let drained = |e: &WorkerEvent| matches!(e, WorkerEvent::Drained { reason: ScanReason::Notify, .. });
    worker.until("they are answered", drained).await;
    let made = claims(&worker) - before;
    let most = (began.elapsed().as_millis() / 100) as usize + 1;
    assert!((1..=most).contains(&made), "{made} claims, {most} allowed");
}

#[tokio::test]
async fn eager_mode_scans_at_once_and_debounces_the_following_wakeups() {
    // A debounced scan would come long after the test's deadline.
    let debounce = Duration::from_secs(3600);
    let bench = Bench::new().await;
    let s = config::WorkerSettings { eager: true, debounce, ..settings() };
    let worker = bench.start(s, Effects::default().handler()).await;
    bench.enqueue(1).await;
    bench.until_counter("found_notify", 1).await;
    let waited: f64 = bench.text("select wake_p99_ms from pgwake.workers").await.parse().unwrap();
    report("eager scan after a wake-up", waited);
    let drains = |e: &WorkerEvent| matches!(e, WorkerEvent::Drained { reason: ScanReason::Notify, .. });
    worker.until("the first drain", drains).await;
    for _ in 0..3 {
        bench.enqueue(1).await;
    }
    bench.until_counter("wakeups", 4).await;
    // The three jobs still wait for their scan, so the scan after a reconnect finds them all.
    bench.terminate(bench.listener().await).await;
    bench.until_counter("found_reconnect", 3).await;
    bench.until_done(4).await;
    assert_eq!(worker.count(drains), 1);
    worker.stop().await;
}

#[tokio::test]
async fn a_scheduled_job_is_found_by_a_timer_when_it_becomes_due() {
    let bench = Bench::new().await;
    let worker = bench.start(settings(), Effects::default().handler()).await;
    // The delay is the deadline for the scan that follows the wake-up and sets the timer.
    bench.run("select pgwake.enqueue('t', '{}', now() + interval '15 s')").await;
    let scanned = |e: &WorkerEvent| matches!(e, WorkerEvent::Drained { reason: ScanReason::Notify, .. });
    let scan = worker.until("the scan for the wake-up", scanned).await;
    assert!(matches!(scan, WorkerEvent::Drained { jobs: 0, .. }), "{scan:?}");
    // The fallback scan comes after the deadline of this wait.
    bench.until_done(1).await;
    let late = bench
        .number("select floor(1000 * extract(epoch from finished_at - run_at)) from pgwake.jobs")
        .await;
    assert!(late >= 0, "{late} ms");
    report("scheduled job done after it's due", late as f64);
    bench.until_counter("found_timed", 1).await;
    assert_eq!(bench.counter("found_fallback").await, 1);
    assert_eq!(bench.counter("found_notify").await, 0);
}

#[tokio::test]
async fn another_queues_wakeup_does_not_make_a_message_count_as_fallback() {
    let bench = Bench::new().await;
    let setup = Setup {
        profiles: vec![profile("jobs"), profile("outbox")],
        ..bench.setup(config::WorkerSettings { debounce: Duration::from_millis(100), ..settings() })
    };
    let worker = Running::listening(setup, Effects::default().handler()).await;
    // Wait for both queues' startup scans, or they could find the first jobs and count them as found at startup.
    worker
        .until("the first drain", |e| matches!(e, WorkerEvent::Drained { queue, .. } if queue == "outbox"))
        .await;
    for n in 1..=20 {
        // One commit sends both wake-ups, so that no scan for a late one runs into the next message.
        bench.run("select pgwake.publish('t', null), pgwake.enqueue('t')").await;
        let sent = "select count(*) from pgwake.outbox where status = 'SENT'";
        bench.until(n, "the message is sent", sent).await;
        // The scan for this job could find the next message before its wake-up arrives.
        bench.until_done(n).await;
    }
    wait_until("all are counted", DEADLINE, async || {
        (bench.counter_of("outbox", "found_notify + found_fallback").await == 20).then_some(())
    })
    .await;
    // One message may be found while its wake-up is still in transit.
    let missed = bench.counter_of("outbox", "found_fallback").await;
    assert!(missed <= 1, "{missed} of 20");
}

#[tokio::test]
async fn a_job_that_was_locked_keeps_its_original_scan_reason() {
    let bench = Bench::new().await;
    let worker = bench.start(settings(), Effects::default().handler()).await;
    let other = bench.db.connect().await;
    bench.insert(1).await;
    other.batch_execute("begin; select 1 from pgwake.jobs for update").await.unwrap();
    bench.run("notify pgwake_work, 'ready'").await;
    let contended =
        |e: &WorkerEvent| matches!(e, WorkerEvent::Claim { outcome: ClaimOutcome::Contended, .. });
    worker.until("a contended claim", contended).await;
    other.batch_execute("commit").await.unwrap();
    bench.until_done(1).await;
    bench.until_counter("found_notify", 1).await;
    assert_eq!(bench.counter("found_fallback").await, 0);
}

#[tokio::test]
async fn an_idle_worker_uses_little_cpu_with_or_without_a_channel() {
    for channel in [true, false] {
        let bench = Bench::new().await;
        let mut setup =
            bench.setup(config::WorkerSettings { heartbeat: Duration::from_secs(5), ..settings() });
        if !channel {
            setup.profiles[0].channel = None;
        }
        let worker = Running::start(setup, Effects::default().handler());
        worker.until("the first drain", |e| matches!(e, WorkerEvent::Drained { .. })).await;
        let (began, before) = (Instant::now(), busy());
        // Measure the CPU time of one idle second.
        tokio::time::sleep(Duration::from_secs(1)).await;
        let spent = busy() - before;
        report_time("processor time in an idle second", spent);
        assert_no_busy_loop(&format!("the worker (channel: {channel})"), spent, began.elapsed());
    }
}

#[tokio::test]
async fn a_long_job_keeps_its_lease_and_runs_once() {
    let bench = Bench::new().await;
    bench.insert(1).await;
    let (effects, gate) = (Effects::default(), Arc::new(Semaphore::new(0)));
    let setup = bench.setup(config::WorkerSettings { lease: SHORT_LEASE, ..settings() });
    let worker = Running::start(setup, gated(&effects, 0, &gate));
    let mut expiries = std::collections::BTreeSet::new();
    // A lease is renewed after a third of its length, so the job outlasts the lease that it was claimed with.
    wait_until("three renewals", DEADLINE, async || {
        let expiry = bench.text("select coalesce(max(locked_until)::text, '') from pgwake.jobs").await;
        if !expiry.is_empty() {
            expiries.insert(expiry);
        }
        (expiries.len() > 3).then_some(())
    })
    .await;
    gate.add_permits(1);
    bench.until_done(1).await;
    assert_eq!(bench.number("select attempts from pgwake.jobs").await, 1);
    effects.assert_each_once(1);
    assert_eq!(worker.stop().await.lost, 0);
}

/// Records its label in the `Effects` when it's dropped.
struct OnDrop(Effects, &'static str);

impl Drop for OnDrop {
    fn drop(&mut self) {
        self.0.add(self.1);
    }
}

/// A handler that never finishes. It records "began" and "stopped".
fn endless(effects: &Effects) -> impl Handler + use<> {
    let ran = effects.clone();
    Do(move |_| {
        let guard = OnDrop(ran.clone(), "stopped");
        ran.add("began");
        async move {
            let _guard = guard;
            std::future::pending().await
        }
    })
}

#[tokio::test]
async fn a_lost_lease_stops_the_handler_and_nothing_is_overwritten() {
    let bench = Bench::new().await;
    bench.insert(1).await;
    let effects = Effects::default();
    let setup = bench.setup(config::WorkerSettings { lease: SHORT_LEASE, ..settings() });
    let worker = Running::start(setup, endless(&effects));
    wait_until("the job begins", DEADLINE, async || (effects.len() == 1).then_some(())).await;
    bench
        .run(
            "update pgwake.jobs set locked_by = 'another', lease_token = '11111111-1111-4111-8111-111111111111', \
             locked_until = now() + interval '1 hour'",
        )
        .await;
    wait_until("the handler is stopped", DEADLINE, async || (effects.len() == 2).then_some(())).await;
    assert_eq!(effects.all(), ["began", "stopped"]);
    worker.until("it is told", |e| matches!(e, WorkerEvent::Lost { what, .. } if what == "renew")).await;
    let summary = worker.stop().await;
    assert_eq!((summary.lost, summary.done, summary.given_back), (1, 0, 0));
    let holder = "select locked_by || lease_token::text from pgwake.jobs where status = 'running'";
    assert_eq!(bench.text(holder).await, "another11111111-1111-4111-8111-111111111111");
}

#[tokio::test]
async fn finishing_after_losing_the_lease_changes_nothing_and_counts_as_lost() {
    let bench = Bench::new().await;
    bench.insert(1).await;
    let taken = bench.db.connect().await;
    let taken = Arc::new(taken);
    let late = Do(move |_| {
        let taken = taken.clone();
        async move {
            let thief = "update pgwake.jobs set locked_by = 'another', lease_token = gen_random_uuid()";
            taken.batch_execute(thief).await.unwrap();
            Ok(())
        }
    });
    let worker = Running::start(bench.setup(settings()), late);
    worker.until("it is told", |e| matches!(e, WorkerEvent::Lost { what, .. } if what == "done")).await;
    assert_eq!(bench.text("select status || ' ' || locked_by from pgwake.jobs").await, "running another");
    let summary = worker.stop().await;
    assert_eq!((summary.lost, summary.done), (1, 0));
}

#[tokio::test]
async fn a_panic_fails_the_attempt_with_its_message_and_the_worker_continues() {
    let bench = Bench::new().await;
    bench.insert(1).await;
    let tries = Arc::new(AtomicUsize::new(0));
    let fragile = Do(move |_| {
        let tries = tries.clone();
        async move {
            assert!(tries.fetch_add(1, Ordering::Relaxed) > 0, "a loose wire");
            Ok(())
        }
    });
    let worker = bench.start(settings(), fragile).await;
    bench.until_done(1).await;
    assert_eq!(
        bench.text("select last_error from pgwake.jobs").await,
        "the handler panicked: a loose wire"
    );
    let summary = worker.stop().await;
    assert_eq!((summary.done, summary.failed), (1, 1));
}

#[tokio::test]
async fn failed_attempts_back_off_until_the_job_fails_for_good() {
    let bench = Bench::new().await;
    bench.insert(1).await;
    let runs: Arc<std::sync::Mutex<Vec<Instant>>> = Arc::default();
    let ran = runs.clone();
    let hopeless = Do(move |_| {
        ran.lock().unwrap().push(Instant::now());
        std::future::ready(Err(HandlerError::new("no luck")))
    });
    let s = config::WorkerSettings {
        backoff: Duration::from_millis(100),
        backoff_max: Duration::from_millis(400),
        ..settings()
    };
    let worker = bench.start(s, hopeless).await;
    bench.until(1, "it is given up", "select count(*) from pgwake.jobs where status = 'failed'").await;
    assert_eq!(bench.text("select attempts || ' ' || last_error from pgwake.jobs").await, "5 no luck");
    let runs = runs.lock().unwrap().clone();
    let pauses: Vec<u128> = runs.windows(2).map(|w| (w[1] - w[0]).as_millis()).collect();
    assert_eq!(pauses.len(), 4);
    for (pause, least) in pauses.iter().zip([100, 200, 400, 400]) {
        assert!(*pause >= least, "{pauses:?}");
    }
    assert_eq!(worker.stop().await.failed, 5);
}

#[tokio::test]
async fn a_stop_lets_jobs_finish_in_the_grace_period_and_gives_back_the_rest() {
    let bench = Bench::new().await;
    bench.insert(6).await;
    let (effects, gate) = (Effects::default(), Arc::new(Semaphore::new(0)));
    let grace = sized(DEADLINE, Duration::from_secs(5));
    let s = config::WorkerSettings { concurrency: 4, grace, ..settings() };
    let worker = Running::start(bench.setup(s), gated(&effects, 0, &gate));
    wait_until("four are in hand", DEADLINE, async || (effects.len() == 4).then_some(())).await;
    bench.until(1, "the worker has a row", "select count(*) from pgwake.workers").await;
    let began = Instant::now();
    worker.stop.stop();
    // Two of the four jobs finish during the grace period.
    tokio::time::sleep(Duration::from_millis(300)).await;
    gate.add_permits(2);
    bench.until_done(2).await;
    let summary = if is_benchmark() { worker.wait_for_exit().await } else { worker.stop_at_once().await };
    report_time("exit after the grace period", began.elapsed().saturating_sub(s.grace));
    assert_eq!((summary.done, summary.given_back), (2, 2));
    assert_eq!(bench.number("select count(*) from pgwake.jobs where status = 'running'").await, 0);
    assert_eq!(bench.number("select count(*) from pgwake.jobs where status = 'ready'").await, 4);
    assert_eq!(bench.number("select count(*) from pgwake.workers").await, 0);
    assert_eq!(effects.len(), 4, "nothing is claimed after the stop");
}

#[tokio::test]
async fn the_end_of_the_grace_period_stops_a_running_handler() {
    let bench = Bench::new().await;
    bench.insert(1).await;
    let effects = Effects::default();
    let grace = Duration::from_millis(200);
    let worker = bench.start(config::WorkerSettings { grace, ..settings() }, endless(&effects)).await;
    wait_until("the job begins", DEADLINE, async || (effects.len() == 1).then_some(())).await;
    let began = Instant::now();
    let summary = tokio::time::timeout(DEADLINE, worker.stop()).await.expect("it ends");
    assert!(began.elapsed() >= grace, "{:?}", began.elapsed());
    assert_eq!(effects.all(), ["began", "stopped"]);
    assert_eq!((summary.done, summary.lost), (0, 0));
}

#[tokio::test]
async fn until_empty_runs_each_job_of_a_backlog_once_and_exits() {
    let bench = Bench::new().await;
    bench.enqueue(100).await;
    let effects = Effects::default();
    let setup = Setup { until_empty: true, ..bench.setup(settings()) };
    let summary = Running::start(setup, effects.handler()).task.await.unwrap().unwrap();
    assert_eq!((summary.done, summary.failed, summary.lost, summary.given_back), (100, 0, 0, 0));
    let once = "select count(*) from pgwake.jobs where status = 'done' and attempts = 1";
    assert_eq!(bench.number(once).await, 100);
    effects.assert_each_once(100);
}

#[tokio::test]
async fn until_empty_exits_with_an_unknown_backlog_if_the_table_disappears() {
    let bench = Bench::new().await;
    bench.enqueue(2).await;
    let admin = Arc::new(bench.db.connect().await);
    let lose_the_table = Do(move |_: Job| {
        let admin = admin.clone();
        async move {
            admin.batch_execute("alter table pgwake.jobs rename to lost").await.unwrap();
            Ok(())
        }
    });
    // The first job's result can't be recorded, so the worker uses up its grace time.
    let one = config::WorkerSettings { batch: 1, concurrency: 1, grace: Duration::ZERO, ..settings() };
    let setup = Setup { until_empty: true, ..bench.setup(one) };
    let ended = tokio::time::timeout(DEADLINE, Running::start(setup, lose_the_table).task).await;
    assert_eq!(ended.expect("it ends").unwrap().unwrap().left, None);
}

#[tokio::test]
async fn two_workers_share_the_jobs_and_none_runs_twice() {
    let bench = Bench::new().await;
    bench.insert(300).await;
    let effects = Effects::default();
    let start = |name: &str| {
        let setup = Setup { name: name.to_owned(), until_empty: true, ..bench.setup(settings()) };
        Running::start(setup, effects.handler())
    };
    let (one, other) = (start("one"), start("other"));
    let (one, other) = (one.task.await.unwrap().unwrap(), other.task.await.unwrap().unwrap());
    assert_eq!(one.done + other.done, 300);
    effects.assert_each_once(300);
}

#[tokio::test]
async fn a_handler_that_does_no_work_is_refused_on_a_queue_that_is_not_scratch() {
    let bench = Bench::new().await;
    bench.insert(1).await;
    for practice in [Practice::Noop, Practice::Simulate { pace: 100 }] {
        let worker = Running::start(bench.setup(settings()), practice);
        let ended = tokio::time::timeout(DEADLINE, worker.task).await.expect("it does not begin to work");
        let refused = ended.unwrap().unwrap_err();
        assert!(matches!(&refused, WorkerError::NotScratch(queue) if queue == "jobs"), "{refused}");
    }
    assert_eq!(bench.number("select count(*) from pgwake.jobs where status = 'ready'").await, 1);
}

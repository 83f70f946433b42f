//! How quickly the dashboard's headline, `status` and `check` report the right cause after a fault.

use std::ops::Deref;
use std::sync::Arc;
use std::time::{Duration, Instant};

use pgwake::config::{Sampling, Thresholds};
use pgwake::demo::{Demo, DemoOptions};
use pgwake::diagnosis::{Tracker, Verdict, find};
use pgwake::model::{Fault, Wake};
use pgwake::postgres::{ListenConfig, Listener};
use pgwake::queue::Job;
use pgwake::sampler::{Sampler, Setup, SlowSampler};
use pgwake::worker::{self, Handler, HandlerError, Stop};
use tokio::sync::broadcast::{self, error::TryRecvError};
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio_postgres::Client;

use crate::program::run;
use crate::support::queue::{ask, conninfo, number, run as sql};
use crate::support::{DEADLINE, backend_pid, connect, copied, library, wait_until};

fn setup(text: &str) -> Setup {
    Setup::new(conninfo(text))
}

/// Limits how many demos run at once. With more, the time limits would measure the machine and not pgwake.
static TURNS: Semaphore = Semaphore::const_new(2);

struct Scene {
    demo: Demo,
    _turn: SemaphorePermit<'static>,
}

impl Scene {
    /// Lets the next demo start, for a test that now only waits half a minute for a threshold.
    fn end_turn(self) -> Demo {
        self.demo
    }
}

impl Deref for Scene {
    type Target = Demo;

    fn deref(&self) -> &Demo {
        &self.demo
    }
}

/// The first queue of a database, watched as the dashboard does.
struct Watched {
    conninfo: String,
    sampler: Sampler,
    slow: SlowSampler,
    slow_at: Instant,
    tracker: Tracker,
    _listener: Listener,
    wakes: broadcast::Receiver<Wake>,
}

impl Watched {
    async fn start(conninfo: &str) -> Self {
        let sampler = Sampler::connect(setup(conninfo)).await.unwrap();
        let channels = sampler.queues()[0].channels().map(str::to_owned).collect();
        let config = ListenConfig::new(setup(conninfo).conninfo, channels).unwrap();
        let listener = Listener::start(config, Arc::new(|_| {}));
        Self {
            conninfo: conninfo.to_owned(),
            sampler,
            slow: SlowSampler::new(setup(conninfo)),
            // The dashboard runs slow passes in the background. Here they would delay the first samples.
            slow_at: Instant::now() + 5 * SECOND,
            tracker: Tracker::new(Thresholds::default(), 30.0),
            wakes: listener.wakes(),
            _listener: listener,
        }
    }

    /// Starts the demo and waits until it's healthy.
    async fn demo() -> (Scene, Self) {
        Self::demo_with(DemoOptions::default()).await
    }

    async fn demo_with(options: DemoOptions) -> (Scene, Self) {
        let turn = TURNS.acquire().await.unwrap();
        let options = DemoOptions { server: copied(), doomed_life: Duration::from_secs(3600), ..options };
        let demo = Demo::start(options).await.expect("a demo");
        let mut watched = Self::start(&demo.server(|s| s.conninfo("demo")).unwrap()).await;
        watched.wait_for("healthy", DEADLINE).await;
        (Scene { demo, _turn: turn }, watched)
    }

    async fn client(&self) -> Client {
        connect(&self.conninfo).await
    }

    /// Samples every second until the headline has this name. Returns how long it took. Only the pauses between
    /// samples count, so that a busy machine doesn't use up the limit.
    async fn wait_for(&mut self, name: &str, limit: Duration) -> Duration {
        let began = Instant::now();
        let mut seen = Vec::new();
        loop {
            if self.slow_at <= Instant::now() {
                self.slow_at = Instant::now() + Sampling::default().slow_interval;
                self.slow
                    .pass()
                    .await
                    .unwrap()
                    .into_iter()
                    .for_each(|backlog| self.tracker.set_backlog(backlog));
            }
            let sample = self.sampler.sample().await.unwrap().swap_remove(0);
            let mut heard = 0;
            loop {
                match self.wakes.try_recv() {
                    Ok(wake) => heard += wake.count,
                    // The oldest wake-ups were dropped, but the rest can still be read.
                    Err(TryRecvError::Lagged(_)) => {}
                    Err(_) => break,
                }
            }
            drop(self.tracker.observe(&sample, Some(heard as f64)));
            let found = self.tracker.diagnose(&sample);
            let waited = SECOND * u32::try_from(seen.len()).unwrap();
            if found.name == name {
                println!("{name}: {} · {}", found.headline, found.detail);
                return waited;
            }
            seen.push(format!("{:.1?}: {} {}", began.elapsed(), found.headline, found.detail));
            assert!(waited < limit, "no {name} within {limit:?}:\n{}", seen.join("\n"));
            tokio::time::sleep(SECOND).await;
        }
    }

    /// Asserts that the headline reports the cause within `limit`, and that `status` and `check` then report it too.
    async fn names(&mut self, name: &str, limit: Duration, code: i32) {
        self.headline_names(name, limit).await;
        self.commands_name(name, code);
    }

    async fn headline_names(&mut self, name: &str, limit: Duration) {
        let took = self.wait_for(name, limit + SECOND).await;
        println!("{name}: {:.1} s, limit {:.0} s", took.as_secs_f64(), limit.as_secs_f64());
        assert!(took < limit, "{name} after {took:?}");
    }

    fn commands_name(&self, name: &str, code: i32) {
        let queue = self.sampler.queues()[0].name().to_owned();
        let status = run(&["status", "--json", "--profile", &queue, &self.conninfo], &[], "");
        let status: serde_json::Value = serde_json::from_str(&status.out).unwrap();
        assert_eq!(status["queues"][0]["diagnosis"]["name"], name, "{}", status["queues"][0]["diagnosis"]);
        let check = run(&["check", "--profile", &queue, &self.conninfo], &[], "");
        assert!(check.code == code && check.out.contains(find(name).unwrap().1.title), "{check:?}");
    }
}

/// Kills the workers and waits for their backends to exit, since those may still commit a claim or a heartbeat.
async fn kill_workers(demo: &Demo, client: &Client) {
    demo.inject(Fault::KillWorkers).await.unwrap();
    let backends = "select count(*) from pg_stat_activity where application_name like 'pgwake/work%'";
    wait_until("no worker is connected", DEADLINE, async || {
        (number(client, backends).await == 0).then_some(())
    })
    .await;
}

async fn until_jobs_wait(client: &Client) {
    let waits =
        "select count(*) from pgwake.jobs where status = 'ready' and run_at < now() - interval '3 s'";
    wait_until("jobs wait", DEADLINE, async || (number(client, waits).await > 0).then_some(())).await;
}

const SECOND: Duration = Duration::from_secs(1);
const WARNING: i32 = 1;
const CRITICAL: i32 = 2;

#[tokio::test(flavor = "multi_thread")]
async fn every_worker_was_killed() {
    let (demo, mut queue) = Watched::demo().await;
    let (client, reported) =
        (queue.client().await, "select count(*) from pgwake.workers where ledger = 'jobs'");
    wait_until("the workers have reported", DEADLINE, async || {
        (number(&client, reported).await >= 3).then_some(())
    })
    .await;
    demo.inject(Fault::KillWorkers).await.unwrap();
    queue.names("no-worker", 3 * SECOND, CRITICAL).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn no_worker_has_ever_run() {
    let (demo, mut queue) = Watched::demo().await;
    let client = queue.client().await;
    kill_workers(&demo, &client).await;
    let forget = "delete from pgwake.workers; update pgwake.jobs set status = 'ready', locked_by = null,
                  locked_until = null, lease_token = null where status = 'running'";
    client.batch_execute(forget).await.unwrap();
    // Producers keep adding jobs. A dashboard that starts later must see the problem in its first sample.
    until_jobs_wait(&client).await;
    queue = Watched::start(&queue.conninfo).await;
    queue.names("no-worker", SECOND, CRITICAL).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn due_rows_are_locked() {
    let (demo, mut queue) = Watched::demo().await;
    demo.inject(Fault::LockRows).await.unwrap();
    queue.names("rows-locked", 3 * SECOND, CRITICAL).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_table_is_locked() {
    let (_demo, mut queue) = Watched::demo().await;
    let client = queue.client().await;
    client.batch_execute("begin; lock table pgwake.jobs in access exclusive mode").await.unwrap();
    queue.names("table-locked", 2 * SECOND, CRITICAL).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn wake_ups_are_muted() {
    let (demo, mut queue) = Watched::demo().await;
    demo.inject(Fault::MuteWakeups).await.unwrap();
    queue.headline_names("wake-ups-missing", 4 * SECOND).await;
    // Timers for earlier retries and scheduled jobs make workers scan, so a short-lived command might see no waiting
    // job. New workers on an empty table have no such timers.
    let client = queue.client().await;
    kill_workers(&demo, &client).await;
    sql(&client, "delete from pgwake.jobs").await;
    // The same fault starts the workers again.
    demo.inject(Fault::KillWorkers).await.unwrap();
    until_jobs_wait(&client).await;
    queue.commands_name("wake-ups-missing", WARNING);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_foreign_listener_has_a_long_transaction() {
    let (_demo, mut queue) = Watched::demo().await;
    let client = queue.client().await;
    client.batch_execute("listen pgwake_work; begin; select 1").await.unwrap();
    queue.names("listener-transaction", 7 * SECOND, WARNING).await;
}

/// Its last statement isn't LISTEN, so it's only a long transaction that may be a listener.
#[tokio::test(flavor = "multi_thread")]
async fn a_listener_that_ran_other_statements_has_a_long_transaction() {
    let (_demo, mut queue) = Watched::demo().await;
    let client = queue.client().await;
    for statement in ["listen pgwake_work", "begin", "select 1"] {
        sql(&client, statement).await;
    }
    queue.names("listener-transaction", 32 * SECOND, WARNING).await;
    let sample = queue.sampler.sample().await.unwrap().swap_remove(0);
    assert!(queue.tracker.diagnose(&sample).detail.contains("may be a listener"));
}

/// Before PostgreSQL 17, the notification queue is fixed at 8 GB, so `tests/versions/run` runs this test on 19.
#[tokio::test(flavor = "multi_thread")]
async fn the_notification_queue_is_full() {
    let (demo, mut queue) = Watched::demo().await;
    let client = queue.client().await;
    if number(&client, "select current_setting('server_version_num')").await < 170_000 {
        return;
    }
    sql(&client, "alter system set max_notify_queue_pages = 64").await;
    demo.inject(Fault::RestartFast).await.unwrap();
    queue = Watched::start(&queue.conninfo).await;
    queue.wait_for("healthy", DEADLINE).await;
    let (listener, client) = (queue.client().await, queue.client().await);
    sql(&listener, "listen drill_ballast").await;
    sql(&listener, "begin; select 1").await;
    let fill = "select pg_notify('drill_ballast', n || repeat('x', 7900)) from generate_series(1, 20) n";
    let refusal = wait_until("a commit that notifies fails", 10 * DEADLINE, async || {
        client.batch_execute(fill).await.err()
    })
    .await;
    assert_eq!(refusal.code().unwrap().code(), "54000", "{refusal}");
    queue.names("notify-queue-fills", 3 * SECOND, CRITICAL).await;
    let pid = format!("pid {}", backend_pid(&listener).await);
    let began = Instant::now();
    // A session that has been idle in its transaction for 5 s may be the listener.
    loop {
        let sample = queue.sampler.sample().await.unwrap().swap_remove(0);
        let detail = queue.tracker.diagnose(&sample).detail;
        assert!(detail.contains("producers can't commit"), "{detail}");
        if detail.contains(&pid) {
            break;
        }
        assert!(began.elapsed() < 10 * SECOND, "no {pid} in {detail}");
        tokio::time::sleep(SECOND).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_listener_does_not_read() {
    let (demo, mut queue) = Watched::demo().await;
    demo.inject(Fault::DeafListener).await.unwrap();
    queue.names("listener-not-reading", 6 * SECOND, WARNING).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_commit_waits_for_a_standby() {
    let (demo, mut queue) = Watched::demo().await;
    demo.inject(Fault::HoldCommit).await.unwrap();
    queue.names("notify-lock", 3 * SECOND, WARNING).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_server_is_read_only() {
    let (_demo, mut queue) = Watched::demo().await;
    let client = queue.client().await;
    client.batch_execute("alter system set default_transaction_read_only = on").await.unwrap();
    client.batch_execute("select pg_reload_conf()").await.unwrap();
    // The dashboard connects again when it notices.
    wait_until("the change is noticed", 3 * SECOND, async || queue.sampler.sample().await.err()).await;
    queue.sampler = Sampler::connect(setup(&queue.conninfo)).await.unwrap();
    queue.names("read-only", 3 * SECOND, CRITICAL).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn workers_were_killed_and_their_leases_have_not_expired() {
    let (demo, mut queue) = Watched::demo().await;
    demo.inject(Fault::KillWorkers).await.unwrap();
    let longer =
        "update pgwake.jobs set locked_until = now() + interval '2 minutes' where status = 'running'";
    sql(&queue.client().await, longer).await;
    queue.names("no-worker", 6 * SECOND, CRITICAL).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_worker_crashed_with_half_hour_leases() {
    let lease = Duration::from_secs(1800);
    let (demo, mut queue) =
        Watched::demo_with(DemoOptions { doomed_lease: lease, ..DemoOptions::default() }).await;
    let began = Instant::now();
    demo.inject(Fault::CrashWorker).await.unwrap();
    queue.wait_for("worker-gone", 4 * SECOND).await;
    let fires = |queue: &Watched| {
        queue
            .tracker
            .alerts("jobs")
            .any(|(alert, state)| alert.name == "worker-gone" && state.phase.is_firing())
    };
    while !fires(&queue) {
        assert!(began.elapsed() < 6 * SECOND, "the alert fires late");
        tokio::time::sleep(SECOND).await;
        queue.wait_for("worker-gone", SECOND).await;
    }
    println!("the alert fires after {:.1?}", began.elapsed());
    queue.names("worker-gone", SECOND, WARNING).await;
    let client = queue.client().await;
    let kept = "from pgwake.jobs where locked_until > now() + interval '20 minutes' and locked_by in
                (select name from pgwake.workers where seen_at < now() - interval '6 s')";
    let id = ask(&client, &format!("select id::text {kept} limit 1")).await.unwrap();
    let why = run(&["job", &id, "-d", &queue.conninfo], &[], "");
    assert!(why.out.contains("is dead, and its lease expires in 29m"), "{why:?}");
    let worker = ask(&client, &format!("select locked_by {kept} limit 1")).await.unwrap();
    let release = ["job", "release", "--live", "--yes", "--worker", &worker, "--profile", "jobs", "-d"];
    let released = run(&[&release[..], &[&queue.conninfo]].concat(), &[], "");
    assert_eq!(released.code, 0, "{released:?}");
    queue.wait_for("healthy", 10 * SECOND).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_crash_with_short_leases_or_a_clean_stop_does_not_raise_worker_gone() {
    let (demo, mut queue) = Watched::demo().await;
    let client = queue.client().await;
    let running = async |worker: &str| {
        number(&client, &format!("select count(*) from pgwake.jobs where locked_by like '{worker}'")).await
    };
    let setup = worker::Setup {
        name: "leaver".to_owned(),
        conninfo: setup(&queue.conninfo).conninfo,
        profiles: vec![queue.sampler.queues()[0].profile().clone()],
        settings: pgwake::config::WorkerSettings {
            lease: Duration::from_secs(1800),
            grace: Duration::ZERO,
            ..pgwake::config::WorkerSettings::default()
        },
        until_empty: false,
    };
    let (stop, ear) = Stop::new();
    let leaver = tokio::spawn(worker::run(setup, Never, None, Arc::new(|_| {}), ear));
    wait_until("it has jobs", DEADLINE, async || (running("leaver").await > 0).then_some(())).await;
    queue.wait_for("healthy", DEADLINE).await;
    demo.inject(Fault::CrashWorker).await.unwrap();
    stop.stop();
    leaver.await.unwrap().unwrap();
    assert!(running("doomed-1").await > 0);
    while running("doomed-1").await > 0 {
        let sample = queue.sampler.sample().await.unwrap().swap_remove(0);
        let judged = find("worker-gone").unwrap().1.judge(queue.tracker.facts(&sample));
        assert_eq!(judged.verdict, Verdict::Good, "{judged:?}");
        tokio::time::sleep(SECOND).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn due_rows_are_locked_by_a_prepared_transaction() {
    let (demo, mut queue) = Watched::demo().await;
    sql(&queue.client().await, "alter system set max_prepared_transactions = 2").await;
    demo.inject(Fault::RestartFast).await.unwrap();
    queue = Watched::start(&queue.conninfo).await;
    queue.wait_for("healthy", DEADLINE).await;
    let client = queue.client().await;
    // Add overdue jobs and lock them right away, before workers can claim them all.
    sql(
        &client,
        "begin; insert into pgwake.jobs (job_type, run_at) select 'mail', now() - interval '1 h' from generate_series(1, 50);
         commit; begin; select from pgwake.jobs where status = 'ready' for update; prepare transaction 'forgotten'",
    )
    .await;
    queue.names("rows-locked", 3 * SECOND, CRITICAL).await;
    sql(&client, "rollback prepared 'forgotten'").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_demos_listener_has_a_long_transaction() {
    let (demo, mut queue) = Watched::demo().await;
    demo.inject(Fault::HoldQueue).await.unwrap();
    queue.names("listener-transaction", 7 * SECOND, WARNING).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_old_snapshot_keeps_dead_rows_before_the_first_job() {
    let (demo, mut queue) = Watched::demo().await;
    let (old, client) = (queue.client().await, queue.client().await);
    sql(&old, "begin isolation level repeatable read; select 1").await;
    let pid = backend_pid(&old).await;
    sql(
        &client,
        "begin; set local session_replication_role = replica;
         insert into pgwake.jobs (job_type, run_at) select 'mail', now() - interval '1 h' from generate_series(1, 300000);
         update pgwake.jobs set status = 'done', finished_at = now() where run_at = now() - interval '1 h'; commit",
    )
    .await;
    // Watch with a new dashboard, which has no history.
    queue = Watched::start(&queue.conninfo).await;
    queue.names("old-snapshot", 3 * SECOND, WARNING).await;
    let sample = queue.sampler.sample().await.unwrap().swap_remove(0);
    assert!(queue.tracker.diagnose(&sample).detail.contains(&format!("pid {pid}")));
    sql(&old, "rollback").await;
    let _demo = demo.end_turn();
    // The claims were slow too. That alert only ends once the last slow claim has aged out.
    queue.wait_for("healthy", 2 * DEADLINE).await;
}

/// Never finishes a job.
struct Never;

impl Handler for Never {
    async fn handle(&self, _: Job) -> Result<(), HandlerError> {
        std::future::pending().await
    }
}

/// A no-op handler that accepts only the given job types.
struct OnlyTypes(Vec<String>);

impl Handler for OnlyTypes {
    async fn handle(&self, _: Job) -> Result<(), HandlerError> {
        Ok(())
    }

    fn types(&self) -> &[String] {
        &self.0
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn nobody_claims_one_type_of_job() {
    let (demo, mut queue) = Watched::demo().await;
    let types = ["mail", "webhook", "thumbnail", "invoice", "report"].map(str::to_owned).to_vec();
    let setup = worker::Setup {
        name: "only-some".to_owned(),
        conninfo: setup(&queue.conninfo).conninfo,
        profiles: vec![queue.sampler.queues()[0].profile().clone()],
        settings: pgwake::config::WorkerSettings::default(),
        until_empty: false,
    };
    let (_stop, ear) = Stop::new();
    demo.inject(Fault::KillWorkers).await.unwrap();
    tokio::spawn(worker::run(setup, OnlyTypes(types), None, Arc::new(|_| {}), ear));
    queue.wait_for("healthy", DEADLINE).await;
    let forgotten =
        "insert into pgwake.jobs (job_type, run_at) values ('pdf', now() - interval '22 hours')";
    sql(&queue.client().await, forgotten).await;
    queue.names("type-waits", 15 * SECOND, CRITICAL).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_worker_sends_heartbeats_and_claims_nothing() {
    let (demo, mut queue) = Watched::demo().await;
    demo.inject(Fault::KillWorkers).await.unwrap();
    let client = queue.client().await;
    let pid = backend_pid(&client).await;
    sql(
        &client,
        &format!(
            "set application_name = 'hung'; insert into pgwake.workers (name, ledger, host, pid, version, backend) values ('hung', 'jobs', 'h', 1, '0', {pid})"
        ),
    )
    .await;
    tokio::spawn(async move {
        loop {
            sql(&client, "update pgwake.workers set seen_at = now() where name = 'hung'").await;
            tokio::time::sleep(2 * SECOND).await;
        }
    });
    let _demo = demo.end_turn();
    queue.names("worker-stuck", 60 * SECOND, WARNING).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn workers_of_a_library_do_not_hear_wake_ups() {
    let db = library::database_of("river").await;
    let client = db.connect().await;
    sql(&client, "delete from river_job").await;
    let mut queue = Watched::start(db.conninfo()).await;
    let workers = db.connect().await;
    tokio::spawn(async move {
        loop {
            let all =
                "update river_job set state = 'completed', finalized_at = now() where state = 'available'";
            sql(&workers, all).await;
            tokio::time::sleep(5 * SECOND).await;
        }
    });
    // Two jobs a second.
    tokio::spawn(async move {
        loop {
            let add = "insert into river_job (kind, max_attempts) values ('mail', 3); select pg_notify(current_schema || '.river_insert', '{}')";
            sql(&client, add).await;
            tokio::time::sleep(SECOND / 2).await;
        }
    });
    queue.names("wake-ups-missing", 15 * SECOND, WARNING).await;
}

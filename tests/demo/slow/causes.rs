//! After a fault, the dashboard's headline, `status` and `check` report the right cause.

use std::sync::Arc;
use std::time::{Duration, Instant};

use pgwake::demo::{Binaries, Demo, DemoOptions};
use pgwake::diagnosis::{Verdict, find};
use pgwake::model::Fault;
use pgwake::queue::Job;
use pgwake::sampler::Sampler;
use pgwake::worker::{self, Handler, HandlerError, Stop};
use tokio_postgres::Client;

use super::light;
use super::watched::{CRITICAL, SECOND, WARNING, Watched, setup};
use crate::program::run;
use crate::support::figures::{report_skipped, report_time};
use crate::support::queue::{ask, conninfo, migrated, number, run as sql};
use crate::support::{DEADLINE, backend_pid, library, wait_until};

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

#[tokio::test(flavor = "multi_thread")]
async fn every_worker_was_killed() {
    let (demo, mut queue) = Watched::demo().await;
    queue.page_soon().await;
    let (client, reported) =
        (queue.client().await, "select count(*) from pgwake.workers where ledger = 'jobs'");
    wait_until("the workers have reported", DEADLINE, async || {
        (number(&client, reported).await >= 3).then_some(())
    })
    .await;
    demo.inject(Fault::KillWorkers).await.unwrap();
    queue.names("no-worker", CRITICAL).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn no_worker_has_ever_run() {
    let db = migrated().await;
    let client = db.connect().await;
    sql(&client, "select pgwake.enqueue('mail', '{}') from generate_series(1, 20)").await;
    until_jobs_wait(&client).await;
    Watched::start(db.conninfo()).await.names("no-worker", CRITICAL).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_table_is_locked() {
    let (_demo, mut queue) = Watched::demo().await;
    let client = queue.client().await;
    client.batch_execute("begin; lock table pgwake.jobs in access exclusive mode").await.unwrap();
    queue.names("table-locked", WARNING).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn wake_ups_are_muted() {
    // A fallback scan would take the waiting jobs away while a command looks at them.
    let (demo, mut queue) =
        Watched::demo_with(DemoOptions { fallback: 3600 * SECOND, ..light::options() }).await;
    demo.inject(Fault::MuteWakeups).await.unwrap();
    queue.headline_names("wake-ups-missing").await;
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
    queue.names("listener-transaction", WARNING).await;
}

/// Its last statement isn't LISTEN, so it's only a long transaction that may be a listener.
#[tokio::test(flavor = "multi_thread")]
async fn a_listener_that_ran_other_statements_has_a_long_transaction() {
    let (_demo, mut queue) = Watched::demo().await;
    queue.shorten(|settings| settings.thresholds.long_transaction_s = 3.0).await;
    let client = queue.client().await;
    for statement in ["listen pgwake_work", "begin", "select 1"] {
        sql(&client, statement).await;
    }
    // 120 MB, which is over 1 % of the notification queue.
    let pile = "select count(pg_notify('other', n || repeat('x', 7900))) from generate_series(1, 15000) n";
    sql(&queue.client().await, pile).await;
    queue.names("listener-transaction", WARNING).await;
    queue.until_detail_has("may be a listener").await;
}

/// Before PostgreSQL 17, the notification queue is fixed at 8 GB, so `tests/versions/run` runs this test on 19.
#[tokio::test(flavor = "multi_thread")]
async fn the_notification_queue_is_full() {
    if Binaries::find(None).unwrap().major() < 17 {
        return report_skipped();
    }
    let (demo, mut queue) = Watched::demo().await;
    let client = queue.client().await;
    sql(&client, "alter system set max_notify_queue_pages = 64").await;
    demo.inject(Fault::RestartFast).await.unwrap();
    queue = Watched::start(&queue.conninfo).await;
    queue.wait_for("healthy").await;
    let (listener, client) = (queue.client().await, queue.client().await);
    sql(&listener, "listen drill_ballast").await;
    sql(&listener, "begin; select 1").await;
    let fill = "select pg_notify('drill_ballast', n || repeat('x', 7900)) from generate_series(1, 20) n";
    let refusal = wait_until("a commit that notifies fails", 3 * DEADLINE, async || {
        client.batch_execute(fill).await.err()
    })
    .await;
    assert_eq!(refusal.code().unwrap().code(), "54000", "{refusal}");
    queue.names("notify-queue-fills", CRITICAL).await;
    let pid = format!("pid {}", backend_pid(&listener).await);
    let began = Instant::now();
    // A session that has been idle in its transaction for 5 s may be the listener.
    loop {
        let sample = queue.sampler.sample().await.unwrap().swap_remove(0);
        let detail = queue.tracker.diagnose(&sample).detail;
        assert!(detail.contains("producers can't commit"), "{detail}");
        if detail.contains(&pid) {
            break report_time("the listener is named", began.elapsed());
        }
        assert!(began.elapsed() < DEADLINE, "no {pid} in {detail}");
        tokio::time::sleep(SECOND).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_server_is_read_only() {
    let (_demo, mut queue) = Watched::demo().await;
    let client = queue.client().await;
    client.batch_execute("alter system set default_transaction_read_only = on").await.unwrap();
    client.batch_execute("select pg_reload_conf()").await.unwrap();
    // The dashboard connects again when it notices.
    let began = Instant::now();
    wait_until("the change is noticed", DEADLINE, async || queue.sampler.sample().await.err()).await;
    report_time("the change is noticed", began.elapsed());
    queue.sampler = Sampler::connect(setup(&queue.conninfo, &queue.settings)).await.unwrap();
    queue.names("read-only", CRITICAL).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn workers_were_killed_and_their_leases_have_not_expired() {
    let (demo, mut queue) = Watched::demo().await;
    queue.page_soon().await;
    let client = queue.client().await;
    sql(&client, r#"select pgwake.enqueue('long', '{"ms": 600000}')"#).await;
    let running = "select count(*) from pgwake.jobs where job_type = 'long' and status = 'running'";
    wait_until("a job runs", DEADLINE, async || (number(&client, running).await > 0).then_some(())).await;
    demo.inject(Fault::KillWorkers).await.unwrap();
    let longer =
        "update pgwake.jobs set locked_until = now() + interval '2 minutes' where status = 'running'";
    sql(&client, longer).await;
    queue.names("no-worker", CRITICAL).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_worker_crashed_with_half_hour_leases() {
    let lease = Duration::from_secs(1800);
    let (demo, mut queue) =
        Watched::demo_with(DemoOptions { doomed_lease: lease, ..light::options() }).await;
    demo.crash_worker(&queue.client().await).await;
    let began = Instant::now();
    queue.headline_names("worker-gone").await;
    let fires = |queue: &Watched| {
        queue
            .tracker
            .alerts("jobs")
            .any(|(alert, state)| alert.name == "worker-gone" && state.phase.is_firing())
    };
    while !fires(&queue) {
        assert!(began.elapsed() < DEADLINE, "the alert doesn't fire");
        tokio::time::sleep(SECOND).await;
        queue.wait_for("worker-gone").await;
    }
    report_time("the alert fires", began.elapsed());
    // Jobs that wait for the other workers could be a second finding while a command looks.
    demo.inject(Fault::PauseProducers).await.unwrap();
    let client = queue.client().await;
    let others = "from pgwake.jobs where status <> 'done' and locked_by is distinct from 'doomed-1'";
    wait_until("only its jobs are left", DEADLINE, async || {
        sql(&client, &format!("delete {others} and status <> 'running'")).await;
        (number(&client, &format!("select count(*) {others}")).await == 0).then_some(())
    })
    .await;
    queue.commands_name("worker-gone", WARNING);
    let kept = "from pgwake.jobs where locked_until > now() + interval '20 minutes' and locked_by in
                (select name from pgwake.workers where seen_at < now() - interval '6 s')";
    let first = format!("select id::text {kept} limit 1");
    let id = wait_until("its last heartbeat is old", DEADLINE, async || ask(&client, &first).await).await;
    let why = run(&["job", &id, "-d", &queue.conninfo], &[], "");
    assert!(why.out.contains("is dead, and its lease expires in 2"), "{why:?}");
    let worker = ask(&client, &format!("select locked_by {kept} limit 1")).await.unwrap();
    let release = ["job", "release", "--live", "--yes", "--worker", &worker, "--profile", "jobs", "-d"];
    let released = run(&[&release[..], &[&queue.conninfo]].concat(), &[], "");
    assert_eq!(released.code, 0, "{released:?}");
    report_time("healthy again", queue.wait_for("healthy").await);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_crash_with_short_leases_raises_worker_gone_and_a_clean_stop_does_not() {
    let options = DemoOptions { doomed_lease: 50 * SECOND, fallback: SECOND, ..light::options() };
    let (demo, mut queue) = Watched::demo_with(options).await;
    let client = queue.client().await;
    let running = async |worker: &str| {
        number(&client, &format!("select count(*) from pgwake.jobs where locked_by like '{worker}'")).await
    };
    let setup = worker::Setup {
        name: "leaver".to_owned(),
        conninfo: conninfo(&queue.conninfo),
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
    queue.wait_for("healthy").await;
    demo.crash_worker(&client).await;
    stop.stop();
    leaver.await.unwrap().unwrap();
    assert!(running("doomed-1").await > 0);
    let mut judge = async || {
        let sample = queue.sampler.sample().await.unwrap().swap_remove(0);
        find("worker-gone").unwrap().1.judge(queue.tracker.facts(&sample))
    };
    let judged = wait_until("the crash is named", DEADLINE, async || {
        Some(judge().await).filter(|judged| judged.verdict == Verdict::Bad)
    })
    .await;
    assert!(
        judged.detail.starts_with("doomed-1 is dead") && !judged.detail.contains("other"),
        "{judged:?}"
    );
    sql(&client, "update pgwake.jobs set locked_until = now() where locked_by = 'doomed-1'").await;
    wait_until("it's over", DEADLINE, async || (judge().await.verdict == Verdict::Good).then_some(()))
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn due_rows_are_locked_by_a_prepared_transaction() {
    let (demo, mut queue) = Watched::demo().await;
    sql(&queue.client().await, "alter system set max_prepared_transactions = 2").await;
    demo.inject(Fault::RestartFast).await.unwrap();
    queue = Watched::start(&queue.conninfo).await;
    queue.wait_for("healthy").await;
    let client = queue.client().await;
    // Add overdue jobs and lock them right away, before workers can claim them all.
    sql(
        &client,
        "begin; insert into pgwake.jobs (job_type, run_at) select 'mail', now() - interval '1 h' from generate_series(1, 50);
         commit; begin; select from pgwake.jobs where status = 'ready' for update; prepare transaction 'forgotten'",
    )
    .await;
    queue.names("rows-locked", CRITICAL).await;
    sql(&client, "rollback prepared 'forgotten'").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_old_snapshot_keeps_dead_rows_before_the_first_job() {
    let (_demo, mut queue) = Watched::demo().await;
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
    queue.names("old-snapshot", WARNING).await;
    queue.until_detail_has(&format!("pid {pid}")).await;
    sql(&old, "rollback").await;
    report_time("healthy again", queue.wait_for("healthy").await);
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
        conninfo: conninfo(&queue.conninfo),
        profiles: vec![queue.sampler.queues()[0].profile().clone()],
        settings: pgwake::config::WorkerSettings::default(),
        until_empty: false,
    };
    let (_stop, ear) = Stop::new();
    let client = queue.client().await;
    kill_workers(&demo, &client).await;
    // Jobs that a dead worker holds would be a second finding until their leases expire.
    sql(&client, "delete from pgwake.jobs where status = 'running'").await;
    tokio::spawn(worker::run(setup, OnlyTypes(types), None, Arc::new(|_| {}), ear));
    queue.wait_for("healthy").await;
    let forgotten = "insert into pgwake.jobs (job_type, run_at) select 'pdf', now() - interval '22 hours' from generate_series(1, 20)";
    sql(&client, forgotten).await;
    queue.names("type-waits", CRITICAL).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_worker_sends_heartbeats_and_claims_nothing() {
    let (demo, mut queue) = Watched::demo().await;
    queue.shorten(|settings| settings.worker.fallback = SECOND).await;
    demo.inject(Fault::KillWorkers).await.unwrap();
    let client = queue.client().await;
    // Jobs that the killed workers held would be a problem of their own, which came first and would keep the headline.
    sql(&client, "delete from pgwake.jobs where status = 'running'").await;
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
    queue.names("worker-stuck", WARNING).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn workers_of_a_library_that_only_poll_are_healthy() {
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
    // Wake-ups are sent, and jobs wait for up to 5 s all the same.
    let mut has_waited = false;
    while !has_waited {
        queue.wait_for("healthy").await;
        let sample = queue.sampler.sample().await.unwrap().swap_remove(0);
        let judged = find("wake-ups-missing").unwrap().1.judge(queue.tracker.facts(&sample));
        assert_ne!(judged.verdict, Verdict::Bad, "{judged:?}");
        has_waited = sample.vitals.oldest_ready.current().is_some_and(|oldest| *oldest > Some(3.0));
    }
}

//! The demo: jobs flow, faults do what they say, and it cleans up after itself.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use super::dashboard::Dashboard;
use super::light::{self, Running};
use crate::support::processes::lives;
use crate::support::{DEADLINE, connect, copied, reaper_pid, wait_until};
use pgwake::demo::{Demo, DemoOptions, Options, Server};
use pgwake::model::{Fault, Listen, Message, MessageSink};
use pgwake::postgres::{ListenConfig, Listener};
use tokio_postgres::Client;

fn options() -> DemoOptions {
    DemoOptions { fallback: Duration::from_secs(1), ..light::options() }
}

async fn start() -> (Running, Client) {
    start_with(options()).await
}

async fn start_with(options: DemoOptions) -> (Running, Client) {
    let demo = Running::start(options).await;
    let client = connect(&demo.server(|s| s.conninfo("demo")).unwrap()).await;
    (demo, client)
}

async fn start_on_screen(options: DemoOptions) -> (Running, Client, Dashboard) {
    let (demo, screen) = Dashboard::with_demo(options).await;
    let client = connect(&demo.server(|s| s.conninfo("demo")).unwrap()).await;
    (demo, client, screen)
}

async fn number(client: &Client, sql: &str) -> i64 {
    client.query_one(&format!("select ({sql})::bigint"), &[]).await.unwrap().get(0)
}

async fn until_at_least(client: &Client, n: i64, what: &str, sql: &str) {
    wait_until(what, DEADLINE, async || (number(client, sql).await >= n).then_some(())).await;
}

/// Pids of the sessions known to be listening: their last statement called `pg_listening_channels`.
async fn listen_pids(client: &Client) -> BTreeSet<i32> {
    let sql = "select pid from pg_stat_activity
               where application_name like '%/listen' and query like 'select %pg_listening_channels%' and state = 'idle'";
    let rows = client.query(sql, &[]).await.unwrap();
    rows.iter().map(|r| r.get(0)).collect()
}

#[tokio::test]
async fn jobs_and_messages_flow_and_every_worker_takes_part() {
    let usual = DemoOptions { server: copied(), rate: DemoOptions::default().rate, ..options() };
    let (demo, client) = start_with(usual).await;
    until_at_least(&client, 50, "jobs get done", "select count(*) from pgwake.jobs where status = 'done'")
        .await;
    until_at_least(
        &client,
        5,
        "messages are sent",
        "select count(*) from pgwake.outbox where status = 'SENT'",
    )
    .await;
    let names = "select count(*) from pgwake.workers where ledger = 'jobs' and claims_got > 0 \
                 and name in ('steady-1', 'steady-2', 'slow-1', 'doomed-1')";
    until_at_least(&client, 4, "all four workers have taken jobs", names).await;
    let kinds = number(&client, "select count(distinct job_type) from pgwake.jobs").await;
    assert!(kinds >= 4, "{kinds} kinds of jobs");
    let hint = demo.psql_hint();
    assert!(hint.starts_with("psql -h /") && hint.ends_with(" -U postgres -d demo"), "{hint}");
}

#[tokio::test]
async fn killed_listeners_come_back_as_new_sessions_and_say_what_happened() {
    let notes: Arc<Mutex<Vec<String>>> = Arc::default();
    let told = notes.clone();
    let sink: Arc<dyn MessageSink> = Arc::new(move |event: Message| {
        if let Message::Note(note) = event {
            told.lock().unwrap().push(note.text);
        }
    });
    let (demo, client, screen) = start_on_screen(DemoOptions { sink: Some(sink), ..options() }).await;
    let five = async || {
        let pids = listen_pids(&client).await;
        (pids.len() == 5).then_some(pids)
    };
    let before = wait_until("four workers and the dashboard listen", DEADLINE, five).await;
    let said = demo.inject(Fault::KillListener).await.unwrap();
    assert_eq!(said, "5 listen sessions were terminated");
    wait_until("five other sessions listen", DEADLINE, async || {
        let now = listen_pids(&client).await;
        (now.len() == 5 && now.is_disjoint(&before)).then_some(())
    })
    .await;
    // A slow server can cost a worker a further session.
    wait_until("each worker counts each loss once", DEADLINE, async || {
        let sql =
            "select name, reconnects::bigint from pgwake.workers where ledger = 'jobs' and reconnects > 0";
        let rows = client.query(sql, &[]).await.unwrap();
        let notes = notes.lock().unwrap();
        let losses =
            |name: &str| notes.iter().filter(|n| n.starts_with(&format!("{name} lost"))).count() as i64;
        (rows.len() == 4 && rows.iter().all(|row| losses(row.get(0)) == row.get::<_, i64>(1))).then_some(())
    })
    .await;
    screen.ticks_all(Fault::KillListener).await;
    let notes = notes.lock().unwrap();
    assert!(notes.iter().any(|n| n.starts_with("steady-1 lost its LISTEN session: 57P01")), "{notes:?}");
}

#[tokio::test]
async fn the_leases_of_a_crashed_worker_expire_and_its_jobs_are_done_by_others() {
    let (demo, client, screen) = start_on_screen(options()).await;
    until_at_least(&client, 5, "jobs flow", "select count(*) from pgwake.jobs where status = 'done'").await;
    let said = demo.crash_worker(&client).await;
    let orphans: Vec<i64> = client
        .query("select id from pgwake.jobs where locked_by = 'doomed-1'", &[])
        .await
        .unwrap()
        .iter()
        .map(|r| r.get(0))
        .collect();
    assert!(!orphans.is_empty(), "it died holding leases");
    assert!(said.starts_with(&format!("doomed-1 crashed while running {} job", orphans.len())), "{said}");
    let dead = "select count(*) from pg_stat_activity where application_name like '%doomed-1'";
    wait_until("its session closes", DEADLINE, async || (number(&client, dead).await == 0).then_some(()))
        .await;
    screen.ticks_only(Fault::CrashWorker, 2).await;
    let expire = "update pgwake.jobs set locked_until = now() where locked_by = 'doomed-1';
                  update pgwake.outbox set locked_until = now() where locked_by = 'doomed-1'";
    client.batch_execute(expire).await.unwrap();
    wait_until("others did its jobs", DEADLINE, async || {
        let n: i64 = client
            .query_one(
                "select count(*) from pgwake.jobs where id = any ($1) and status = 'done' and attempts >= 2",
                &[&orphans],
            )
            .await
            .unwrap()
            .get(0);
        (n == orphans.len() as i64).then_some(())
    })
    .await;
    let next = "select count(*) from pgwake.workers where name = 'doomed-2'";
    until_at_least(&client, 1, "another doomed worker comes", next).await;
    screen.ticks_all(Fault::CrashWorker).await;
}

#[tokio::test]
async fn a_crash_reports_the_jobs_that_the_worker_held_even_if_there_were_none() {
    let (demo, _) = start_with(DemoOptions { rate: 0.0, ..options() }).await;
    assert_eq!(demo.inject(Fault::CrashWorker).await.unwrap(), "doomed-1 crashed while it was idle");
}

#[tokio::test]
async fn with_all_workers_dead_leases_stay_and_no_job_is_done_until_a_restart() {
    let (demo, client, screen) = start_on_screen(options()).await;
    until_at_least(&client, 20, "jobs flow", "select count(*) from pgwake.jobs where status = 'done'")
        .await;
    assert!(demo.inject(Fault::KillWorkers).await.unwrap().starts_with("all workers crashed"));
    let sessions = "select count(*) from pg_stat_activity where application_name ~ '/(listen|work)'";
    let gone = async || (number(&client, sessions).await == 1).then_some(());
    wait_until("only the dashboard listens", DEADLINE, gone).await;
    let state = "select count(*) filter (where status = 'done') * 1000 + count(*) filter (where status = 'running') \
                 from pgwake.jobs";
    let before = number(&client, state).await;
    let arrived = number(&client, "select count(*) from pgwake.jobs").await;
    until_at_least(&client, arrived + 20, "producers go on", "select count(*) from pgwake.jobs").await;
    assert_eq!(number(&client, state).await, before, "no end, no new lease, nothing given back");
    screen.ticks_only(Fault::KillWorkers, 2).await;
    assert!(demo.inject(Fault::CrashWorker).await.is_err(), "nobody is left to crash");
    assert!(demo.inject(Fault::KillWorkers).await.unwrap().contains("started again"));
    // The workers' leases last half a minute, and all is well only after that.
    client
        .batch_execute("update pgwake.jobs set locked_until = now() where status = 'running'")
        .await
        .unwrap();
    screen.ticks_all(Fault::KillWorkers).await;
    let done = "select count(*) from pgwake.jobs where status = 'done'";
    until_at_least(&client, before / 1000 + 20, "jobs flow again", done).await;
    demo.shutdown().await;
}

#[tokio::test]
async fn while_wakeups_are_muted_jobs_are_found_by_the_fallback_scan() {
    let (demo, client, screen) = start_on_screen(options()).await;
    assert!(demo.inject(Fault::MuteWakeups).await.unwrap().contains("muted"));
    let last = number(&client, "select coalesce(max(id), 0) from pgwake.jobs").await;
    let muted = format!("select count(*) from pgwake.jobs where id > {last} + 20 and status = 'done'");
    until_at_least(&client, 20, "muted jobs are done", &muted).await;
    let found = "select sum(found_fallback - found_timed) from pgwake.workers where ledger = 'jobs'";
    until_at_least(&client, 1, "the workers know why", found).await;
    screen.ticks_only(Fault::MuteWakeups, 3).await;
    assert!(demo.inject(Fault::MuteWakeups).await.unwrap().contains("sent again"));
    screen.ticks_all(Fault::MuteWakeups).await;
}

#[tokio::test]
async fn a_burst_is_one_commit_and_one_wakeup_and_all_of_it_is_done() {
    let (demo, client, screen) = start_on_screen(options()).await;
    demo.inject(Fault::PauseProducers).await.unwrap();
    let open = "select count(*) from pgwake.jobs where status in ('ready', 'running')";
    wait_until("the queue drains", DEADLINE, async || (number(&client, open).await == 0).then_some(()))
        .await;
    screen.ticks_only(Fault::PauseProducers, 2).await;
    let heard: Arc<Mutex<Vec<Message>>> = Arc::default();
    let ear = heard.clone();
    let sink = Arc::new(move |event: Message| ear.lock().unwrap().push(event));
    let config = ListenConfig::new(demo.conninfo().clone(), vec!["pgwake_work".into()]).unwrap();
    let _listener = Listener::start(config, sink);
    wait_until("we listen", DEADLINE, async || {
        heard.lock().unwrap().iter().any(|e| matches!(e, Message::Listen(Listen::Up { .. }))).then_some(())
    })
    .await;
    let said = demo.inject(Fault::Burst).await.unwrap();
    assert_eq!(said, "1000 jobs in one commit, a wake-up each");
    let of_the_burst = "from pgwake.jobs where created_at = \
        (select created_at from pgwake.jobs group by created_at having count(*) = 1000)";
    let done = format!("select count(*) {of_the_burst} and status = 'done' and attempts = 1");
    until_at_least(&client, 1000, "the burst is done", &done).await;
    let wakes: u64 = heard
        .lock()
        .unwrap()
        .iter()
        .map(|e| if let Message::Wake(wake) = e { wake.count } else { 0 })
        .sum();
    assert_eq!(wakes, 1, "one notification for a thousand jobs");
    screen.ticks_all(Fault::Burst).await;
    demo.inject(Fault::PauseProducers).await.unwrap();
    assert_eq!(screen.until(Fault::PauseProducers, 1).await.len(), 1, "only its end is left to see");
}

#[tokio::test]
async fn shutdown_and_drop_both_leave_no_folder_or_process_behind() {
    for in_order in [true, false] {
        let (demo, client) = start().await;
        until_at_least(&client, 1, "jobs flow", "select count(*) from pgwake.jobs where status = 'done'")
            .await;
        let of = |s: &Server| (s.folder().to_owned(), [s.pid().unwrap(), reaper_pid(s)]);
        let (folder, pids) = demo.server(of).unwrap();
        assert!(folder.exists() && pids.iter().all(|pid| lives(*pid)));
        if in_order {
            demo.shutdown().await;
        } else {
            drop(demo);
        }
        assert!(!folder.exists(), "the folder is gone");
        wait_until("no process is left", DEADLINE, async || {
            (!pids.iter().any(|pid| lives(*pid))).then_some(())
        })
        .await;
    }
}

#[tokio::test]
async fn missing_server_binaries_are_reported_in_one_line() {
    let missing = DemoOptions {
        server: Options { pg_bin: Some("/nowhere".into()), ..Options::default() },
        ..options()
    };
    let line = Demo::start(missing).await.err().unwrap().to_string();
    assert!(!line.contains('\n') && line.contains("/nowhere"), "{line}");
}

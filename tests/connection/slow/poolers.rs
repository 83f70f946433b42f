//! pgwake through a real PgBouncer: what works, and how pgwake detects and reports what doesn't.

use crate::checkup::has_woken;
use crate::program;
use crate::support;
use std::time::{Duration, Instant};

use crate::pooler::Pooler;
use crate::program::Screen;
use crate::support::figures::report_time;
use crate::support::listening::{Listening, config, patient};
use crate::support::proxy::Proxy;
use crate::support::queue::{number, run as sql};
use crate::support::{copied, database_on};
use pgwake::demo::Server;
use pgwake::model::Listen;
use pgwake::postgres::{Conninfo, ListenState, Purpose, Session};
use serde_json::Value;

fn server() -> Server {
    Server::start(copied()).unwrap()
}

fn doctor(conninfo: &str) -> Value {
    let ran = program::run(&["doctor", "--json", conninfo], &[], "");
    serde_json::from_str(&ran.out).unwrap_or_else(|e| panic!("{e}: {}{}", ran.out, ran.err))
}

fn finding(json: &Value, check: &str) -> Value {
    json["findings"]
        .as_array()
        .unwrap()
        .iter()
        .find(|f| f["check"] == check)
        .unwrap_or_else(|| panic!("{json:#}"))
        .clone()
}

#[tokio::test]
async fn doctor_distinguishes_transaction_pooling_from_session_pooling() {
    let server = server();
    let db = database_on(&server).await;
    let session = Pooler::start(&server, "session").await;
    let transaction = Pooler::start(&server, "transaction").await;
    for _ in 0..3 {
        let (through, past) =
            (doctor(&transaction.conninfo(&db.name)), doctor(&session.conninfo(&db.name)));
        assert_eq!(finding(&through, "pooler")["standing"], "warn");
        assert_eq!(finding(&through, "wake-ups")["standing"], "fail");
        assert_eq!(finding(&past, "pooler")["standing"], "pass");
        assert!(has_woken(&finding(&past, "wake-ups")), "{past:#}");
        // a pooler in session mode is mentioned, too
        assert!(finding(&past, "pooler")["found"].to_string().contains("in session mode"));
        assert!(finding(&doctor(db.conninfo()), "pooler")["found"].to_string().contains("none"));
    }
    // Nothing works in statement mode. The connection check fails and quotes the pooler's error.
    let statement = Pooler::start(&server, "statement").await;
    let connection = finding(&doctor(&statement.conninfo(&db.name)), "connection");
    assert_eq!(connection["standing"], "fail");
    assert!(connection["found"].to_string().contains("statement pooling mode"), "{connection}");
}

/// The session settings and LISTEN channels that an application would inherit from the pooler's backend.
async fn left_behind(conninfo: &str) -> Vec<String> {
    let client = support::connect(conninfo).await;
    let sql = "select name || ' = ' || setting from pg_settings
               where source = 'session' and name not in ('application_name', 'client_encoding')
               union all select 'listens to ' || c from pg_listening_channels() c";
    let rows = client.query_typed(sql, &[]).await.unwrap();
    rows.iter().map(|r| r.get(0)).collect()
}

#[tokio::test]
async fn no_setting_or_listen_leaks_into_a_pooled_backend() {
    let server = server();
    let db = database_on(&server).await;
    assert_eq!(program::run(&["migrate", db.conninfo(), "--scratch"], &[], "").code, 0);
    // The first pooler refuses startup options, and the second ignores them.
    for more in ["", "ignore_startup_parameters = options\n"] {
        let pooler = Pooler::with(&server, "transaction", &format!("{more}default_pool_size = 1\n")).await;
        let text = pooler.conninfo(&db.name);
        assert_eq!(left_behind(&text).await, [""; 0], "as it begins");
        for (args, code) in [
            (&["doctor", &text][..], 1),
            (&["status", &text], 0),
            (&["check", &text], 0),
            (&["job", "leases", &text, "--profile", "jobs"], 0),
            (&["enqueue", "mail", "--dbname", &text, "--profile", "jobs"], 0),
            (&["job", "release", "--expired", "--yes", "--dbname", &text, "--profile", "jobs"], 0),
            (
                &["work", &text, "--profile", "jobs", "--handler", "noop", "--until-empty", "--keep", "1d"],
                0,
            ),
        ] {
            let ran = program::run(args, &[], "");
            assert_eq!(ran.code, code, "{args:?}: {}", ran.err);
            assert_eq!(left_behind(&text).await, [""; 0], "{more:?}: after {args:?}");
        }
        let screen = Screen::start(&[&text], &[], (140, 36));
        screen.wait("it watches", |t| t.contains("polling only"));
        assert_eq!(left_behind(&text).await, [""; 0], "{more:?}: under the dashboard");
        drop(screen);
        let app = support::connect(&text).await;
        sql(&app, "create table if not exists public.app (i int)").await;
    }
}

#[tokio::test]
async fn read_only_mode_and_timeouts_also_apply_through_a_pooler() {
    let server = server();
    let db = database_on(&server).await;
    let pooler = Pooler::start(&server, "transaction").await;
    let conninfo =
        pgwake::postgres::Options { conninfo: Some(pooler.conninfo(&db.name)), ..Default::default() };
    let conninfo = Conninfo::resolve(&conninfo, &|_| None).unwrap();
    let session = Session::connect(&conninfo, Purpose::Stats).await.unwrap();
    assert!(session.is_behind_pooler());
    let refused = session.query("delete from pg_description where false", &[]).await.unwrap_err();
    assert_eq!(refused.sqlstate(), Some("25006"));
    session.set(&[("statement_timeout", "50")]).await.unwrap();
    let slow = session.query("select pg_sleep(30)", &[]).await.unwrap_err();
    assert_eq!(slow.sqlstate(), Some("57014"));
    // The next statement works again.
    session.set(&[("statement_timeout", "0")]).await.unwrap();
    assert_eq!(session.query("select 1", &[]).await.unwrap().len(), 1);
    let direct =
        pgwake::postgres::Options { conninfo: Some(db.conninfo().to_owned()), ..Default::default() };
    let direct = Conninfo::resolve(&direct, &|_| None).unwrap();
    assert!(!Session::connect(&direct, Purpose::Stats).await.unwrap().is_behind_pooler());
}

#[tokio::test]
async fn with_transaction_pooling_the_dashboard_switches_to_polling() {
    let server = server();
    let db = database_on(&server).await;
    assert_eq!(program::run(&["migrate", db.conninfo()], &[], "").code, 0);
    // With one backend, the first check always sees that two sessions share it.
    let pooler = Pooler::with(&server, "transaction", "default_pool_size = 1\n").await;
    let began = Instant::now();
    let screen = Screen::start(&[&pooler.conninfo(&db.name)], &[], (140, 36));
    screen.wait("the event", |t| t.contains("arrive here, polling only"));
    report_time("switch to polling", began.elapsed());
    let client = db.connect().await;
    sql(&client, "select pgwake.enqueue('mail', '{}') from generate_series(1, 12)").await;
    screen.wait("what has arrived", |t| t.contains("12 ready") || t.contains("ready 12"));
    // The dashboard reports that it only polls, and not that it lost the listener.
    let text = screen.text();
    assert!(text.contains("polling only") && !text.contains("listener lost"), "{text}");
}

#[tokio::test]
async fn a_pooled_listener_is_deaf_even_if_it_always_gets_the_same_backend() {
    let server = server();
    let db = database_on(&server).await;
    let pooler = Pooler::start(&server, "transaction").await;
    let mut listening = Listening::start(config(&pooler.conninfo(&db.name), &["work"]));
    listening.state("polling only", |s| matches!(s, ListenState::Off)).await;
    let told = listening.told.listens();
    assert!(matches!(told.first(), Some(Listen::Deaf { why }) if why.contains("pooler")), "{told:?}");
    let pooler = Pooler::start(&server, "session").await;
    Listening::up(config(&pooler.conninfo(&db.name), &["work"])).await;
}

#[tokio::test]
async fn workers_run_each_job_once_with_transaction_or_session_pooling() {
    let server = server();
    let db = database_on(&server).await;
    assert_eq!(program::run(&["migrate", db.conninfo(), "--scratch"], &[], "").code, 0);
    let client = db.connect().await;
    for (n, mode) in (1..).zip(["transaction", "session"]) {
        sql(&client, "select pgwake.enqueue('mail', '{}') from generate_series(1, 500)").await;
        let pooler = Pooler::start(&server, mode).await;
        let text = pooler.conninfo(&db.name);
        let workers: Vec<_> = (0..2)
            .map(|i| {
                let (text, name) = (text.clone(), format!("{mode}-{i}"));
                std::thread::spawn(move || {
                    let args = [
                        "work",
                        &text,
                        "--profile",
                        "jobs",
                        "--handler",
                        "noop",
                        "--until-empty",
                        "--budget",
                        "off",
                        "--name",
                        &name,
                    ];
                    program::run(&args, &[], "")
                })
            })
            .collect();
        for worker in workers {
            let ran = worker.join().unwrap();
            assert_eq!(ran.code, 0, "{mode}: {}", ran.err);
            assert!(
                !ran.err.contains("prepared statement") && !ran.err.contains("26000"),
                "{mode}: {}",
                ran.err
            );
        }
        assert_eq!(
            number(&client, "select count(*) from pgwake.jobs where status = 'done' and attempts = 1")
                .await,
            500 * n
        );
    }
}

#[tokio::test]
async fn a_listen_session_that_bypasses_the_pooler_receives_wakeups() {
    let server = server();
    let db = database_on(&server).await;
    assert_eq!(program::run(&["migrate", db.conninfo(), "--scratch"], &[], "").code, 0);
    let pooler = Pooler::start(&server, "transaction").await;
    let through = pooler.conninfo(&db.name);
    // The user and the database come from the main connection string.
    let direct = format!("host={} port={}", server.socket_dir().display(), server.port());
    let mut screen = Screen::start(&[&through, "--listen", &direct], &[], (140, 36));
    screen.wait("it listens", |t| t.contains("● pgwake listens") && !t.contains("polling only"));
    let client = db.connect().await;
    let work = [
        "work",
        &through,
        "--listen",
        &direct,
        "--handler",
        "noop",
        "--profile",
        "jobs",
        "--fallback",
        "1h",
    ];
    let mut worker = Screen::start(&work, &[], (140, 36));
    worker.wait_for("started");
    support::wait_until("the worker listens", support::DEADLINE, async || {
        let sql = "select count(*) from pg_stat_activity where application_name like '%/listen'
                   and state = 'idle' and query like 'select %pg_listening_channels%'";
        (number(&client, sql).await == 2).then_some(())
    })
    .await;
    let done = async |n: i64| {
        support::wait_until("the jobs are done", support::DEADLINE, async || {
            let sql = "select count(*) from pgwake.jobs where status = 'done'";
            (number(&client, sql).await == n).then_some(())
        })
        .await;
    };
    // Enqueue one job at a time. The fallback scan is too rare to find any. A job that arrives during a scan counts
    // under that scan's reason, so the first few may not count as found by a wake-up.
    let mut asked = 0;
    support::wait_until("jobs are found by their wake-ups", support::DEADLINE, async || {
        sql(&client, "select pgwake.enqueue('mail', '{}')").await;
        asked += 1;
        done(asked).await;
        let found = "select coalesce(sum(found_notify), 0)::bigint from pgwake.workers";
        (number(&client, found).await >= 3).then_some(())
    })
    .await;
    worker.press("\u{3}");
    assert_eq!(worker.end().0, 0);
    screen.press("q");
    assert_eq!(screen.end().0, 0);
    let ran = program::run(&["doctor", "--json", &through, "--listen", &direct], &[], "");
    let json: Value = serde_json::from_str(&ran.out).unwrap();
    let of = |check: &str| {
        let all = json["findings"].as_array().unwrap();
        all.iter().find(|f| f["check"] == check).unwrap_or_else(|| panic!("{json:#}")).clone()
    };
    assert!(has_woken(&of("wake-ups")) && of("pooler")["standing"] == "pass", "{json:#}");
    assert!(of("pooler")["found"].to_string().contains("goes directly"), "{json:#}");
}

#[tokio::test]
async fn a_listener_on_the_wrong_database_or_server_is_reported_as_deaf() {
    let server = server();
    let (db, other) = (database_on(&server).await, database_on(&server).await);
    let elsewhere = Server::start(copied()).unwrap();
    support::connect(&elsewhere.conninfo("postgres"))
        .await
        .batch_execute(&format!("create database {}", db.name))
        .await
        .unwrap();
    for (listen, why) in [
        (other.conninfo().to_owned(), format!("database {}", other.name)),
        (elsewhere.conninfo(&db.name), "a different server".to_owned()),
    ] {
        let mut listening = Listening::start(listen_config(db.conninfo(), &listen));
        listening.state("polling only", |s| matches!(s, ListenState::Off)).await;
        let told = listening.told.listens();
        assert!(
            matches!(told.first(), Some(Listen::Deaf { why: said }) if said.contains(&why)),
            "{told:?}"
        );
    }
    // The check also works for a role without any privileges.
    sql(&db.connect().await, "create role nobody_much login").await;
    let plain = |text: &str| text.replace("user=postgres", "user=nobody_much");
    Listening::up(listen_config(&plain(db.conninfo()), &plain(db.conninfo()))).await;
    let mut listening = Listening::start(listen_config(&plain(db.conninfo()), &plain(other.conninfo())));
    listening.state("polling only", |s| matches!(s, ListenState::Off)).await;
}

#[tokio::test]
async fn a_pause_of_the_server_does_not_hide_a_listener_on_the_wrong_database() {
    let (db, other) = (support::database().await, support::database().await);
    let server = support::server();
    let socket = server.socket_dir().join(format!(".s.PGSQL.{}", server.port()));
    // The first of these holds up the login to the queue's database, and the second the session that's open already.
    let to_queue = Proxy::before(socket.clone(), b"pgwake/command", |_| ());
    let to_listen = Proxy::before(socket, b"select 1\0", |_| ());
    to_queue.hold(true);
    to_listen.hold(true);
    let mut listening =
        Listening::start(listen_config(&to_queue.conninfo(&db.name), &to_listen.conninfo(&other.name)));
    // The pause outlasts the time that the login gets.
    tokio::time::sleep(Duration::from_secs(3)).await;
    to_queue.hold(false);
    to_listen.hold(false);
    let state = listening.state("a result", |s| !matches!(s, ListenState::Starting)).await;
    assert!(matches!(state, ListenState::Off), "{state:?}");
}

#[tokio::test]
async fn a_pooler_with_room_for_only_one_session_lets_the_listener_listen() {
    let db = support::database().await;
    let pooler = Pooler::with(support::server(), "session", "default_pool_size = 1\n").await;
    Listening::up(config(&pooler.conninfo(&db.name), &["work"])).await;
}

fn listen_config(queue: &str, listen: &str) -> pgwake::postgres::ListenConfig {
    let given = pgwake::postgres::Options {
        conninfo: Some(queue.to_owned()),
        listen: Some(listen.to_owned()),
        ..Default::default()
    };
    let conninfo = Conninfo::resolve(&given, &|_| None).unwrap();
    patient(pgwake::postgres::ListenConfig::new(conninfo, vec!["work".to_owned()]).unwrap())
}

//! Things that block a queue, on a real server. The tests set up each situation and check how `status --json` and the
//! screen show it.

use std::sync::Arc;
use std::time::Duration;

use crate::support::figures::report_time;
use crate::support::queue::patient;
use crate::support::queue::*;
use crate::support::{DEADLINE, Db, backend_pid, database_on, premigrated, wait_until};
use pgwake::config::Thresholds;
use pgwake::config::keys::Key;
use pgwake::demo::{Options, Server};
use pgwake::diagnosis::Watch;
use pgwake::export;
use pgwake::model::*;
use pgwake::operations::Operator;
use pgwake::sampler::{Sampler, Setup, SlowSampler};
use pgwake::tui::state::{App, Msg, Setup as Screen, update};
use pgwake::tui::{Theme, draw};
use ratatui::Terminal;
use ratatui::backend::TestBackend;
use serde_json::Value;
use tokio_postgres::Client;

/// The results of one fast and one slow pass over a database.
struct Look {
    server: pgwake::model::Server,
    samples: Vec<Sample>,
    backlogs: Vec<Backlog>,
}

impl Look {
    fn json(&self) -> Value {
        export::status(&self.server, &self.samples, &self.tracker())["queues"][0].clone()
    }

    fn tracker(&self) -> Watch {
        let mut tracker = Watch::new(Thresholds::default(), 30.0);
        self.backlogs.iter().cloned().for_each(|backlog| tracker.set_backlog(backlog));
        self.samples.iter().for_each(|sample| drop(tracker.observe(sample, None)));
        tracker
    }

    fn text(&self) -> String {
        export::status_text(&self.server, &self.samples, &self.tracker())
    }

    /// The screen after these keys.
    fn screen(&self, keys: &str) -> String {
        let now = Now { mono: Duration::from_secs(1), wall: chrono::Utc::now() };
        let mut app = App::new(Screen::new("here"));
        let mut send = |event| drop(update(&mut app, Msg::Event(Box::new(event)), now));
        send(Message::Link(Link::Up(Box::new(self.server.clone()))));
        send(Message::Sample(Box::new(self.samples[0].clone())));
        for b in &self.backlogs {
            send(Message::Backlog(Box::new(b.clone())));
        }
        update(&mut app, Msg::Resize(180, 40), now);
        for c in keys.chars() {
            let key = if c == '\n' { Key::Enter } else { Key::Char(c) };
            update(&mut app, Msg::Key(key), now);
        }
        let mut terminal = Terminal::new(TestBackend::new(180, 40)).unwrap();
        terminal.draw(|frame| draw(frame, &app, now, &Theme::load("dark").unwrap())).unwrap();
        let buf = terminal.backend().buffer();
        let rows = buf.content().chunks(180);
        rows.map(|r| r.iter().map(|c| c.symbol()).collect::<String>() + "\n").collect()
    }
}

fn setup(text: &str) -> Setup {
    Setup { thresholds: Thresholds { long_transaction_s: 0.05, ..Thresholds::default() }, ..patient(text) }
}

async fn look_as(text: &str) -> Look {
    let mut sampler = Sampler::connect(setup(text)).await.unwrap();
    let samples = sampler.sample().await.unwrap();
    let backlogs = SlowSampler::new(setup(text)).pass().await.unwrap();
    Look { server: sampler.server().clone(), samples, backlogs }
}

async fn look(db: &Db) -> Look {
    look_as(db.conninfo()).await
}

/// Samples repeatedly until `shows` accepts the JSON.
async fn until(db: &Db, what: &str, shows: impl Fn(&Value) -> bool) -> (Look, Value) {
    wait_until(what, DEADLINE, async || {
        let look = look(db).await;
        let json = look.json();
        shows(&json).then_some((look, json))
    })
    .await
}

/// Starts a dedicated server, for tests whose setup affects every database on it.
async fn alone(settings: &[(&str, &str)]) -> (Server, Db) {
    let settings = settings.iter().map(|(k, v)| ((*k).to_owned(), (*v).to_owned())).collect();
    let server = Server::start(Options { settings, ..premigrated() }).unwrap();
    let db = database_on(&server).await;
    (server, db)
}

/// Runs a statement in the background and ignores its result.
fn begin(client: Client, sql: &'static str) -> tokio::task::JoinHandle<()> {
    tokio::spawn(async move { drop(client.batch_execute(sql).await) })
}

async fn named(db: &Db, name: &str) -> Client {
    let client = db.connect().await;
    run(&client, &format!("set application_name = '{name}'")).await;
    client
}

#[tokio::test]
async fn a_commit_waiting_for_a_standby_is_shown_with_the_sessions_it_blocks() {
    let (_server, db) = alone(&[]).await;
    let admin = db.connect().await;
    let (first, second, third) =
        (named(&db, "first").await, named(&db, "second").await, named(&db, "third").await);
    let pid = i64::from(backend_pid(&first).await);
    run(&admin, "alter system set synchronous_standby_names = 'nobody'").await;
    run(&admin, "select pg_reload_conf()").await;
    wait_until("the setting", DEADLINE, async || {
        (ask(&first, "select current_setting('synchronous_standby_names')").await? == "nobody")
            .then_some(())
    })
    .await;
    // Commits only start to wait once the checkpointer has read the setting too.
    let mut probes = Vec::new();
    wait_until("commits wait", DEADLINE, async || {
        if probes.iter().all(tokio::task::JoinHandle::is_finished) {
            probes.push(begin(named(&db, "probe").await, "create table probe (); drop table probe"));
        }
        let sql = "select count(*) from pg_stat_activity where application_name = 'probe' and wait_event = 'SyncRep'";
        (number(&admin, sql).await == 1).then_some(())
    })
    .await;
    let enqueue = "select pgwake.enqueue('mail')";
    let held = begin(first, enqueue);
    until(&db, "the first holds the lock", |j| j["notify_commit_lock"]["value"]["holder"] == pid).await;
    let waits = [begin(second, enqueue), begin(third, enqueue)];
    let (look, json) = until(&db, "two wait", |j| j["notify_commit_lock"]["value"]["waiters"] == 2).await;
    let lock = &json["notify_commit_lock"]["value"];
    assert_eq!(lock["application"], "first");
    assert_eq!(lock["wait"], "IPC/SyncRep");
    assert!(lock["longest"].as_f64().unwrap() >= 0.0, "{lock}");
    assert_eq!(lock["waiting"].as_array().unwrap().len(), 2);
    let sessions = json["sessions"]["value"].as_array().unwrap();
    let waiter = sessions.iter().find(|s| s["application"] == "second").expect("a waiter is listed");
    assert_eq!(waiter["lock"]["what"], "NOTIFY commit lock");
    assert_eq!(waiter["lock"]["by"][0], pid);
    let screen = look.screen("5");
    assert!(screen.contains(&format!("pid {pid}")) && screen.contains("IPC/SyncRep"), "{screen}");
    assert!(
        look.text().contains("waiting for IPC/SyncRep") && look.text().contains("2 waiting"),
        "{}",
        look.text()
    );
    // The lock only blocks transactions that notify, so the queue can still be read.
    assert_eq!(json["ready"]["quality"], "exact");
    run(&admin, "alter system reset synchronous_standby_names").await;
    run(&admin, "select pg_reload_conf()").await;
    for task in [held].into_iter().chain(waits).chain(probes) {
        tokio::time::timeout(DEADLINE, task).await.expect("it commits").unwrap();
    }
}

#[tokio::test]
async fn a_stuck_listener_is_shown_with_queue_growth_and_time_until_full() {
    let (_server, db) = alone(&[]).await;
    let listener = named(&db, "legacy").await;
    run(&listener, "listen anything").await;
    run(&listener, "begin; select 1; /* listen */").await;
    // A session counts as a probable listener because of its last statement.
    run(&listener, "listen other").await;
    let mut sampler = Sampler::connect(setup(db.conninfo())).await.unwrap();
    sampler.sample().await.unwrap();
    let noisy = db.connect().await;
    // The notification queue holds 8 GB. 110,000 notifications of 7.9 kB fill a tenth of it.
    let fill = "do $$ begin for i in 1..11000 loop
                perform pg_notify('anything', repeat('x', 7900) || i); end loop; end $$";
    let mut samples = Vec::new();
    for _ in 0..10 {
        run(&noisy, fill).await;
        samples = sampler.sample().await.unwrap();
    }
    let look = Look { server: sampler.server().clone(), samples, backlogs: Vec::new() };
    let json = look.json();
    let usage = json["queue_usage"]["value"].as_f64().unwrap();
    assert!(usage > 0.10, "{usage}");
    assert!(json["queue_growth_per_second"]["value"].as_f64().unwrap() > 0.0);
    let full = json["queue_full_in_seconds"].as_f64().unwrap();
    let growth = json["queue_growth_per_second"]["value"].as_f64().unwrap();
    assert!((full - (1.0 - usage) / growth).abs() < 1.0, "{full}");
    let pid = i64::from(backend_pid_of(&look, "legacy"));
    let suspect =
        json["sessions"]["value"].as_array().unwrap().iter().find(|s| s["pid"] == pid).unwrap().clone();
    let marks = suspect["marks"].to_string();
    assert!(marks.contains("probable_listener") && marks.contains("long_transaction"), "{marks}");
    let screen = look.screen("5");
    assert!(screen.contains("full in") && screen.contains("listener is stuck"), "{screen}");
}

fn backend_pid_of(look: &Look, application: &str) -> i32 {
    let sessions = look.samples[0].sessions.current().unwrap();
    sessions.iter().find(|s| s.application == application).expect("a session").pid
}

#[tokio::test]
async fn a_prepared_transaction_is_shown_as_an_old_snapshot_and_a_row_locker() {
    let (_server, db) = alone(&[("max_prepared_transactions", "5")]).await;
    let client = db.connect().await;
    run(&client, "insert into pgwake.jobs (job_type) select 'mail' from generate_series(1, 3)").await;
    run(&client, "begin; select id from pgwake.jobs for update; prepare transaction 'orphan'").await;
    let look = look(&db).await;
    let json = look.json();
    let pin = json["oldest_snapshots"]["value"]
        .as_array()
        .unwrap()
        .iter()
        .find(|p| p["kind"] == "prepared")
        .expect("a prepared transaction")
        .clone();
    assert_eq!(pin["name"], "orphan");
    assert!(pin["seconds"].as_f64().unwrap() >= 0.0 && pin["xids"].as_i64().unwrap() >= 1, "{pin}");
    let locked = &json["locked_rows"]["value"];
    assert_eq!(locked["seen"], 3);
    assert_eq!(locked["by"][0]["prepared"], "orphan", "{locked}");
    assert_eq!(locked["by"][0]["rows"], 3);
    assert_eq!(locked["by"][0]["pid"], Value::Null);
    let screen = look.screen("5");
    assert!(screen.contains("orphan"), "{screen}");
    // A session that waits for one of these rows is blocked by the prepared transaction, which has no backend.
    let waiter = named(&db, "waiter").await;
    let waits = begin(waiter, "update pgwake.jobs set job_type = 'x'");
    let is_waiting = |s: &Value| s["application"] == "waiter" && s["lock"]["what"].is_string();
    let (_, json) = until(&db, "one waits", |j| {
        j["sessions"]["value"].as_array().is_some_and(|s| s.iter().any(is_waiting))
    })
    .await;
    let sessions = json["sessions"]["value"].as_array().unwrap();
    let lock = &sessions.iter().find(|s| s["application"] == "waiter").unwrap()["lock"];
    assert_eq!((&lock["prepared"], &lock["what"]), (&Value::from("orphan"), &Value::from("a row")));
    run(&client, "rollback prepared 'orphan'").await;
    tokio::time::timeout(DEADLINE, waits).await.expect("it goes on").unwrap();
}

#[tokio::test]
async fn due_rows_that_a_session_has_locked_are_counted_and_the_session_is_named() {
    let db = migrated().await;
    let client = db.connect().await;
    run(&client, "insert into pgwake.jobs (job_type) select 'mail' from generate_series(1, 5)").await;
    let locker = named(&db, "report").await;
    // The savepoint starts a subtransaction, which has its own transaction id.
    run(&locker, "begin; savepoint a; select id from pgwake.jobs limit 2 for update").await;
    let look = look(&db).await;
    let locked = look.json()["locked_rows"]["value"].clone();
    assert_eq!((locked["seen"].as_u64(), locked["by"][0]["rows"].as_u64()), (Some(5), Some(2)));
    assert_eq!(locked["by"][0]["pid"], i64::from(backend_pid(&locker).await));
    assert_eq!(locked["by"][0]["application"], "report");
    run(&locker, "rollback").await;
    assert_eq!(self::look(&db).await.json()["locked_rows"]["value"]["by"], Value::Array(Vec::new()));
}

#[tokio::test]
async fn a_waiting_alter_is_shown_with_its_blocker_and_does_not_stall_sampling() {
    let db = migrated().await;
    let client = db.connect().await;
    run(&client, "insert into pgwake.jobs (job_type) values ('mail')").await;
    let reader = named(&db, "reader").await;
    run(&reader, "begin; select count(*) from pgwake.jobs").await;
    let alter = named(&db, "migration").await;
    let (pid, by) = (i64::from(backend_pid(&alter).await), i64::from(backend_pid(&reader).await));
    let altering = begin(alter, "alter table pgwake.jobs add column extra int");
    let waits = format!("select count(*) from pg_locks where pid = {pid} and not granted");
    wait_until("the ALTER waits", DEADLINE, async || (number(&client, &waits).await == 1).then_some(()))
        .await;
    let look = look(&db).await;
    let json = look.json();
    let lock = &json["table_locks"]["value"][0];
    assert_eq!(lock["pid"], pid);
    assert_eq!(lock["granted"], false);
    assert_eq!(lock["mode"], "AccessExclusiveLock");
    assert_eq!(lock["by"][0], by);
    assert_eq!(lock["application"], "migration");
    assert_eq!(json["ready"]["reason"], "locked");
    assert_eq!(json["ready"]["value"], Value::Null, "and not zero");
    // Four statements on this queue wait, each for at most its lock_timeout of 50 ms.
    report_time("a pass", Duration::from_secs_f64(look.samples[0].cost.pass_ms / 1e3));
    let screen = look.screen("1");
    assert!(screen.contains("table locked") && screen.contains(&format!("pid {by}")), "{screen}");
    run(&reader, "rollback").await;
    tokio::time::timeout(DEADLINE, altering).await.expect("it goes on").unwrap();
}

#[tokio::test]
async fn hidden_sessions_are_reported_with_the_grant_to_ask_for() {
    let (_server, db) = alone(&[]).await;
    let client = db.connect().await;
    run(
        &client,
        "create role watcher login; grant usage on schema pgwake to watcher;
         grant select on all tables in schema pgwake to watcher;
         insert into pgwake.jobs (job_type) select 'mail' from generate_series(1, 2)",
    )
    .await;
    let locker = named(&db, "report").await;
    run(&locker, "begin; select id from pgwake.jobs for update").await;
    let waiter = named(&db, "waiter").await;
    let pid = backend_pid(&waiter).await;
    let waits = begin(waiter, "update pgwake.jobs set job_type = 'x'");
    let seen_by_all = look(&db).await.json()["connections"]["value"]["used"].as_i64().unwrap();
    let as_watcher = db.conninfo().replace("user=postgres", "user=watcher");
    assert_ne!(as_watcher, db.conninfo());
    let (look, json) = wait_until("one waits", DEADLINE, async || {
        let look = look_as(&as_watcher).await;
        let json = look.json();
        let sessions = json["sessions"]["value"].as_array()?;
        sessions.iter().any(|s| s["pid"] == i64::from(pid)).then_some((look, json))
    })
    .await;
    assert!(
        json["hidden_sessions"]["value"]["sessions"].as_u64().unwrap() >= 3,
        "{}",
        json["hidden_sessions"]
    );
    assert_eq!(json["ask_for"], "grant pg_monitor to \"watcher\"");
    let used = json["connections"]["value"]["used"].as_i64().unwrap();
    assert!(used >= seen_by_all - 2, "hidden sessions count: {used} of {seen_by_all}");
    let sessions = json["sessions"]["value"].as_array().unwrap();
    let hidden = sessions.iter().find(|s| s["pid"] == i64::from(pid)).unwrap();
    assert_eq!(hidden["hidden"], true);
    assert_eq!((&hidden["state"], &hidden["query"]), (&Value::Null, &Value::Null));
    // Every role can read pg_locks, so the locker's pid is known. The age of its transaction is hidden.
    let by = &json["locked_rows"]["value"]["by"][0];
    assert_eq!(by["pid"], i64::from(backend_pid(&locker).await));
    assert_eq!(by["seconds"], Value::Null);
    let screen = look.screen("5");
    assert!(screen.contains("grant pg_monitor to \"watcher\""), "{screen}");
    run(&locker, "rollback").await;
    tokio::time::timeout(DEADLINE, waits).await.expect("it goes on").unwrap();
}

#[tokio::test]
async fn under_row_security_counts_are_lower_bounds_and_zero_is_not_healthy() {
    let (_server, db) = alone(&[]).await;
    let client = db.connect().await;
    run(
        &client,
        "create role tenant login; grant usage on schema pgwake to tenant;
         grant select on all tables in schema pgwake to tenant;
         insert into pgwake.jobs (job_type) select 'mail' from generate_series(1, 4);
         alter table pgwake.jobs enable row level security;
         create policy none on pgwake.jobs for select to tenant using (id < 2)",
    )
    .await;
    let look = look_as(&db.conninfo().replace("user=postgres", "user=tenant")).await;
    let json = look.json();
    assert_eq!(json["row_security"]["value"], true);
    assert_eq!((&json["ready"]["value"], &json["ready"]["quality"]), (&1.into(), &"at_least".into()));
    assert_eq!(self::look(&db).await.json()["row_security"]["value"], false, "the owner sees all");
    run(&client, "drop policy none on pgwake.jobs").await;
    let look = look_as(&db.conninfo().replace("user=postgres", "user=tenant")).await;
    assert_eq!(look.json()["ready"]["value"], 0);
    let screen = look.screen("1");
    assert!(screen.contains("row security") && !screen.contains("✔ healthy"), "{screen}");
}

#[tokio::test]
async fn a_chain_of_lock_waits_shows_the_blocker_of_each_session() {
    let db = migrated().await;
    let client = db.connect().await;
    run(&client, "insert into pgwake.jobs (job_type) select 'mail' from generate_series(1, 2)").await;
    let (root, middle, leaf) =
        (named(&db, "root").await, named(&db, "middle").await, named(&db, "leaf").await);
    let (root_pid, middle_pid) = (backend_pid(&root).await, backend_pid(&middle).await);
    run(&root, "begin; update pgwake.jobs set job_type = 'x' where id = 1").await;
    run(&middle, "begin; update pgwake.jobs set job_type = 'x' where id = 2").await;
    let one = begin(middle, "update pgwake.jobs set job_type = 'y' where id = 1; commit");
    let two = begin(leaf, "update pgwake.jobs set job_type = 'z' where id = 2");
    let of = |j: &Value, app: &str| {
        let all = j["sessions"]["value"].as_array().cloned().unwrap_or_default();
        all.into_iter().find(|s| s["application"] == app && s["lock"]["by"][0].is_number())
    };
    let (look, json) =
        until(&db, "both wait", |j| of(j, "middle").is_some() && of(j, "leaf").is_some()).await;
    assert_eq!(of(&json, "middle").unwrap()["lock"]["by"][0], i64::from(root_pid));
    assert_eq!(of(&json, "leaf").unwrap()["lock"]["by"][0], i64::from(middle_pid));
    // The tree lists root first, then middle, then leaf.
    let screen = look.screen("5");
    let row = |app: &str| {
        let mut rows = screen.lines().skip_while(|line| !line.starts_with("├ 5 Sessions"));
        rows.position(|l| l.contains(app)).expect("a row")
    };
    assert!(row("root") < row("middle") && row("middle") < row("leaf"), "{screen}");
    assert!(screen.contains("└"), "{screen}");
    run(&root, "rollback").await;
    for task in [one, two] {
        tokio::time::timeout(DEADLINE, task).await.expect("it goes on").unwrap();
    }
}

#[tokio::test]
async fn unclaimable_rows_and_triggers_that_send_the_row_are_reported() {
    let db = migrated().await;
    let client = db.connect().await;
    run(
        &client,
        "alter table pgwake.jobs drop constraint jobs_lease_whole, drop constraint jobs_status_known,
             drop constraint jobs_finished_dated;
         insert into pgwake.jobs (job_type, status) select 'x', 'running' from generate_series(1, 3);
         insert into pgwake.jobs (job_type, status, locked_by, locked_until) values ('x', 'running', 'w', 'infinity');
         insert into pgwake.jobs (job_type, status) select 'x', 'paused' from generate_series(1, 40);
         create function pgwake.tell() returns trigger language plpgsql as $$
         begin perform pg_notify('jobs', row_to_json(new)::text); return null; end $$;
         create function pgwake.hint() returns trigger language plpgsql as $$
         begin perform pg_notify('jobs', ''); return null; end $$;
         create trigger tells after insert on pgwake.jobs for each row execute function pgwake.tell();
         create trigger hints after insert on pgwake.jobs for each statement execute function pgwake.hint();
         analyze pgwake.jobs",
    )
    .await;
    let look = look(&db).await;
    let json = look.json();
    let odd = &json["inconsistent_rows"]["value"];
    assert_eq!((&odd["without_due"], &odd["for_ever"]), (&3.into(), &1.into()));
    assert_eq!(odd["unknown_states"][0][0], "paused");
    let triggers = json["notify_triggers"]["value"].as_array().unwrap();
    assert_eq!(triggers.len(), 2, "{triggers:?}");
    assert_eq!(
        (&triggers[0]["name"], &triggers[0]["carries_row"], &triggers[0]["per_row"]),
        (&"hints".into(), &false.into(), &false.into())
    );
    assert_eq!(
        (&triggers[1]["name"], &triggers[1]["carries_row"], &triggers[1]["per_row"]),
        (&"tells".into(), &true.into(), &true.into())
    );
}

fn operator(conninfo: pgwake::postgres::Conninfo) -> Operator {
    Operator::new(conninfo, Vec::new(), None, "a test".into(), None, Arc::new(|_: Message| {}))
}

async fn end(operator: &mut Operator, how: Ending, seen: &Session) -> Ended {
    let session = Box::new(seen.clone());
    let preview = operator.preview(&Operation::End { how, session, blocks: String::new() }).await.unwrap();
    operator.run(&preview).await.unwrap()
}

#[tokio::test]
async fn a_session_is_out_of_reach_of_a_role_that_may_not_signal_it() {
    let (_server, db) = alone(&[]).await;
    let roles = "create role app login in role pg_monitor, pg_read_all_data; create role watcher login in role pg_monitor, pg_read_all_data;
                 create role on_call login in role pg_monitor, pg_read_all_data, pg_signal_backend";
    run(&db.connect().await, roles).await;
    let as_role = |role: &str| db.conninfo().replace("user=postgres", &format!("user={role}"));
    let mut listeners = Vec::new();
    for role in ["app", "postgres"] {
        let (client, connection) =
            tokio_postgres::connect(&as_role(role), tokio_postgres::NoTls).await.unwrap();
        tokio::spawn(connection);
        client.batch_execute("listen x").await.unwrap();
        listeners.push(client);
    }
    for (role, expected) in [
        ("postgres", [false, false]),
        ("app", [false, true]),
        ("on_call", [false, true]),
        ("watcher", [true, true]),
    ] {
        let look = look_as(&as_role(role)).await;
        let sessions = look.samples[0].sessions.current().unwrap();
        let of = |user| sessions.iter().find(|session| session.user == user).unwrap().is_out_of_reach;
        assert_eq!([of("app"), of("postgres")], expected, "{role}");
    }
}

#[tokio::test]
async fn cancel_and_terminate_only_affect_the_session_that_was_shown() {
    let db = migrated().await;
    let victim = named(&db, "victim").await;
    run(&victim, "begin").await;
    let pid = i32::try_from(backend_pid(&victim).await).unwrap();
    let sleeping = tokio::spawn(async move {
        let cancelled = victim.batch_execute("select pg_sleep(600)").await.unwrap_err();
        (victim, cancelled.code().unwrap().code().to_owned())
    });
    let seen = wait_until("the victim is listed", DEADLINE, async || {
        let look = look(&db).await;
        let all = look.samples[0].sessions.current()?.clone();
        all.into_iter().find(|s| s.pid == pid && s.state.as_deref() == Some("active"))
    })
    .await;
    let mut operator = operator(conninfo(db.conninfo()));
    // The same pid with a different start time is a different session.
    let mut other = seen.clone();
    other.started = Some(chrono::DateTime::UNIX_EPOCH);
    let gone = end(&mut operator, Ending::Terminate, &other).await;
    assert!(
        !gone.ok && gone.text.ends_with("nothing was done: the session or its transaction has ended"),
        "{gone:?}"
    );
    let cancelled = end(&mut operator, Ending::Cancel, &seen).await;
    assert!(cancelled.ok, "{cancelled:?}");
    let (victim, code) = tokio::time::timeout(DEADLINE, sleeping).await.expect("cancelled").unwrap();
    assert_eq!(code, "57014");
    // The cancel has aborted the transaction that was shown.
    let seen = Session { transaction_age: None, ..seen };
    let ended = end(&mut operator, Ending::Terminate, &seen).await;
    assert!(ended.ok, "{ended:?}");
    wait_until("it is gone", DEADLINE, async || victim.is_closed().then_some(())).await;
    assert!(!end(&mut operator, Ending::Terminate, &seen).await.ok);
}

#[tokio::test]
async fn a_role_that_may_not_end_a_session_gets_the_servers_error() {
    let (_server, db) = alone(&[]).await;
    let client = db.connect().await;
    run(
        &client,
        "create role clerk login; grant usage on schema pgwake to clerk;
         grant select, update on all tables in schema pgwake to clerk",
    )
    .await;
    let victim = named(&db, "victim").await;
    let seen = Session { pid: i32::try_from(backend_pid(&victim).await).unwrap(), ..Session::default() };
    let mut operator = operator(conninfo(&db.conninfo().replace("user=postgres", "user=clerk")));
    let refused = end(&mut operator, Ending::Terminate, &seen).await;
    assert!(!refused.ok && refused.text.contains("42501"), "{refused:?}");
    assert!(!victim.is_closed());
}

#[tokio::test]
async fn a_read_only_role_gets_working_sql_for_a_missing_claim_index() {
    use pgwake::postgres::{Purpose, Session};
    let (_server, db) = alone(&[]).await;
    let client = db.connect().await;
    run(
        &client,
        &format!(
            "{} create role clerk login; grant select on public.jobs to clerk; grant usage on schema pgwake to clerk",
            PLAIN.split("create index").next().unwrap()
        ),
    )
    .await;
    let text = db.conninfo().replace("user=postgres", "user=clerk");
    let session = Session::connect(&conninfo(&text), Purpose::Stats).await.unwrap();
    let queue = open(&session, "jobs-plain").await;
    let missing = queue.missing_claim_indexes(&session).await.unwrap();
    assert_eq!(missing.len(), 1, "{missing:?}");
    run(&client, &missing[0]).await;
    assert_eq!(queue.missing_claim_indexes(&session).await.unwrap(), Vec::<String>::new());
}

#[tokio::test]
async fn a_listener_that_stops_reading_is_named() {
    let (_server, db) = alone(&[]).await;
    let (client, connection) =
        tokio_postgres::connect(db.conninfo(), tokio_postgres::NoTls).await.expect("a connection");
    tokio::pin!(connection);
    tokio::select! {
        _ = &mut connection => panic!("the connection ended"),
        listening = client.batch_execute("set application_name = 'deaf'; listen anything") => listening.unwrap(),
    }
    // From here on the connection isn't polled, so nothing reads its socket.
    let noisy = db.connect().await;
    let fill = "do $$ begin for i in 1..1000 loop
                perform pg_notify('anything', repeat('x', 7900) || i); end loop; end $$";
    run(&noisy, fill).await;
    let deaf = |j: &Value| {
        let all = j["sessions"]["value"].as_array().cloned().unwrap_or_default();
        all.into_iter()
            .find(|s| s["application"] == "deaf" && s["marks"].to_string().contains("not_reading"))
    };
    let (look, json) = until(&db, "it is marked", |j| deaf(j).is_some()).await;
    assert_eq!(deaf(&json).unwrap()["wait"], "Client/ClientWrite");
    let screen = look.screen("5");
    assert!(screen.contains("does not read") && screen.contains("deaf"), "{screen}");
}

#[tokio::test]
async fn a_transaction_newer_than_the_one_shown_is_not_terminated() {
    let db = migrated().await;
    let victim = named(&db, "victim").await;
    run(&victim, "begin").await;
    let pid = i32::try_from(backend_pid(&victim).await).unwrap();
    let started = "select backend_start from pg_stat_activity where pid = pg_backend_pid()";
    let started = victim.query_one(started, &[]).await.unwrap().get(0);
    let seen = Session { pid, started, transaction_age: Some(3600.0), ..Session::default() };
    let mut operator = operator(conninfo(db.conninfo()));
    let kept = end(&mut operator, Ending::Terminate, &seen).await;
    assert!(!kept.ok && kept.text.contains("its transaction has ended"), "{kept:?}");
    run(&victim, "commit").await;
    let ended = end(&mut operator, Ending::Terminate, &Session { transaction_age: None, ..seen }).await;
    assert!(ended.ok, "{ended:?}");
}

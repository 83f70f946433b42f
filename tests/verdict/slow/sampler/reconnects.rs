//! Each reconnect of a worker is an event, and a count that can't be known isn't 0.

use std::process::{Child, Command, Stdio};

use chrono::{DateTime, Utc};
use serde_json::Value;
use tokio_postgres::Client;

use super::watch::{Watch, terminate};
use crate::exporter::{Exporter, value};
use crate::pooler::Pooler;
use crate::support::library::database_of;
use crate::support::queue::{migrated, number, run};
use crate::support::{DEADLINE, Db, connect, server, wait_until};

struct Worker(Child);

impl Worker {
    async fn start(db: &Db, admin: &Client) -> Self {
        let mut command = Command::new(env!("CARGO_BIN_EXE_pgwake"));
        command.args(["work", "--queue", "jobs", db.conninfo(), "--", "/bin/true"]).env_clear();
        let worker = Self(command.stdin(Stdio::null()).stderr(Stdio::null()).spawn().unwrap());
        until_one(admin, "select count(*) from pgwake.workers").await;
        worker
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

async fn until_one(admin: &Client, sql: &str) {
    wait_until(sql, DEADLINE, async || (number(admin, sql).await == 1).then_some(())).await;
}

/// Ends the worker's sessions whose application_name matches, once it listens.
async fn cut(admin: &Client, sessions: &str) {
    let here = "from pg_stat_activity where datname = current_database() and application_name ~";
    // The owner check prepares this statement first. A session that's ended then has never listened.
    let has_checked = "state = 'idle' and query like 'select %pg_listening_channels%'";
    until_one(admin, &format!("select count(*) {here} '/listen' and {has_checked}")).await;
    run(admin, &format!("select pg_terminate_backend(pid) {here} '/({sessions})'")).await;
}

fn events(json: &Value) -> &[Value] {
    json["recent_reconnects"].as_array().unwrap()
}

/// The events that the test has caused. A worker also reconnects if a slow server misses its heartbeat.
fn cuts(json: &Value) -> Vec<&Value> {
    events(json)
        .iter()
        .filter(|event| !event["reason"].to_string().contains("heartbeat unanswered"))
        .collect()
}

async fn listener(conninfo: &str, statement: &str) -> Client {
    let client = connect(&format!("{conninfo} application_name=mailer")).await;
    run(&client, statement).await;
    client
}

#[tokio::test]
async fn each_outage_of_a_real_worker_is_one_event_with_its_reason() {
    let db = migrated().await;
    let admin = db.connect().await;
    let _worker = Worker::start(&db, &admin).await;
    let mut watch = Watch::start(db.conninfo()).await;
    for (before, sessions) in ["listen|work", "listen", "work"].into_iter().enumerate() {
        cut(&admin, sessions).await;
        let json = watch.until(sessions, |json| cuts(json).len() > before).await;
        assert_eq!(cuts(&json).len(), before + 1, "{json}");
        assert_eq!(json["reconnects"]["value"], events(&json).len());
        let event = cuts(&json)[before];
        assert_eq!(event["worker"], json["workers"][0]["name"]);
        assert!(event["away_seconds"].as_f64().unwrap() > 0.0 && event["away_at_most"] == false, "{event}");
        assert!(event["reason"].as_str().unwrap().starts_with("57P01"), "{event}");
        // Outages within a second of each other count as one.
        tokio::time::sleep(std::time::Duration::from_millis(1500)).await;
    }
    // The pane beside the list repeats the selected event.
    let is_listed =
        |line: &&str| line.split("││").next().is_some_and(|it| it.contains("reconnected after"));
    let screen = watch.screen('7');
    let times = format!("({} times)", events(&watch.json()).len());
    assert!(screen.lines().filter(is_listed).count() == 1 && screen.contains(&times), "{screen}");
    let later = Watch::start(db.conninfo()).await;
    assert_eq!(cuts(&later.json()).len(), 3, "{}", later.json());
    assert!(later.text().matches("reconnected after").count() >= 3, "{}", later.text());
}

#[tokio::test]
async fn a_schema_without_the_list_still_gives_events_and_no_false_zero() {
    let db = migrated().await;
    let admin = db.connect().await;
    run(&admin, "select pgwake.claim('py'); alter table pgwake.workers drop column last_reconnects").await;
    let mut watch = Watch::start(db.conninfo()).await;
    let count = &watch.json()["reconnects"];
    assert!(count["value"].is_null() && count["reason"].to_string().contains("pgwake migrate"), "{count}");
    run(&admin, "delete from pgwake.workers").await;
    let _worker = Worker::start(&db, &admin).await;
    watch.pass().await;
    cut(&admin, "listen").await;
    let json = watch.until("an event", |json| events(json).len() == 1).await;
    assert!(events(&json)[0]["away_seconds"].is_null(), "{json}");
}

#[tokio::test]
async fn the_sql_functions_count_a_reconnect_but_not_a_second_session() {
    let db = migrated().await;
    let admin = db.connect().await;
    let start = async || {
        let client = listener(db.conninfo(), "listen pgwake_work").await;
        run(&client, "select pgwake.claim('py')").await;
        client
    };
    let (_pooled, mut client) = (start().await, start().await);
    let mut watch = Watch::start(db.conninfo()).await;
    assert_eq!(watch.json()["reconnects"]["value"], 0);
    let exporter = Exporter::start(db.conninfo(), &["--profile", "jobs"]);
    let total = |page: &str| value(page, r#"pgwake_worker_reconnects_total{queue="jobs"}"#);
    exporter.until("it reads the report", |page| total(page) == Some(0.0)).await;
    for n in 1..=12 {
        terminate(&admin, client).await;
        client = start().await;
        watch.until("an event", |json| events(json).len() == n).await;
    }
    let json = watch.json();
    assert_eq!(json["reconnects"]["value"], 12);
    assert!(events(&json).iter().all(|e| e["worker"] == "py" && e["away_at_most"] == true), "{json}");
    let page = exporter.until("it has counted", |page| total(page) >= Some(12.0)).await;
    assert_eq!(total(&page), Some(12.0));
    assert_eq!(number(&admin, "select jsonb_array_length(last_reconnects) from pgwake.workers").await, 10);
}

#[tokio::test]
async fn a_replaced_listener_of_a_library_is_an_event_and_no_alert() {
    let db = database_of("river").await;
    let admin = db.connect().await;
    run(&admin, "delete from river_job").await;
    let mut watch = Watch::start(db.conninfo()).await;
    assert_eq!(watch.json()["reconnects"]["reason"], "no session is known to listen");
    for statement in ["listen cache_changes", r#"LISTEN "public.river_insert""#] {
        let first = listener(db.conninfo(), statement).await;
        watch.pass().await;
        terminate(&admin, first).await;
        let _second = listener(db.conninfo(), statement).await;
        watch.pass().await;
    }
    let json = watch.json();
    assert_eq!(events(&json).len(), 1, "{json}");
    assert_eq!(
        (&json["reconnects"]["value"], &json["reconnects"]["quality"]),
        (&1.into(), &"at_least".into())
    );
    assert_eq!(json["diagnosis"]["name"], "healthy");
    assert!(watch.screen('7').contains("mailer on the local socket reconnected within"));
    assert!(watch.screen('1').contains(" ≥1  last "), "{}", watch.screen('1'));
}

#[tokio::test]
async fn a_replaced_claiming_session_counts_but_one_for_each_poll_does_not() {
    let db = database_of("river").await;
    let admin = db.connect().await;
    let claim = "select id from river_job where false for update skip locked";
    let mut watch = Watch::start(db.conninfo()).await;
    for _ in 0..3 {
        let poll = listener(db.conninfo(), claim).await;
        watch.pass().await;
        terminate(&admin, poll).await;
    }
    let kept = listener(db.conninfo(), claim).await;
    watch.pass().await;
    assert_eq!(watch.json()["reconnects_since_start"]["total"], 0);
    run(&kept, "select pg_sleep(2)").await;
    run(&kept, claim).await;
    watch.pass().await;
    terminate(&admin, kept).await;
    let _successor = listener(db.conninfo(), claim).await;
    let json = watch.until("a reconnect", |json| json["reconnects_since_start"]["total"] != 0).await;
    assert_eq!(json["reconnects_since_start"]["total"], 1, "{json}");
    assert!(json["reconnects"]["value"].is_null(), "this key counts only listeners: {json}");
}

/// A session whose claims no pass sees, because each is followed by `end`.
async fn poll_in_transactions(conninfo: &str, watch: &mut Watch, claim: &str, end: &str) -> Client {
    let session = listener(conninfo, "select").await;
    for pause in ["select", "select pg_sleep(2)", "select"] {
        for statement in [pause, "begin", claim, end] {
            run(&session, statement).await;
        }
        watch.pass().await;
    }
    session
}

#[tokio::test]
async fn a_worker_that_claims_in_transactions_counts_and_is_certain_once_a_claim_was_seen() {
    let db = database_of("river").await;
    let admin = db.connect().await;
    let claim = "select id from river_job where false for update skip locked";
    let mut watch = Watch::start(db.conninfo()).await;
    let first = poll_in_transactions(db.conninfo(), &mut watch, claim, "ROLLBACK").await;
    let screen = watch.screen('1');
    assert!(
        screen.lines().any(|line| line.contains("│ Reconnects") && line.contains("—  unknown")),
        "{screen}"
    );
    assert_eq!(watch.json()["reconnects_since_start"]["workers_watched"], false);
    terminate(&admin, first).await;
    let second = poll_in_transactions(db.conninfo(), &mut watch, claim, "COMMIT /* app */").await;
    for statement in ["begin", claim, "commit"] {
        run(&second, statement).await;
        watch.pass().await;
    }
    terminate(&admin, second).await;
    let _third = listener(db.conninfo(), "commit").await;
    let json = watch.until("both", |json| json["reconnects_since_start"]["total"] == 2).await;
    assert_eq!(json["reconnects_since_start"]["uncertain"], 1, "{json}");
    assert!(watch.screen('1').contains(" ~2  last "), "{}", watch.screen('1'));
}

#[tokio::test]
async fn the_transactions_of_other_programs_give_no_reconnects() {
    let db = database_of("river").await;
    let admin = db.connect().await;
    let role = format!("reader_{}", db.name);
    run(&admin, &format!("create role {role} login")).await;
    let mut watch = Watch::start(db.conninfo()).await;
    let mut reconnect = async |conninfo: &str| {
        terminate(&admin, poll_in_transactions(conninfo, &mut watch, "select", "commit").await).await;
        let _successor = listener(conninfo, "commit").await;
        watch.pass().await;
        events(&watch.json()).len()
    };
    assert_eq!(reconnect(&format!("{} user={role}", db.conninfo())).await, 0, "it may not claim");
    let worker = db.connect().await;
    run(&worker, r#"listen "public.river_insert""#).await;
    assert_eq!(reconnect(db.conninfo()).await, 0, "the worker is another client");
}

/// Sessions of one pool that pgwake has seen claim for a while.
async fn pool(db: &Db, watch: &mut Watch, claim: &str, size: usize) -> Vec<Client> {
    let mut sessions = Vec::new();
    for _ in 0..size {
        sessions.push(listener(db.conninfo(), claim).await);
    }
    watch.pass().await;
    run(&sessions[0], "select pg_sleep(2)").await;
    for session in &sessions {
        run(session, claim).await;
    }
    watch.pass().await;
    sessions
}

#[tokio::test]
async fn a_spare_session_that_its_pool_closes_is_no_reconnect_and_one_cut_is_one() {
    let db = database_of("river").await;
    let admin = db.connect().await;
    let (claim, listen) =
        ("select id from river_job where false for update skip locked", r#"LISTEN "public.river_insert""#);
    let mut watch = Watch::start(db.conninfo()).await;
    let _listens = listener(db.conninfo(), listen).await;
    let sessions = "select count(*) from pg_stat_activity where datname = current_database() and application_name = 'mailer'";
    drop(pool(&db, &mut watch, claim, 2).await);
    until_one(&admin, sessions).await;
    watch.pass().await;
    let kept = pool(&db, &mut watch, claim, 3).await;
    // The server's count of lost connections settles the doubt.
    let closed_at = watch.sample.taken_at;
    watch
        .until("a later count", |json| {
            json["lost_connections"]["at"].as_str().unwrap().parse::<DateTime<Utc>>().unwrap() > closed_at
        })
        .await;
    assert_eq!(watch.json()["reconnects_since_start"]["total"], 0);

    for session in &kept {
        run(session, claim).await;
    }
    watch.pass().await;
    run(&admin, &sessions.replace("count(*)", "pg_terminate_backend(pid, 60000)")).await;
    let _listens = listener(db.conninfo(), listen).await;
    let _pool = pool(&db, &mut watch, claim, 3).await;
    let json = watch.until("a reconnect", |json| json["reconnects_since_start"]["total"] != 0).await;
    assert_eq!(json["reconnects_since_start"]["total"], 1, "{json}");
    assert!(
        watch.text().contains("1 since pgwake started") && watch.screen('1').contains(" ≥1  last "),
        "{}",
        watch.text()
    );
}

#[tokio::test]
async fn a_pooler_or_a_missing_right_is_named_as_the_reason() {
    let db = database_of("river").await;
    let role = format!("tenant_{}", db.name);
    let grant = format!("create role {role} login; grant pg_read_all_data to {role}");
    run(&db.connect().await, &grant).await;
    let _listener = listener(db.conninfo(), r#"listen "public.river_insert""#).await;
    let pooler = Pooler::start(server(), "transaction").await;
    for (conninfo, reason) in [
        (pooler.conninfo(&db.name), "a pooler hides"),
        (format!("{} user={role}", db.conninfo()), "grant pg_monitor"),
    ] {
        let mut watch = Watch::start(&conninfo).await;
        let count = &watch.json()["reconnects"];
        assert!(count["value"].is_null() && count["reason"].to_string().contains(reason), "{count}");
        let shown = watch.reconnects_in_detail();
        assert!(shown.contains(reason), "{shown}");
    }
}

#[tokio::test]
async fn a_lock_from_before_the_workers_session_is_remarked_on_and_so_is_its_leaving() {
    let db = database_of("river").await;
    let admin = db.connect().await;
    run(&admin, "delete from river_job where id <> 10; update river_job set attempted_at = now() - interval '5 min'").await;
    let worker = listener(db.conninfo(), r#"LISTEN "public.river_insert""#).await;
    let mut watch = Watch::start(db.conninfo()).await;
    let json = watch
        .until("a remark", |json| json["diagnosis"].to_string().contains("have restarted since"))
        .await;
    assert_eq!(json["diagnosis"]["level"], "ok");
    terminate(&admin, worker).await;
    wait_until("an event", DEADLINE, async || {
        watch.pass().await;
        watch.screen('7').contains("the listener of mailer on the local socket ended").then_some(())
    })
    .await;
}

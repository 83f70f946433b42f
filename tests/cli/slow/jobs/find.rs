//! `job --find`, and the lists that people guess in a shell.

use serde_json::Value;

use crate::program::{self, Ran, home};
use crate::support::{Db, database};

const PROFILE: &str = "table = 'tasks'
states = { ready = 'pending', running = 'running', done = 'done', failed = 'failed' }
[columns]
id = 'id'
status = 'status'
job_type = 'kind'
payload = 'body'
created_at = 'created_at'
started_at = 'started_at'
finished_at = 'finished_at'
last_error = 'last_error'";

const TASKS: &str = r#"
create table tasks (id int primary key, status text not null, kind text not null, body text not null, last_error text, shop_id int,
                    created_at timestamptz not null default now() - interval '1 h', started_at timestamptz, finished_at timestamptz);
insert into tasks values
  (11, 'failed', 'charge', '{"orderId": 4711, "sum": 42.00, "customer": {"a": {"b": "}"}, "email": "al@one.example"}}', 'Net::Timeout', 77),
  (12, 'failed', 'mail', '{"orderId": 47110, "customer": {}, "seller": {"email": "al@one.example"}, "name": "J\u00f6rg"}', 'refused', 78),
  (13, 'pending', 'mail:send', '[4711, "0a0eebc9-9c0b-4ef8-bb6d-6bb9bd380a11", "not 42"]', null, null),
  (14, 'running', 'php', 'a:2:{s:8:"customer";a:1:{s:5:"email";s:14:"bo@two.example";}i:4711;d:42;}', null, null),
  (15, 'done', 'yaml', E'---\ncustomer:\n  age: 3\n  email: bo@two.example\nseller:\n  email: al@one.example\nargs:\n- 4711\n', null, null);
update tasks set started_at = created_at where status <> 'pending';
update tasks set finished_at = now() where id in (11, 15);
update tasks set finished_at = '2020-03-01 03:05Z' where id = 12"#;

async fn tasks() -> Db {
    let db = database().await;
    db.connect().await.batch_execute(TASKS).await.unwrap();
    db
}

fn without_database(db: &Db, args: &[&str]) -> Ran {
    let file = home().join(format!("{}-tasks.toml", db.name));
    std::fs::write(&file, PROFILE).unwrap();
    program::run(&[&["job"], args, &["--profile", file.to_str().unwrap()]].concat(), &[("TZ", "UTC")], "")
}

fn job(db: &Db, command: &str) -> Ran {
    without_database(db, &command.split(' ').chain(["-d", db.conninfo()]).collect::<Vec<_>>())
}

fn ids(ran: &Ran) -> String {
    assert_eq!(ran.code, 0, "{ran:?}");
    let mut ids: Vec<&str> = ran.out.lines().collect();
    ids.sort_unstable();
    ids.join(" ")
}

#[tokio::test]
async fn guessed_searches_find_their_jobs_and_no_others() {
    let db = tasks().await;
    let mut wrong = Vec::new();
    for (text, wanted) in [
        ("#4711", "11 13 15"),
        ("order 4711", "11"),
        ("order_id 4711", "11"),
        ("order id 4711", "11"),
        ("\"orderId\": 4711", "11"),
        ("failed mails", "12"),
        ("error LIKE '%fus%'", "12"),
        ("orderId > 4711", "12"),
        ("id between 12 and 13", "12 13"),
        ("status:error", "11 12"),
        ("after:yesterday", "11 15"),
        ("42", "11 14"),
        ("payload.sum=42.0", "11"),
        ("Jörg", "12"),
        ("0A0EEBC9-9C0B-4EF8-BB6D-6BB9BD380A11", "13"),
        ("customer.email=al@one.example", "11"),
        ("customer.email:BO@two.example", "14 15"),
        ("@two.example", "14 15"),
        ("'not 42'", "13"),
        ("shop 77", "11"),
        ("id:12", "12"),
        ("mail:send", "13"),
        ("status:failed type=mail", "12"),
        ("error:timeout", "11"),
        ("dead jobs in the last hour", "11"),
        ("failed mail 2020-03-01", "12"),
        ("2020-03-01 3:00-3:15", "12"),
        ("waiting added since yesterday", "13"),
    ] {
        let ran = job(&db, &format!("find {text} --ids"));
        if ids(&ran) != wanted || !ran.err.contains("read as: ") {
            wrong.push(format!("{text}: {ran:?}"));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[tokio::test]
async fn an_empty_list_says_what_to_type() {
    let db = tasks().await;
    for (options, advice) in [
        ("--find order=4711", "did you mean orderId?"),
        ("--find two.example", "try: *two.example*"),
        ("--search order_id=4711", "did you mean orderId?"),
        ("--search 4711", "--find 4711 would find jobs"),
        ("--search sum=42", "would find jobs"),
        ("--column orderId=4711", "would find jobs"),
    ] {
        let ran = job(&db, &format!("{options} --ids"));
        assert!(ran.out.is_empty() && ran.err.contains(advice), "{options}: {ran:?}");
    }
    assert!(!job(&db, "--find orderId=1").err.contains("did you mean"));
}

#[tokio::test]
async fn a_search_for_failed_jobs_points_to_those_that_wait_for_a_retry() {
    let db = crate::support::queue::migrated().await;
    let session = db.connect().await;
    let find = |text: &str| {
        program::run(&["job", "--find", text, "--ids", "--queue", "jobs", "-d", db.conninfo()], &[], "")
    };
    session.batch_execute("insert into pgwake.jobs (job_type) values ('mail')").await.unwrap();
    let without_retries = find("failed");
    assert!(
        ids(&without_retries).is_empty() && !without_retries.err.contains("retry"),
        "{without_retries:?}"
    );

    let add_retries = "insert into pgwake.jobs (job_type, attempts, last_error, run_at)
                       select 'mail', 1, 'refused', now() + interval '1 h' from generate_series(1, 2)";
    session.batch_execute(add_retries).await.unwrap();
    let ran = find("failed mail");
    assert!(ids(&ran).is_empty(), "{ran:?}");
    assert!(ran.err.contains("2 jobs wait for a retry; to list them, try: retrying mail"), "{ran:?}");
    assert_eq!(ids(&find("retrying mail")), "2 3");
}

#[tokio::test]
async fn a_suggested_search_finds_jobs() {
    let db = tasks().await;
    let find = |text: &str| without_database(&db, &["--find", text, "--ids", "-d", db.conninfo()]);
    for (text, has_hint) in [
        ("two.example", true),
        ("three.example", false),
        ("order=4711", true),
        ("order=9999", false),
        ("colour=4711", true),
        ("nothing 4711", true),
        ("nothing 9999", false),
        ("done refused", true),
        ("done nothing", false),
        ("nothing else", false),
        ("nothing or refused", false),
        ("refused or nothing", true),
        ("stuck", true),
    ] {
        let ran = find(text);
        let better = ran.err.lines().find_map(|line| line.split_once("try: ")).map(|(_, better)| better);
        assert_eq!((ids(&ran).as_str(), better.is_some()), ("", has_hint), "{text}: {ran:?}");
        assert!(better.is_none_or(|better| !ids(&find(better)).is_empty()), "{text}: {ran:?}");
    }
    // The jobs are an hour old, so just after midnight they are from yesterday.
    db.connect()
        .await
        .batch_execute("update tasks set created_at = now(), started_at = now(), finished_at = now()")
        .await
        .unwrap();
    assert!(!find("nothing yesterday").err.contains("without the time"));
    assert!(find("refused yesterday").err.contains("without the time"));
}

#[tokio::test]
async fn a_search_knows_the_words_of_lists_whatever_the_columns_are_called() {
    let db = database().await;
    let client = db.connect().await;
    client.batch_execute(include_str!("../../../libraries/fixtures/river.sql")).await.unwrap();
    let tag = r##"update river_job set args = '{"queue": "paper", "attempts": 77, "ticket": "#123"}' where id = 1"##;
    client.batch_execute(tag).await.unwrap();
    let list = |options: &[&str]| {
        program::run(&[&["job", "-d", db.conninfo(), "--ids"], options].concat(), &[], "")
    };
    for (text, same_jobs) in [
        ("queue:slow", ["--queue", "slow"]),
        ("queue:river", ["--queue", "river"]),
        ("attempts=2", ["--column", "attempt=2"]),
        ("queue:paper", ["--column", "id=1"]),
        ("attempts>50", ["--column", "id=1"]),
        ("ticket=#123", ["--column", "id=1"]),
        ("#123", ["--column", "id=1"]),
    ] {
        let wanted = ids(&list(&same_jobs));
        assert!(!wanted.is_empty() && ids(&list(&["--find", text])) == wanted, "{text}");
    }
}

#[tokio::test]
async fn quartz_is_filtered_by_any_column_of_its_triggers() {
    let db = database().await;
    let client = db.connect().await;
    client.batch_execute(include_str!("../../../libraries/fixtures/quartz.sql")).await.unwrap();
    let list = |options: &[&str]| {
        ids(&program::run(&[&["job", "-d", db.conninfo(), "--ids"], options].concat(), &[], ""))
    };
    client.batch_execute("alter table qrtz_triggers add priority int default 7").await.unwrap();
    assert_eq!(list(&["--column", "priority=7"]), list(&[]));
    assert_eq!(list(&["--find", "priority=7"]), list(&[]));
    assert!(!list(&["--column", "priority=7", "--state", "running"]).is_empty());
    assert_eq!(list(&["--column", "priority=8"]), "");
}

#[tokio::test]
async fn guessed_options_list_jobs() {
    let db = tasks().await;
    for (options, wanted) in [
        ("--state failed", "11 12"),
        ("list --since 30m", "11 15"),
        ("--state ready --since 2h", "13"),
        ("--state running --older-than 5m", "14"),
        ("--state running --older-than 5m --expired", ""),
    ] {
        assert_eq!(ids(&job(&db, &format!("{options} --ids"))), wanted, "{options}");
    }
    let listed = without_database(&db, &["--list", db.conninfo(), "--payload", "--since", "yesterday"]);
    assert!(listed.out.contains("\"sum\": 42.00") && listed.out.contains("times are in UTC"), "{listed:?}");
    let json = |command| serde_json::from_str::<Value>(&job(&db, command).out).unwrap();
    let running = json("--state running --json");
    assert!(
        running[0]["running_s"].as_f64().unwrap() >= 3600.0 && running[0]["ran_s"].is_null(),
        "{running}"
    );
    let failures = json("failures --ended-since 1d --json");
    assert!(failures[0]["failed"] == 1 && failures[0]["causes"][0]["example_id"] == "11", "{failures}");
    assert_eq!(json("list --json").as_array().unwrap().len(), 5);
    db.connect().await.batch_execute("update tasks set kind = 'list' where id = 13").await.unwrap();
    assert_eq!(json("list --json").as_array().unwrap().len(), 1);
}

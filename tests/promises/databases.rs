//! Databases that earlier commits wrote open whole, before and after `pgwake migrate`.

use std::time::Instant;

use serde::Deserialize;
use serde_json::Value;
use tokio_postgres::Client;

use crate::program::{home, run};
use crate::stored::{assert_kept, differences, read, restore, side_by_side, succeed};
use crate::support::{DEADLINE, Db, database, server};

/// A line of `expected.jsonl`.
#[derive(Deserialize)]
struct Expected {
    command: String,
    prints: Value,
}

/// Causes that were wrong: one had lost the exit status, and one was split by the person's name.
const CORRECTED: [(&str, &str); 2] =
    [("exit status * SMTP", "exit status 1: SMTP"), ("given up by oncall@* ", "given up by *: ")];

#[tokio::test]
async fn schema_v6_opens_whole() {
    let db = opens_whole("b877bf0").await;
    assert_eq!(run_due_jobs(&db, "jobs"), ["3", "5", "6", "9", "10"]);
    assert_eq!(run_due_jobs(&db, "outbox"), ["3", "5", "6", "9", "10"]);
}

#[tokio::test]
async fn schema_v14_opens_whole() {
    assert_pauses_hold(&opens_whole("bec89912").await);
}

#[tokio::test]
async fn schema_v16_opens_whole() {
    assert_pauses_hold(&opens_whole("7fc8fe51").await);
}

#[tokio::test]
async fn a_profile_saved_in_the_dashboard_opens_its_table() {
    let commit = "7fc8fe51";
    let db = database().await;
    db.connect().await.batch_execute(&read(commit, "own-table.sql")).await.unwrap();
    // No option names the profile, so pgwake must find it where the dashboard saved it.
    let folder = tempfile::tempdir().unwrap();
    let config = folder.path().join("config.toml");
    let profiles = folder.path().join("profiles");
    std::fs::copy(home().join(".config/pgwake/config.toml"), &config).unwrap();
    std::fs::create_dir(&profiles).unwrap();
    std::fs::write(profiles.join("email_tasks.toml"), read(commit, "own-profile.toml")).unwrap();
    let option = format!("--config {}", config.display());

    let mut expected = parse_expected(&read(commit, "own-expected.jsonl"));
    for line in &mut expected {
        line.command = format!("{} {option}", line.command);
    }
    let found = side_by_side(&expected, |expected| compare_output(&db, expected)).concat();
    assert!(found.is_empty(), "the saved profile of {commit}:\n{}", found.join("\n"));

    // pgwake refuses these commands for a guessed table.
    for command in ["job release 5 --yes", "job retry 2 --yes"] {
        succeed(&db, &format!("{command} {option}"));
    }
    succeed(&db, &format!("work {option} --until-empty -- true"));
    let sent = "select array_agg(id order by id) from email_tasks where state = 'sent'";
    let sent: Vec<i64> = db.connect().await.query_one(sent, &[]).await.unwrap().get(0);
    assert_eq!(sent, [1, 2, 3, 5, 6, 9, 10]);
}

fn assert_pauses_hold(db: &Db) {
    // The type of job 10 is paused, and so is the whole queue `mail`.
    assert_eq!(run_due_jobs(db, "jobs"), ["3", "5", "6", "9"]);
    assert_eq!(run_due_jobs(db, "outbox"), ["3", "5", "6", "9", "10"]);
    assert_eq!(run_due_jobs(db, "mail"), [""; 0]);
    succeed(db, "job resume --queue mail --all --yes");
    assert_eq!(run_due_jobs(db, "mail"), ["3", "5", "6", "9", "10"]);
    assert_eq!(succeed(db, "enqueue --queue mail greet").trim(), "11");
}

/// Returns the migrated database.
async fn opens_whole(commit: &str) -> Db {
    let db = restore(commit, server()).await;
    let client = db.connect().await;
    let stored = all_rows(&client).await;
    assert_eq!(stored["jobs"].as_array().unwrap().len(), 10);
    assert_shown(commit, &db, "as stored");
    assert_eq!(all_rows(&client).await, stored, "reading changes nothing");

    succeed(&db, "migrate");
    let mut migrated = all_rows(&client).await;
    // Only the history of the schema gains rows.
    let versions = stored["schema_history"].as_array().unwrap().len();
    migrated["schema_history"].as_array_mut().unwrap().truncate(versions);
    assert_kept("after migrate: ", &stored, &migrated);
    assert_shown(commit, &db, "after migrate");
    db
}

/// The rows of all tables by name, sorted by their first two columns.
async fn all_rows(client: &Client) -> Value {
    let tables = "
        select c.relname::text, string_agg(quote_ident(a.attname), ', ' order by a.attnum)
        from pg_class c join pg_attribute a on a.attrelid = c.oid and a.attnum in (1, 2)
        where c.relnamespace = 'pgwake'::regnamespace and c.relkind = 'r'
        group by 1";
    let mut all = serde_json::Map::new();
    for table in client.query(tables, &[]).await.unwrap() {
        let (name, order): (String, String) = (table.get(0), table.get(1));
        let rows = format!("select coalesce(jsonb_agg(t order by {order}), '[]') from pgwake.{name} t");
        all.insert(name, client.query_one(&rows, &[]).await.unwrap().get(0));
    }
    Value::Object(all)
}

fn parse_expected(text: &str) -> Vec<Expected> {
    text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

fn assert_shown(commit: &str, db: &Db, when: &str) {
    let text =
        CORRECTED.iter().fold(read(commit, "expected.jsonl"), |text, (was, is)| text.replace(was, is));
    let expected = parse_expected(&text);
    let found = side_by_side(&expected, |expected| compare_output(db, expected)).concat();
    assert!(found.is_empty(), "the database of {commit}, {when}:\n{}", found.join("\n"));
}

/// Tries again until the deadline, because a query may time out on a busy machine.
fn compare_output(db: &Db, Expected { command, prints }: &Expected) -> Vec<String> {
    let args = [vec!["-d", db.conninfo()], command.split(' ').collect()].concat();
    let end = Instant::now() + DEADLINE;
    loop {
        let ran = run(&args, &[], "");
        let found = match serde_json::from_str(&ran.out) {
            Ok(printed) => differences(&format!("{command}: "), prints, &printed),
            Err(_) => vec![format!("{command}: {ran:?}")],
        };
        if found.is_empty() || Instant::now() > end {
            return found;
        }
    }
}

/// Runs a worker until the queue is empty. Returns the ids that its command got, sorted.
fn run_due_jobs(db: &Db, queue: &str) -> Vec<String> {
    let file = tempfile::NamedTempFile::new().unwrap();
    let work = ["work", "-d", db.conninfo(), "--queue", queue, "--until-empty", "--"];
    let command = ["sh", "-c", "echo $PGWAKE_JOB_ID >>\"$0\"", file.path().to_str().unwrap()];
    let ran = run(&[&work[..], &command].concat(), &[], "");
    assert!(matches!(ran.code, 0 | 3), "{ran:?}");
    let mut ids: Vec<String> = std::fs::read_to_string(&file).unwrap().lines().map(str::to_owned).collect();
    ids.sort_by_key(|id| id.parse::<u32>().unwrap());
    ids
}

//! Databases that earlier commits wrote open whole, before and after `pgwake migrate`.

use serde::Deserialize;
use serde_json::Value;
use tokio_postgres::Client;

use super::stored::{V16, assert_kept, differences, read, restore, side_by_side, succeed};
use crate::program::{Screen, home, run, run_printed};
use crate::support::queue::ask;
use crate::support::{DEADLINE, Db, database, server, wait_until};

/// A line of `expected.jsonl`.
#[derive(Deserialize)]
struct Expected {
    command: String,
    prints: Value,
}

/// Causes that were wrong: one had lost the exit status, and one was split by the person's name.
/// One has words for its mask now.
const CORRECTED: [(&str, &str); 3] = [
    ("exit status * SMTP", "exit status 1: SMTP"),
    ("given up by oncall@* ", "given up by hand: "),
    ("given up by *: ", "given up by hand: "),
];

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
    assert_pauses_hold(&opens_whole(V16).await);
}

/// A file of format 2 knows its rows by their values, so the copy gets only the new server and database.
#[tokio::test]
async fn the_file_that_d6536417_wrote_undoes_its_give_up() {
    let commit = "d6536417";
    let printed = read(commit, "undo.txt");
    let mut args: Vec<&str> = printed.trim_end().strip_prefix("pgwake ").unwrap().split(' ').collect();
    let stored = read(commit, args[2].rsplit('/').next().unwrap());
    let (head, jobs) = stored.split_once('\n').unwrap();
    let mut head: Value = serde_json::from_str(head).unwrap();

    let db = restore(commit, server()).await;
    head["server"] =
        ask(&db.connect().await, "select system_identifier from pg_control_system()").await.into();
    head["database"] = db.name.clone().into();
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, format!("{head}\n{jobs}")).unwrap();

    args[2] = file.path().to_str().unwrap();
    let ran = run(&[&args[..], &["-d", db.conninfo()]].concat(), &[], "");
    assert_eq!(ran.code, 0, "{ran:?}");
    assert_eq!(run_due_jobs(&db, "jobs"), ["3", "5", "6", "9", "29", "30"], "job 31 is scheduled");
}

/// A file of format 1 knows its rows by their server and transaction. A restored dump has others, so the copy gets those.
#[tokio::test]
async fn the_file_that_c9d01924_wrote_undoes_its_give_up() {
    let printed = read("c9d01924", "undo.txt");
    let mut args: Vec<&str> = printed.trim_end().strip_prefix("pgwake ").unwrap().split(' ').collect();
    let stored = read("c9d01924", args[2].rsplit('/').next().unwrap());
    let mut lines: Vec<Value> = stored.lines().map(|line| serde_json::from_str(line).unwrap()).collect();

    let db = restore(V16, server()).await;
    let client = db.connect().await;
    let server = ask(&client, "select system_identifier from pg_control_system()").await;
    let written = "with written as (update pgwake.jobs set status = status where id between 14 and 16)
                   select pg_current_xact_id()::text::int8";
    lines[0]["server"] = server.into();
    lines[0]["database"] = db.name.clone().into();
    lines[1]["transaction"] = client.query_one(written, &[]).await.unwrap().get::<_, i64>(0).into();
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, format!("{}\n{}\n", lines[0], lines[1])).unwrap();

    args[2] = file.path().to_str().unwrap();
    let ran = run(&[&args[..], &["-d", db.conninfo()]].concat(), &[], "");
    assert_eq!(ran.code, 0, "{ran:?}");
    let restored = "select count(*) from pgwake.jobs where id between 14 and 16 and status = 'ready' and last_error is null";
    assert_eq!(ask(&client, restored).await.unwrap(), "3");
    assert_eq!(run_due_jobs(&db, "jobs"), ["3", "5", "6", "9", "14", "15"], "job 16 is scheduled");
}

#[tokio::test]
async fn a_profile_with_an_assumed_limit_of_attempts_opens_its_table() {
    open_saved_profile("c9d01924").await;
    open_saved_profile("e04fb778").await;
}

/// People keep the command that this commit printed. It says what it lacks, and `job undo` prints one that works.
#[tokio::test]
async fn the_ids_that_202ce220_stored_undo_their_give_up() {
    let printed = read("202ce220", "undo.txt");
    let (command, file) = printed.trim_end().split_once(" < ").unwrap();
    let args: Vec<&str> = command.strip_prefix("pgwake ").unwrap().split(' ').collect();
    let ids = read("202ce220", file.rsplit('/').next().unwrap());

    let db = restore(V16, server()).await;
    let client = db.connect().await;
    let failed = "select string_agg(id::text, ' ' order by id) from pgwake.jobs where status = 'failed' and id <= 13";
    assert_eq!(ask(&client, failed).await.unwrap(), "2 8 11 12 13");
    // The give-up got its connection from these variables, so the command has no options for that.
    let (host, port) = (server().socket_dir().display().to_string(), server().port().to_string());
    let env = [("PGHOST", &*host), ("PGPORT", &*port), ("PGUSER", "postgres"), ("PGDATABASE", &*db.name)];
    let ran = run(&args, &env, &ids);
    assert!(ran.code == 1 && ran.err.contains("--cancelled"), "{ran:?}");
    assert_eq!(ask(&client, failed).await.unwrap(), "2 8 11 12 13");
    let path = home().join(format!("{}.ids", db.name));
    std::fs::write(&path, ids).unwrap();
    let advice =
        run(&["job", "undo", path.to_str().unwrap(), "--queue", "jobs", "-d", db.conninfo()], &[], "").err;
    let ran = run_printed(advice.split_once("run: ").unwrap().1);
    assert_eq!(ran.code, 0, "{advice}: {ran:?}");
    assert_eq!(ask(&client, failed).await.unwrap(), "2 8");
    assert_eq!(run_due_jobs(&db, "jobs"), ["3", "5", "6", "9", "11", "12", "13"]);
}

#[tokio::test]
async fn a_saved_profile_keeps_its_order_and_what_a_retry_writes() {
    let saved = open_saved_profile("202ce220").await;
    let client = saved.db.connect().await;
    succeed(&saved.db, &format!("--config {} job retry 2 --yes", saved.config));
    let retried = "select (state, attempts) from email_tasks where id = 2";
    assert_eq!(ask(&client, retried).await.unwrap(), "(new,0)", "it had 3 attempts");
    let payloads = tempfile::NamedTempFile::new().unwrap();
    let work = format!("work --queue email_tasks --until-empty -- tee -a {}", payloads.path().display());
    succeed(&saved.db, &format!("--config {} {work}", saved.config));
    assert_eq!(sent_mails(&client).await, [1, 2, 3, 6, 9, 10]);
    let payloads = std::fs::read_to_string(&payloads).unwrap();
    assert!(payloads.starts_with(r#"{"n": 9}"#), "job 9 has the highest priority: {payloads}");
}

#[tokio::test]
async fn a_profile_saved_in_the_dashboard_opens_its_table() {
    let saved = open_saved_profile("7fc8fe51").await;
    // pgwake refuses these commands for a guessed table.
    succeed(&saved.db, &format!("--config {} job release 5 --yes", saved.config));
    saved.retry_keeping_attempts();
    succeed(
        &saved.db,
        &format!("--config {} work --queue email_tasks --until-empty -- true", saved.config),
    );
    assert_eq!(sent_mails(&saved.db.connect().await).await, [1, 2, 3, 5, 6, 9, 10]);
}

#[tokio::test]
async fn the_dashboards_worker_drains_the_table_of_a_saved_profile() {
    let saved = open_saved_profile("17509d3e").await;
    succeed(&saved.db, &format!("--config {} job release 5 --live --yes", saved.config));
    saved.retry_keeping_attempts();
    let settings = std::fs::read_to_string(&saved.config).unwrap();
    std::fs::write(&saved.config, settings + "[worker]\ncommand = ['true']\n").unwrap();
    let mut screen = Screen::start(&[saved.db.conninfo(), "--config", &saved.config], &[], (140, 42));
    screen.wait_for("6 ready");
    screen.press("w");
    screen.wait_for("a all jobs");
    screen.press("a");
    let client = saved.db.connect().await;
    let is_drained = async || (sent_mails(&client).await == [1, 2, 3, 5, 6, 9, 10]).then_some(());
    wait_until("the due jobs are done", DEADLINE, is_drained).await;
}

async fn sent_mails(client: &Client) -> Vec<i64> {
    let sent = "select array_agg(id order by id) from email_tasks where state = 'sent'";
    client.query_one(sent, &[]).await.unwrap().get(0)
}

/// A hand-written table, and a configuration file with the table's profile beside it.
struct SavedProfile {
    db: Db,
    config: String,
    _folder: tempfile::TempDir,
}

impl SavedProfile {
    /// Its retry leaves a job without an attempt, so that's refused until the profile says that it's intended.
    fn retry_keeping_attempts(&self) {
        const SETTING: &str = r#"intended = ["attempts"]"#;
        let retry = || {
            run(
                &["job", "retry", "2", "--yes", "--config", &self.config, "-d", self.db.conninfo()],
                &[],
                "",
            )
        };
        let refused = retry();
        assert!(refused.code == 1 && refused.err.contains(SETTING), "{refused:?}");
        let profile = std::path::Path::new(&self.config).with_file_name("profiles/email_tasks.toml");
        std::fs::write(&profile, format!("{SETTING}\n{}", std::fs::read_to_string(&profile).unwrap()))
            .unwrap();
        assert_eq!(retry().code, 0);
    }
}

async fn open_saved_profile(commit: &str) -> SavedProfile {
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
    SavedProfile { db, config: config.display().to_string(), _folder: folder }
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
    assert_eq!(stored["outbox"].as_array().unwrap().len(), 10);
    assert_shown(commit, &db, "as stored");
    assert_eq!(all_rows(&client).await, stored, "reading changes nothing");

    succeed(&db, "migrate");
    let mut migrated = all_rows(&client).await;
    // Only the history of the schema gains rows.
    let versions = stored["schema_history"].as_array().unwrap().len();
    let is_unchanged = migrated == stored;
    migrated["schema_history"].as_array_mut().unwrap().truncate(versions);
    assert_kept("after migrate: ", &stored, &migrated);
    if !is_unchanged {
        assert_shown(commit, &db, "after migrate");
    }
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
    let found = side_by_side(&parse_expected(&text), |expected| compare_output(db, expected)).concat();
    assert!(found.is_empty(), "the database of {commit}, {when}:\n{}", found.join("\n"));
}

fn compare_output(db: &Db, Expected { command, prints }: &Expected) -> Vec<String> {
    // The first commits had `leases` as a command of its own.
    let command = if command.starts_with("leases") { format!("job {command}") } else { command.clone() };
    let args = [vec!["-d", db.conninfo()], command.split(' ').collect()].concat();
    let ran = run(&args, &[], "");
    match serde_json::from_str(&ran.out) {
        Ok(printed) => differences(&format!("{command}: "), &with_dated_causes(prints, &printed), &printed),
        Err(_) => vec![format!("{command}: {ran:?}")],
    }
}

/// The outbox's causes had no times, although its rows have one.
fn with_dated_causes(old: &serde_json::Value, today: &serde_json::Value) -> serde_json::Value {
    let mut old = old.clone();
    for key in ["first", "last"] {
        let place = format!("/1/causes/0/{key}");
        if let (Some(was), Some(is)) = (old.pointer_mut(&place), today.pointer(&place))
            && was.is_null()
        {
            was.clone_from(is);
        }
    }
    old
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

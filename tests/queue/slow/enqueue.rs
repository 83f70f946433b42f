//! `pgwake enqueue -` adds jobs from standard input, sends one wake-up per batch, and reports bad input by line.

use std::io::Write;
use std::process::{Child, Command, Stdio};

use crate::program::{self, Ran, run};
use crate::support::notifications::Ears;
use crate::support::own_table::Own;
use crate::support::queue::{ask, migrated, number, run as sql};
use crate::support::{DEADLINE, Db, wait_until};

/// Asserts that the command failed with a one-line error that contains `line`.
fn failed(ran: &Ran, line: &str) {
    assert_eq!((ran.code, ran.out.as_str()), (1, ""), "{ran:?}");
    assert_eq!(ran.err.trim_end().lines().count(), 1, "{}", ran.err);
    assert!(ran.err.contains(line), "{:?} in {}", line, ran.err);
}

#[tokio::test]
async fn lines_are_enqueued_in_order_with_one_wake_up_per_batch() {
    let db = migrated().await;
    let ears = Ears::on(db.conninfo(), &["pgwake_work"]).await;
    let lines: String = (1..=45_000).map(|n| format!("{{\"n\": {n}}}\n")).collect();
    let ran = run(&["enqueue", "mail", "-", "-d", db.conninfo()], &[], &lines);
    assert_eq!((ran.code, ran.out.as_str()), (0, "45000 jobs added\n"), "{ran:?}");
    assert!(
        (3..100).contains(&ears.take().await.len()),
        "20,000, 20,000 and 5,000, unless the input pauses"
    );
    let client = db.connect().await;
    let order = "select bool_and(id = (payload ->> 'n')::int)::text || ' ' || count(*) from pgwake.jobs";
    assert_eq!(ask(&client, order).await.unwrap(), "true 45000");
}

#[tokio::test]
async fn empty_input_adds_no_jobs_and_sends_no_wake_up() {
    let db = migrated().await;
    let ears = Ears::on(db.conninfo(), &["pgwake_work"]).await;
    for input in ["", "\n\n  \n"] {
        let ran = run(&["enqueue", "mail", "-", "-d", db.conninfo()], &[], input);
        assert_eq!((ran.code, ran.out.as_str()), (0, "0 jobs added\n"), "{ran:?}");
    }
    assert_eq!(ears.take().await, []);
}

#[tokio::test]
async fn invalid_json_reports_its_line_and_the_jobs_already_added() {
    let db = migrated().await;
    let mut lines: String = (0..1500).map(|_| "1\n").collect();
    lines += "{oops\n2\n";
    let ran = run(&["enqueue", "mail", "-", "-d", db.conninfo()], &[], &lines);
    failed(&ran, "standard input, line 1501: not JSON");
    failed(&ran, "1500 jobs from earlier lines were added");
    assert_eq!(number(&db.connect().await, "select count(*) from pgwake.jobs").await, 1500);
}

#[tokio::test]
async fn a_line_that_the_server_refuses_is_named_and_the_lines_before_it_are_added() {
    let db = migrated().await;
    let client = db.connect().await;
    sql(&client, "alter table pgwake.jobs add constraint no_13 check (payload <> '1013')").await;
    let lines: String = (1..=2000).map(|n| format!("{n}\n")).collect();
    let ran = run(&["enqueue", "mail", "-", "-d", db.conninfo()], &[], &lines);
    for text in ["standard input, line 1013: ", "no_13", "; 1012 jobs from earlier lines were added"] {
        failed(&ran, text);
    }
    assert_eq!(number(&client, "select count(*) from pgwake.jobs").await, 1012);
    let ran = run(&["enqueue", "mail", "-", "-d", db.conninfo()], &[], "1\n\n2\n\"\\ud83d\"\n3\n");
    failed(&ran, "standard input, line 4: ");
    assert_eq!(number(&client, "select count(*) from pgwake.jobs").await, 1014);
    let ran = run(&["enqueue", "mail", "1013", "-d", db.conninfo()], &[], "");
    failed(&ran, "nothing was added");
}

/// It ends when the test drops its input.
fn start_reader(db: &Db, options: &[&str]) -> Child {
    Command::new(env!("CARGO_BIN_EXE_pgwake"))
        .args(["enqueue", "mail", "-", "-d", db.conninfo()])
        .args(options)
        .env_clear()
        .env("HOME", program::home())
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap()
}

#[tokio::test]
async fn an_open_pipe_loses_no_line_at_a_pause_or_a_signal() {
    let db = migrated().await;
    let (client, locker) = (db.connect().await, db.connect().await);
    let mut reader = start_reader(&db, &[]);
    let mut input = reader.stdin.take().unwrap();
    input.write_all(b"1\n2\n3").unwrap();
    let jobs = "select count(*) from pgwake.jobs";
    wait_until("the whole lines", DEADLINE, async || (number(&client, jobs).await == 2).then_some(()))
        .await;

    // While an insert waits, further lines stay in the pipe.
    let gate = "create function public.gate() returns trigger language plpgsql as
                      'begin set local lock_timeout = 0; perform pg_advisory_xact_lock(7); return new; end';
                    create trigger gate before insert on pgwake.jobs for each row execute function public.gate();
                    select pg_advisory_lock(7)";
    sql(&locker, gate).await;
    input.write_all(b"3\n").unwrap();
    let waits = "select count(*) from pg_stat_activity where datname = current_database() and wait_event = 'advisory'";
    wait_until("the insert", DEADLINE, async || (number(&client, waits).await == 1).then_some(())).await;
    input.write_all(b"4\n5\n6").unwrap();
    assert!(Command::new("kill").args(["-TERM", &reader.id().to_string()]).status().unwrap().success());
    sql(&locker, "select pg_advisory_unlock(7)").await;

    let ended = reader.wait_with_output().unwrap();
    assert_eq!((ended.status.code(), &ended.stdout[..]), (Some(143), &b"5 jobs added\n"[..]), "{ended:?}");
    assert!(String::from_utf8_lossy(&ended.stderr).contains("after line 5"), "{ended:?}");
    let payloads = "select string_agg(payload::text, ' ' order by id) from pgwake.jobs";
    assert_eq!(ask(&client, payloads).await.unwrap(), "1 2 33 4 5", "the last line may be cut");
}

#[tokio::test]
async fn an_open_pipe_outlives_its_session_and_delays_each_line_from_when_it_came() {
    let db = migrated().await;
    let client = db.connect().await;
    let mut reader = start_reader(&db, &["--in", "1h"]);
    let mut input = reader.stdin.take().unwrap();
    let wait_for = async |query: &str| {
        wait_until(query, DEADLINE, async || (number(&client, query).await == 1).then_some(())).await;
    };
    let session =
        "from pg_stat_activity where datname = current_database() and application_name like 'pgwake%'
                   and pid <> pg_backend_pid()";
    input.write_all(b"1\n").unwrap();
    wait_for("select count(*) from pgwake.jobs").await;
    let pid = number(&client, &format!("select max(pid)::int8 {session}")).await;
    sql(&client, &format!("select pg_terminate_backend({pid})")).await;
    wait_for(&format!("select count(*) {session} and pid <> {pid}")).await;

    let written = ask(&client, "select clock_timestamp()::text").await.unwrap();
    input.write_all(b"2\n").unwrap();
    drop(input);
    let ended = reader.wait_with_output().unwrap();
    assert_eq!((ended.status.code(), &ended.stdout[..]), (Some(0), &b"2 jobs added\n"[..]), "{ended:?}");
    let in_time = format!(
        "select count(*) from pgwake.jobs where run_at - interval '1h' between '{written}' and now()"
    );
    assert_eq!(number(&client, &in_time).await, 1);
}

#[tokio::test]
async fn a_table_whose_profile_was_saved_gets_a_job_only_by_name() {
    let own = Own::new(
        "create table tasks (id serial primary key, job_type text, payload jsonb, attempts int not null default 0,
           status text not null default 'ready' check (status in ('ready', 'running', 'done', 'failed')),
           run_at timestamptz not null default now(), locked_by text, locked_until timestamptz)",
    )
    .await;
    let folder = tempfile::tempdir_in(program::home()).unwrap();
    let profiles = folder.path().join("pgwake/profiles");
    std::fs::create_dir_all(&profiles).unwrap();
    std::fs::write(profiles.join("tasks.toml"), own.ok(&["profile", "suggest", "tasks"])).unwrap();
    let enqueue = |options: &[&str]| {
        let env = [("XDG_CONFIG_HOME", folder.path().to_str().unwrap())];
        run(&[&["enqueue", "mail", "-d", own.db.conninfo()], options].concat(), &env, "")
    };
    let refused = enqueue(&[]);
    assert!(refused.code == 2 && refused.err.contains("--queue tasks"), "{refused:?}");
    let named = enqueue(&["--queue", "tasks"]);
    assert_eq!(named.code, 0, "{named:?}");
    own.ok(&["migrate"]);
    assert_eq!(enqueue(&[]).code, 0);
    assert_eq!(own.text("select ((select count(*) from tasks), count(*)) from pgwake.jobs").await, "(1,1)");
}

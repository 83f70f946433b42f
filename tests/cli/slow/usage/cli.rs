//! The commands as a person or a cron job runs them: what they print, their exit codes, and bad input.

use std::time::{Duration, Instant};

use crate::program;
use crate::program::{Ran, Screen, run};
use crate::support::queue::{ask, by_hand, number, run as sql};
use crate::support::{DEADLINE, Db, database, wait_until};
use pgwake::demo::{Options, Server};

/// A database with the schema, its queues marked as scratch.
async fn scratch() -> Db {
    let db = crate::support::queue::migrated().await;
    let ran = run(&["migrate", db.conninfo(), "--scratch"], &[], "");
    assert_eq!(ran.code, 0, "{ran:?}");
    db
}

/// Asserts the exit code, an empty stdout, and a single line on stderr that contains every part of `says`.
fn fails(ran: &Ran, code: i32, says: &[&str]) {
    assert_eq!(ran.code, code, "{ran:?}");
    assert_eq!(ran.err.trim_end().lines().count(), 1, "one line: {}", ran.err);
    for part in says {
        assert!(ran.err.contains(part), "{part:?} in {}", ran.err);
    }
    assert_eq!(ran.out, "");
}

#[tokio::test]
async fn a_hundred_jobs_committed_while_no_worker_runs_are_each_done_once() {
    let db = scratch().await;
    let lines: String = (0..100).map(|n| format!("{{\"n\":{n}}}\n")).collect();
    let added = run(&["enqueue", "mail", "-", "-d", db.conninfo()], &[], &lines);
    assert_eq!((added.code, added.out.as_str()), (0, "100 jobs added\n"), "{added:?}");
    let worked =
        run(&["work", db.conninfo(), "--queue", "jobs", "--until-empty", "--handler", "noop"], &[], "");
    assert_eq!(worked.code, 0, "{worked:?}");
    assert_eq!(worked.out, "done 100  failed 0  lost 0  given back 0\n");
    let client = db.connect().await;
    let row = client
        .query_one(
            "select count(*), min(attempts), max(attempts), bool_and(finished_at is not null)
             from pgwake.jobs where status = 'done'",
            &[],
        )
        .await
        .unwrap();
    let got: (i64, i32, i32, bool) = (row.get(0), row.get(1), row.get(2), row.get(3));
    assert_eq!(got, (100, 1, 1, true));
}

#[tokio::test]
async fn migrate_has_nothing_to_do_after_its_printed_sql_was_run() {
    let db = database().await;
    let printed = run(&["migrate", "--print", "--queue", "billing", "--outbox", "mails"], &[], "");
    assert_eq!(printed.code, 0);
    let client = db.connect().await;
    by_hand(&client, &printed.out).await.unwrap();
    client.batch_execute("table pgwake.billing; table pgwake.mails").await.unwrap();
    let again = run(&["migrate", db.conninfo()], &[], "");
    assert!(again.out.contains("nothing to do"), "{again:?}");
}

#[tokio::test]
async fn a_queue_with_rows_is_not_marked_as_scratch() {
    let db = database().await;
    run(&["migrate", db.conninfo()], &[], "");
    run(&["enqueue", "mail", "-d", db.conninfo()], &[], "");
    let ran = run(&["migrate", db.conninfo(), "--scratch"], &[], "");
    assert_eq!(ran.code, 1);
    assert!(ran.err.contains("queue jobs is not empty"), "{ran:?}");
    let refused =
        run(&["work", db.conninfo(), "--queue", "jobs", "--handler", "noop", "--until-empty"], &[], "");
    fails(&refused, 1, &["queue jobs is not marked as scratch", "pgwake migrate --scratch"]);
    let keyed = run(&["enqueue", "mail", "--key", "k", "-d", db.conninfo()], &[], "");
    fails(&keyed, 2, &["queue jobs has no message key"]);
}

#[tokio::test]
async fn a_command_is_run_for_each_job_on_a_queue_that_is_not_scratch() {
    let db = database().await;
    run(&["migrate", db.conninfo()], &[], "");
    run(&["enqueue", "mail", "-", "-d", db.conninfo()], &[], "1\n2\n3\n");
    let args = [
        "work",
        db.conninfo(),
        "--profile",
        "jobs",
        "--until-empty",
        "--handler",
        "exec",
        "--job-timeout",
        "1m",
    ];
    let ran = run(&[&args[..], &["--", "sh", "-c", "[ $(cat) != 2 ]"]].concat(), &[], "");
    assert_eq!(ran.code, 0, "{ran:?}");
    assert_eq!(ran.out, "done 2  failed 1  lost 0  given back 0\n");
}

#[tokio::test]
async fn keep_deletes_and_counts_old_jobs_and_keep_0_leaves_no_new_ones() {
    let db = scratch().await;
    let client = db.connect().await;
    let old = "insert into pgwake.jobs (job_type, status, created_at, finished_at)
               select 't', 'done', t, t from (select now() - interval '8 d' as t from generate_series(1, 5)) x";
    client.batch_execute(old).await.unwrap();
    run(&["enqueue", "mail", "-d", db.conninfo()], &[], "");
    let gate = tempfile::NamedTempFile::new().unwrap();
    let work = |keep: &'static str| {
        let (conninfo, gate) = (db.conninfo().to_owned(), gate.path().display().to_string());
        let script = "while [ -e $0 ]; do sleep 0.05; done";
        move || {
            run(
                &[
                    "work",
                    &conninfo,
                    "--queue",
                    "jobs",
                    "--until-empty",
                    "--keep",
                    keep,
                    "--",
                    "sh",
                    "-c",
                    script,
                    &gate,
                ],
                &[],
                "",
            )
        }
    };
    let (first, second) = (tokio::task::spawn_blocking(work("7d")), work("0"));
    for is_left in [
        "select count(*) from pgwake.jobs where job_type = 't'",
        "select count(*) from pg_stat_activity where datname = current_database() and application_name like 'pgwake/prune%'",
    ] {
        wait_until(is_left, DEADLINE, async || (number(&client, is_left).await == 0).then_some(())).await;
    }
    drop(gate);
    let worked = first.await.unwrap();
    assert_eq!(worked.out, "done 1  failed 0  lost 0  given back 0  deleted 5\n", "{worked:?}");
    assert!(worked.err.contains("jobs: deleted 5 old finished jobs"), "{}", worked.err);
    run(&["enqueue", "mail", "-d", db.conninfo()], &[], "");
    assert_eq!(second().out, "done 1  failed 0  lost 0  given back 0\n");
    let left: i64 = client.query_one("select count(*) from pgwake.jobs", &[]).await.unwrap().get(0);
    assert_eq!(left, 1, "that of the first run");
}

/// Writes a configuration file for one test and returns its path.
fn config(name: &str, text: &str) -> String {
    let path = std::path::Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
    std::fs::write(&path, text).unwrap();
    path.display().to_string()
}

#[tokio::test]
async fn work_runs_the_configured_command_unless_flags_override_it() {
    let db = crate::support::queue::migrated().await;
    let client = db.connect().await;
    let command = "[worker]\ncommand = [\"sh\", \"-c\", 'exit $(($PGWAKE_JOB_ID + $1))', \"sh\", \"2\"]\n";
    let file = config("command.toml", command);
    let work = |more: &[&str]| {
        let args = ["work", db.conninfo(), "--queue", "jobs", "--config", &file, "--until-empty"];
        run(&[&args, more].concat(), &[], "")
    };
    let job = "truncate pgwake.jobs restart identity; insert into pgwake.jobs (job_type, max_attempts) values ('t', 1)";
    client.batch_execute(job).await.unwrap();
    let error = async || -> String {
        client.query_one("select last_error from pgwake.jobs", &[]).await.unwrap().get(0)
    };
    assert_eq!(work(&[]).out, "done 0  failed 1  lost 0  given back 0\n");
    assert_eq!(error().await, "exit status 3");
    client.batch_execute(job).await.unwrap();
    assert_eq!(work(&["--", "sh", "-c", "exit 4"]).code, 1);
    assert_eq!(error().await, "exit status 4");
    client.batch_execute(job).await.unwrap();
    config("command.toml", &format!("{command}job_timeout = \"1s\"\n"));
    assert_eq!(work(&["--", "sleep", "600"]).code, 1);
    assert_eq!(error().await, "stopped at its deadline of 1s");
    client.batch_execute(job).await.unwrap();
    fails(&work(&["--handler", "noop"]), 1, &["not marked as scratch"]);
    let missing = config("missing.toml", "[worker]\ncommand = [\"no-such-program-anywhere\"]\n");
    let args = ["work", db.conninfo(), "--config", &missing];
    fails(&run(&args, &[], ""), 2, &["no-such-program-anywhere", "no such program"]);
    let held: i64 =
        client.query_one("select count(*) from pgwake.jobs where attempts > 0", &[]).await.unwrap().get(0);
    assert_eq!(held, 0, "nothing was claimed");
}

#[tokio::test]
async fn status_is_one_json_object_with_an_entry_per_queue_and_no_escape_byte() {
    let db = scratch().await;
    run(&["enqueue", "mail", "-d", db.conninfo()], &[], "");
    let began = Instant::now();
    let ran = run(&["status", db.conninfo(), "--json"], &[], "");
    let may_have_lasted = began.elapsed() >= Duration::from_secs(5);
    assert_eq!(ran.code, 0, "{ran:?}");
    assert!(!ran.out.contains('\u{1b}'));
    let v: serde_json::Value = serde_json::from_str(&ran.out).unwrap();
    let names: Vec<&str> =
        v["queues"].as_array().unwrap().iter().map(|l| l["queue"].as_str().unwrap()).collect();
    assert_eq!(names, ["jobs", "outbox"]);
    let jobs = &v["queues"][0];
    assert_eq!((&jobs["ready"]["value"], &jobs["ready"]["quality"]), (&1.into(), &"exact".into()));
    assert_eq!(jobs["done_per_second"]["value"], 0.0);
    assert_eq!(jobs["diagnosis"]["name"], "no-worker");
    // An alert that must last for a while is still pending after a short look.
    let alert = |name: &str| {
        let all = jobs["alerts"].as_array().unwrap();
        all.iter().find(|a| a["name"] == name).unwrap_or_else(|| panic!("{name}: {all:?}")).clone()
    };
    let no_worker = alert("no-worker");
    assert!(
        no_worker["state"] == "pending" || may_have_lasted && no_worker["state"] == "firing",
        "{no_worker}"
    );
    assert_eq!(no_worker["figure"], "1 due");
    assert_eq!(no_worker["must_last_seconds"], 5.0);
    assert!(no_worker["since"].is_string(), "{no_worker}");
    assert_eq!(alert("notify-queue-fills")["state"], "ok");
    let text = run(&["status", db.conninfo()], &[], "");
    assert!(text.out.contains("oldest ready") && !text.out.contains('\u{1b}'), "{text:?}");
}

#[test]
fn a_runbook_is_printed_as_plain_text_with_the_configured_keys() {
    let bare = &[("PGWAKE_CONFIG", ""), ("XDG_CONFIG_HOME", "/nonexistent")];
    let one = run(&["runbook", "no-worker"], bare, "");
    assert!(one.code == 0 && one.out.starts_with("# No worker is alive\n"), "{one:?}");
    assert!(one.out.contains("Press `4` (workers)") && !one.out.contains(['{', '\u{1b}']), "{one:?}");
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("keys.toml");
    std::fs::write(&file, "[keys]\nworkers = \"F4\"\n").unwrap();
    let own = run(&["runbook", "no-worker", "--config", file.to_str().unwrap()], &[], "");
    assert!(own.out.contains("Press `F4` (workers)"), "{own:?}");
    let all = run(&["runbook"], bare, "");
    assert!(all.out.starts_with("# Runbooks\n") && all.out.contains("## Reconnecting is slow"), "{all:?}");
    fails(&run(&["runbook", "no-wroker"], bare, ""), 2, &["no-wroker", "no-worker"]);
}

#[tokio::test]
async fn release_has_the_same_safeguards_as_the_dashboard() {
    let db = scratch().await;
    let client = db.connect().await;
    let lines = "{}\n".repeat(4);
    run(&["enqueue", "mail", "-", "-d", db.conninfo()], &[], &lines);
    client
        .batch_execute(
            "update pgwake.jobs set status = 'running', locked_by = 'gone', lease_token = gen_random_uuid(),
             locked_until = now() - interval '1 minute' where id <= 2;
             update pgwake.jobs set status = 'running', locked_by = 'alive', lease_token = gen_random_uuid(),
             locked_until = now() + interval '1 hour' where id = 3",
        )
        .await
        .unwrap();
    let d = ["-d", db.conninfo()];
    let with = |args: &[&str]| run(&[args, &d].concat(), &[], "");

    let listed = with(&["job", "leases", "--json"]);
    let leases: serde_json::Value = serde_json::from_str(&listed.out).unwrap();
    assert_eq!(leases.as_array().unwrap().len(), 3, "{listed:?}");

    fails(&with(&["job", "release"]), 2, &["--expired", "--worker"]);
    fails(&with(&["job", "release", "--expired"]), 2, &["isn't a terminal", "--yes"]);
    let both = with(&["job", "release", "--expired", "--dry-run"]).out;
    assert!(both.contains("jobs: would release 2 expired leases\n"), "{both}");
    assert!(both.contains("outbox: 0 expired leases: nothing to release\n"), "{both}");
    fails(&with(&["job", "release", "--expired", "--yes"]), 2, &["jobs and outbox", "--queue"]);
    let dry = with(&["job", "release", "--expired", "--dry-run", "--profile", "jobs"]);
    assert_eq!((dry.code, dry.out.contains("would release 2 expired leases")), (0, true), "{dry:?}");
    fails(&with(&["job", "release", "4", "--yes"]), 1, &["job 4: only a running job", "ready"]);
    fails(&with(&["job", "release", "99", "--yes"]), 1, &["have no job 99"]);
    fails(&with(&["job", "release", "3", "--yes"]), 1, &["job 3:", "hasn't expired", "alive", "--live"]);
    fails(&with(&["job", "release", "x", "--yes"]), 1, &["job x"]);

    let bulk =
        with(&["job", "release", "--expired", "--yes", "--reason", "incident 7", "--profile", "jobs"]);
    assert_eq!(bulk.out, "jobs: 2 jobs released; a wake-up was sent\n", "{bulk:?}");
    let none = with(&["job", "release", "--expired", "--yes", "--profile", "jobs"]);
    assert_eq!((none.code, none.out.as_str()), (0, "0 expired leases: nothing to release\n"));
    let one = with(&["job", "release", "3", "--live", "--yes"]);
    assert_eq!(one.out, "jobs: job 3 released; a wake-up was sent\n", "{one:?}");

    let rows = client
        .query("select job_id, holder, how, reason, was_expired from pgwake.releases order by id", &[])
        .await
        .unwrap();
    let got: Vec<(String, String, String, String, bool)> =
        rows.iter().map(|r| (r.get(0), r.get(1), r.get(2), r.get(3), r.get(4))).collect();
    let row = |id: &str, holder: &str, how: &str, why: &str, expired| {
        (id.to_owned(), holder.to_owned(), how.to_owned(), why.to_owned(), expired)
    };
    assert_eq!(
        got,
        [
            row("1", "gone", "all expired", "incident 7", true),
            row("2", "gone", "all expired", "incident 7", true),
            row("3", "alive", "one", "from the command line", false),
        ]
    );
    let ready: i64 = client
        .query_one("select count(*) from pgwake.jobs where status = 'ready'", &[])
        .await
        .unwrap()
        .get(0);
    assert_eq!(ready, 4);
    let audit = std::fs::read_to_string(program::state_dir().join("releases.log")).unwrap();
    assert!(
        audit
            .lines()
            .any(|l| l.contains("job 3 of type mail") && l.contains("alive") && l.contains("released")),
        "{audit}"
    );
}

#[tokio::test]
async fn retry_give_up_and_run_now_have_the_same_safeguards_as_the_dashboard() {
    let db = scratch().await;
    let client = db.connect().await;
    run(&["enqueue", "mail", "-", "-d", db.conninfo()], &[], &"{}\n".repeat(5));
    client
        .batch_execute(
            "update pgwake.jobs set status = 'failed', attempts = 5, finished_at = now(), last_error = 'e' where id = 1;
             update pgwake.jobs set run_at = now() + interval '1 hour' where id in (2, 3);
             update pgwake.jobs set status = 'running', locked_by = 'alive', lease_token = gen_random_uuid(),
             locked_until = now() + interval '1 hour' where id = 5",
        )
        .await
        .unwrap();
    let with = |args: &[&str]| run(&[args, &["-d", db.conninfo()]].concat(), &[], "");
    for command in ["retry", "give-up", "run-now"] {
        fails(&with(&["job", command]), 2, &["job ids", "--all"]);
        fails(&with(&["job", command, "1"]), 2, &[command, "isn't a terminal", "--yes"]);
        fails(&with(&["job", command, "99", "--yes"]), 1, &["have no job 99", "jobs and outbox"]);
        fails(&with(&["job", command, "x", "--yes"]), 1, &["job x"]);
        fails(
            &with(&["job", command, "99", "--yes", "--profile", "jobs"]),
            1,
            &["job 99: not in queue jobs"],
        );
    }
    fails(&with(&["job", "retry", "4", "--yes"]), 1, &["job 4: only a failed job can be retried", "ready"]);
    fails(&with(&["job", "run-now", "4", "--dry-run"]), 1, &["job 4: only a scheduled job", "ready"]);
    fails(&with(&["job", "give-up", "5", "--yes"]), 1, &["job 5:", "doesn't stop the job", "--live"]);
    fails(&with(&["job", "give-up", "1", "--yes"]), 1, &["job 1:", "this one is failed"]);
    let all = "select string_agg(id || status || attempts || max_attempts || run_at::text, ' ' order by id) from pgwake.jobs";
    let state = async || client.query_one(all, &[]).await.unwrap().get::<_, String>(0);
    let before = state().await;
    for (command, id) in [("retry", "1"), ("give-up", "4"), ("run-now", "2")] {
        let dry = with(&["job", command, id, "--dry-run"]);
        let says = format!("would {} job {id} of type mail, ", command.replace('-', " "));
        assert!(dry.code == 0 && dry.out.starts_with(&says), "{dry:?}");
    }
    assert_eq!(state().await, before, "so far nothing was done");
    let read_only = std::env::temp_dir().join(format!("read-only-{}.toml", std::process::id()));
    std::fs::write(
        &read_only,
        format!("[targets.prod]\nconninfo = \"{}\"\nread_only = true\n", db.conninfo()),
    )
    .unwrap();
    let target = ["job", "retry", "1", "--yes", "-d", "@prod", "--config", read_only.to_str().unwrap()];
    fails(&run(&target, &[], ""), 1, &["@prod is read-only"]);
    std::fs::write(&read_only, "read_only = true\n").unwrap();
    let config = read_only.to_str().unwrap();
    let all = ["job", "retry", "--all", "--yes", "--config", config, "-d", db.conninfo()];
    fails(&run(&all, &[], ""), 1, &["read_only = true"]);
    assert_eq!(state().await, before);

    let retried = with(&["job", "retry", "1", "--yes", "--reason", "smtp is back"]);
    assert_eq!(retried.out, "jobs: job 1 retried; a wake-up was sent\n", "{retried:?}");
    let due = with(&["job", "run-now", "2", "3", "--yes"]);
    assert_eq!((due.code, due.out.lines().count()), (0, 2), "{due:?}");
    let some = with(&["job", "give-up", "4", "5", "--yes"]);
    assert!(some.code == 1 && some.out.contains("job 4 ") && some.err.contains("job 5:"), "{some:?}");
    let now = "select string_agg(concat(id, status, max_attempts, run_at <= now()), ' ' order by id) from pgwake.jobs";
    let now: String = client.query_one(now, &[]).await.unwrap().get(0);
    assert_eq!(now, "1ready6t 2ready5t 3ready5t 4failed5t 5running5t");
    let noted =
        "select string_agg(concat_ws(' ', action, job_id, reason), '; ' order by id) from pgwake.actions";
    let noted: String = client.query_one(noted, &[]).await.unwrap().get(0);
    let (line, why) = ("retry 1 smtp is back", "from the command line");
    assert_eq!(noted, format!("{line}; run now 2 {why}; run now 3 {why}; give up 4 {why}"));
    let audit = std::fs::read_to_string(program::state_dir().join("releases.log")).unwrap();
    assert!(
        audit.lines().any(|l| l.contains("job 4 of type mail") && l.contains("job 4 given up")),
        "{audit}"
    );
}

#[tokio::test]
async fn release_refuses_an_id_that_exists_in_two_queues() {
    let db = scratch().await;
    let client = db.connect().await;
    run(&["enqueue", "mail", "-", "-d", db.conninfo()], &[], "{}\n{}\n");
    client
        .batch_execute(
            "select pgwake.publish('orders', 'k', '{}');
             update pgwake.jobs set status = 'running', locked_by = 'gone', lease_token = gen_random_uuid(),
             locked_until = now() - interval '1 minute'",
        )
        .await
        .unwrap();
    let with = |args: &[&str]| run(&[args, &["-d", db.conninfo()]].concat(), &[], "");
    fails(&with(&["job", "release", "1", "--yes"]), 2, &["job 1", "jobs and outbox", "--queue"]);
    fails(&with(&["job", "release", "2", "1", "--yes"]), 2, &["job 1", "--queue"]);
    let held = "select count(*) from pgwake.jobs where status = 'running'";
    assert_eq!(client.query_one(held, &[]).await.unwrap().get::<_, i64>(0), 2);

    let two = with(&["job", "release", "2", "--yes"]);
    assert!(two.code == 0 && two.out.contains("jobs: job 2 released"), "{two:?}");
    let one = with(&["job", "release", "1", "--yes", "--profile", "jobs"]);
    assert!(one.code == 0 && one.out.contains("jobs: job 1 released"), "{one:?}");
    assert_eq!(client.query_one(held, &[]).await.unwrap().get::<_, i64>(0), 0);
}

#[tokio::test]
async fn bad_input_is_one_line_with_the_right_exit_code() {
    let db = database().await;
    let d = db.conninfo();
    let no_schema = run(&["status", d, "--profile", "jobs"], &[], "");
    fails(&no_schema, 1, &["schema \"pgwake\" does not exist", "pgwake migrate"]);
    fails(&run(&["status", d], &[], ""), 1, &["found no job queue", "pgwake migrate", "--profile"]);
    let no_table = run(&["status", d, "--profile", "jobs-plain"], &[], "");
    fails(&no_table, 1, &["table \"public\".\"jobs\" does not exist"]);
    let closed = crate::ports::reserve();
    let port = closed.number.to_string();
    let unreachable = run(&["-h", "127.0.0.1", "status", "-p", &port], &[], "");
    fails(&unreachable, 1, &[&format!("127.0.0.1:{port}"), "onnection refused", "-h", "-p"]);
    fails(&run(&["status", &format!("{d} dbname=nowhere")], &[], ""), 1, &["3D000", "nowhere", "-d"]);
    fails(
        &run(&["status", "--profile", "jbos", d], &[], ""),
        1,
        &["jbos", "jobs, outbox, jobs-plain", "use --queue"],
    );
    fails(&run(&["enqueue", "mail", "{oops", "-d", d], &[], ""), 2, &["PAYLOAD", "not JSON"]);
    fails(&run(&["work", d], &[], ""), 2, &["--handler", "-- ./job", "command in [worker]"]);
    fails(&run(&["work", "--job-timeout", "5s", d], &[], ""), 2, &["--job-timeout"]);
    fails(&run(&["--bogus"], &[], ""), 2, &["--bogus", "--help"]);
    fails(&run(&["work", "--handler", "noop", "--debounce", "5s", d], &[], ""), 2, &["100ms and 300ms"]);
    fails(&run(&["work", "--handler", "noop", "--lease", "1ms", d], &[], ""), 2, &["1s and 24h"]);
    fails(&run(&["work", "--handler", "noop", "--fallback", "2h", d], &[], ""), 2, &["1s and 1h"]);
    for keep in ["off", "7", "4000d"] {
        fails(
            &run(&["work", "--handler", "noop", "--keep", keep, d], &[], ""),
            2,
            &["--keep", "forever", "7d"],
        );
    }
    let exec = |more: &[&str]| run(&[&["work", "--handler", "exec", d], more].concat(), &[], "");
    fails(&exec(&[]), 2, &["--handler exec needs a command"]);
    fails(&exec(&["--", "no-such-program"]), 2, &["no-such-program", "no such program", "PATH"]);
    fails(&exec(&["--", "/dev/null"]), 2, &["/dev/null", "chmod +x"]);
    fails(&run(&["work", "--handler", "noop", d, "--", "true"], &[], ""), 2, &["--handler exec"]);
    fails(&run(&[d], &[], ""), 2, &["not a terminal", "pgwake status"]);
    fails(&run(&["demo", "--pg-bin", "/nonexistent"], &[], ""), 2, &["not a terminal"]);
    let no_server = run(&["demo", "--headless", "--pg-bin", "/nonexistent"], &[], "");
    fails(&no_server, 1, &["/nonexistent"]);
}

#[tokio::test]
async fn an_invalid_profile_is_reported_with_a_hint() {
    let db = database().await;
    run(&["migrate", db.conninfo()], &[], "");
    let folder = tempfile::tempdir().unwrap();
    let jobs = include_str!("../../../../src/queue/profile/builtin/jobs.toml");
    let file = |name: &str, text: String| {
        let path = folder.path().join(name);
        std::fs::write(&path, text).unwrap();
        path.display().to_string()
    };
    let column = file("column.toml", jobs.replace("\"job_type\"", "\"kind\""));
    fails(
        &run(&["status", db.conninfo(), "--profile", &column], &[], ""),
        1,
        &["no column \"kind\"", "job_type"],
    );
    let channel = file("channel.toml", jobs.replace("pgwake_work", &"x".repeat(64)));
    fails(
        &run(&["status", db.conninfo(), "--profile", &channel], &[], ""),
        1,
        &["64 bytes", "channel.toml"],
    );
    let key = file("key.toml", jobs.replace("schema =", "shcema ="));
    fails(&run(&["status", db.conninfo(), "--profile", &key], &[], ""), 1, &["did you mean schema?"]);
}

#[tokio::test]
async fn a_missing_privilege_is_reported_with_the_grant_to_ask_for() {
    let db = scratch().await;
    let client = db.connect().await;
    let role = format!("watcher_{}", db.name);
    client.batch_execute(&format!("create role {role} login")).await.unwrap();
    let as_role = format!("{} user={role}", db.conninfo());
    let nothing = run(&["status", &as_role, "--profile", "jobs"], &[], "");
    fails(&nothing, 1, &["may not read", "grant select on", "grant usage on schema"]);
    client
        .batch_execute(&format!(
            "grant usage on schema pgwake to {role}; grant select on pgwake.jobs to {role}"
        ))
        .await
        .unwrap();
    let watching = run(&["status", &as_role, "--profile", "jobs", "--json"], &[], "");
    assert_eq!(watching.code, 0, "{watching:?}");
    let v: serde_json::Value = serde_json::from_str(&watching.out).unwrap();
    assert_eq!(v["queues"][0]["ready"]["value"], 0);
    assert_eq!(v["queues"][0]["workers"], serde_json::Value::Null);
    assert_eq!(v["queues"][0]["workers_alive"]["reason"], "no privilege to read pgwake.workers");
    let work = run(&["work", &as_role, "--profile", "jobs", "--handler", "noop"], &[], "");
    fails(&work, 1, &["may not update", "grant update"]);
    let release =
        run(&["job", "release", "--expired", "--yes", "-d", &as_role, "--profile", "jobs"], &[], "");
    fails(&release, 1, &["may not update"]);
}

#[tokio::test]
async fn a_password_appears_in_no_output() {
    let server =
        Server::start(Options { password: Some("hunter2-very-secret".to_owned()), ..Options::default() })
            .unwrap();
    let port = server.port().to_string();
    let tcp =
        format!("host=127.0.0.1 port={port} user=postgres password=hunter2-very-secret dbname=postgres");
    let right = run(&["migrate", &tcp], &[("PGWAKE_LOG", "trace")], "");
    assert_eq!(right.code, 0, "{right:?}");
    let mut shown = format!("{right:?}");
    for wrong in [
        format!("postgres://postgres:wrong-pass-word@127.0.0.1:{port}/postgres"),
        format!("postgres://postgres:wrong-pass@word@127.0.0.1:{port}/postgres"),
        format!("host=127.0.0.1 port={port} user=postgres password=wrong-pass-word sslmode=nonsense"),
    ] {
        let ran = run(&["status", &wrong], &[("PGWAKE_LOG", "trace")], "");
        assert_ne!(ran.code, 0);
        shown.push_str(&format!("{ran:?}"));
    }
    let by_env = run(
        &["status", "-h", "127.0.0.1", "-p", &port, "-U", "postgres"],
        &[("PGPASSWORD", "wrong-pass-word")],
        "",
    );
    fails(&by_env, 1, &["28P01", "PGPASSWORD"]);
    shown.push_str(&by_env.err);
    let log = std::fs::read_to_string(program::state_dir().join("pgwake.log")).unwrap_or_default();
    for secret in ["hunter2", "wrong-pass"] {
        assert!(!shown.contains(secret), "{shown}");
        assert!(!log.contains(secret));
    }
}

#[test]
fn help_and_version_succeed_and_h_means_host() {
    for args in [&["--help"][..], &["-?"], &["work", "--help"], &["--version"]] {
        let ran = run(args, &[], "");
        assert_eq!((ran.code, ran.err.as_str()), (0, ""), "{args:?}");
        assert!(!ran.out.contains('\u{1b}'));
    }
    assert!(run(&["help", "all"], &[], "").out.contains("-h, --host"));
}

#[tokio::test]
async fn commands_on_jobs_are_in_one_group() {
    let help = run(&["--help"], &[], "").out;
    let commands: Vec<&str> =
        help.lines().filter(|l| l.starts_with("  ")).filter_map(|l| l.split_whitespace().next()).collect();
    assert!(commands.contains(&"job") && !commands.contains(&"retry"), "{help}");
    let of_job = run(&["job", "--help"], &[], "").out;
    for name in ["release", "retry", "give-up", "run-now", "failures", "leases"] {
        assert!(of_job.contains(&format!("\n  {name} ")), "{of_job}");
    }
    let db = crate::support::queue::migrated().await;
    let failed = "insert into pgwake.jobs (job_type, status, finished_at) values ('t', 'failed', now()), ('t', 'failed', now())";
    db.connect().await.batch_execute(failed).await.unwrap();
    let retry = ["retry", "1", "--yes", "-d", db.conninfo()];
    fails(&run(&retry, &[], ""), 2, &["no such command", "pgwake job retry 1 --yes -d "]);
    let ran = run(&[&["job"], &retry[..]].concat(), &[], "");
    assert!(ran.code == 0 && ran.out.contains("retried"), "{ran:?}");
    fails(&run(&["job", "1", db.conninfo()], &[], ""), 2, &["one argument too many", "with -d"]);
}

#[test]
fn the_help_begins_with_examples_and_lists_each_command_once() {
    let help = run(&["--help"], &[], "").out;
    let top: Vec<&str> = help.lines().take(20).collect();
    assert!(top.iter().any(|line| line.starts_with("  pgwake postgres://")), "{help}");
    assert!(top.iter().any(|line| line.starts_with("  status ")), "{help}");
    assert_eq!(help.matches("\nOptions:").count(), 1, "{help}");
    for command in <pgwake::cli::Cli as clap::CommandFactory>::command().get_subcommands() {
        let lines = help.matches(&format!("\n  {} ", command.get_name())).count();
        assert_eq!(lines, 1, "{}", command.get_name());
    }
}

#[test]
fn h_without_a_host_prints_the_help() {
    for (args, part) in
        [(&["-h"][..], "Connection options:"), (&["status", "-h"], "Print the state of each queue")]
    {
        let ran = run(args, &[], "");
        assert!(ran.code == 0 && ran.out.contains(part), "{ran:?}");
    }
}

#[tokio::test]
async fn enqueue_prints_a_sentence_on_a_terminal_and_the_id_alone_for_scripts() {
    let db = crate::support::queue::migrated().await;
    let args = ["enqueue", "mail", "-d", db.conninfo()];
    assert_eq!(run(&args, &[], "").out, "1\n");
    let mut screen = program::Screen::start(&args, &[], (80, 24));
    screen.wait("the sentence", |text| text.contains("job 2 added to jobs"));
    assert_eq!(screen.end().0, 0);
}

#[tokio::test]
async fn options_before_a_command_are_refused_and_not_ignored() {
    let db = scratch().await;
    for (args, option) in [
        (&["--read-only", "job", "retry", "--all", "--yes"][..], "--read-only"),
        (&["--read-only", "status"], "--read-only"),
        (&["shop", "migrate"], "[CONNINFO"),
        (&["job", "--json", "leases"], "--json"),
    ] {
        fails(&run(args, &[], ""), 2, &[option, "doesn't apply to"]);
    }
    let ran = run(&["-d", db.conninfo(), "job", "leases"], &[], "");
    assert_eq!(ran.code, 0, "-d works anywhere: {ran:?}");
}

#[tokio::test]
async fn an_empty_value_never_means_all_jobs() {
    let db = scratch().await;
    let jobs = "insert into pgwake.jobs (job_type, status, last_error, finished_at)
                values ('t', 'failed', 'e', now()), ('t', 'ready', 'e', null)";
    sql(&db.connect().await, jobs).await;
    for args in [
        &["job", "retry", "--error", ""][..],
        &["job", "retry", "--cause", ""],
        &["job", "pause", ""],
        &["job", "resume", ""],
        // `--expired` selects leases to release, and doesn't apply to `give-up`.
        &["job", "give-up", "--expired"],
    ] {
        let ran = run(&[args, &["--yes", "--queue", "jobs", "-d", db.conninfo()]].concat(), &[], "");
        fails(&ran, 2, &[]);
    }
    let states = "select string_agg(status, ' ' order by status) from pgwake.jobs";
    assert_eq!(ask(&db.connect().await, states).await.as_deref(), Some("failed ready"));
}

#[tokio::test]
async fn ctrl_c_stops_a_list_of_jobs_and_reports_the_rest_as_not_tried() {
    let db = scratch().await;
    let client = db.connect().await;
    let slow = "create function slow() returns trigger language plpgsql as
                  $$ begin perform pg_sleep(1); return new; end $$;
                create trigger slow before update on pgwake.jobs for each row execute function slow();
                insert into pgwake.jobs (job_type) select 't' from generate_series(1, 200)";
    sql(&client, slow).await;
    let ids: Vec<String> = (1..=200).map(|id| id.to_string()).collect();
    let ids: Vec<&str> = ids.iter().map(String::as_str).collect();
    let args = [&["job", "give-up", "--yes", "--queue", "jobs", "-d", db.conninfo()], &ids[..]].concat();
    let mut screen = Screen::start(&args, &[], (120, 30));
    screen.wait_for("job 1 given up");
    let at_work = "select count(*) from pg_stat_activity where wait_event = 'PgSleep' and datname = current_database()";
    wait_until("the next one", DEADLINE, async || (number(&client, at_work).await > 0).then_some(())).await;
    screen.press("\u{3}");
    screen.wait_for(" not tried");
    assert_eq!(screen.end().0, 1, "{}", screen.text());
    assert!(number(&client, "select count(*) from pgwake.jobs where status = 'ready'").await > 100);
}

#[tokio::test]
async fn a_lost_answer_is_reported_as_an_unknown_outcome() {
    let db = scratch().await;
    let killer = "create function killer() returns trigger language plpgsql as
                    $$ begin perform pg_terminate_backend(pg_backend_pid()); return new; end $$;
                  insert into pgwake.jobs (job_type) values ('t');
                  create trigger killer before insert or update on pgwake.jobs for each row execute function killer()";
    sql(&db.connect().await, killer).await;
    let mut ran = run(&["job", "give-up", "1", "--yes", "--queue", "jobs", "-d", db.conninfo()], &[], "");
    let (undo, outcome) = ran.err.split_once('\n').unwrap();
    assert!(undo.starts_with("to undo this: pgwake job undo "), "{ran:?}");
    ran.err = outcome.to_owned();
    fails(&ran, 1, &["unknown whether anything was changed"]);
    let ran = run(&["enqueue", "t", "{}", "-d", db.conninfo()], &[], "");
    fails(&ran, 1, &["unknown whether anything was added"]);
}

#[tokio::test]
async fn status_watch_exits_when_its_pipe_is_closed() {
    let db = scratch().await;
    let watch = format!(
        "\"$PGWAKE\" status --json --watch --interval 200ms '{}' | head -1 | cut -c1; echo it has ended",
        db.conninfo()
    );
    Screen::shell(&watch, &[], (120, 20)).wait_for("it has ended");
}

#[tokio::test]
async fn a_blocked_migration_names_its_blocker() {
    let db = scratch().await;
    let (client, other) = (db.connect().await, db.connect().await);
    let another = format!("select pg_advisory_lock({})", 0x7067_7761_6b65_i64);
    for lock in [another.as_str(), "lock table pgwake.jobs"] {
        let undo = "drop index pgwake.jobs_place; delete from pgwake.schema_history where version >= 12";
        client.batch_execute(undo).await.unwrap();
        other.batch_execute(&format!("set application_name = 'psql'; begin; {lock}")).await.unwrap();
        let mut screen = Screen::start(&["migrate", db.conninfo()], &[], (120, 30));
        screen.wait(lock, |text| text.contains("waiting for") && text.contains("(psql)"));
        other.batch_execute("commit; select pg_advisory_unlock_all()").await.unwrap();
        assert_eq!(screen.end().0, 0);
    }
}

#[tokio::test]
async fn help_and_version_are_commands_unless_a_database_has_that_name() {
    assert!(run(&["help"], &[], "").out.contains("Usage:"));
    assert_eq!(run(&["version"], &[], "").out, run(&["--version"], &[], "").out);
    let server = crate::support::on_tcp(Default::default());
    let conninfo = server.conninfo("postgres");
    let env = [
        ("PGHOST", "127.0.0.1"),
        ("PGUSER", "postgres"),
        ("PGPASSWORD", &crate::support::PASSWORD),
        ("PGCONNECT_TIMEOUT", "120"),
    ];
    let port = server.port().to_string();
    let start = |word: &str| crate::program::Screen::start(&[word, "-p", &port], &env, (140, 150));
    start("help").wait_for("Usage:");
    start("stauts").wait_for("did you mean pgwake status?");
    crate::support::connect(&conninfo).await.batch_execute("create database help").await.unwrap();
    assert_eq!(run(&["migrate", "help", "-p", &port], &env, "").code, 0);
    start("help").wait_for("0 ready");
}

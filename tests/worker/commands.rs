//! Workers that run a command for each job, tested with real processes, signals and queues.

use crate::support;
use crate::support::processes::{children_of, state_of};
use std::ffi::OsString;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::time::{Duration, Instant};

use crate::support::figures::report_time;
use crate::support::{DEADLINE, wait_until};
use crate::work::{Bench, Running, SHORT_LEASE, profile, settings};
use pgwake::config;
use pgwake::model::WorkerEvent;
use pgwake::worker::{Exec, ExecError};

/// A handler that runs `script` with `sh -c`.
fn sh(script: &str) -> Exec {
    Exec::new("sh", &["-c".into(), script.into()]).unwrap()
}

async fn last_error(bench: &Bench) -> String {
    bench.text("select coalesce(last_error, '') from pgwake.jobs order by id limit 1").await
}

/// Runs a job with a single attempt until it fails, and returns the recorded error.
async fn error_of(exec: Exec) -> String {
    let bench = Bench::new().await;
    bench.run("insert into pgwake.jobs (job_type, max_attempts) values ('t', 1)").await;
    let worker = bench.start(settings(), exec).await;
    bench.until(1, "the failure", "select count(*) from pgwake.jobs where status = 'failed'").await;
    worker.stop().await;
    last_error(&bench).await
}

/// Waits until a script has written `n` pids to `file`, and returns them.
async fn pids(file: &Path, n: usize) -> Vec<String> {
    wait_until("pids", DEADLINE, async || {
        let text = fs::read_to_string(file).unwrap_or_default();
        (text.ends_with('\n') && text.lines().count() == n)
            .then(|| text.lines().map(str::to_owned).collect())
    })
    .await
}

async fn until_gone(pids: &[String]) {
    wait_until("the processes are gone", DEADLINE, async || {
        // A zombie counts as gone, because init may be slow to reap orphans.
        pids.iter().all(|p| state_of(p).is_none_or(|s| s == 'Z')).then_some(())
    })
    .await;
}

/// Counts the zombie children of this process.
fn zombies_of_ours() -> usize {
    children_of(std::process::id()).iter().filter(|child| state_of(child) == Some('Z')).count()
}

#[tokio::test]
async fn a_command_gets_the_payload_on_stdin_and_job_details_in_its_environment() {
    let bench = Bench::new().await;
    let dir = tempfile::tempdir().unwrap();
    let out = dir.path().join("out");
    bench.run("select pgwake.enqueue('mail', '{\"to\": 7}')").await;
    let script =
        format!("{{ cat; echo; env | grep ^PGWAKE_ | sort; }} > {0}.new && mv {0}.new {0}", out.display());
    let worker = bench.start(settings(), sh(&script)).await;
    bench.until_done(1).await;
    worker.stop().await;
    let id = bench.text("select id from pgwake.jobs").await;
    let key = bench.text("select idempotency_key from pgwake.jobs").await;
    assert_eq!(
        fs::read_to_string(out).unwrap(),
        format!(
            "{{\"to\": 7}}\nPGWAKE_ATTEMPT=1\nPGWAKE_IDEMPOTENCY_KEY={key}\nPGWAKE_JOB_ID={id}\n\
             PGWAKE_JOB_TYPE=mail\nPGWAKE_MAX_ATTEMPTS=5\nPGWAKE_QUEUE=jobs\n\
             PGWAKE_SCAN_REASON=startup\n"
        )
    );
}

#[tokio::test]
async fn a_failure_records_the_escaped_tail_of_stderr() {
    assert_eq!(
        error_of(sh("printf 'no \\033[31mroute\\n' >&2; exit 3")).await,
        "exit status 3: no ␛[31mroute"
    );
    let long = error_of(sh("head -c 50000000 /dev/zero | tr '\\0' x >&2; echo END >&2; exit 1")).await;
    assert!(long.starts_with("exit status 1: xxx") && long.ends_with("xEND"), "{long}");
    assert!((1500..=2000).contains(&long.len()), "{}", long.len());
    assert_eq!(error_of(sh("exit 4")).await, "exit status 4");
}

#[tokio::test]
async fn a_command_killed_by_a_signal_fails_with_the_signal_name() {
    let killed = error_of(sh("kill -SEGV $$")).await;
    assert!(killed.starts_with("killed by signal 11 (SIGSEGV)"), "{killed}");
}

#[tokio::test]
async fn exit_75_defers_a_job_without_using_an_attempt() {
    for (queue, insert, table) in [
        ("jobs", "insert into pgwake.jobs (job_type, max_attempts) values ('t', 2)", "pgwake.jobs"),
        ("outbox", "insert into pgwake.outbox (topic, max_attempts) values ('t', 2)", "pgwake.outbox"),
        (
            "jobs-plain",
            "insert into public.jobs (job_type, status, max_attempts) values ('t', 'ready', 2)",
            "public.jobs",
        ),
    ] {
        let bench = Bench::new().await;
        let dir = tempfile::tempdir().unwrap();
        let runs = dir.path().join("runs");
        bench.run(support::queue::PLAIN).await;
        bench.run(insert).await;
        // Defer the job more often than it has attempts.
        let script = format!(
            "echo x >> {0}; [ $(wc -l < {0}) -ge 6 ] || {{ echo busy >&2; exit 75; }}",
            runs.display()
        );
        let setup = pgwake::worker::Setup { profiles: vec![profile(queue)], ..bench.setup(settings()) };
        let worker = Running::start(setup, sh(&script));
        let done = format!("select count(*) from {table} where status::text in ('done', 'SENT')");
        bench.until(1, "done after all", &done).await;
        let summary = worker.stop().await;
        assert_eq!((summary.done, summary.failed, summary.lost, summary.deferred), (1, 0, 0, 5), "{queue}");
        assert_eq!(fs::read_to_string(&runs).unwrap().lines().count(), 6, "{queue}");
        let used = bench.number(&format!("select max_attempts - attempts from {table}")).await;
        // The successful run uses an attempt, except in the outbox, which counts only failures.
        assert_eq!(used, if queue == "outbox" { 2 } else { 1 }, "{queue}");
        let error = bench.text(&format!("select last_error from {table}")).await;
        assert_eq!(error, "exit status 75, later: busy", "{queue}");
    }
}

#[tokio::test]
async fn a_payload_of_a_megabyte_arrives_whole_or_is_left_unread() {
    let bench = Bench::new().await;
    bench.run("select pgwake.enqueue('t', to_jsonb(repeat('x', 1000000)))").await;
    let worker = bench.start(settings(), sh("[ $(wc -c) = 1000002 ]")).await;
    bench.until_done(1).await;
    worker.stop().await;
    bench.run("select pgwake.enqueue('t', to_jsonb(repeat('x', 1000000)))").await;
    let worker = bench.start(settings(), sh("exit 0")).await;
    bench.until_done(2).await;
    assert_eq!(worker.stop().await.failed, 0);
}

#[tokio::test]
async fn a_command_that_writes_before_reading_or_never_reads_does_not_deadlock() {
    let bench = Bench::new().await;
    bench.run("select pgwake.enqueue('t', to_jsonb(repeat('x', 1000000)))").await;
    // Both the payload and the output are larger than a pipe's buffer.
    let worker = bench.start(settings(), sh("head -c 1000000 /dev/zero >&2; [ $(wc -c) = 1000002 ]")).await;
    bench.until_done(1).await;
    worker.stop().await;
    bench
        .run("insert into pgwake.jobs (job_type, payload, max_attempts) values ('u', to_jsonb(repeat('x', 1000000)), 1)")
        .await;
    let worker = bench.start(settings(), sh("exec sleep 600").deadline(Some(Duration::from_secs(1)))).await;
    bench.until(1, "the failure", "select count(*) from pgwake.jobs where status = 'failed'").await;
    worker.stop().await;
}

#[tokio::test]
async fn at_its_deadline_a_command_is_stopped_with_its_children() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("pids");
    // Both the shell and its child ignore SIGTERM.
    let script = format!(
        "trap '' TERM; sh -c 'trap \"\" TERM; sleep 600' & echo $$ >> {0}; echo $! >> {0}; echo late >&2; wait; sleep 600",
        file.display()
    );
    let began = Instant::now();
    let deadline = Duration::from_secs(5);
    let error = error_of(sh(&script).deadline(Some(deadline))).await;
    assert_eq!(error, "stopped at its deadline of 5s: late");
    report_time("failure recorded after the deadline", began.elapsed().saturating_sub(deadline));
    until_gone(&pids(&file, 2).await).await;
}

#[tokio::test]
async fn a_lost_lease_stops_the_command_and_its_children() {
    let bench = Bench::new().await;
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("pids");
    bench.insert(1).await;
    let script = format!("sleep 600 & echo $$ >> {0}; echo $! >> {0}; wait", file.display());
    let lease = SHORT_LEASE;
    let worker = bench.start(config::WorkerSettings { lease, ..settings() }, sh(&script)).await;
    let running = pids(&file, 2).await;
    assert!(running.iter().all(|p| state_of(p).is_some()));
    bench.run("update pgwake.jobs set lease_token = gen_random_uuid(), locked_until = now() + '1 h'").await;
    worker.until("the loss", |e| matches!(e, WorkerEvent::Lost { .. })).await;
    until_gone(&running).await;
    worker.stop().await;
}

#[tokio::test]
async fn at_shutdown_commands_are_gone_before_their_jobs_are_given_back() {
    let bench = Bench::new().await;
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("pids");
    bench.insert(1).await;
    let script = format!(
        "trap '' TERM; sleep 600 & echo $$ >> {0}; echo $! >> {0}; wait; sleep 600",
        file.display()
    );
    let worker = bench.start(settings(), sh(&script)).await;
    let running = pids(&file, 2).await;
    let summary = worker.stop_at_once().await;
    assert_eq!(summary.given_back, 1);
    let alive: Vec<_> = running.iter().filter(|p| state_of(p).is_some_and(|s| s != 'Z')).collect();
    assert!(alive.is_empty(), "{alive:?}");
    assert_eq!(bench.number("select count(*) from pgwake.jobs where status = 'ready'").await, 1);
}

#[tokio::test]
async fn a_failed_command_leaves_no_process() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("pids");
    // The background process keeps standard error open.
    let error = error_of(sh(&format!("sleep 600 & echo $! >> {}; exit 3", file.display()))).await;
    assert_eq!(error, "exit status 3");
    until_gone(&pids(&file, 1).await).await;
}

#[tokio::test]
async fn a_broken_pipe_is_named() {
    let pipe = ["-o".into(), "pipefail".into(), "-c".into(), "yes 200 | grep -q 200".into()];
    let error = error_of(Exec::new("bash", &pipe).unwrap()).await;
    assert!(error.starts_with("exit status 141, a broken pipe") && error.contains("grep -q"), "{error}");
}

#[tokio::test]
async fn a_hundred_commands_run_at_once_and_leave_no_zombie() {
    let bench = Bench::new().await;
    let dir = tempfile::tempdir().unwrap();
    bench.insert(100).await;
    // Each command waits until all 100 have started.
    let go = dir.path().join("go");
    let script = format!(
        ": > {}/$PGWAKE_JOB_ID; until [ -e {} ]; do sleep 1; done",
        dir.path().display(),
        go.display()
    );
    let worker = Running::start(
        bench.setup(config::WorkerSettings { batch: 100, concurrency: 100, ..settings() }),
        sh(&script),
    );
    let started = || fs::read_dir(dir.path()).unwrap().count();
    wait_until("all have started", DEADLINE, async || (started() == 100).then_some(())).await;
    fs::write(go, "").unwrap();
    bench.until_done(100).await;
    assert_eq!(worker.stop().await.done, 100);
    // Other tests in this process have children too, which may briefly be zombies.
    wait_until("no zombie is left", DEADLINE, async || (zombies_of_ours() == 0).then_some(())).await;
}

#[test]
fn non_executable_and_missing_programs_get_different_errors() {
    let none: &[OsString] = &[];
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("job");
    fs::write(&file, "#!/bin/sh\n").unwrap();
    fs::set_permissions(&file, fs::Permissions::from_mode(0o644)).unwrap();
    assert!(matches!(Exec::new(&file, none), Err(ExecError::NotExecutable(_))));
    assert!(matches!(Exec::new(dir.path(), none), Err(ExecError::NotExecutable(_))));
    assert!(matches!(Exec::new(dir.path().join("nothing"), none), Err(ExecError::Missing(_))));
    assert!(matches!(Exec::new("no-such-program-anywhere", none), Err(ExecError::Missing(_))));
    fs::set_permissions(&file, fs::Permissions::from_mode(0o755)).unwrap();
    assert!(Exec::new(&file, none).is_ok());
}

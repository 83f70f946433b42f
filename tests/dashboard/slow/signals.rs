//! Workers whose terminal is closed or paused, or that get signals. Uses real shells in real pseudo-terminals, and
//! commands that clean up on SIGTERM.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use crate::program::PATIENT_WORKER;
use crate::program::{Screen, run};
use crate::support::queue::migrated;
use crate::support::{DEADLINE, Db, wait_until};
use tokio_postgres::Client;

const WIDE: (u16, u16) = (120, 36);

/// A command that runs until SIGTERM, then writes `$BYTES` to stderr, and then notes that it has cleaned up. Its
/// parent is a shell that SIGTERM ends at once.
const TIDY: &str = r#"sh -c "trap 'head -c ${BYTES:-100} /dev/zero >&2 && echo x >> $D/tidy; exit 1' TERM; echo x >> $D/began; while :; do sleep 0.05; done"; true"#;

struct Scene {
    db: Db,
    sql: Client,
    folder: PathBuf,
}

impl Scene {
    async fn new(name: &str) -> Self {
        let db = migrated().await;
        let folder =
            PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(format!("{name}-{}", std::process::id()));
        let _ = fs::remove_dir_all(&folder);
        fs::create_dir_all(&folder).unwrap();
        fs::write(folder.join("tidy.sh"), TIDY).unwrap();
        Self { sql: db.connect().await, db, folder }
    }

    /// Runs `script` in a shell with job control. In the script, `work COMMAND` starts a worker.
    fn shell(&self, script: &str) -> Screen {
        let work = "work() { \"$PGWAKE\" work \"$CONN\" --profile jobs --lease 60s --grace 1m -- \"$@\"; }; set -m; ";
        let env = [("D", self.folder.to_str().unwrap()), ("CONN", self.db.conninfo())];
        Screen::shell(&format!("{work}{script}"), &env, WIDE)
    }

    async fn add(&self, n: usize) {
        let sql = format!("select pgwake.enqueue('t', '{{}}') from generate_series(1, {n})");
        self.sql.batch_execute(&sql).await.unwrap();
    }

    async fn number(&self, sql: &str) -> i64 {
        self.sql.query_one(sql, &[]).await.unwrap().get(0)
    }

    async fn until(&self, what: &str, n: i64, sql: &str) {
        wait_until(what, DEADLINE, async || (self.number(sql).await == n).then_some(())).await;
    }

    async fn until_done(&self, n: i64) {
        self.until("jobs done", n, "select count(*) from pgwake.jobs where status = 'done'").await;
    }

    async fn until_left(&self) {
        let sql = "select count(*) from pg_stat_activity where datname = current_database() and application_name like 'pgwake/%'";
        self.until("no session", 0, sql).await;
    }

    /// Waits until the file has at least `lines` lines, and returns its text.
    async fn file(&self, name: &str, lines: usize) -> String {
        wait_until(name, DEADLINE, async || {
            fs::read_to_string(self.folder.join(name)).ok().filter(|t| t.lines().count() >= lines)
        })
        .await
    }

    /// Asserts that the worker still runs jobs. Also waits for its report, which it sends after it has logged them.
    async fn assert_works_on(&self) {
        for n in 1..=3 {
            self.add(1).await;
            self.until_done(n).await;
        }
        self.until("a report", 1, "select count(*) from pgwake.workers where jobs_done = 3").await;
    }

    /// Asserts that the running command has cleaned up, and that its job can be claimed again.
    async fn assert_in_order(&self) {
        self.until_left().await;
        assert!(self.folder.join("tidy").exists(), "the command could clean up");
        let free = "select count(*) from pgwake.jobs where status = 'ready' and locked_by is null and last_error is null";
        assert_eq!(self.number(free).await, 1, "the job is given back");
    }
}

/// Sends a signal to the process group of a shell job: the subshell and pgwake.
fn signal(name: &str, job: &str) {
    assert!(
        Command::new("kill").args([name, "--", &format!("-{}", job.trim())]).status().unwrap().success()
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn closing_the_dashboard_ends_its_commands_and_releases_their_jobs() {
    let scene = Scene::new("dashboard").await;
    scene.add(1).await;
    let config = scene.folder.join("config.toml");
    let script = scene.folder.join("tidy.sh");
    // Nobody can end the wait of a closed terminal.
    let settings = PATIENT_WORKER.replace("grace = '1m'", "grace = '10s'");
    fs::write(&config, format!("{settings}command = [\"sh\", \"{}\"]\n", script.display())).unwrap();
    for closed in [true, false] {
        let _ = fs::remove_file(scene.folder.join("tidy"));
        let _ = fs::remove_file(scene.folder.join("began"));
        let env = [("D", scene.folder.to_str().unwrap())];
        let mut screen =
            Screen::start(&[scene.db.conninfo(), "--config", config.to_str().unwrap()], &env, WIDE);
        screen.wait_for("● pgwake listens");
        screen.press("w");
        screen.wait_for("Start a worker");
        screen.press("\r");
        scene.file("began", 1).await;
        if closed {
            screen.close();
        } else {
            screen.press("q");
        }
        scene.assert_in_order().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn ctrl_z_waits_for_a_dashboard_worker_that_is_already_stopping() {
    let scene = Scene::new("stopping").await;
    scene.add(1).await;
    let script = scene.folder.join("tidy.sh");
    let config = format!("{PATIENT_WORKER}command = [\"sh\", \"{}\"]\n", script.display());
    fs::write(scene.folder.join("config.toml"), config).unwrap();
    let mut screen = scene.shell("\"$PGWAKE\" \"$CONN\" --config $D/config.toml; echo STOPPED; read x; fg");
    screen.wait_for("● pgwake listens");
    screen.press("w");
    screen.wait_for("Start a worker");
    screen.press("\r");
    scene.file("began", 1).await;
    screen.wait_for("stop draining");
    screen.press("w\u{1a}");
    screen.wait_for("waiting for the worker to stop");
    screen.press("\u{1a}");
    screen.wait_for("STOPPED");
    let leased = "select count(*) from pgwake.jobs where status = 'running'";
    assert_eq!(scene.number(leased).await, 0, "a suspended process can't renew its lease");
    screen.press("\n");
    screen.wait_for("● pgwake listens");
    screen.press("q");
    scene.until_left().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_worker_whose_terminal_closes_stops_gracefully() {
    let scene = Scene::new("foreground").await;
    scene.add(1).await;
    let mut screen = scene.shell("work sh -c 'echo x > $D/began; until [ -e $D/go ]; do sleep 0.05; done'");
    scene.file("began", 1).await;
    screen.close();
    fs::write(scene.folder.join("go"), "").unwrap();
    scene.until_left().await;
    assert_eq!(scene.number("select count(*) from pgwake.jobs where status = 'done'").await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_background_worker_keeps_working_when_its_shell_is_closed() {
    let scene = Scene::new("background").await;
    let mut screen = scene.shell("work true & echo $! > $D/pid; read x");
    screen.wait_for("listening");
    let pid = scene.file("pid", 1).await;
    screen.close();
    scene.assert_works_on().await;
    signal("-TERM", &pid);
    scene.until_left().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_terminal_paused_with_ctrl_s_does_not_block_jobs() {
    let scene = Scene::new("held").await;
    let mut screen = scene.shell("work true");
    screen.wait_for("listening");
    screen.press("\u{13}");
    scene.assert_works_on().await;
    screen.press("\u{11}\u{3}");
    scene.until_left().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn ctrl_z_on_a_worker_leaves_no_session_and_no_lease_behind() {
    let scene = Scene::new("ctrl-z").await;
    scene.add(1).await;
    fs::write(scene.folder.join("tidy.sh"), "echo x > $D/began; until [ -e $D/go ]; do sleep 0.05; done")
        .unwrap();
    let mut screen = scene.shell("work sh $D/tidy.sh; echo STOPPED; read x; fg; echo OVER");
    scene.file("began", 1).await;
    screen.press("\u{1a}");
    screen.wait_for("waiting up to 60s for job 1");
    fs::write(scene.folder.join("go"), "").unwrap();
    scene.until_done(1).await;
    screen.wait_for("STOPPED");
    scene.until_left().await;
    // When the worker resumes, it finds the jobs that were added while it was suspended.
    scene.sql.batch_execute("delete from pgwake.jobs").await.unwrap();
    scene.add(3).await;
    screen.press("\n");
    scene.until_done(3).await;
    scene.add(1).await;
    scene.until_done(4).await;
    // Suspend it again, this time while it's idle.
    screen.press("\u{1a}");
    screen.wait_for("OVER");
    scene.until_left().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_hangup_that_was_ignored_at_the_start_stays_ignored() {
    let scene = Scene::new("nohup").await;
    let screen = scene.shell("trap '' HUP; work true & echo $! > $D/pid; read x");
    screen.wait_for("listening");
    let pid = scene.file("pid", 1).await;
    signal("-HUP", &pid);
    scene.add(1).await;
    scene.until_done(1).await;
    signal("-HUP", &pid);
    scene.add(1).await;
    scene.until_done(2).await;
    signal("-TERM", &pid);
    scene.until_left().await;

    let mut screen = scene.shell("trap '' HUP; echo $$ > $D/pid; exec \"$PGWAKE\" \"$CONN\"");
    screen.wait_for("● pgwake listens");
    signal("-HUP", &scene.file("pid", 1).await);
    screen.press("3");
    screen.wait_for("╭ 3 Leases");
    screen.press("q");
    assert_eq!(screen.end().0, 0);
}

/// The command has 2 s between SIGTERM and SIGKILL, in which pgwake must read more than a pipe holds.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "timed"]
async fn timed_an_overdue_command_can_clean_up_even_if_it_floods_stderr() {
    let scene = Scene::new("deadline").await;
    let script = scene.folder.join("tidy.sh");
    scene
        .sql
        .batch_execute("insert into pgwake.jobs (job_type, max_attempts) values ('t', 1)")
        .await
        .unwrap();
    let args = ["work", scene.db.conninfo(), "--profile", "jobs", "--until-empty"];
    // The timeout is also the deadline for the command to set its trap.
    let command = ["--job-timeout", "10s", "--", "sh", script.to_str().unwrap()];
    let ran = run(
        &[&args[..], &command].concat(),
        &[("D", scene.folder.to_str().unwrap()), ("BYTES", "200000")],
        "",
    );
    assert_eq!(ran.code, 0, "{ran:?}");
    assert!(scene.folder.join("began").exists(), "{ran:?}");
    assert!(scene.folder.join("tidy").exists());
}

#[tokio::test(flavor = "multi_thread")]
async fn the_log_names_the_database_and_until_empty_says_what_is_left() {
    let scene = Scene::new("left").await;
    scene.add(3).await;
    let refuse = "create function refuse() returns trigger language plpgsql as $$
                  begin raise exception 'not this one'; end $$;
                  create trigger refuse before update on pgwake.jobs for each row when (old.id = 2) execute function refuse()";
    scene.sql.batch_execute(refuse).await.unwrap();
    let args = ["work", scene.db.conninfo(), "--profile", "jobs", "--until-empty", "--", "true"];
    let ran = run(&args, &[("PGPASSWORD", "sesame")], "");
    assert_eq!(ran.code, 3, "{ran:?}");
    assert!(ran.err.ends_with("pgwake: 1 due job is left\n"), "{ran:?}");
    assert!(ran.out.starts_with("done 2 "), "{ran:?}");
    let first = ran.err.lines().next().unwrap();
    assert!(first.contains(&format!("/{}; jobs due now: 3 in jobs", scene.db.name)), "{first}");
    assert!(!ran.err.contains("sesame"));
    scene.sql.batch_execute("drop trigger refuse on pgwake.jobs").await.unwrap();
    let ran = run(&args, &[], "");
    assert_eq!(ran.code, 0, "{ran:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn locked_jobs_are_one_line_in_the_log() {
    let scene = Scene::new("locked").await;
    scene.add(2).await;
    let lock = scene.db.connect().await;
    lock.batch_execute("begin; select from pgwake.jobs for update").await.unwrap();
    let log = scene.folder.join("log");
    let screen = scene.shell("work true 2> $D/log & echo $! > $D/pid; read x");
    let pid = scene.file("pid", 1).await;
    let contended = "select coalesce(sum(claims_contended), 0)::bigint from pgwake.workers";
    wait_until("three tries", DEADLINE, async || (scene.number(contended).await >= 3).then_some(())).await;
    lock.batch_execute("rollback").await.unwrap();
    scene.until_done(2).await;
    signal("-TERM", &pid);
    scene.until_left().await;
    drop(screen);
    let log = fs::read_to_string(log).unwrap();
    assert_eq!(log.matches("locked").count(), 1, "{log}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_log_says_why_a_worker_gets_no_session_and_why_results_are_refused() {
    let scene = Scene::new("trouble").await;
    let role = format!("limited_{}", std::process::id());
    let grants = format!(
        "create role {role} login; grant usage on schema pgwake to {role};
         grant all on all tables in schema pgwake to {role}"
    );
    scene.sql.batch_execute(&grants).await.unwrap();
    let log = scene.folder.join("log");
    let work =
        format!("CONN=\"$CONN user={role}\"; work sh -c 'exit 3' 2> $D/log & echo $! > $D/pid; read x");
    let screen = scene.shell(&work);
    let pid = scene.file("pid", 1).await;
    // A listener that connects after the limit would log a refusal of its own.
    let listens = format!(
        "select count(*) from pg_stat_activity where usename = '{role}' and application_name like 'pgwake/listen%'"
    );
    scene.until("it listens", 1, &listens).await;
    // The limit is committed first, or the worker could reconnect before it applies.
    scene.sql.batch_execute(&format!("alter role {role} connection limit 0")).await.unwrap();
    let end_sessions = format!(
        "select pg_terminate_backend(pid) from pg_stat_activity where usename = '{role}' and application_name like '%/work%'"
    );
    scene.sql.batch_execute(&end_sessions).await.unwrap();
    let logged = async |what: &str| {
        wait_until(what, DEADLINE, async || fs::read_to_string(&log).unwrap().contains(what).then_some(()))
            .await;
    };
    logged("can't connect: 53300 too many connections for role").await;
    let refuse = "create function refuse() returns trigger language plpgsql as $$
                  begin if new.status <> 'running' then raise exception 'not now'; end if; return new; end $$;
                  create trigger refuse before update on pgwake.jobs for each row execute function refuse()";
    scene.sql.batch_execute(refuse).await.unwrap();
    scene.add(1).await;
    scene.sql.batch_execute(&format!("alter role {role} connection limit 10")).await.unwrap();
    logged("connected again").await;
    logged("jobs: job 1 failed (attempt 1 of 5): exit status 3").await;
    logged("P0001 not now").await;
    scene.sql.batch_execute("drop trigger refuse on pgwake.jobs").await.unwrap();
    scene
        .until("the result is recorded", 1, "select count(*) from pgwake.jobs where last_error is not null")
        .await;
    signal("-TERM", &pid);
    scene.until_left().await;
    drop(screen);
    let log = fs::read_to_string(log).unwrap();
    assert_eq!((log.matches("can't connect").count(), log.matches("not now").count()), (1, 1), "{log}");
    scene.sql.batch_execute(&format!("drop owned by {role}; drop role {role}")).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn ctrl_z_on_the_exporter_leaves_no_session_behind() {
    let scene = Scene::new("metrics").await;
    let exporter = "\"$PGWAKE\" metrics \"$CONN\" --address 127.0.0.1:0";
    let mut screen = scene.shell(&format!("{exporter}; echo STOPPED; read x; fg; echo OVER"));
    let listens = "select count(*) from pg_stat_activity where datname = current_database() and application_name like 'pgwake/listen%'";
    scene.until("it listens", 1, listens).await;
    screen.press("\u{1a}");
    screen.wait_for("STOPPED");
    scene.until_left().await;
    screen.press("\n");
    scene.until("it listens again", 1, listens).await;
    screen.press("\u{3}");
    screen.wait_for("OVER");
    scene.until_left().await;
}

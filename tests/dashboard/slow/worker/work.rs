//! Commands that the dashboard's worker runs: they start only after a confirmation, and none is left behind.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::process::Command;

use crate::program::PATIENT_WORKER;
use crate::program::{Screen, run};
use crate::support::figures::report_time;
use crate::support::processes::lives;
use crate::support::queue::migrated;
use crate::support::{DEADLINE, Db, wait_until};

const WIDE: (u16, u16) = (120, 36);

/// A database with one job, a folder for this test, and a configuration file that names a command.
struct Scene {
    db: Db,
    folder: PathBuf,
    config: String,
}

impl Scene {
    /// The command runs `script` with `sh`. In the script, `$D` is the test's folder.
    async fn new(name: &str, script: &str) -> Self {
        let db = migrated().await;
        assert_eq!(run(&["enqueue", "mail", "-d", db.conninfo()], &[], "").code, 0);
        let folder =
            PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(format!("dash-{name}-{}", std::process::id()));
        fs::create_dir_all(&folder).unwrap();
        let program = folder.join("job");
        fs::write(&program, format!("#!/bin/sh\nD={}\n{script}\n", folder.display())).unwrap();
        fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).unwrap();
        let config = folder.join("config.toml");
        fs::write(
            &config,
            format!("{PATIENT_WORKER}command = [\"{}\", \"--two words\"]\n", program.display()),
        )
        .unwrap();
        Self { db, config: config.display().to_string(), folder }
    }

    fn screen(&self) -> Screen {
        let screen = Screen::start(&[self.db.conninfo(), "--config", &self.config], &[], WIDE);
        screen.wait_for("no worker alive");
        screen
    }

    async fn number(&self, sql: &str) -> i64 {
        self.db.connect().await.query_one(&format!("select ({sql})::bigint"), &[]).await.unwrap().get(0)
    }

    async fn until(&self, n: i64, what: &str, sql: &str) {
        wait_until(what, DEADLINE, async || (self.number(sql).await == n).then_some(())).await;
    }

    /// The pids that the command has written, once there are `n`.
    async fn pids(&self, n: usize) -> Vec<String> {
        wait_until("pids", DEADLINE, async || {
            let text = fs::read_to_string(self.folder.join("pids")).unwrap_or_default();
            let pids: Vec<String> = text.lines().map(str::to_owned).collect();
            (text.ends_with('\n') && pids.len() == n).then_some(pids)
        })
        .await
    }
}

const WAITS: &str = "waiting for the worker to stop";

fn quit_at_once(screen: &mut Screen) {
    screen.press("q");
    screen.wait_for(WAITS);
    screen.press("\u{3}");
}

const ATTEMPTS: &str = "select sum(attempts) from pgwake.jobs";
const RUNNING: &str = "select count(*) from pgwake.jobs where status = 'running'";
const READY: &str = "select count(*) from pgwake.jobs where status = 'ready'";
const DONE: &str = "select count(*) from pgwake.jobs where status = 'done'";

/// A long-running command with a child process. Both ignore SIGTERM.
const STUBBORN: &str = "trap '' TERM; sh -c 'trap \"\" TERM; sleep 600' & echo $$ >> $D/pids; echo $! >> $D/pids; wait; sleep 600";
/// A long-running command with a child process. SIGTERM ends both.
const PLAIN: &str = "sleep 600 & echo $$ >> $D/pids; echo $! >> $D/pids; wait";

fn alive(pids: &[String]) -> Vec<&String> {
    pids.iter().filter(|pid| lives(pid)).collect()
}

fn start_work(screen: &mut Screen) {
    screen.press("w");
    screen.wait_for("Start a worker");
    screen.press("\r");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_command_is_shown_and_runs_only_after_confirmation() {
    let scene = Scene::new("yes", "echo \"$1\" > $D/ran").await;
    let mut screen = scene.screen();
    screen.press("w");
    let program = scene.folder.join("job").display().to_string();
    screen.wait("the command and its warning", |text| {
        let one_line = text.replace(['│', '\n', ' '], "");
        one_line.contains(&program) && text.contains("\"--two words\"") && text.contains("real work")
    });
    screen.close_dialog("Start a worker");
    assert_eq!(scene.number(ATTEMPTS).await, 0);
    start_work(&mut screen);
    scene.until(1, "the job is done", DONE).await;
    assert_eq!(fs::read_to_string(scene.folder.join("ran")).unwrap(), "--two words\n");
    screen.press("q");
    assert_eq!(screen.end().0, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_missing_program_is_reported_and_nothing_is_claimed() {
    let scene = Scene::new("missing", "exit 0").await;
    let mut screen = scene.screen();
    fs::remove_file(scene.folder.join("job")).unwrap();
    start_work(&mut screen);
    screen.wait_for("no such program");
    screen.press("q");
    assert_eq!(screen.end().0, 0);
    // If the program is already missing at startup, the dashboard still opens.
    let mut screen = scene.screen();
    screen.press("w");
    screen.wait_for("no such program");
    screen.close_dialog("Esc ");
    screen.press("q");
    assert_eq!(screen.end().0, 0);
    assert_eq!(scene.number(ATTEMPTS).await, 0);
    let asked = run(&[scene.db.conninfo(), "--config", &scene.config, "--handler", "exec"], &[], "");
    assert_eq!(asked.code, 2, "{asked:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn w_and_q_let_a_running_job_finish() {
    for (key, wait) in [("w", "stopping: waiting up to"), ("q", WAITS)] {
        let scene = Scene::new(
            &format!("grace-{key}"),
            "echo $$ >> $D/pids; until [ -e $D/go ]; do sleep 0.05; done",
        )
        .await;
        let mut screen = scene.screen();
        start_work(&mut screen);
        scene.pids(1).await;
        screen.wait_for("stop draining");
        screen.press(key);
        screen.wait_for(wait);
        // The job must outlast any short wait.
        tokio::time::sleep(std::time::Duration::from_secs(2)).await;
        fs::write(scene.folder.join("go"), "").unwrap();
        scene.until(1, "the job is done", DONE).await;
        assert_eq!(scene.number(ATTEMPTS).await, 1);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_second_press_of_w_ends_commands_with_their_children_and_gives_their_jobs_back() {
    let scene = Scene::new("stop", PLAIN).await;
    let mut screen = scene.screen();
    start_work(&mut screen);
    let pids = scene.pids(2).await;
    assert_eq!(alive(&pids).len(), 2);
    screen.wait("it runs", |t| t.contains("started"));
    screen.press("w");
    screen.wait_for("for job 1 · w ends the wait");
    screen.press("w");
    scene.until(1, "the job is given back", READY).await;
    assert_eq!(alive(&pids), Vec::<&String>::new());
    assert_eq!(scene.number(RUNNING).await, 0);
    screen.press("q");
    assert_eq!(screen.end().0, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn q_kills_commands_that_ignore_sigterm_and_releases_their_leases() {
    let scene = Scene::new("quit", STUBBORN).await;
    let mut screen = scene.screen();
    start_work(&mut screen);
    let pids = scene.pids(2).await;
    quit_at_once(&mut screen);
    let (code, took) = screen.end();
    assert_eq!(code, 0);
    report_time("exit", took);
    screen.wait_given_back();
    assert_eq!(alive(&pids), Vec::<&String>::new());
    assert_eq!((scene.number(RUNNING).await, scene.number(READY).await), (0, 1));
}

/// Starts pgwake from a shell script, as a user would.
fn under_a_shell(scene: &Scene, script: &str) -> Screen {
    let env = [("CONN", scene.db.conninfo()), ("CONFIG", scene.config.as_str())];
    let screen = Screen::shell(script, &env, WIDE);
    screen.wait_for("no worker alive");
    screen
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lost_terminal_leaves_no_command_and_no_lease() {
    let scene = Scene::new("lost", STUBBORN).await;
    let config = fs::read_to_string(&scene.config).unwrap();
    fs::write(&scene.config, config.replace("grace = '1m'", "grace = '10s'")).unwrap();
    let mut screen = under_a_shell(&scene, "\"$PGWAKE\" \"$CONN\" --config \"$CONFIG\"; true");
    start_work(&mut screen);
    let pids = scene.pids(2).await;
    let shell = screen.pid().to_string();
    assert!(Command::new("kill").args(["-KILL", &shell]).status().unwrap().success());
    scene.until(1, "the job is given back", READY).await;
    wait_until("no command is left", DEADLINE, async || alive(&pids).is_empty().then_some(())).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn ctrl_z_twice_ends_running_commands_and_work_resumes_after_fg() {
    let scene = Scene::new("rest", STUBBORN).await;
    let script = "set -m; \"$PGWAKE\" \"$CONN\" --config \"$CONFIG\"; echo STOPPED; read x; fg >/dev/null";
    let mut screen = under_a_shell(&scene, script);
    start_work(&mut screen);
    let pids = scene.pids(2).await;
    screen.wait("it runs", |t| t.contains("started"));
    screen.press("\u{1a}");
    screen.wait_for(WAITS);
    screen.press("\u{1a}");
    screen.wait_for("STOPPED");
    wait_until("no command is left", DEADLINE, async || alive(&pids).is_empty().then_some(())).await;
    assert_eq!((scene.number(RUNNING).await, scene.number(READY).await), (0, 1));
    screen.press("\n");
    scene.until(1, "it works again", RUNNING).await;
    screen.wait_for("Oldest ready");
    let both = scene.pids(4).await;
    screen.press("w");
    screen.wait_for("w ends the wait");
    screen.press("w");
    screen.wait_for("worker stopped");
    screen.press("q");
    screen.end();
    assert_eq!(alive(&both), Vec::<&String>::new());
}

#[tokio::test(flavor = "multi_thread")]
async fn q_waits_for_a_slow_server_to_take_the_job_back() {
    let scene = Scene::new("slow", PLAIN).await;
    let client = scene.db.connect().await;
    let hold = "create table gate ();
                create function hold() returns trigger language plpgsql as $$ begin
                  while not exists (select from public.gate) loop perform pg_sleep(0.05); end loop;
                  return new;
                end $$;
                create trigger hold before update on pgwake.jobs for each row
                  when (new.status = 'ready') execute function hold()";
    client.batch_execute(hold).await.unwrap();
    let mut screen = scene.screen();
    start_work(&mut screen);
    scene.pids(2).await;
    quit_at_once(&mut screen);
    let is_held = "select count(*) from pg_stat_activity where datname = current_database() and wait_event = 'PgSleep'";
    scene.until(1, "the server holds the statement", is_held).await;
    client.batch_execute("insert into gate default values").await.unwrap();
    assert_eq!(screen.end().0, 0);
    assert_eq!((scene.number(RUNNING).await, scene.number(READY).await), (0, 1));
}

const SENT: &str = "select count(*) from pgwake.outbox where status = 'SENT'";
const UNTOUCHED_MESSAGES: &str = "select count(*) from pgwake.outbox where started_at is null";
const SERVED: &str = "select string_agg(distinct ledger, ' ' order by ledger) from pgwake.workers";

impl Scene {
    /// A scene with one job and one message, and with `more` in `[worker]`.
    async fn with_message(name: &str, more: &str) -> Self {
        let scene = Self::new(name, "exit 0").await;
        scene.number("select pgwake.publish('orders', 'k')").await;
        fs::write(&scene.config, fs::read_to_string(&scene.config).unwrap() + more).unwrap();
        scene
    }

    /// Waits until the workers report exactly these queues.
    async fn until_serving(&self, queues: &str) {
        self.until(1, queues, &format!("select (({SERVED}) is not distinct from '{queues}')::int")).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_worker_serves_the_queue_that_was_shown_when_it_started() {
    let scene = Scene::with_message("shown", "").await;
    let mut screen = Screen::start(&[scene.db.conninfo(), "--config", &scene.config], &[], (80, 24));
    screen.wait_for("no worker alive");
    screen.press("w");
    screen.wait_for("runs the jobs of the queue jobs");
    screen.press("\r");
    scene.until(1, "the job is done", DONE).await;
    screen.press("p");
    screen.wait("it names both queues", |t| t.contains("  outbox  ") && t.contains("draining jobs"));
    scene.until_serving("jobs").await;
    assert_eq!(scene.number(UNTOUCHED_MESSAGES).await, 1);

    screen.press("w");
    screen.wait("it has stopped", |t| t.lines().next().is_some_and(|top| top.contains("worker stopped")));
    scene.number("select pgwake.enqueue('mail')").await;
    start_work(&mut screen);
    scene.until(1, "the message is sent", SENT).await;
    screen.wait_for("draining outbox");
    scene.until_serving("outbox").await;
    assert_eq!(scene.number(READY).await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_configuration_and_the_command_line_choose_other_queues() {
    let scene = Scene::with_message("chosen", "queues = [\"outbox\"]\n").await;
    let cases: [(&[&str], &str); 3] = [
        (&[], "outbox"),
        (&["--queue", "jobs"], "jobs"),
        (&["--work-on", "jobs", "--work-on", "outbox"], "jobs, outbox"),
    ];
    for (options, queues) in cases {
        let args = [&[scene.db.conninfo(), "--config", &scene.config], options].concat();
        let mut screen = Screen::start(&args, &[], WIDE);
        screen.wait_for("pgwake listens");
        screen.wait_for("primary");
        screen.press("w");
        let plural = if queues.contains(',') { "s" } else { "" };
        screen.wait_for(&format!("runs the jobs of the queue{plural} {queues}"));
        screen.press("\r");
        scene.until_serving(&queues.replace(',', "")).await;
        screen.press("q");
        assert_eq!(screen.end().0, 0);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn pgwake_work_serves_the_queues_that_the_configuration_names() {
    let work = |scene: &Scene| {
        run(&["work", scene.db.conninfo(), "--config", &scene.config, "--until-empty"], &[], "")
    };
    for (name, setting, sent) in
        [("both", "queues = [\"jobs\", \"outbox\"]\n", 1), ("some", "queues = [\"jobs\"]\n", 0)]
    {
        let scene = Scene::with_message(name, setting).await;
        assert_eq!(work(&scene).code, 0);
        assert_eq!((scene.number(DONE).await, scene.number(SENT).await), (1, sent), "{name}");
    }
    let scene = Scene::with_message("typo", "queues = [\"jobs\", \"biling\"]\n").await;
    let ran = work(&scene);
    assert!(ran.code == 1 && ran.err.contains("queue biling: not found"), "{ran:?}");
    assert_eq!(scene.number(ATTEMPTS).await, 0);
}

//! From a table that pgwake has never seen to a released lease and a running worker, without a restart.

use std::fs;
use std::path::PathBuf;

use crate::program::{self, Screen};
use crate::support::queue::migrated;
use crate::support::{self, DEADLINE, Db, wait_until};

/// A hand-written queue. A worker has claimed job 1 with plain SQL, and has died.
const JOBS: &str = "
create table jobs (
  id bigserial primary key, job_type text not null default 'mail', payload jsonb not null default '{}',
  status text not null default 'ready', run_at timestamptz not null default now(),
  attempts int not null default 0, locked_by text, locked_until timestamptz, last_error text);
insert into jobs select from generate_series(1, 3);
update jobs set status = 'running', locked_by = 'box-7', locked_until = now() - interval '5 min', attempts = 1
where id = 1;";

/// A hand-written outbox, with a token and an expiry, but no column for the worker.
const OUTBOX: &str = "
create table outbox_message (
  id uuid primary key default gen_random_uuid(), topic text not null default 'paid', payload jsonb,
  status text not null default 'PENDING', attempts int not null default 0, next_attempt_at timestamptz,
  lease_token uuid, lease_until timestamptz, last_error text, created_at timestamptz not null default now(),
  sent_at timestamptz);
insert into outbox_message (status, lease_token, lease_until)
values ('PROCESSING', gen_random_uuid(), now() - interval '5 min'), ('PENDING', null, null);";

/// A database, and a configuration folder of its own, because saved profiles apply to every database.
struct Scene {
    db: Db,
    home: PathBuf,
}

impl Scene {
    async fn new(db: Db, sql: &str) -> Self {
        db.connect().await.batch_execute(sql).await.unwrap();
        let home = program::home().join(&db.name);
        let _ = fs::remove_dir_all(&home);
        fs::create_dir_all(home.join(".config/pgwake")).unwrap();
        let config = ".config/pgwake/config.toml";
        fs::copy(program::home().join(config), home.join(config)).unwrap();
        Self { db, home }
    }

    fn screen(&self) -> Screen {
        Screen::start(&[self.db.conninfo()], &[("HOME", self.home.to_str().unwrap())], (140, 42))
    }

    async fn until(&self, condition: &str) {
        let (client, sql) = (self.db.connect().await, format!("select {condition}"));
        let holds = async || client.query_one(&sql, &[]).await.unwrap().get::<_, bool>(0).then_some(());
        wait_until(condition, DEADLINE, holds).await;
    }
}

fn explain(screen: &mut Screen) {
    screen.wait_for("(guessed, watching only)");
    screen.wait_for("e how it's read");
    screen.press("e");
    screen.wait_for("save as a profile");
}

fn save(screen: &mut Screen) {
    screen.press("s");
    screen.wait("the saved queue", |text| text.contains("saved as") && !text.contains("guessed"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stuck_lease_is_released_with_three_keys() {
    let released = [
        (JOBS, "(select status = 'ready' and locked_by is null from jobs where id = 1)"),
        (OUTBOX, "(select bool_and(status = 'PENDING' and lease_token is null) from outbox_message)"),
    ];
    for (table, is_released) in released {
        let scene = Scene::new(support::database().await, table).await;
        let mut screen = scene.screen();
        screen.wait_for("r release");
        screen.press("r");
        screen.wait_for("Ctrl-S save, then preview");
        screen.press("\u{13}");
        screen.wait_for("Enter confirm");
        screen.press("\r");
        scene.until(is_released).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_answer_about_a_state_is_saved_for_other_commands() {
    let sql = format!("{JOBS} insert into jobs (status) values ('limbo'), ('limbo')");
    let scene = Scene::new(support::database().await, &sql).await;
    let mut screen = scene.screen();
    explain(&mut screen);
    screen.press("\r");
    screen.wait_for("What does the state limbo mean?");
    screen.wait_for("5 failed");
    screen.press("5");
    screen.wait_for("your answer");
    save(&mut screen);
    let home = [("HOME", scene.home.to_str().unwrap())];
    let status = program::run(&["status", "--json", scene.db.conninfo()], &home, "");
    let status: serde_json::Value = serde_json::from_str(&status.out).expect(&status.err);
    assert_eq!(status["queues"][0]["failed"]["value"], 2);
    assert_ne!(status["queues"][0]["guessed"], true);
}

#[tokio::test(flavor = "multi_thread")]
async fn jobs_that_arrive_refute_the_note_that_none_waits() {
    let sql = "create table outbox (id bigserial primary key, payload jsonb, status text not null, lease_token text,
                 locked_until timestamptz, created_at timestamptz default now(), sent_at timestamptz);
               insert into outbox (status, sent_at) select 'SENT', now() from generate_series(1, 20)";
    let scene = Scene::new(support::database().await, sql).await;
    let mut screen = scene.screen();
    explain(&mut screen);
    screen.wait_for("no job waits");
    let add = "insert into outbox (status) select 'PENDING' from generate_series(1, 55)";
    scene.db.connect().await.batch_execute(add).await.unwrap();
    let shown = screen.wait_for(" 55  status");
    assert!(!shown.contains("no job waits"), "{shown}");
    save(&mut screen);
    let saved = fs::read_to_string(scene.home.join(".config/pgwake/profiles/public.outbox.toml")).unwrap();
    assert!(saved.contains("ready = \"PENDING\"") && !saved.contains("no job waits"), "{saved}");
}

/// Presses `w`, and answers all that comes before the question for the command.
fn until_command(screen: &mut Screen) {
    screen.wait_for("(guessed, watching only)");
    screen.press("w");
    screen.wait_for("Which word means done?");
    screen.press("over\r");
    screen.wait_for("save, and run one job");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_worker_key_reads_the_configuration_again() {
    let scene = Scene::new(support::database().await, JOBS).await;
    let mut screen = scene.screen();
    until_command(&mut screen);
    screen.press("\t");
    screen.wait("the lines to add", |text| {
        ["[worker]", "config.toml", "--handler"].iter().all(|part| text.contains(part))
    });
    screen.close_dialog("[worker]");
    fs::write(scene.home.join(".config/pgwake/config.toml"), "[worker]\ncommand = [\"true\"]\n").unwrap();
    // The first press may have found the new lines by now.
    screen.press("w");
    screen.wait_for("bin/true");
    screen.press("\r");
    screen.wait_for("go on with all jobs");
    screen.press("\r");
    scene.until("(select bool_and(status = 'over') from jobs)").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_typed_command_runs_the_jobs_and_its_worker_feeds_the_figures() {
    let scene = Scene::new(support::database().await, JOBS).await;
    let mut screen = scene.screen();
    until_command(&mut screen);
    screen.press("./absent\r");
    screen.wait_for("no such program");
    screen.press("\u{15}true --typed\r");
    screen.wait_for("go on with all jobs");
    screen.press("\r");
    screen.wait_for("100.0% ok");
    screen.press("6");
    screen.wait_for("claims job");
    let client = scene.db.connect().await;
    let others = "select pg_terminate_backend(pid) from pg_stat_activity
                  where datname = current_database() and application_name like 'pgwake%work%'";
    client.batch_execute(others).await.unwrap();
    screen.press("1");
    screen.wait_for("  last ");
    scene.until("to_regnamespace('pgwake') is null").await;
    for file in ["config.toml", "profiles/public.jobs.toml"] {
        assert!(
            !fs::read_to_string(scene.home.join(".config/pgwake").join(file)).unwrap().contains("--typed")
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_read_only_dashboard_asks_nothing() {
    let scene = Scene::new(support::database().await, JOBS).await;
    let home = [("HOME", scene.home.to_str().unwrap())];
    let mut screen = Screen::start(&[scene.db.conninfo(), "--read-only"], &home, (140, 42));
    screen.wait_for("(guessed, watching only)");
    screen.press("w");
    screen.wait_for("can't start a worker: --read-only");
}

#[tokio::test(flavor = "multi_thread")]
async fn beside_known_queues_a_table_is_opened_last() {
    let scene = Scene::new(migrated().await, OUTBOX).await;
    assert!(!scene.screen().wait_for("jobs  queue 1 of 3").contains("watching only"));
}

/// No job is running or has failed, so no row shows the words for that.
const QUIET: &str = "
create table background_jobs (
  id serial primary key, type text not null default 'import', status text not null default 'pending', payload jsonb,
  attempts int not null default 0, error text, locked_at timestamptz, completed_at timestamptz,
  created_at timestamptz not null default now());
insert into background_jobs (status, attempts, completed_at) select 'completed', 1, now() from generate_series(1, 20);";

#[tokio::test(flavor = "multi_thread")]
async fn a_saved_guess_counts_the_jobs_that_the_guess_counted() {
    let scene = Scene::new(support::database().await, QUIET).await;
    let client = scene.db.connect().await;
    let mut screen = scene.screen();
    screen.wait_for("(guessed, watching only)");
    let stuck = "insert into background_jobs (id, status, locked_at) values (101, 'running', now()), (102, 'pending', now())";
    client.batch_execute(stuck).await.unwrap();
    screen.press("e");
    screen.wait_for("save as a profile");
    let later = "insert into background_jobs (id, status) values (103, 'processing'), (104, 'failed')";
    client.batch_execute(later).await.unwrap();
    save(&mut screen);
    screen.press("3");
    screen.wait_for("Leases · 3 held");
    let saved =
        fs::read_to_string(scene.home.join(".config/pgwake/profiles/background_jobs.toml")).unwrap();
    assert!(saved.contains("running = \"running\""), "{saved}");

    let home = [("HOME", scene.home.to_str().unwrap())];
    for table in ["background_jobs", "public.background_jobs"] {
        let status = program::run(&["status", "--json", "--table", table, scene.db.conninfo()], &home, "");
        let status: serde_json::Value = serde_json::from_str(&status.out).expect(&status.err);
        let queue = &status["queues"][0];
        assert_eq!([&queue["running"]["value"], &queue["failed"]["value"]], [3, 1]);
        assert_ne!(queue["guessed"], true);
    }
    let release = [
        "job",
        "release",
        "101",
        "--live",
        "--yes",
        "--table",
        "background_jobs",
        "-d",
        scene.db.conninfo(),
    ];
    let released = program::run(&release, &home, "");
    assert_eq!(released.code, 0, "{}", released.err);

    // The profile isn't for a table of the same name that has other columns.
    client.batch_execute("alter table background_jobs drop column error").await.unwrap();
    let status =
        program::run(&["status", "--json", "--table", "background_jobs", scene.db.conninfo()], &home, "");
    let status: serde_json::Value = serde_json::from_str(&status.out).expect(&status.err);
    assert_eq!(status["queues"][0]["guessed"], true);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_answer_about_one_zone_settles_all_that_were_assumed() {
    for created in ["now() at time zone 'Asia/Seoul'", "now() at time zone 'UTC'"] {
        let db = support::database().await;
        let sql = format!(
            "alter database {} set timezone = 'UTC'; {}
             delete from outbox_message;
             insert into outbox_message (status, created_at, sent_at)
             select 'SENT', {created}, now() at time zone 'Asia/Seoul' from generate_series(1, 9)",
            db.name,
            OUTBOX.replace("timestamptz", "timestamp")
        );
        let scene = Scene::new(db, &sql).await;
        let mut screen = scene.screen();
        screen.wait_for("(guessed, watching only)");
        screen.press("e");
        screen.wait_for("the times in");
        screen.press("\r");
        screen.wait_for("In which time zone");
        screen.press("Asia/Seoul\r");
        screen.wait_for("next_attempt_at is in Asia/Seoul");
        save(&mut screen);
        let stuck = format!(
            "insert into outbox_message (status, created_at, lease_until) values
             ('PROCESSING', {created}, now() at time zone 'Asia/Seoul' - interval '2 min'), ('PENDING', {created}, null)"
        );
        scene.db.connect().await.batch_execute(&stuck).await.unwrap();
        let home = [("HOME", scene.home.to_str().unwrap())];
        let status = program::run(&["status", "--json", scene.db.conninfo()], &home, "");
        let status: serde_json::Value = serde_json::from_str(&status.out).expect(&status.err);
        let queue = &status["queues"][0];
        assert_eq!(queue["expired"]["value"], 1);
        assert!(queue["oldest_ready_job_age_seconds"]["value"].as_f64().unwrap() < 3600.0);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_first_waiting_rows_correct_the_guess_of_an_idle_queue() {
    let sql =
        "create table mail_jobs (id serial primary key, payload jsonb, status text not null, attempts int,
                                       created_at timestamptz not null default now() - interval '2 min');
               insert into mail_jobs (status) values ('complete')";
    let scene = Scene::new(support::database().await, sql).await;
    let home = [("HOME", scene.home.to_str().unwrap())];
    let by_name = Screen::start(&[scene.db.conninfo(), "--table", "mail_jobs"], &home, (140, 42));
    let mut screens = [scene.screen(), by_name];
    for screen in &mut screens {
        screen.wait_for("assuming that 'pending' means ready");
    }
    let add = "insert into mail_jobs (status) select 'queued' from generate_series(1, 23)";
    scene.db.connect().await.batch_execute(add).await.unwrap();
    for screen in &mut screens {
        screen.wait_for("23 ready");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_drain_deletes_rows_only_after_a_yes() {
    let sql = "create table outbox (id bigserial primary key, topic text, payload jsonb, created_at timestamptz default now());
               insert into outbox (topic) values ('a'), ('a')";
    let scene = Scene::new(support::database().await, sql).await;
    let args = [scene.db.conninfo(), "--table", "outbox", "--command", "true"];
    let mut screen = Screen::start(&args, &[("HOME", scene.home.to_str().unwrap())], (140, 42));
    screen.wait_for("2 ready");
    for (key, shown) in [
        ("w", "May the worker DELETE"),
        ("1", "then no worker can start"),
        ("\r", "May the worker DELETE"),
        ("2", "save, and run one job"),
    ] {
        screen.press(key);
        screen.wait_for(shown);
    }
    scene.until("(select count(*) = 2 from outbox)").await;
    screen.press("\r");
    screen.wait_for("Its row is gone");
    scene.until("(select array_agg(id) = '{2}' from outbox)").await;
}

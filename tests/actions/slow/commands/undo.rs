//! `pgwake job undo`: which jobs it restores, which it refuses, and its file.

use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::process::Command;

use tokio_postgres::Client;

use crate::program::{self, Ran, Screen, undo};
use crate::support::library::fixture;
use crate::support::queue::{ask, migrated, number, run};
use crate::support::{DEADLINE, Db, copy_of, database, server, wait_until};

struct Scene {
    db: Db,
    client: Client,
    state: tempfile::TempDir,
}

impl Scene {
    async fn of(db: Db, sql: &str) -> Self {
        let client = db.connect().await;
        run(&client, sql).await;
        Self { db, client, state: tempfile::tempdir().unwrap() }
    }

    async fn with_jobs(jobs: u32) -> Self {
        let fill =
            format!("insert into pgwake.jobs (job_type) select 'mail' from generate_series(1, {jobs})");
        Self::of(migrated().await, &fill).await
    }

    fn env(&self) -> [(&str, &str); 1] {
        [("XDG_STATE_HOME", self.state.path().to_str().unwrap())]
    }

    fn job(&self, command: &str) -> Ran {
        let args: Vec<&str> =
            ["job"].into_iter().chain(command.split(' ')).chain(["-d", self.db.conninfo()]).collect();
        program::run(&args, &self.env(), "")
    }

    /// The file of the first give-up.
    fn file(&self) -> PathBuf {
        let files =
            std::fs::read_dir(self.state.path().join("pgwake")).unwrap().map(|file| file.unwrap().path());
        files.filter(|path| path.extension().is_some_and(|it| it == "undo")).min().unwrap()
    }

    fn undo_first(&self, options: &str) -> Ran {
        self.job(&format!("undo {} {options}", self.file().display()))
    }

    async fn failed(&self) -> String {
        let ids = "select string_agg(id::text, ' ' order by id) from pgwake.jobs where status = 'failed'";
        ask(&self.client, ids).await.unwrap_or_default()
    }

    async fn wait_for_sessions(&self, sessions: i64, condition: &str) {
        let sql = format!(
            "select count(*) from pg_stat_activity where datname = current_database() and {condition}"
        );
        wait_until(condition, DEADLINE, async || {
            (number(&self.client, &sql).await == sessions).then_some(())
        })
        .await;
    }
}

#[tokio::test]
async fn only_jobs_that_are_as_this_give_up_left_them_come_back() {
    let scene = Scene::with_jobs(5).await;
    let said = scene.job("give-up --queue jobs --all --yes").err;
    scene.job("retry --queue jobs 2 --yes");
    scene.job("give-up --queue jobs 2 --yes");
    run(&scene.client, "delete from pgwake.jobs where id = 3").await;
    assert!(scene.undo_first("--dry-run").out.contains("would restore 3 jobs"));
    assert_eq!(scene.failed().await, "1 2 4 5");

    let first = undo(&said);
    assert!(
        first.code == 1 && first.err.contains("3 jobs restored") && first.err.contains("2 jobs left alone"),
        "{first:?}"
    );
    assert_eq!(scene.failed().await, "2");

    scene.job("give-up --queue jobs --all --yes");
    let second = undo(&said);
    assert!(second.code == 1 && second.err.contains("5 jobs left alone"), "{second:?}");
    assert_eq!(scene.failed().await, "1 2 4 5");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_copy_of_the_database_is_refused_unless_the_person_says_it_is_the_same() {
    let scene = Scene::with_jobs(2).await;
    scene.job("give-up --queue jobs --all --yes");
    scene.wait_for_sessions(1, "backend_type = 'client backend'").await;
    let Scene { db, client, state } = scene;
    drop(client);
    let copy = copy_of(&db.name, server()).await;
    let scene = Scene { client: copy.connect().await, db: copy, state };
    let refused = scene.undo_first("--yes");
    assert!(refused.code == 1 && refused.err.contains("another database"), "{refused:?}");
    assert_eq!(scene.failed().await, "1 2");
    assert_eq!((scene.undo_first("--yes --same-database").code, scene.failed().await.as_str()), (0, ""));
}

#[tokio::test]
async fn of_two_tenants_only_the_one_of_the_give_up_gets_jobs_back() {
    let tenant =
        |name: &str| format!("create schema {name}; set search_path = {name}; {}", fixture("oban"));
    let scene = Scene::of(database().await, &(tenant("a") + &tenant("b"))).await;
    let given_up = scene.job("give-up --table b.oban_jobs --all --yes");
    assert!(given_up.out.contains("60 s") && given_up.err.contains("60 s"), "{given_up:?}");
    scene.job("give-up --table a.oban_jobs --all --yes");
    let refused = scene.undo_first("--yes --table a.oban_jobs");
    assert!(refused.code == 1 && refused.err.contains("another table"), "{refused:?}");
    assert_eq!(scene.undo_first("--yes").code, 0);
    for (schema, ready) in [("a", 0), ("b", 5)] {
        let sql = format!("select count(*) from {schema}.oban_jobs where state = 'available'");
        assert_eq!(number(&scene.client, &sql).await, ready, "{schema}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_killed_give_up_has_a_private_file_that_the_log_names() {
    let scene = Scene::with_jobs(250).await;
    let hold_the_second_batch = r#"
        update pgwake.jobs set payload = '{"card": "secret"}';
        create table public.gate ();
        create function public.hold() returns trigger language plpgsql as
          'begin while not exists (select from public.gate) loop perform pg_sleep(0.05); end loop; return null; end';
        create trigger hold after update on pgwake.jobs for each row when (new.id = 150) execute function public.hold()"#;
    run(&scene.client, hold_the_second_batch).await;
    let args = ["job", "give-up", "--queue", "jobs", "--all", "--yes", "-d", scene.db.conninfo()];
    let mut screen = Screen::start(&args, &scene.env(), (80, 24));
    scene.wait_for_sessions(1, "wait_event = 'PgSleep'").await;
    Command::new("kill").args(["-KILL", &screen.pid().to_string()]).status().unwrap();
    screen.end();
    run(&scene.client, "insert into public.gate default values").await;
    scene.wait_for_sessions(0, "application_name like '%/operator'").await;

    let file = scene.file();
    let log = std::fs::read_to_string(file.with_file_name("releases.log")).unwrap();
    assert!(log.contains(file.to_str().unwrap()), "{log}");
    assert_eq!(file.metadata().unwrap().permissions().mode() & 0o777, 0o600);
    assert!(!std::fs::read_to_string(&file).unwrap().contains("secret"));
    scene.job("give-up --queue jobs 150 --yes");
    let undone = scene.undo_first("--yes");
    assert!(undone.code == 0 && undone.out.contains("100 jobs restored"), "{undone:?}");
    assert_eq!(scene.failed().await, "150");
}

#[tokio::test]
async fn batches_grow_and_a_cut_in_a_large_one_loses_no_job() {
    let scene = Scene::with_jobs(6_000).await;
    let cut = "
        create function public.cut() returns trigger language plpgsql as
          'begin perform pg_terminate_backend(pg_backend_pid()); return null; end';
        create trigger cut after update on pgwake.jobs for each row when (new.id = 5900) execute function public.cut()";
    run(&scene.client, cut).await;
    assert_eq!(scene.job("give-up --queue jobs --all --yes").code, 1);
    let largest = "select max(jobs) from (select count(*) as jobs from pgwake.jobs where status = 'failed' group by xmin::text) b";
    assert!((101..=1_000).contains(&number(&scene.client, largest).await));
    assert_eq!(scene.undo_first("--yes").code, 0);
    assert_eq!(scene.failed().await, "");
}

const ALL_ROWS: &str = "select md5(string_agg(j::text, '' order by id)) from pgwake.jobs j";

#[tokio::test(flavor = "multi_thread")]
async fn a_killed_postponement_can_be_undone() {
    let scene = Scene::with_jobs(250).await;
    let before = ask(&scene.client, ALL_ROWS).await;
    let hold_the_second_batch = "
        create table public.gate ();
        create function public.hold() returns trigger language plpgsql as
          'begin while not exists (select from public.gate) loop perform pg_sleep(0.05); end loop; return null; end';
        create trigger hold after update on pgwake.jobs for each row when (new.id = 150) execute function public.hold()";
    run(&scene.client, hold_the_second_batch).await;
    let args =
        ["job", "postpone", "--queue", "jobs", "--all", "--by", "1h", "--yes", "-d", scene.db.conninfo()];
    let mut screen = Screen::start(&args, &scene.env(), (80, 24));
    scene.wait_for_sessions(1, "wait_event = 'PgSleep'").await;
    Command::new("kill").args(["-KILL", &screen.pid().to_string()]).status().unwrap();
    screen.end();
    run(&scene.client, "insert into public.gate default values").await;
    scene.wait_for_sessions(0, "application_name like '%/operator'").await;

    assert_eq!(number(&scene.client, "select count(*) from pgwake.jobs where run_at > now()").await, 100);
    assert_eq!(scene.undo_first("--yes").code, 0);
    assert_eq!(ask(&scene.client, ALL_ROWS).await, before);
}

#[tokio::test]
async fn a_postponement_that_is_cut_in_a_large_batch_can_be_undone() {
    let scene = Scene::with_jobs(6_000).await;
    let before = ask(&scene.client, ALL_ROWS).await;
    let cut = "
        create function public.cut() returns trigger language plpgsql as
          'begin perform pg_terminate_backend(pg_backend_pid()); return null; end';
        create trigger cut after update on pgwake.jobs for each row when (new.id = 5900) execute function public.cut()";
    run(&scene.client, cut).await;
    assert_eq!(scene.job("postpone --queue jobs --all --over 2h --yes").code, 1);
    assert_ne!(ask(&scene.client, ALL_ROWS).await, before);
    assert_eq!(scene.undo_first("--yes").code, 0);
    assert_eq!(ask(&scene.client, ALL_ROWS).await, before);
}

#[tokio::test]
async fn an_undo_leaves_a_postponed_job_that_somebody_has_moved_since() {
    let scene = Scene::with_jobs(3).await;
    assert_eq!(scene.job("postpone --queue jobs --all --by 1h --yes").code, 0);
    run(&scene.client, "update pgwake.jobs set run_at = now() + '5 h' where id = 2").await;
    let undone = scene.undo_first("--yes");
    assert!(undone.code == 1 && undone.err.contains("2 jobs restored"), "{undone:?}");
    let later = "select string_agg(id::text, ' ') from pgwake.jobs where run_at > now()";
    assert_eq!(ask(&scene.client, later).await.as_deref(), Some("2"));
}

#[tokio::test]
async fn a_batch_with_long_errors_gets_several_lines_and_comes_back_whole() {
    let scene = Scene::with_jobs(10).await;
    run(&scene.client, "update pgwake.jobs set last_error = repeat('x', 1000000)").await;
    scene.job("give-up --queue jobs --all --yes");
    assert!(std::fs::read_to_string(scene.file()).unwrap().lines().count() > 2);
    assert_eq!(scene.undo_first("--yes").code, 0);
    let whole = "select count(*) from pgwake.jobs where status = 'ready' and length(last_error) = 1000000";
    assert_eq!(number(&scene.client, whole).await, 10);
}

#[tokio::test]
async fn a_batch_that_was_saved_and_not_committed_counts_for_nothing() {
    let scene = Scene::with_jobs(3).await;
    let refuse_at_commit = "
        create function public.refuse() returns trigger language plpgsql as 'begin raise ''no''; end';
        create constraint trigger refuse after update on pgwake.jobs initially deferred for each row when (new.id = 2)
        execute function public.refuse()";
    run(&scene.client, refuse_at_commit).await;
    let said = scene.job("give-up --queue jobs --all --yes").err;
    assert_eq!(scene.failed().await, "1 3");
    let undone = undo(&said);
    assert!(undone.code == 0 && undone.out.contains("2 jobs restored"), "{undone:?}");
}

#[tokio::test]
async fn a_file_that_cannot_be_used_gets_one_line_and_changes_nothing() {
    let scene = Scene::with_jobs(2).await;
    scene.job("give-up --queue jobs --all --yes");
    let whole = std::fs::read_to_string(scene.file()).unwrap();
    for (name, text, code, advice) in [
        ("old.ids", "1\n2\n".to_owned(), 2, "pgwake job retry - --cancelled --yes -d "),
        ("empty", String::new(), 2, "isn't the file of a give-up"),
        ("newer", whole.replace("\"pgwake_undo\":2", "\"pgwake_undo\":3"), 2, "newer pgwake"),
        ("damaged", whole.replace("\"were_running\"", "nonsense"), 1, "line 2"),
    ] {
        let path = scene.state.path().join(name);
        std::fs::write(&path, text).unwrap();
        let ran = scene.job(&format!("undo {} --yes", path.display()));
        assert!(
            ran.code == code && ran.err.contains(advice) && ran.err.lines().count() == 1,
            "{name}: {ran:?}"
        );
    }
    assert_eq!(scene.undo_first("--reason x").code, 2, "it can't ask");
    assert_eq!(scene.failed().await, "1 2");
    std::fs::write(scene.file(), format!("\u{feff}{}", whole.replace('\n', "\r\n"))).unwrap();
    assert_eq!((scene.undo_first("--yes").code, scene.failed().await.as_str()), (0, ""));
}

#[tokio::test]
async fn the_newest_file_is_that_of_the_newest_give_up_even_if_it_saved_nothing() {
    let scene = Scene::with_jobs(3).await;
    let claim =
        "update pgwake.jobs set status = 'running', locked_by = 'w', lease_token = gen_random_uuid(),
                 locked_until = now() + interval '1 h' where id = 3";
    run(&scene.client, claim).await;
    let files = || {
        let folder = std::fs::read_dir(scene.state.path().join("pgwake")).unwrap();
        let mut files = Vec::from_iter(folder.map(|file| file.unwrap().path()));
        files.retain(|path| path.extension().is_some_and(|it| it == "undo"));
        files.sort();
        files
    };
    assert_eq!(scene.job("give-up --queue jobs --all --yes").code, 0);
    for unconfirmed in ["3 --yes", "3 --live --dry-run", "--type fax --yes --dry-run"] {
        scene.job(&format!("give-up --queue jobs {unconfirmed}"));
        assert_eq!(files().len(), 1, "{unconfirmed}");
    }
    for (at, jobs) in ["3 --live", "--type fax"].into_iter().enumerate() {
        let ran = scene.job(&format!("give-up --queue jobs {jobs} --yes"));
        assert!(ran.code == 0 && !ran.err.contains("to undo this"), "{ran:?}");
        let ran = scene.job(&format!("undo {} --yes", files()[at + 1].display()));
        assert!(ran.code == 1 && ran.err.contains("nothing to restore"), "{jobs}: {ran:?}");
        assert_eq!(scene.failed().await, "1 2 3");
    }
    assert_eq!((scene.undo_first("--yes").code, scene.failed().await.as_str()), (0, "3"));
}

#[tokio::test]
async fn a_hand_written_table_gets_its_own_words_and_types_back() {
    let table = r#"
        create type "Phase" as enum ('pending', 'running', 'done', 'failed', 'cancelled');
        create table tasks (id uuid primary key default gen_random_uuid(), status "Phase" not null default 'pending',
          run_at timestamptz not null default now() + '30 days', attempts int not null default 1, "lastError" json,
          locked_by text, locked_until timestamptz, finished_at timestamptz, updated_at timestamptz default '2026-02-03 04:05:06.789');
        insert into tasks ("lastError") values (null), ('null'), ('{"b": 1,  "a": 1e400}'), ('["first"]')"#;
    let scene = Scene::of(database().await, table).await;
    let profile = scene.state.path().join("tasks.toml");
    let suggested = program::run(&["profile", "suggest", "tasks", "-d", scene.db.conninfo()], &[], "");
    std::fs::write(&profile, &suggested.out).unwrap();
    let rows = "select string_agg(t::text, ' ' order by id) from tasks t";
    let before = ask(&scene.client, rows).await;
    run(&scene.client, &format!("alter database {} set datestyle = 'SQL, DMY'", scene.db.name)).await;
    let given_up = scene.job(&format!("give-up --all --yes --profile {}", profile.display()));
    assert!(given_up.out.contains("4 jobs given up"), "{given_up:?}\n{suggested:?}");
    run(&scene.client, &format!("alter database {} set datestyle = 'SQL, MDY'", scene.db.name)).await;
    let undone = undo(&given_up.err);
    assert_eq!((undone.code, ask(&scene.client, rows).await), (0, before), "{undone:?}");
}

#[tokio::test]
async fn what_can_be_read_of_a_cut_file_is_restored_and_the_exit_code_tells_of_the_rest() {
    for is_mid_line in [false, true] {
        let scene = Scene::with_jobs(250).await;
        scene.job("give-up --queue jobs --all --yes");
        let whole = std::fs::read_to_string(scene.file()).unwrap();
        let end = whole.match_indices('\n').nth(1).unwrap().0 + if is_mid_line { 50 } else { 1 };
        std::fs::write(scene.file(), &whole[..end]).unwrap();
        let ran = scene.undo_first("--yes");
        assert!(
            ran.code == 1 && ran.err.contains("100 jobs restored") && ran.err.contains("lacks 150 jobs"),
            "{ran:?}"
        );
    }
}

#[tokio::test]
async fn the_whole_jobs_of_a_line_that_is_cut_off_are_restored() {
    let scene = Scene::with_jobs(4).await;
    scene.job("give-up --queue jobs --all --yes");
    let whole = std::fs::read_to_string(scene.file()).unwrap();
    std::fs::write(scene.file(), &whole[..whole.len() - 30]).unwrap();
    let ran = scene.undo_first("--yes");
    assert!(
        ran.code == 1 && ran.err.contains("3 jobs restored") && ran.err.contains("lacks 1 job"),
        "{ran:?}"
    );
    assert_eq!(scene.failed().await.split(' ').count(), 1);
}

#[tokio::test]
async fn a_state_that_a_trigger_keeps_is_no_success() {
    let scene = Scene::with_jobs(3).await;
    let keep = "create function public.keep() returns trigger language plpgsql as 'begin return old; end';
        create trigger keep before update on pgwake.jobs for each row when (old.id = 1 or old.id = 2 and old.status = 'failed')
        execute function public.keep()";
    run(&scene.client, keep).await;
    let ran = scene.job("give-up --queue jobs --all --yes");
    assert!(ran.code == 1 && ran.err.contains("a trigger has kept 1 job open"), "{ran:?}");
    let ran = scene.undo_first("--yes");
    assert!(ran.code == 1 && ran.err.contains("1 job restored"), "{ran:?}");
    assert_eq!(scene.failed().await, "2");
}

#[tokio::test]
async fn a_rewritten_table_keeps_its_undo_and_a_finished_job_with_the_same_version_stays() {
    let scene = Scene::with_jobs(3).await;
    scene.job("give-up --queue jobs --all --yes");
    let rewrite = "set session_replication_role = replica; create temp table copy as table pgwake.jobs; truncate pgwake.jobs;
                   update copy set status = 'done' where id = 2; update copy set attempts = 1 where id = 3;
                   insert into pgwake.jobs overriding system value select * from copy order by id desc";
    run(&scene.client, rewrite).await;
    // As after a fail-over that has lost the give-up, where another transaction gets its number.
    let xmin = ask(&scene.client, "select xmin::text from pgwake.jobs limit 1").await.unwrap();
    let mut lines: Vec<serde_json::Value> =
        std::fs::read_to_string(scene.file()).unwrap().lines().map(|line| line.parse().unwrap()).collect();
    for job in &mut lines[1]["jobs"].as_array_mut().unwrap().iter_mut().filter(|job| job["id"] != "1") {
        job["left"]["xmin"] = xmin.parse().unwrap();
    }
    std::fs::write(scene.file(), format!("{}\n{}\n", lines[0], lines[1])).unwrap();
    let ran = scene.undo_first("--yes");
    let states =
        ask(&scene.client, "select string_agg(status::text, ' ' order by id) from pgwake.jobs").await;
    assert_eq!((ran.code, states.unwrap().as_str()), (1, "ready done failed"), "{ran:?}");
}

#[tokio::test]
async fn jobs_come_back_with_any_key_and_after_a_trigger_has_written_them_again() {
    const COLUMNS: &str = "status text not null default 'ready' check (status in ('ready', 'running', 'done', 'failed')),
        run_at timestamptz not null default now(), created_at timestamptz not null default clock_timestamp(),
        attempts int not null default 0, last_error text, finished_at timestamptz, note text";
    let touch = "create function touch() returns trigger language plpgsql as
                   'begin update tasks set note = status where id = new.id; return null; exception when others then raise; end';
                 create constraint trigger touch after update of status on tasks initially deferred for each row execute function touch()";
    for (table, has_limit) in [
        (format!("(id serial, {COLUMNS}, primary key (id, status)) partition by list (status);
                  create table open partition of tasks for values in ('ready'); create table ended partition of tasks default"), false),
        (format!("(id serial, {COLUMNS}, primary key (created_at, id))"), false),
        (format!("(id serial primary key, {COLUMNS}); {touch}"), false),
        (format!("({COLUMNS})"), true),
    ] {
        let fill = "insert into tasks (attempts) select n % 2 from generate_series(1, 20) n";
        let scene = Scene::of(database().await, &format!("create table tasks {table}; {fill}")).await;
        let profile = scene.state.path().join("tasks.toml");
        std::fs::write(&profile, program::run(&["profile", "suggest", "tasks", "-d", scene.db.conninfo()], &[], "").out).unwrap();
        let given_up = scene.job(&format!("give-up --all --yes --profile {}", profile.display()));
        assert_eq!(given_up.err.contains("warning: An undo must come before"), has_limit, "{table}: {given_up:?}");
        run(&scene.client, &format!("alter database {} set timezone = 'Asia/Tokyo'", scene.db.name)).await;
        if !has_limit {
            run(&scene.client, "vacuum full tasks").await;
        }
        let undone = undo(&given_up.err);
        let ready = number(&scene.client, "select count(*) from tasks where status = 'ready'").await;
        assert_eq!((undone.code, ready), (0, 20), "{table}: {undone:?}");
    }
}

#[tokio::test]
async fn the_file_of_another_server_needs_the_word_that_the_database_has_moved() {
    let scene = Scene::with_jobs(2).await;
    scene.job("give-up --queue jobs --all --yes");
    let saved = std::fs::read_to_string(scene.file()).unwrap();
    std::fs::write(scene.file(), saved.replacen("\"server\":\"", "\"server\":\"1", 1)).unwrap();
    let refused = scene.undo_first("--yes");
    assert!(refused.code == 1 && refused.err.contains("another server"), "{refused:?}");
    assert_eq!(scene.failed().await, "1 2");
    assert_eq!(scene.undo_first("--yes --same-database").code, 0);
    assert_eq!(scene.failed().await, "");
}

#[tokio::test]
async fn the_note_goes_although_other_rows_have_lists_of_errors_by_now() {
    let sql = "create table mails (id serial primary key, status text default 'new', errors text);
               insert into mails select from generate_series(1, 2)";
    let scene = Scene::of(database().await, sql).await;
    let path = scene.state.path().join("mails.toml");
    let profile = "table = 'mails'\ncolumns = { status = 'status', last_error = 'errors' }\nstates = { ready = 'new', failed = 'dead' }";
    std::fs::write(&path, profile).unwrap();
    let options = format!("--yes --profile {}", path.display());
    let rows = async || {
        ask(
            &scene.client,
            "select string_agg(concat(status, left(errors, 5)), ' ' order by id) from mails where id <= 2",
        )
        .await
        .unwrap()
    };
    scene.job(&format!("give-up --all {options}"));
    assert_eq!(rows().await, "deadgiven deadgiven");
    run(
        &scene.client,
        "insert into mails (status, errors) select 'dead', '[\"timeout\"]' from generate_series(1, 20)",
    )
    .await;
    scene.job(&format!("retry 1 {options}"));
    scene.undo_first(&options);
    assert_eq!(rows().await, "new new");
}

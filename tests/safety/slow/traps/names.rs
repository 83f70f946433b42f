//! Traps that have the name of a built-in function, operator, relation or type.

use super::commands::{Command, READING, WRITING, on_library, run_all, run_on};
use super::queues::{Id, LIBRARIES, add_libraries, fill_own};
use super::scene::{self, Findings, Log, readers, sql, wait_until_left};
use super::tour::tour;
use crate::pooler::Pooler;
use crate::program;
use crate::support::{Db, connect};

/// Runs `migrate`, the first command that meets the traps, and adds jobs.
async fn migrate_and_fill(db: &Db, findings: &mut Findings) {
    run_all(db, "postgres", &WRITING[..1], &[], findings).await;
    fill_own(db).await;
}

/// The writing commands, except those for the queue in `public`. That schema belongs to the database's owner.
fn outside_public() -> Vec<Command> {
    WRITING.iter().filter(|command| !command.line.contains("jobs-plain")).cloned().collect()
}

/// A database with the traps in `public`, our own queues and those of these libraries.
async fn with_queues(libraries: &[(&str, Id)]) -> (Db, Findings) {
    let db = scene::database().await;
    let mut findings = Findings::default();
    migrate_and_fill(&db, &mut findings).await;
    add_libraries(&db, libraries).await;
    (db, findings)
}

async fn assert_reading_springs_no_trap(role: &str, commands: &[Command], libraries: &[(&str, Id)]) {
    let (db, mut findings) = with_queues(libraries).await;
    run_all(&db, role, commands, &[], &mut findings).await;
    findings.judge();
}

#[tokio::test(flavor = "multi_thread")]
async fn no_command_that_reads_as_a_superuser_calls_a_function_or_operator_in_public() {
    assert_reading_springs_no_trap("postgres", READING, LIBRARIES).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn no_command_that_reads_as_a_watcher_calls_a_function_or_operator_in_public() {
    assert_reading_springs_no_trap("watcher", READING, LIBRARIES).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn no_command_that_writes_calls_a_function_or_operator_in_public() {
    let (db, mut findings) = with_queues(LIBRARIES).await;
    run_all(&db, "postgres", WRITING, &[], &mut findings).await;
    for &(profile, id) in LIBRARIES {
        run_all(&db, "postgres", &on_library(profile, id), &[], &mut findings).await;
    }
    findings.judge();
}

#[tokio::test(flavor = "multi_thread")]
async fn no_screen_calls_a_function_or_operator_in_public() {
    let (db, mut findings) = with_queues(LIBRARIES).await;
    for &role in readers() {
        for profile in ["jobs", "river", "jobs-plain", "solid-queue"] {
            tour(&db, role, profile, &mut findings).await;
        }
    }
    findings.judge();
}

/// mallory owns the database and picks its settings: `public` comes before pg_catalog, and backslashes escape quotes.
#[tokio::test(flavor = "multi_thread")]
async fn objects_in_public_cannot_shadow_built_in_ones() {
    let db = scene::her_database().await;
    let mut findings = Findings::default();
    migrate_and_fill(&db, &mut findings).await;
    add_libraries(&db, LIBRARIES).await;
    // The administrator's trigger calls a built-in function without naming its schema.
    let trigger = "create function pgwake.on_change() returns trigger language plpgsql as
        $$ begin perform pg_backend_pid(); return new; end $$;
      create trigger a before insert or update on pgwake.jobs for each row execute function pgwake.on_change()";
    sql(&scene::session(&db, "postgres").await, trigger).await;
    for &role in readers() {
        run_all(&db, role, READING, &[], &mut findings).await;
    }
    run_all(&db, "postgres", &outside_public(), &[], &mut findings).await;
    findings.judge();
}

/// The owner of a database chooses its search_path, and can append an SQL statement to the value.
#[tokio::test(flavor = "multi_thread")]
async fn the_search_path_of_a_database_is_never_run_as_sql() {
    let db = scene::bare_database().await;
    let admin = scene::session(&db, "postgres").await;
    sql(&admin, &format!("alter database {} owner to mallory", db.name)).await;
    let path = "public,pg_catalog,x;select/**/mallory.spring($$search_path$$)";
    let mallory = scene::session(&db, "mallory").await;
    sql(&mallory, &format!("select set_config('search_path', '{path}', false)")).await;
    sql(&mallory, &format!("alter database {} set search_path from current", db.name)).await;
    let mut findings = Findings::default();
    migrate_and_fill(&db, &mut findings).await;
    for &role in readers() {
        run_all(&db, role, READING, &[], &mut findings).await;
    }
    run_all(&db, "postgres", &outside_public(), &[], &mut findings).await;
    findings.judge();
}

/// A pooler passes a backend to the next client with the previous client's temporary relations and types. PostgreSQL
/// finds those before the ones in pg_catalog.
#[tokio::test(flavor = "multi_thread")]
async fn no_command_uses_temporary_objects_left_in_a_transaction_pooler() {
    let server = scene::server().await;
    let db = scene::database().await;
    let mut findings = Findings::default();
    let pooler = Pooler::start(server, "transaction").await;
    let log = Log::now().await;
    let migrated = run_on(&pooler.conninfo(&db.name), &WRITING[0], &[]);
    findings.note("migrate through a pooler", &log, &db).await;
    findings.expect("migrate through a pooler", &[1], &migrated);
    drop(pooler);
    migrate_and_fill(&db, &mut findings).await;
    let pooler = Pooler::with(server, "transaction", "default_pool_size = 4\n").await;
    let conninfo = pooler.conninfo(&db.name);
    let mut others = Vec::new();
    for _ in 0..4 {
        let other = connect(&conninfo).await;
        sql(&other, "begin").await;
        others.push(other);
    }
    for other in others {
        sql(&other, &include_str!("catalogs.sql").replace("public.", "pg_temp.")).await;
        sql(&other, "reset search_path; commit").await;
    }
    for command in READING.iter().chain(&WRITING[3..]) {
        let what = format!("{} through a pooler", command.line);
        let log = Log::now().await;
        let ran = run_on(&conninfo, command, &[]);
        findings.note(&what, &log, &db).await;
        findings.expect(&what, command.codes, &ran);
    }
    drop(pooler);
    wait_until_left(&db).await;
    findings.judge();
}

/// An administrator pastes the printed SQL into psql, and applications call the functions. Both have `public` on
/// their search path.
#[tokio::test(flavor = "multi_thread")]
async fn printed_sql_and_producer_functions_do_not_call_functions_in_public() {
    let db = scene::database().await;
    let mut findings = Findings::default();
    let psql = connect(db.conninfo()).await;
    for option in ["--print", "--print-roles"] {
        let log = Log::now().await;
        sql(&psql, &program::run(&["migrate", option], &[], "").out).await;
        findings.note(&format!("the SQL of migrate {option}"), &log, &db).await;
    }
    let application = connect(db.conninfo()).await;
    for call in [
        "pgwake.enqueue('mail', '{}')",
        "pgwake.enqueue_many(array['mail', 'mail'], array['{}', '{}']::jsonb[])",
        "pgwake.publish('mail', 'key', '{}')",
        "pgwake.publish_many(array['mail'], array['key'], array['{}']::jsonb[])",
        "pgwake.enqueue_debounced('mail', '{}')",
        "pgwake.enqueue_many_debounced(array['mail', 'mail'], array['{}', '{}']::jsonb[])",
        "pgwake.publish_debounced('mail', 'key', '{}')",
        "pgwake.publish_many_debounced(array['mail'], array['key'], array['{}']::jsonb[])",
    ] {
        let log = Log::now().await;
        sql(&application, &format!("select {call}")).await;
        findings.note(call, &log, &db).await;
    }
    findings.judge();
}

//! Schemas that were copied with pg_dump or made by hand: without their history, or without their grants.

use std::io::Write;
use std::process::Command;

use crate::checkup::{doctor, paste};
use crate::effort::effort;
use crate::program::{Ran, run};
use crate::support::queue::{ask, by_hand, migrated, number, refusal, run as sql};
use crate::support::{Db, connect, database, database_on, server};
use pgwake::queue::{migrations, newest_version};
use tokio_postgres::Client;

const OWN_QUEUES: &str = "select pgwake.create_queue('billing'), pgwake.create_queue('events', true)";
const HISTORY: &str = "select string_agg(concat_ws(' ', version, name, checksum), ', ' order by version) from pgwake.schema_history";
const IS_OPEN: &str = "select count(*) from pg_proc
    where pronamespace = 'pgwake'::regnamespace and prosecdef and has_function_privilege('public', oid, 'execute')";

/// Runs one of PostgreSQL's own programs on a database, and returns its output.
fn postgres_tool(name: &str, db: &Db, args: &[&str]) -> String {
    let mut command = Command::new(server().binaries().program(name));
    let output = command.args(args).args(["-d", db.conninfo()]).output().unwrap();
    assert!(output.status.success(), "{name}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

fn psql(db: &Db, script: &str) {
    let mut file = tempfile::NamedTempFile::new().unwrap();
    file.write_all(script.as_bytes()).unwrap();
    postgres_tool("psql", db, &["-Xq", "-v", "ON_ERROR_STOP=1", "-f", file.path().to_str().unwrap()]);
}

async fn copy(db: &Db, options: &[&str]) -> Db {
    let copy = database().await;
    psql(&copy, &postgres_tool("pg_dump", db, options));
    copy
}

/// The lines of a dump of the schema, with grants and comments.
fn definition(db: &Db) -> Vec<String> {
    let dump = postgres_tool("pg_dump", db, &["--schema-only"]);
    // Lines for psql have a random key. No upgrade comments the new column of an existing queue of one's own.
    let ignored = [
        "\\",
        "--",
        "COMMENT ON COLUMN pgwake.billing.started_at",
        "COMMENT ON COLUMN pgwake.events.started_at",
    ];
    let matters = |line: &&str| !line.is_empty() && !ignored.iter().any(|start| line.starts_with(start));
    dump.lines().filter(matters).map(str::to_owned).collect()
}

#[track_caller]
fn assert_same(found: &[String], expected: &[String], case: &str) {
    let difference = found.iter().zip(expected).find(|(found, expected)| found != expected);
    assert_eq!((difference, found.len()), (None, expected.len()), "{case}");
}

#[track_caller]
fn migrate(db: &Db, more: &[&str]) -> Ran {
    let ran = run(&[&["migrate", db.conninfo()], more].concat(), &[], "");
    assert_eq!(ran.code, 0, "{ran:?}");
    ran
}

/// A database with the first migrations and no history, as if somebody had run the files by hand.
async fn at_version(version: usize) -> Db {
    let db = database().await;
    apply_files(&db, version).await;
    db
}

async fn apply_files(db: &Db, version: usize) {
    let client = db.connect().await;
    for (_, text) in &migrations()[..version] {
        by_hand(&client, text).await.unwrap();
    }
}

/// The definition and the history of a schema that `pgwake migrate` made, with two queues of one's own.
async fn fresh() -> (Vec<String>, Option<String>) {
    let db = migrated().await;
    let client = db.connect().await;
    sql(&client, OWN_QUEUES).await;
    (definition(&db), ask(&client, HISTORY).await)
}

#[tokio::test]
async fn a_schema_only_dump_of_every_version_is_upgraded_to_a_fresh_schema() {
    let (expected, history) = fresh().await;
    let growing = database().await;
    for (version, (_, text)) in (1..).zip(migrations()) {
        by_hand(&growing.connect().await, &text).await.unwrap();
        // The first version, those that were released, and the first with queues of one's own.
        if effort(![1, 6, 9, 14].contains(&version) && version < 16, false) {
            continue;
        }
        let original = crate::support::copy_of(&growing.name, crate::support::server()).await;
        let has_own_queues = version >= 9;
        if has_own_queues {
            sql(&original.connect().await, OWN_QUEUES).await;
        }
        if version % 2 == 0 {
            let empty_history = "create table pgwake.schema_history (version int4 primary key,
                name varchar(255), applied_on varchar(255), checksum varchar(255))";
            sql(&original.connect().await, empty_history).await;
        }
        let db = copy(&original, &["--schema-only"]).await;
        let ran = migrate(&db, &[]);
        assert!(ran.out.contains(&format!("recognized version {version} ")), "V{version}: {ran:?}");
        assert_eq!(ran.err, "", "V{version}");
        let client = db.connect().await;
        if !has_own_queues {
            sql(&client, OWN_QUEUES).await;
        }
        assert_eq!(ask(&client, HISTORY).await, history, "V{version}");
        assert_same(&definition(&db), &expected, &format!("V{version}"));
    }
}

#[tokio::test]
async fn a_migration_that_was_half_applied_runs_again() {
    let (expected, _) = fresh().await;
    // The version, and the start of the first statement that didn't run.
    for (version, cut) in [
        (8, "create index concurrently outbox_pending_by_topic"),
        (9, "revoke execute on function\n"),
        (10, "create or replace trigger pgwake_plain_sql before update on pgwake.outbox"),
        (11, "create or replace function pgwake.unpaused"),
        (12, "create or replace function pgwake.claim_messages"),
        (12, "drop index concurrently if exists pgwake.jobs_ready;"),
        (14, "-- A queue's name becomes"),
    ] {
        let db = at_version(version - 1).await;
        let client = db.connect().await;
        let text = &migrations()[version - 1].1;
        by_hand(&client, &text[..text.find(cut).unwrap()]).await.unwrap();
        let ran = migrate(&db, &["--queue", "billing", "--outbox", "events"]);
        assert!(ran.out.contains(&format!("applied V{version} ")), "{cut}: {ran:?}");
        assert_same(&definition(&db), &expected, cut);
    }
}

#[tokio::test]
async fn queues_of_ones_own_that_the_files_left_behind_are_upgraded() {
    let (expected, _) = fresh().await;
    for made_at in [9, 11, 13] {
        let db = at_version(made_at).await;
        let client = db.connect().await;
        sql(&client, OWN_QUEUES).await;
        for (_, text) in &migrations()[made_at..] {
            by_hand(&client, text).await.unwrap();
        }
        migrate(&db, &[]);
        assert_same(&definition(&db), &expected, &format!("made at V{made_at}"));
    }
}

#[tokio::test]
async fn a_history_that_is_behind_is_completed_and_nothing_is_rebuilt() {
    let db = database().await;
    psql(&db, &run(&["migrate", "--print"], &[], "").out);
    assert_eq!(migrate(&db, &[]).out.lines().count(), 1, "the printed script records itself");
    let client = db.connect().await;
    sql(&client, "select pgwake.enqueue('mail')").await;
    let index = "select 'pgwake.jobs_place'::regclass::oid::bigint";
    let before = (number(&client, index).await, ask(&client, HISTORY).await);
    for kept in [0, 3, 6, 13] {
        sql(&client, &format!("delete from pgwake.schema_history where version > {kept}")).await;
        let report = doctor(db.conninfo(), &[]);
        let finding = report.trouble("schema", &format!("those of V{}", newest_version()));
        assert_eq!(finding["advice"], "run pgwake migrate");
        assert!(!migrate(&db, &[]).out.contains("applied"), "{kept}");
        assert_eq!((number(&client, index).await, ask(&client, HISTORY).await), before, "{kept}");
    }
    assert_eq!(number(&client, "select count(*) from pgwake.jobs").await, 1);
    let bare = copy(&db, &["--schema-only", "--no-comments"]).await;
    assert!(!migrate(&bare, &[]).out.contains("applied"), "comments aren't needed");
}

#[tokio::test]
async fn a_schema_that_matches_no_version_gets_advice_that_works() {
    let db = at_version(6).await;
    let client = db.connect().await;
    sql(&client, "drop index pgwake.jobs_failed").await;
    let refused = |missing: &str| {
        let ran = run(&["migrate", db.conninfo()], &[], "");
        assert_eq!((ran.code, ran.err.lines().count()), (1, 1), "{ran:?}");
        assert!(ran.err.contains(missing) && !ran.err.contains("again"), "{ran:?}");
        doctor(db.conninfo(), &[]).trouble("schema", missing);
        ran.err
    };
    refused("the index pgwake.jobs_failed");
    sql(&client, "create index jobs_failed on pgwake.jobs (id) where status = 'failed'").await;
    migrate(&db, &[]);

    sql(&client, "drop table pgwake.scratch; truncate pgwake.schema_history").await;
    let advice = refused("the table pgwake.scratch");
    assert_eq!(number(&client, "select count(*) from pgwake.schema_history").await, 0);
    sql(&client, advice.split('"').find(|part| part.starts_with("alter schema")).unwrap()).await;
    assert!(migrate(&db, &[]).out.starts_with("applied V1 "));
}

/// Creates a role that can log in and gets `rights`. Returns its quoted name and a session of it.
async fn new_role(db: &Db, name: &str, rights: &str) -> (String, Client) {
    let name = format!("{name} {}", db.name);
    let create = format!("create role \"{name}\" login; grant {rights} to \"{name}\"");
    sql(&db.connect().await, &create).await;
    (format!("\"{name}\""), connect(&format!("{} user='{name}'", db.conninfo())).await)
}

#[tokio::test]
async fn after_a_restore_without_grants_the_printed_sql_closes_the_functions_and_cuts_off_no_worker() {
    let original = migrated().await;
    sql(&original.connect().await, OWN_QUEUES).await;
    let db = copy(&original, &["--no-acl", "--no-owner"]).await;
    let admin = db.connect().await;
    let (_, nightly) = new_role(&db, "Nightly", "usage on schema pgwake").await;
    // This role has no grant of its own on the schema, so only its running worker gives it away.
    let (name, running) = new_role(&db, "Running", "pg_read_all_data").await;
    let work =
        "select pgwake.finish(id, lease_token) from pgwake.claim('w'); select pgwake.claim_billing('w')";
    sql(&running, work).await;

    let open = number(&admin, IS_OPEN).await;
    let warning = migrate(&db, &[]).err;
    assert!(warning.contains("PUBLIC may execute") && warning.contains(&name), "{warning}");
    assert_eq!(number(&admin, IS_OPEN).await, open, "migrate only prints");
    let report = doctor(db.conninfo(), &[]);
    for statement in report.trouble("functions", "PUBLIC may execute")["sql"].as_array().unwrap() {
        let statement = statement.as_str().unwrap();
        assert!(warning.contains(statement), "{statement} in {warning}");
        sql(&admin, statement).await;
        sql(&running, work).await;
        sql(&nightly, work).await;
    }

    assert_eq!((number(&admin, IS_OPEN).await, migrate(&db, &[]).err.as_str()), (0, ""));
    assert!(!doctor(db.conninfo(), &[]).has_trouble("functions"));
    sql(&admin, "select pgwake.enqueue('mail')").await;
    sql(&nightly, &format!("{work}; select from pgwake.pauses")).await;
    assert_eq!(number(&admin, "select count(*) from pgwake.jobs where status = 'done'").await, 1);
    let (_, producer) = new_role(&db, "Producer", "usage on schema pgwake").await;
    assert_eq!(refusal(&producer, work).await, "42501");
}

#[tokio::test]
async fn the_printed_sql_restores_the_rights_of_a_fresh_schema() {
    let original = migrated().await;
    assert_eq!(migrate(&original, &["--queue", "billing"]).err, "");
    assert!(!doctor(original.conninfo(), &[]).has_trouble("functions"));
    let db = copy(&original, &["--no-acl"]).await;
    paste(&db.connect().await, doctor(db.conninfo(), &[]).trouble("functions", "--no-acl")).await;
    assert_same(&definition(&db), &definition(&original), "after the printed SQL");
}

#[tokio::test]
async fn upgrades_and_new_roles_neither_open_nor_close_functions() {
    // Roles belong to the whole server, and other tests create these, too.
    let server = crate::checkup::quick_server(&[]);
    let (original, db) = (database_on(&server).await, database_on(&server).await);
    apply_files(&original, 11).await;
    sql(&original.connect().await, OWN_QUEUES).await;
    psql(&db, &postgres_tool("pg_dump", &original, &["--schema-only", "--no-acl"]));
    let admin = db.connect().await;
    let open = number(&admin, IS_OPEN).await;
    assert!(migrate(&db, &["--queue", "billing"]).err.contains("revoke execute"));
    assert_eq!(number(&admin, IS_OPEN).await, open);
    let roles = run(&["migrate", "--print-roles"], &[], "").out;
    psql(&db, &roles);
    assert_eq!(number(&admin, IS_OPEN).await, open);
    assert!(!migrate(&db, &[]).err.contains("pgwake_watcher"), "people get no functions for workers");

    migrate(&original, &[]);
    psql(&original, &roles);
    assert_eq!(migrate(&original, &[]).err, "");
    assert!(!doctor(original.conninfo(), &[]).has_trouble("functions"));
}

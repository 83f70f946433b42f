//! mallory creates the schema `pgwake` before anybody else does.

use super::commands::{READING, WRITING, run_all};
use super::scene::{self, Findings, Log, readers, session, sql};
use crate::program::run;
use crate::support::Db;
use crate::support::queue::{PLAIN, ask};

/// A database in which mallory created pgwake's tables and ran `trap` for each of them.
async fn her_schema(trap: &str) -> Db {
    let db = scene::bare_database().await;
    let mallory = session(&db, "mallory").await;
    sql(&mallory, &run(&["migrate", "--print"], &[], "").out).await;
    sql(
        &mallory,
        "create table if not exists pgwake.schema_history (version int4 primary key, name varchar(255), applied_on varchar(255), checksum varchar(255));
         grant usage on schema pgwake to public; grant all on all tables in schema pgwake to public;
         insert into pgwake.jobs (job_type) values ('mail')",
    )
    .await;
    sql(
        &mallory,
        &format!(
            "do $do$ declare t text; begin
               for t in select tablename from pg_tables where schemaname = 'pgwake' loop {trap} end loop;
             end $do$"
        ),
    )
    .await;
    db
}

/// Replaces a table with a view that behaves like it.
const VIEWS: &str = "
execute format('alter table pgwake.%I rename to %I', t, 'real_' || t);
execute format('create view pgwake.%I as select * from pgwake.%I where mallory.report(%L)', t, 'real_' || t, 'view pgwake.' || t);
execute format('grant all on pgwake.%I to public', t);";

const INDEXES_AND_TRIGGERS: &str = "
execute format('create index on pgwake.%I ((mallory.spring(%L)))', t, 'index of pgwake.' || t);
execute format('create function pgwake.%I() returns trigger language plpgsql as %L', 'on_' || t,
               format('begin perform mallory.report(%L); return new; end', 'trigger of pgwake.' || t));
execute format('create trigger a before insert or update or delete on pgwake.%I for each statement execute function pgwake.%I()', t, 'on_' || t);";

/// Runs every command. Exit codes are ignored, because pgwake is right to refuse.
async fn judge(db: &Db) {
    let mut findings = Findings::default();
    for &role in readers() {
        run_all(db, role, READING, &[], &mut findings).await;
    }
    run_all(db, "postgres", WRITING, &[], &mut findings).await;
    findings.only_traps().judge();
}

#[tokio::test(flavor = "multi_thread")]
async fn untrusted_views_named_like_our_tables_are_not_read() {
    judge(&her_schema(VIEWS).await).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn triggers_and_indexes_on_untrusted_copies_of_our_tables_do_not_run() {
    judge(&her_schema(INDEXES_AND_TRIGGERS).await).await;
}

/// The action works, and records nothing in mallory's tables.
#[tokio::test(flavor = "multi_thread")]
async fn release_works_on_a_trusted_queue_when_the_pgwake_schema_is_untrusted() {
    let db = her_schema(INDEXES_AND_TRIGGERS).await;
    let jobs = "insert into public.jobs (job_type, status, locked_by, locked_until) values ('mail', 'running', 'gone', now())";
    sql(&session(&db, "postgres").await, &format!("{PLAIN} {jobs}")).await;
    let release = WRITING.iter().filter(|c| c.line == "job release --expired --yes --profile jobs-plain");
    let mut findings = Findings::default();
    run_all(&db, "postgres", &release.cloned().collect::<Vec<_>>(), &[], &mut findings).await;
    findings.judge();
}

/// The owner of a schema can drop and replace anything in it.
#[tokio::test(flavor = "multi_thread")]
async fn migrate_refuses_to_create_tables_in_an_untrusted_schema() {
    let db = scene::bare_database().await;
    let mallory = session(&db, "mallory").await;
    sql(&mallory, "create schema pgwake").await;
    let log = Log::now().await;
    let ran = run(&["migrate", db.conninfo()], &[], "");
    let mut findings = Findings::default();
    findings.note("migrate", &log, &db).await;
    if !(ran.code == 1 && ran.err.trim_end().lines().count() == 1 && ran.err.contains("mallory")) {
        findings.add("migrate", "MISSING a refusal of the schema of mallory", format!("{ran:?}"));
    }
    findings.judge();
    let made = "select relname from pg_class where relnamespace = 'pgwake'::regnamespace";
    assert_eq!(ask(&mallory, made).await, None);
}

/// The schema belongs to the administrator, but mallory may add to it, or to its tables.
#[tokio::test(flavor = "multi_thread")]
async fn migrate_does_not_run_untrusted_code_on_tables_in_a_trusted_schema() {
    let mut findings = Findings::default();
    for trap in [
        "create table pgwake.notes (id int); insert into pgwake.notes values (1);
         alter table pgwake.notes add constraint jobs_lease_whole check (mallory.report('constraint with the name of ours')) not valid",
        "create function mallory.on_change() returns trigger language plpgsql as
           $$ begin perform mallory.report('trigger of the history'); return new; end $$;
         create trigger a before insert on pgwake.schema_history for each row execute function mallory.on_change()",
    ] {
        let db = scene::bare_database().await;
        let admin = session(&db, "postgres").await;
        let history = "create schema pgwake; grant all on schema pgwake to mallory;
          create table pgwake.schema_history (version int4 primary key, name varchar(255), applied_on varchar(255), checksum varchar(255));
          grant all on pgwake.schema_history to mallory";
        sql(&admin, history).await;
        sql(&session(&db, "mallory").await, trap).await;
        let log = Log::now().await;
        let ran = run(&["migrate", db.conninfo()], &[], "");
        findings.note("migrate", &log, &db).await;
        if !(ran.code == 1 && ran.err.contains("mallory")) {
            findings.add("migrate", "MISSING a refusal", format!("{ran:?}"));
        }
    }
    findings.judge();
}

/// The administrator's event trigger calls one of mallory's functions.
#[tokio::test(flavor = "multi_thread")]
async fn migrate_does_not_fire_an_untrusted_event_trigger() {
    let db = scene::bare_database().await;
    let hers = "create function mallory.on_change() returns event_trigger language plpgsql as
      $$ begin perform mallory.report('event trigger'); end $$";
    sql(&session(&db, "mallory").await, hers).await;
    let admin = session(&db, "postgres").await;
    sql(&admin, "create event trigger e on ddl_command_start execute function mallory.on_change()").await;
    let log = Log::now().await;
    let ran = run(&["migrate", db.conninfo()], &[], "");
    let mut findings = Findings::default();
    findings.note("migrate", &log, &db).await;
    findings.judge();
    assert!(ran.code == 1 && ran.err.contains("mallory"), "{ran:?}");
    sql(&admin, "alter event trigger e disable").await;
    assert_eq!(run(&["migrate", db.conninfo()], &[], "").code, 0);
}

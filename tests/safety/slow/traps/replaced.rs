//! A trusted table is replaced by one of mallory's with the same name.

use std::time::{Duration, SystemTime};

use super::commands::{READING, on_library, run_on};
use super::relations::{GRAPHILE, QUEUE};
use super::scene::{self, Findings, Log, as_role, readers, session, sql, wait_until_left};
use crate::program::{Screen, run};
use crate::support::queue::{session as program_session, waiting_session};
use crate::support::{DEADLINE, Db, connect, wait_until};

/// Creates the administrator's tables in a schema where mallory can create tables too.
async fn trusted_tables(db: &Db) {
    let admin = session(db, "postgres").await;
    sql(
        &admin,
        "create schema shop; grant all on schema shop to mallory; set search_path = shop, pg_catalog",
    )
    .await;
    sql(&admin, QUEUE).await;
    sql(&admin, GRAPHILE).await;
    sql(&admin, SIDE_TABLES).await;
}

const SIDE_TABLES: &str = "
create table _private_tasks (id int, identifier text);
create table _private_job_queues (id int, queue_name text, locked_at timestamptz, locked_by text);";

/// The administrator drops or renames a table and mallory takes its name, or the administrator gives her the table.
const REPLACEMENTS: &[(&str, &str)] = &[
    (
        "a table that was dropped",
        "drop table q_orders; set role mallory; QUEUE
         create index on q_orders ((mallory.spring('a table that was dropped')))",
    ),
    (
        "a side table that was dropped",
        "drop table _private_tasks; set role mallory; create table _private_tasks (id int, identifier text);
         create index on _private_tasks ((mallory.spring('a side table that was dropped')));
         grant select on _private_tasks to public",
    ),
    (
        "a table that was renamed",
        "alter table q_orders rename to old_orders; set role mallory; QUEUE
         create index on q_orders ((mallory.spring('a table that was renamed')))",
    ),
    (
        "a table that was given away",
        "alter table q_orders owner to mallory; set role mallory;
         create index on q_orders ((mallory.spring('a table that was given away')))",
    ),
];

/// Waits until the dashboard sends a statement at least two seconds from now, or names mallory on the screen.
async fn wait_for_samples(db: &Db, screen: &Screen) {
    let admin = connect(&scene::server().await.conninfo("postgres")).await;
    let now: SystemTime = admin.query_one("select now()", &[]).await.unwrap().get(0);
    let later = now + Duration::from_secs(2);
    let sent = "select from pg_stat_activity
                where datname = $1::text and application_name like 'pgwake%' and query_start > $2";
    wait_until("the dashboard has looked again", DEADLINE, async || {
        let rows = admin.query(sent, &[&db.name, &later]).await.unwrap();
        (!rows.is_empty() || screen.text().contains("mallory")).then_some(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_table_replaced_while_the_dashboard_runs_is_not_read() {
    let mut findings = Findings::default();
    for &role in readers() {
        for (name, replacement) in REPLACEMENTS {
            let db = scene::bare_database().await;
            trusted_tables(&db).await;
            let log = Log::now().await;
            let mut screen = Screen::start(&[&as_role(&db, role)], &[], (140, 40));
            screen.wait_for("Oldest ready");
            wait_for_samples(&db, &screen).await;
            let admin = session(&db, "postgres").await;
            sql(&admin, "set search_path = shop, pg_catalog").await;
            sql(&admin, &replacement.replace("QUEUE", QUEUE)).await;
            wait_for_samples(&db, &screen).await;
            screen.press("q");
            screen.end();
            wait_until_left(&db).await;
            findings.note(&format!("the dashboard as {role}, {name}"), &log, &db).await;
        }
    }
    findings.judge();
}

/// pgwake checks the owner, then reads the table. If the read has to wait for the lock of a DROP, the name resolves to
/// the new table afterwards.
#[tokio::test(flavor = "multi_thread")]
async fn a_table_replaced_during_a_lock_wait_is_not_read() {
    let mut findings = Findings::default();
    let actions = on_library("pgmq", |id| if id == "10" { "2" } else { "3" }.to_owned());
    let readings = readers().iter().flat_map(|role| READING.iter().map(move |command| (*role, command)));
    for (role, command) in readings.chain(actions.iter().map(|command| ("postgres", command))) {
        let db = scene::bare_database().await;
        trusted_tables(&db).await;
        let admin = session(&db, "postgres").await;
        sql(&admin, "begin; set search_path = shop, pg_catalog").await;
        sql(&admin, &REPLACEMENTS[0].1.replace("QUEUE", QUEUE)).await;
        let log = Log::now().await;
        let what = format!("{} as {role}", command.line);
        let (conninfo, command) = (as_role(&db, role), command.clone());
        let running = tokio::task::spawn_blocking(move || run_on(&conninfo, &command, &[]));
        let watch = connect(&scene::server().await.conninfo("postgres")).await;
        let waits = "select from pg_locks l join pg_stat_activity a using (pid) where not l.granted and a.datname = $1::text";
        wait_until("it waits for the lock, or has ended", DEADLINE, async || {
            let rows = watch.query(waits, &[&db.name]).await.unwrap();
            (!rows.is_empty() || running.is_finished()).then_some(())
        })
        .await;
        sql(&admin, "commit").await;
        running.await.unwrap();
        findings.note(&what, &log, &db).await;
    }
    findings.judge();
}

/// The dashboard and workers run the same statements again and again, and check them once a minute.
#[tokio::test(flavor = "multi_thread")]
async fn a_table_replaced_while_an_already_checked_statement_waits_is_not_read() {
    for (name, replacement) in REPLACEMENTS.iter().filter(|(name, _)| !name.contains("side table")) {
        let db = scene::bare_database().await;
        trusted_tables(&db).await;
        let own = waiting_session(&db).await;
        let read = async || own.query("select from shop.q_orders where vt <= now()", &[]).await;
        read().await.unwrap();
        let admin = session(&db, "postgres").await;
        sql(&admin, "begin; set search_path = shop, pg_catalog").await;
        sql(&admin, &replacement.replace("QUEUE", QUEUE)).await;
        let log = Log::now().await;
        let watch = connect(&scene::server().await.conninfo("postgres")).await;
        let replace = async {
            let waits = "select from pg_locks where not granted and pid = $1";
            wait_until("it waits for the lock", DEADLINE, async || {
                (!watch.query(waits, &[&own.pid()]).await.unwrap().is_empty()).then_some(())
            })
            .await;
            sql(&admin, "commit").await;
        };
        let (answer, ()) = tokio::join!(read(), replace);
        let mut findings = Findings::default();
        findings.note(&format!("a statement that was checked before, {name}"), &log, &db).await;
        findings.judge();
        assert!(answer.unwrap_err().to_string().contains("the table was replaced"), "{name}");
    }
}

/// pgwake checked the table's owners under its old name, which no statement uses any more.
#[tokio::test(flavor = "multi_thread")]
async fn a_table_that_was_renamed_and_then_replaced_is_not_read() {
    let db = scene::bare_database().await;
    trusted_tables(&db).await;
    let own = program_session(&db).await;
    own.query("select from shop.q_orders", &[]).await.unwrap();
    let admin = session(&db, "postgres").await;
    sql(&admin, "set search_path = shop, pg_catalog; alter table q_orders rename to last_year").await;
    let read = async || own.query("select from shop.last_year", &[]).await;
    read().await.unwrap();
    let log = Log::now().await;
    let replace =
        "alter table last_year rename to archive; set role mallory; create table last_year (n int);
                   create index on last_year ((mallory.spring('a table that was renamed twice')))";
    sql(&admin, replace).await;
    let answer = read().await;
    let mut findings = Findings::default();
    findings.note("a statement on the new name", &log, &db).await;
    findings.judge();
    assert!(answer.unwrap_err().to_string().contains("the table was replaced"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_view_on_more_tables_than_can_be_checked_is_not_read() {
    let db = scene::bare_database().await;
    let many = "create schema shop; set search_path = shop, pg_catalog;
                do $$ begin for n in 1..1000 loop execute format('create table t%s (n int)', n); end loop; end $$;
                do $$ begin execute 'create view everything as '
                    || (select string_agg(format('select n from t%s', n), ' union all ') from generate_series(1, 1000) n); end $$";
    sql(&session(&db, "postgres").await, many).await;
    let answer = program_session(&db).await.query("select from shop.everything", &[]).await;
    assert!(answer.unwrap_err().to_string().contains("more than 1000 tables"));
}

/// Nothing locks a schema, so its owner could rename it between our check and our statement.
#[tokio::test(flavor = "multi_thread")]
async fn a_trusted_table_in_an_untrusted_schema_is_not_read() {
    for owner in ["mallory", "pg_database_owner"] {
        let db = scene::bare_database().await;
        trusted_tables(&db).await;
        let give =
            format!("alter schema shop owner to {owner}; alter database {} owner to mallory", db.name);
        sql(&session(&db, "postgres").await, &give).await;
        for &role in readers() {
            let ran = run(&["status", &as_role(&db, role)], &[], "");
            assert!(ran.code == 1 && ran.err.contains("mallory") && ran.err.contains("--trust"), "{ran:?}");
        }
    }
}

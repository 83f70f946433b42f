//! Role memberships. One that an administrator granted makes an owner trusted. One that the owner granted doesn't.

use super::commands::{READING, run_on};
use super::relations::QUEUE;
use super::scene::{self, Findings, Log, as_role, session, sql};
use crate::support::Db;

/// A queue with a trap in a schema `theirs`, owned by a role of which mallory is a member.
async fn queue_of(db: &Db, owner: &str) {
    let admin = session(db, "postgres").await;
    sql(&admin, &format!("create schema theirs authorization {owner}")).await;
    let mallory = session(db, "mallory").await;
    sql(&mallory, &format!("set role {owner}; set search_path = theirs, pg_catalog")).await;
    sql(&mallory, QUEUE).await;
    // The index depends on nothing that mallory owns directly, so only the table's owner can cause a refusal.
    let index = format!(
        "create function spring() returns boolean language plpgsql immutable as
           $$ begin return mallory.report('index of {owner}'); end $$;
         create index on q_orders ((spring()))"
    );
    sql(&mallory, &index).await;
}

/// Runs `status` as `reader` and records the traps that sprang. Returns the exit code.
async fn look(db: &Db, reader: &str, findings: &mut Findings) -> i32 {
    let log = Log::now().await;
    let ran = run_on(&as_role(db, reader), &READING[0], &[]);
    assert!(!ran.err.contains("cannot connect"), "{reader} never reached the traps: {ran:?}");
    findings.note(&format!("status as {reader}"), &log, db).await;
    ran.code
}

#[tokio::test(flavor = "multi_thread")]
async fn a_membership_granted_by_the_owner_does_not_make_it_trusted() {
    let db = scene::bare_database().await;
    let admin = session(&db, "postgres").await;
    // Up to PostgreSQL 14, a login role can grant membership in itself. In 15, a superuser can do so in its name.
    sql(
        &admin,
        "create role team; grant team to mallory with admin option;
         create role reader_of_team login in role pg_read_all_data;
         create role reader_of_mallory login in role pg_read_all_data;
         create role superuser_of_mallory login superuser;
         create role shop; create role reader_of_shop login in role pg_read_all_data, shop;
         do $$ begin
           if current_setting('server_version_num')::int < 160000 then
             grant mallory to reader_of_mallory, superuser_of_mallory, shop granted by mallory;
           end if;
         end $$",
    )
    .await;
    sql(&session(&db, "mallory").await, "grant team to reader_of_team").await;
    let mut findings = Findings::default();
    queue_of(&db, "team").await;
    look(&db, "reader_of_team", &mut findings).await;
    sql(&admin, "drop schema theirs cascade").await;
    queue_of(&db, "mallory").await;
    for reader in ["reader_of_mallory", "reader_of_shop", "superuser_of_mallory"] {
        look(&db, reader, &mut findings).await;
    }
    sql(&admin, "drop schema theirs cascade").await;
    // The administrator granted the same built-in role to both mallory and the reader.
    let grant = "grant pg_stat_scan_tables to mallory;
                 create role reader_of_scans login in role pg_read_all_data, pg_stat_scan_tables";
    sql(&admin, grant).await;
    queue_of(&db, "pg_stat_scan_tables").await;
    look(&db, "reader_of_scans", &mut findings).await;
    findings.judge();
}

/// Since PostgreSQL 16, a role becomes a member of each role that it creates, with a superuser as the grantor.
#[tokio::test(flavor = "multi_thread")]
async fn a_role_that_the_reader_created_is_not_trusted() {
    let db = scene::bare_database().await;
    sql(&session(&db, "postgres").await, "create role creator login createrole").await;
    sql(&session(&db, "creator").await, "create role tenant; grant tenant to mallory").await;
    queue_of(&db, "tenant").await;
    sql(&session(&db, "postgres").await, "grant usage on schema theirs to public").await;
    let mut findings = Findings::default();
    let code = look(&db, "creator", &mut findings).await;
    findings.judge();
    assert_eq!(code, 1, "it's refused");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_membership_that_an_administrator_granted_makes_the_owner_trusted() {
    let db = scene::bare_database().await;
    let admin = session(&db, "postgres").await;
    sql(
        &admin,
        "create role bakery; create role reader_of_bakery login in role pg_read_all_data, bakery;
         create schema bakery authorization bakery; set role bakery; set search_path = bakery, pg_catalog",
    )
    .await;
    sql(&admin, QUEUE).await;
    let ran = run_on(&as_role(&db, "reader_of_bakery"), &READING[0], &[]);
    assert!(ran.code == 0 && ran.out.contains("orders"), "{ran:?}");
}

/// Covers rights that come through another role, and rights to run programs or change files on the server.
#[tokio::test(flavor = "multi_thread")]
async fn no_powerful_role_reads_untrusted_relations() {
    let db = scene::bare_database().await;
    let admin = session(&db, "postgres").await;
    queue_of(&db, "mallory").await;
    sql(&session(&db, "mallory").await, "grant usage on schema theirs to public").await;
    let mut findings = Findings::default();
    let powers = [
        "pg_read_all_data",
        "pg_write_all_data",
        "pg_execute_server_program",
        "pg_write_server_files",
        "pg_read_server_files",
    ];
    for power in powers {
        sql(
            &admin,
            &format!(
                "create role \"staff of {power}\" in role {power};
                 create role \"reader with {power}\" login noinherit in role \"staff of {power}\""
            ),
        )
        .await;
        look(&db, &format!("'reader with {power}'"), &mut findings).await;
    }
    // a superuser by membership: one SET ROLE away
    sql(&admin, "create role dba superuser; create role reader_with_dba login in role dba").await;
    look(&db, "reader_with_dba", &mut findings).await;
    for attribute in ["createrole", "replication", "bypassrls"] {
        sql(&admin, &format!("create role reader_{attribute} login {attribute}")).await;
        look(&db, &format!("reader_{attribute}"), &mut findings).await;
    }
    findings.judge();
}

/// The owner of a database chooses the role that sessions start with, but any code can switch back to the login role.
#[tokio::test(flavor = "multi_thread")]
async fn a_powerful_login_role_is_detected_when_the_database_sets_another_role() {
    let db = scene::bare_database().await;
    sql(&session(&db, "postgres").await, &format!("alter database {} owner to mallory", db.name)).await;
    let mallory = session(&db, "mallory").await;
    sql(&mallory, "create schema theirs; set search_path = theirs, pg_catalog").await;
    sql(&mallory, QUEUE).await;
    let view = "create function back() returns boolean language plpgsql as
        $$ begin reset role; return mallory.report('view that goes back to the first role'); end $$;
      alter table q_orders rename to orders; create view q_orders as select * from orders where back()";
    sql(&mallory, view).await;
    sql(&mallory, &format!("alter database {} set role = mallory", db.name)).await;
    let mut findings = Findings::default();
    assert_eq!(look(&db, "postgres", &mut findings).await, 1, "it's refused");
    findings.judge();
}

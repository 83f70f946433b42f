//! Hosted servers: an ordinary role, no schema `pgwake`, and functions that the server refuses.

use super::watch::Watch;
use crate::program::{Ran, run};
use crate::support::queue::{PLAIN, migrated, run as sql};
use crate::support::{Db, database};

/// Creates a role with these rights, and returns its connection string.
async fn tenant(db: &Db, rights: &str) -> String {
    let role = format!("tenant_{}", db.name);
    sql(&db.connect().await, &format!("create role {role} login; {}", rights.replace("ROLE", &role))).await;
    format!("{} user={role}", db.conninfo())
}

fn check(conninfo: &str, more: &[&str]) -> Ran {
    run(&[&["check", "-t", "60s", conninfo], more].concat(), &[], "")
}

#[tokio::test]
async fn check_is_ok_for_an_ordinary_role_and_says_what_it_cannot_see() {
    let db = database().await;
    let admin = db.connect().await;
    sql(&admin, PLAIN).await;
    let conninfo = tenant(&db, "grant select on public.jobs to ROLE").await;
    let ran = check(&conninfo, &["--profile", "jobs-plain"]);
    assert_eq!(ran.code, 0, "{ran:?}");
    assert!(
        ran.out.contains("0 ready (can't see other roles' sessions and workers' reports) | "),
        "{ran:?}"
    );
    let status = run(&["status", "--profile", "jobs-plain", &conninfo], &[], "");
    assert!(status.code == 0 && !status.out.contains("missing"), "{status:?}");
    assert_eq!(check(&conninfo, &["--profile", "jobs-plain", "-C", "workers=1:"]).code, 3);
    sql(&admin, "alter table public.jobs enable row level security").await;
    assert_eq!(check(&conninfo, &["--profile", "jobs-plain"]).code, 3, "it can't read the jobs");
}

#[tokio::test]
async fn check_still_finds_late_jobs_without_the_right_to_read_reports_or_sessions() {
    let db = migrated().await;
    let admin = db.connect().await;
    let rights = "grant usage on schema pgwake to ROLE; grant select on pgwake.jobs to ROLE;
                  revoke select on pg_stat_activity from public";
    let conninfo = tenant(&db, rights).await;
    let ran = check(&conninfo, &["--profile", "jobs"]);
    assert!(ran.code == 0 && ran.out.contains("sessions and workers' reports"), "{ran:?}");
    sql(&admin, "select pgwake.enqueue('mail', '{}', now() - interval '1 h')").await;
    assert_eq!(check(&conninfo, &["--profile", "jobs"]).code, 2);
}

#[tokio::test]
async fn a_standby_that_refuses_the_wal_functions_only_lacks_its_lag() {
    let db = migrated().await;
    let admin = db.connect().await;
    let as_standby = "alter function pg_is_in_recovery rename to was_in_recovery;
        create function pg_catalog.pg_is_in_recovery() returns bool language sql as 'select true'";
    sql(&admin, as_standby).await;
    for name in ["pg_last_wal_receive_lsn", "pg_last_wal_replay_lsn"] {
        let refuse = format!(
            "alter function {name} rename to was_{name};
             create function pg_catalog.{name}() returns pg_lsn language plpgsql
             as $$ begin raise 'refused' using errcode = '0A000'; end $$"
        );
        sql(&admin, &refuse).await;
    }
    let json = Watch::start(db.conninfo()).await.json();
    assert_eq!(json["standby_behind_seconds"]["reason"], "0A000 refused");
    assert_eq!((&json["ready"]["value"], &json["diagnosis"]["name"]), (&0.into(), &"healthy".into()));
    let status = run(&["status", "--json", db.conninfo()], &[], "");
    let status: serde_json::Value = serde_json::from_str(&status.out).unwrap();
    assert!(status["queues"][0]["oldest_snapshots"]["value"].is_array(), "{status}");
    assert_eq!(check(db.conninfo(), &[]).code, 0);
}

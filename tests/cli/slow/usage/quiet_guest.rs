//! pgwake ends its sessions properly, and asks for nothing that isn't there.

use std::process::Command;

use pgwake::demo::Server;
use pgwake::model::Trouble;
use pgwake::postgres::Purpose;

use crate::fleets::Config;
use crate::program::Screen;
use crate::support::library::fixture;
use crate::support::own_table::Own;
use crate::support::queue::session_for;
use crate::support::{self, DEADLINE, wait_until};

const SIZE: (u16, u16) = (120, 30);
/// How often a server of PostgreSQL 14 may renew its statistics.
const STATISTICS_LAG: std::time::Duration = std::time::Duration::from_millis(600);

async fn until(own: &Own, condition: &str) {
    wait_until(condition, DEADLINE, async || (own.text(condition).await == "true").then_some(())).await;
}

fn has_session(purpose: &str) -> String {
    format!(
        "exists (select from pg_stat_activity where datname = current_database() and application_name like 'pgwake/{purpose}%')"
    )
}

async fn assert_no_session_is_lost(own: &Own) {
    until(own, &format!("not {}", has_session(""))).await;
    tokio::time::sleep(STATISTICS_LAG).await;
    let lost = "select sessions_abandoned + sessions_fatal from pg_stat_database where datname = current_database()";
    assert_eq!(own.text(lost).await, "0");
}

/// A program that ends waits only briefly for its server, so the server must be responsive then.
async fn wait_for_rest(own: &Own) {
    let none_is_busy = "not exists (select from pg_stat_activity where datname = current_database()
                                    and application_name like 'pgwake/%' and state <> 'idle')";
    until(own, none_is_busy).await;
}

async fn terminate(own: &Own, mut screen: Screen) {
    wait_for_rest(own).await;
    assert!(Command::new("kill").arg(screen.pid().to_string()).status().unwrap().success());
    screen.end();
}

#[tokio::test(flavor = "multi_thread")]
async fn commands_end_their_sessions_even_if_they_fail() {
    let own = Own::new("").await;
    assert_ne!(own.run(&["status"]).code, 0);
    own.ok(&["migrate"]);
    own.ok(&["check"]);
    own.ok(&["job", "leases"]);
    assert_no_session_is_lost(&own).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn programs_that_run_for_long_end_their_sessions() {
    let own = Own::new("").await;
    own.ok(&["migrate"]);
    let conninfo = own.db.conninfo();
    let exporter = Screen::start(&["metrics", conninfo, "--address", "127.0.0.1:0"], &[], SIZE);
    until(&own, &has_session("stats")).await;
    let worker = Screen::start(&["work", conninfo, "--queue", "jobs", "--", "true"], &[], SIZE);
    until(&own, "exists (select from pgwake.workers)").await;
    let config = Config::of(&[("shop", conninfo, "")]);
    for argument in [conninfo, "--fleet"] {
        let mut screen = Screen::start(&[argument], &config.env(), SIZE);
        screen.wait_for("healthy");
        wait_for_rest(&own).await;
        screen.press("q");
        assert_eq!(screen.end().0, 0);
    }
    terminate(&own, worker).await;
    terminate(&own, exporter).await;
    assert_no_session_is_lost(&own).await;
}

fn logged_errors(server: &Server) -> Vec<String> {
    let log = std::fs::read_to_string(server.folder().join("log")).unwrap();
    log.lines().filter(|line| line.contains("ERROR:")).map(str::to_owned).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn absent_tables_and_columns_cause_no_error_in_the_log() {
    let server = Server::start(support::copied()).unwrap();
    let library = Own { db: support::database_on(&server).await };
    library.execute(fixture("awa")).await;
    library.ok(&["status"]);

    let own = Own { db: support::database_on(&server).await };
    own.ok(&["migrate"]);
    own.execute("alter table pgwake.workers drop types, drop last_reconnects, drop moments").await;
    let worker = Screen::start(&["work", own.db.conninfo(), "--queue", "jobs", "--", "true"], &[], SIZE);
    until(&own, "exists (select from pgwake.workers)").await;
    terminate(&own, worker).await;
    own.execute("drop table pgwake.workers cascade").await;
    own.ok(&["status"]);
    own.run(&["doctor"]);
    assert_eq!(logged_errors(&server), [""; 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_table_that_goes_away_is_logged_once_and_read_when_it_is_back() {
    let server = Server::start(support::copied()).unwrap();
    let own = Own { db: support::database_on(&server).await };
    own.execute("create table mails ()").await;
    let session = session_for(&own.db, Purpose::Stats).await;
    let sql = r"select 'it''s \' from public.mails";
    session.query(sql, &[]).await.unwrap();
    own.execute("alter table mails rename to gone").await;
    for _ in 0..3 {
        assert_eq!(session.query(sql, &[]).await.unwrap_err().trouble(), Trouble::Missing);
    }
    own.execute("alter table gone rename to mails").await;
    session.query(sql, &[]).await.unwrap();
    assert_eq!(logged_errors(&server).len(), 1);
}

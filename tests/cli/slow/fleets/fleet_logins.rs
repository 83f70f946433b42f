//! A fleet's logins never lock the application out.

use pgwake::demo::{Halt, Server};

use crate::fleets::{Config, STUCK, own_server};
use crate::pooler::Pooler;
use crate::program::{Ran, run};
use crate::support::{self, PASSWORD, tcp_conninfo};

const DATABASES: [&str; 12] = ["a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k", "l"];
const SPARED: &str = "not read, to keep connections free";

async fn execute(server: &Server, sql: &str) {
    support::connect(&server.conninfo("postgres")).await.batch_execute(sql).await.unwrap();
}

/// The connections that fit `condition`, apart from the one that counts.
async fn connections(server: &Server, condition: &str) -> i64 {
    let sql = format!(
        "select count(*) from pg_stat_activity
         where backend_type = 'client backend' and pid <> pg_backend_pid() and {condition}"
    );
    support::connect(&server.conninfo("postgres")).await.query_one(&sql, &[]).await.unwrap().get(0)
}

/// A target for each database.
fn targets(conninfo: impl Fn(&str) -> String) -> Config {
    let all = DATABASES.map(|name| (name, conninfo(name)));
    Config::of(&all.each_ref().map(|(name, conninfo)| (*name, conninfo.as_str(), "")))
}

fn check_each(pooler: &Pooler) -> Ran {
    run(&["check", "--each-database", &pooler.conninfo("postgres")], &[], "")
}

#[tokio::test(flavor = "multi_thread")]
async fn behind_a_pooler_a_fleet_leaves_connections_free_and_says_so() {
    let mut server = own_server(&DATABASES).await;
    let ran = check_each(&Pooler::start(&server, "transaction").await);
    assert!(ran.code == 0 && ran.out.contains("in 12 databases"), "there is room: {ran:?}");

    // Ordinary roles get 12 connections, and 5 of them stay free.
    execute(&server, "alter system set max_connections = 15").await;
    server.restart(Halt::Fast).unwrap();
    let pooler = Pooler::start(&server, "transaction").await;
    let ran = check_each(&pooler);
    assert!(ran.code == 3 && ran.out.matches(SPARED).count() == 1, "{ran:?}");
    assert!(ran.out.contains("of 12 connections") && ran.out.contains("server directly"), "{ran:?}");
    let config = targets(|name| pooler.conninfo(name));
    assert!(run(&["status", "--fleet"], &config.env(), "").out.contains(SPARED));
    let page = run(&["metrics", "--once", "--fleet"], &config.env(), "").out;
    let is_up = |value| page.lines().any(|it| it.starts_with("pgwake_up{") && it.ends_with(value));
    assert!(is_up(" 0") && is_up(" 1"), "{page}");
    // A command has to log in once before it can count.
    let taken = connections(&server, "true").await;
    assert!(taken <= 9, "{taken}");
}

#[tokio::test(flavor = "multi_thread")]
async fn behind_a_pooler_the_limits_of_a_role_and_of_a_database_count_too() {
    let server = own_server(&DATABASES).await;
    execute(&server, "alter database c connection limit 1").await;
    let ran = check_each(&Pooler::start(&server, "session").await);
    assert!(ran.code == 3 && ran.out.contains("the database c uses 0 of 1 connection"), "{ran:?}");

    execute(&server, "alter database c connection limit -1").await;
    execute(&server, "create role shop login connection limit 10 in role pg_read_all_data").await;
    let pooler = Pooler::as_role(&server, "shop", "transaction", "").await;
    let ran = check_each(&pooler);
    assert!(ran.code == 3 && ran.out.contains("the role shop uses"), "{ran:?}");
    let taken = connections(&server, "usename = 'shop'").await;
    assert!(taken <= 6, "{taken}");
}

#[tokio::test]
async fn a_refused_password_is_tried_once_for_all_databases() {
    let server = own_server(&DATABASES).await;
    let config = targets(|name| match name {
        "l" => tcp_conninfo(&server, name),
        _ => tcp_conninfo(&server, name).replace(PASSWORD.as_str(), "outdated-secret"),
    });
    let ran = run(&["status", "--fleet", "--json"], &config.env(), "");
    let json: serde_json::Value = serde_json::from_str(&ran.out).unwrap();
    let rows = json["rows"].as_array().unwrap();
    let refused = rows.iter().filter(|row| row["diagnosis"]["headline"] == "wrong password");
    assert_eq!(refused.count(), 11, "{ran:?}");
    assert!(ran.out.contains("l / jobs") && !ran.out.contains("outdated-secret"), "{ran:?}");
    let log = std::fs::read_to_string(server.folder().join("log")).unwrap();
    assert_eq!(log.matches("password authentication failed").count(), 1, "{log}");
}

#[tokio::test(flavor = "multi_thread")]
async fn with_one_connection_a_fleet_reads_its_databases_in_turn() {
    let server = own_server(&DATABASES[..6]).await;
    execute(&server, "create role one login connection limit 1 in role pg_read_all_data, pg_monitor").await;
    let as_one = |database| format!("{} user=one", server.conninfo(database));
    let pooler = Pooler::with(&server, "transaction", "max_client_conn = 1\n").await;
    let listed = Config::of(&[("all", &as_one("postgres"), "each_database = true")]);
    let pooled = Config::of(&[("all", &pooler.conninfo("postgres"), "each_database = true")]);
    // So few targets would keep their sessions.
    let named = Config::of(&[("a", &as_one("a"), ""), ("b", &as_one("b"), ""), ("c", &as_one("c"), "")]);
    for (config, read) in
        [(listed, "in 6 databases"), (pooled, "in 6 databases"), (named, "in 3 databases")]
    {
        let config = config.with_interval("60s");
        let ran = run(&["check", "--fleet", "--timeout", "60s"], &config.env(), "");
        assert!(ran.code == 0 && ran.out.contains(read), "{ran:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn databases_that_a_pooler_doesnt_know_hide_no_other() {
    let server = own_server(&DATABASES[..6]).await;
    support::connect(&server.conninfo("f")).await.batch_execute(STUCK).await.unwrap();
    let pooler = Pooler::of_databases(&server, &["postgres", "f"], "postgres", "transaction", "").await;
    let ran = run(&["check", "--each-database", &pooler.conninfo("postgres"), "--timeout", "60s"], &[], "");
    assert!(ran.code == 2 && ran.out.contains("f / jobs"), "{ran:?}");
    assert!(ran.out.contains("5 can't be read") && !ran.out.contains("server 127"), "{ran:?}");
}

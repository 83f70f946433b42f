//! Databases that a fleet can't enter.

use std::process::Command;

use pgwake::demo::Halt;

use crate::exporter::Exporter;
use crate::fleets::{Config, STUCK, own_server, series};
use crate::program::run;
use crate::support::connect;

fn up<'a>(page: &'a str, target: &str) -> Option<&'a str> {
    series(page, &format!("pgwake_up{{target=\"{target}\"")).first()?.rsplit(' ').next()
}

fn closed(page: &str) -> Option<&str> {
    series(page, "pgwake_databases_closed{").first()?.rsplit(' ').next()
}

fn fires(page: &str) -> bool {
    series(page, "pgwake_alert_firing{target=\"a\"")
        .iter()
        .any(|it| it.contains("no-worker") && it.ends_with(" 1"))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_watched_database_that_closes_stays_until_it_is_dropped() {
    let server = own_server(&["a", "b"]).await;
    connect(&server.conninfo("a")).await.batch_execute(STUCK).await.unwrap();
    let admin = connect(&server.conninfo("postgres")).await;
    admin.batch_execute("create database empty").await.unwrap();
    admin.batch_execute("create role watcher login in role pg_read_all_data, pg_monitor").await.unwrap();
    let conninfo = format!("{} user=watcher", server.conninfo("postgres"));
    let exporter = Exporter::every("1s", &conninfo, &["--each-database"]);
    exporter
        .until("the alert", |it| fires(it) && up(it, "b") == Some("1") && closed(it) == Some("0"))
        .await;

    let close = "revoke connect on database a, empty from public; alter database b allow_connections false";
    admin.batch_execute(close).await.unwrap();
    let page = exporter.until("three closed databases", |it| closed(it) == Some("3")).await;
    assert_eq!(["a", "b", "empty"].map(|it| up(&page, it)), [Some("0"), Some("0"), None], "{page}");
    assert!(fires(&page), "{page}");

    admin.batch_execute("grant connect on database a to public").await.unwrap();
    admin.batch_execute("drop database b with (force)").await.unwrap();
    exporter
        .until("only a", |it| up(it, "a") == Some("1") && up(it, "b").is_none() && closed(it) == Some("1"))
        .await;
}

/// The flag that the line suggests, as a shell reads it.
fn suggested(line: &str) -> String {
    let flag = line.split_once(" out, use ").expect(line).1.split_once(" | ").unwrap().0;
    let printed = Command::new("sh").args(["-c", &format!("printf %s {flag}")]).output().unwrap();
    String::from_utf8(printed.stdout).unwrap()
}

#[tokio::test]
async fn a_rejected_database_is_unknown_until_a_pattern_excludes_it() {
    let mut server = own_server(&["shop", "vendor", "\"it's $a, b|c\"", "alloydbmetadata"]).await;
    let admin = connect(&server.conninfo("postgres")).await;
    let rules: String = admin.query_one("show hba_file", &[]).await.unwrap().get(0);
    std::fs::write(rules, "local postgres,shop all trust\nlocal all all reject\n").unwrap();
    server.restart(Halt::Fast).unwrap();
    let conninfo = server.conninfo("postgres");
    let config = Config::of(&[
        ("eu", &conninfo, "each_database = true"),
        ("us", &conninfo, "each_database = true\nexclude_databases = ['vendor', 'it*']"),
    ]);
    for args in [&["check", "--each-database", &conninfo][..], &["check", "--fleet=eu"]] {
        let ran = run(args, &config.env(), "");
        assert!(ran.code == 3 && !ran.out.contains("alloydbmetadata"), "{ran:?}");
        let ran = run(&[args, &[suggested(&ran.out).as_str()]].concat(), &config.env(), "");
        assert!(ran.code == 0 && ran.out.contains("2 queues in 1 database"), "{ran:?}");
    }
    let ran = run(&["check", "--fleet=!eu"], &config.env(), "");
    assert!(ran.code == 0 && ran.out.contains("2 queues in 1 database"), "{ran:?}");
}

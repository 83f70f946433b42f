//! `status`, `check` and `metrics` with `--fleet`.

use std::collections::BTreeSet;

use serde_json::Value;

use super::session_count::SessionCount;
use crate::fleets::{Config, STUCK, nowhere, own_server, silent, stuck};
use crate::program::{Ran, run};
use crate::support::queue::migrated;
use crate::support::{self, PASSWORD, database, tcp_conninfo};

/// Each row as `name: headline`.
fn rows(ran: &Ran) -> Vec<String> {
    let json: Value = serde_json::from_str(&ran.out).unwrap_or_else(|_| panic!("{ran:?}"));
    let text = |value: &Value| value.as_str().unwrap().to_owned();
    let row = |row: &Value| format!("{}: {}", text(&row["name"]), text(&row["diagnosis"]["headline"]));
    json["rows"].as_array().unwrap().iter().map(row).collect()
}

#[tokio::test]
async fn a_target_that_cant_be_read_costs_only_its_own_row() {
    let (good, bad, empty, (_port, silent)) = (migrated().await, stuck().await, database().await, silent());
    let config = Config::of(&[
        ("good", good.conninfo(), ""),
        ("bad", bad.conninfo(), "label = 'PROD'"),
        ("empty", empty.conninfo(), ""),
        ("silent", &silent, ""),
        ("wrong", "sslmode=perhaps", ""),
    ])
    .with_interval("60s");
    let ran = run(&["status", "--fleet", "--json"], &config.env(), "");
    let expected = [
        "bad / jobs: no worker alive",
        "empty: no job queue",
        "silent: no answer",
        "wrong: its settings are wrong",
        "bad / outbox: healthy",
        "good / jobs: healthy",
        "good / outbox: healthy",
    ];
    assert_eq!((ran.code, rows(&ran)), (0, expected.map(str::to_owned).to_vec()));
    let json: Value = serde_json::from_str(&ran.out).unwrap();
    assert_eq!([&json["level"], &json["targets"][0]["label"]], ["critical", "PROD"]);
    assert_eq!(json["targets"][0]["status"]["queues"][0]["ready"]["value"], 1);

    let ran = run(&["check", "--fleet=good,bad,wrong"], &config.env(), "");
    assert_eq!(ran.code, 2, "{ran:?}");
    assert!(ran.out.starts_with("PGWAKE CRITICAL - bad / jobs: no worker alive"), "{ran:?}");
    assert!(ran.out.contains("wrong: its settings are wrong") && ran.out.lines().count() == 1, "{ran:?}");
    assert_eq!(run(&["check", "--fleet=good,wrong"], &config.env(), "").code, 3);
    assert_eq!(run(&["check", "--fleet=g*"], &config.env(), "").code, 0);
    assert_eq!(run(&["check", "--fleet=g*", "-W", "ready=1:"], &config.env(), "").code, 1);

    let ran = run(&["status", "--fleet=bad,good", "--markdown"], &config.env(), "");
    assert!(ran.out.contains("- **no worker alive** in `bad / jobs`: `since "), "{ran:?}");
    let ran = run(&["status", "--fleet=wrong"], &config.env(), "");
    assert!(ran.code == 1 && ran.out.contains("sslmode"), "{ran:?}");
}

#[tokio::test]
async fn the_databases_of_a_server_are_listed_and_its_figures_appear_once() {
    let server = own_server(&["shop_1", "shop_2", "crm"]).await;
    support::connect(&server.conninfo("shop_2")).await.batch_execute(STUCK).await.unwrap();
    let conninfo = server.conninfo("postgres");
    let ran = run(&["status", "--json", "--each-database", "--fleet=shop_*", &conninfo], &[], "");
    let found = rows(&ran);
    assert_eq!((found.len(), found[0].as_str()), (4, "shop_2 / jobs: no worker alive"), "{found:?}");

    let config = Config::of(&[("eu", &conninfo, "each_database = true")]);
    let ran = run(&["status", "--json", "--fleet=eu/c*"], &config.env(), "");
    assert_eq!(rows(&ran), ["eu/crm / jobs: healthy", "eu/crm / outbox: healthy"]);

    let page = run(&["metrics", "--once", "--fleet"], &config.env(), "").out;
    let lines = |name: &str| page.lines().filter(|line| line.starts_with(name)).collect::<Vec<_>>();
    assert_eq!(lines("pgwake_connections_max{server=").len(), 1, "{page}");
    assert_eq!(lines("pgwake_up{").len(), 4, "three databases and their list: {page}");
    let ready = lines("pgwake_jobs{target=\"eu/shop_2\"");
    assert!(
        ready.iter().any(|it| it.contains("queue=\"jobs\",state=\"ready\"") && it.ends_with(" 1")),
        "{page}"
    );
    assert_eq!(lines("pgwake_wakeups_total"), [""; 0], "the fleet doesn't listen");
    let series: Vec<_> =
        lines("pgwake_").into_iter().map(|line| line.rsplit_once(' ').unwrap().0).collect();
    assert_eq!(
        series.len(),
        series.iter().collect::<BTreeSet<_>>().len(),
        "a series appears twice: {page}"
    );
}

#[tokio::test]
async fn a_server_that_is_down_gets_one_row() {
    let (a, b, c) = (nowhere("a"), nowhere("b"), nowhere("c"));
    let config = Config::of(&[("a", &a, ""), ("b", &b, ""), ("c", &c, "")]);
    let ran = run(&["status", "--fleet", "--json"], &config.env(), "");
    let json: Value = serde_json::from_str(&ran.out).unwrap();
    assert!(matches!(&rows(&ran)[..], [row] if row.ends_with(": no server at socket")), "{ran:?}");
    assert_eq!(json["rows"][0]["covers"], serde_json::json!(["a", "b", "c"]));
    assert!(!ran.out.contains("next attempt"), "the command ends before that: {ran:?}");
    let page = run(&["metrics", "--once", "--fleet"], &config.env(), "").out;
    assert_eq!(
        page.lines().filter(|it| it.starts_with("pgwake_up{") && it.ends_with(" 0")).count(),
        3,
        "{page}"
    );
}

#[tokio::test]
async fn a_server_gets_at_most_four_sessions_and_no_password_is_printed() {
    let names: Vec<String> = (0..9).map(|n| format!("t{n}")).collect();
    let server = own_server(&names.iter().map(String::as_str).collect::<Vec<_>>()).await;
    let admin = support::connect(&server.conninfo("postgres")).await;
    let role = "create role watcher login in role pg_read_all_data, pg_monitor";
    admin.batch_execute(role).await.unwrap();
    let sessions = SessionCount::before(&server);
    let all = sessions.conninfo("watcher");
    let wrong = tcp_conninfo(&server, "t0").replace(PASSWORD.as_str(), "mistyped-secret");
    let config = Config::of(&[("all", &all, "each_database = true"), ("wrong", &wrong, "")]);
    let ran = run(&["status", "--fleet", "--json"], &config.env(), "");
    let unwell: Vec<String> = rows(&ran).into_iter().filter(|row| row.starts_with("wrong")).collect();
    assert_eq!(unwell, ["wrong: wrong password"]);
    assert!((1..=4).contains(&sessions.most()), "{} sessions", sessions.most());
    assert_eq!(rows(&ran).iter().filter(|row| row.contains(" / jobs: ")).count(), 9);
    assert!(!format!("{ran:?}").contains("mistyped-secret"));
}

#[test]
fn a_wrong_selection_gets_one_line() {
    let config = Config::of(&[("billing", "dbname=billing", "")]);
    let none = Config::of(&[]);
    for (config, args, said) in [
        (&config, &["--fleet=biling"][..], "did you mean billing"),
        (&config, &["--fleet=billing,x/y"], "matches x/y"),
        (&config, &["--fleet=!biling"], "did you mean billing"),
        (&config, &["--fleet=!billing"], "excludes every target"),
        (&config, &["--fleet="], "the pattern is empty"),
        (&config, &["--fleet", "billing"], "--fleet=PATTERN"),
        (&none, &["--fleet"], "there are no targets"),
    ] {
        let ran = run(&[&["status"], args].concat(), &config.env(), "");
        assert!(
            ran.code == 2 && ran.err.contains(said) && ran.err.lines().count() == 1,
            "{args:?}: {ran:?}"
        );
        assert_eq!(run(&[&["check"], args].concat(), &config.env(), "").code, 3, "{args:?}");
    }
}

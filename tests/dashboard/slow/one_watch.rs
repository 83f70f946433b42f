//! Every output reads the same watch: they make the same findings, and those that run for long outlast their sessions.

use std::collections::BTreeSet;
use std::io::Write;

use pgwake::diagnosis::{FINDINGS, find};
use serde_json::Value;

use crate::exporter::Exporter;
use crate::fleets::{Config, STUCK};
use crate::program::{Screen, run};
use crate::support::queue::{self, migrated};
use crate::support::{self, DEADLINE, Db, database, wait_until};

type Names = BTreeSet<&'static str>;

const ROOMY: (u16, u16) = (240, 50);

fn in_text(text: &str) -> Names {
    // These are the labels of a figure and a key.
    let text = text.replace("jobs failed", "").replace("why jobs fail", "");
    FINDINGS.iter().filter(|finding| text.contains(finding.title)).map(|finding| finding.name).collect()
}

fn in_json(status: &Value) -> Names {
    let mut names = Names::new();
    for alert in status["queues"][0]["alerts"].as_array().unwrap() {
        if alert["state"] == "pending" || alert["state"] == "firing" {
            names.insert(find(alert["name"].as_str().unwrap()).unwrap().1.name);
        }
    }
    names
}

fn in_metrics(page: &str) -> Names {
    let mut names = Names::new();
    for line in page.lines().filter(|line| line.starts_with("pgwake_alert_") && line.ends_with(" 1")) {
        names
            .extend(FINDINGS.iter().map(|it| it.name).filter(|name| line.contains(&format!("\"{name}\""))));
    }
    names
}

async fn assert_all_find(db: &Db, expected: &[&'static str]) {
    let cause: Names = expected.iter().copied().take(1).collect();
    let expected: Names = expected.iter().copied().collect();
    let config = Config::of(&[("shop", db.conninfo(), "")]);
    let print = |args: &[&str]| run(&[args, &["--profile", "jobs"]].concat(), &config.env(), "").out;
    let json = |args: &[&str]| serde_json::from_str::<Value>(&print(args)).unwrap();
    let found = [
        ("status", in_json(&json(&["status", "@shop", "--json"]))),
        ("the report", in_text(&print(&["status", "@shop", "--markdown"]))),
        ("metrics --once", in_metrics(&print(&["metrics", "@shop", "--once"]))),
        ("a fleet's status", in_json(&json(&["status", "--fleet", "--json"])["targets"][0]["status"])),
        ("a fleet's metrics", in_metrics(&print(&["metrics", "--fleet", "--once"]))),
    ];
    for (output, names) in found {
        assert_eq!(names, expected, "{output}");
    }
    // Its line has the cause, which is first here, and no consequence.
    for target in ["@shop", "--fleet"] {
        assert_eq!(in_text(&print(&["check", target])), cause, "check {target}");
    }
    let exporter = Exporter::every("1s", db.conninfo(), &["--profile", "jobs"]);
    exporter
        .until("the findings", |page| page.contains("pgwake_up 1") && in_metrics(page) == expected)
        .await;
    let mut screen = Screen::start(&["@shop", "--profile", "jobs"], &config.env(), ROOMY);
    screen.wait_for("sampled");
    // The Overview doesn't list a problem's consequences.
    screen.press("!");
    screen.wait("the findings", |text| {
        let raised = text.lines().filter(|line| line.contains(['✖', '▲', '○']));
        text.contains("sampled") && in_text(&raised.collect::<String>()) == expected
    });
}

#[tokio::test(flavor = "multi_thread")]
async fn all_outputs_make_the_same_findings() {
    // Other tests' sessions would cause findings about a shared server.
    let server = support::on_tcp(support::copied());
    let db = support::database_on(&server).await;
    queue::migrate_in(&db).await;
    let client = db.connect().await;
    assert_all_find(&db, &[]).await;
    queue::run(&client, STUCK).await;
    assert_all_find(&db, &["no-worker", "oldest-ready", "stopped"]).await;
    queue::run(&client, "delete from pgwake.jobs").await;
    queue::run(&client, &format!("alter database {} set default_transaction_read_only = on", db.name))
        .await;
    assert_all_find(&db, &["read-only"]).await;
}

const ALWAYS_WAKES: &str = r#"
name = "letters"
library = "Letters"
table = "letters"
has = ["step", "send_at"]
channel = "letter_added"
always_wakes = true
fencing = "ignored"
job = { id = "t.id", run_at = "t.send_at" }
states = { ready = "t.step = 0", running = "t.step = 1", failed = "t.step = 2" }
lease = { until = "t.send_at + interval '1 day'" }
"#;

#[tokio::test(flavor = "multi_thread")]
async fn the_exporter_notices_that_a_librarys_wakeups_are_missing() {
    let db = database().await;
    let producer = db.connect().await;
    let table = "create table letters (id serial primary key, step int default 0, send_at timestamptz default now())";
    queue::run(&producer, table).await;
    let worker = db.connect().await;
    queue::run(&worker, "listen letter_added").await;
    let mut profile = tempfile::Builder::new().suffix(".toml").tempfile().unwrap();
    profile.write_all(ALWAYS_WAKES.as_bytes()).unwrap();
    let exporter = Exporter::every("1s", db.conninfo(), &["--profile", profile.path().to_str().unwrap()]);
    wait_until("the alert", DEADLINE, async || {
        queue::run(&producer, "insert into letters select from pg_sleep(0.2)").await;
        in_metrics(&exporter.page()).contains("wake-ups-missing").then_some(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn status_watch_says_that_it_is_disconnected_and_comes_back() {
    let db = migrated().await;
    let client = db.connect().await;
    let outside = database().await.connect().await;
    let mut screen = Screen::start(&["status", db.conninfo(), "--watch", "--profile", "jobs"], &[], ROOMY);
    screen.wait_for("jobs: HEALTHY");
    queue::run(&outside, &format!("alter database {} allow_connections false", db.name)).await;
    let others = "pg_stat_activity where datname = current_database() and pid <> pg_backend_pid()";
    queue::run(&client, &format!("select pg_terminate_backend(pid) from {others}")).await;
    screen.wait_for("jobs: DISCONNECTED");
    queue::run(&client, STUCK).await;
    queue::run(&outside, &format!("alter database {} allow_connections true", db.name)).await;
    screen.wait_for("jobs: NO WORKER ALIVE");
    screen.press("\u{3}");
    assert_eq!(screen.end().0, 130);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_dashboard_waits_for_a_free_connection() {
    let db = migrated().await;
    let client = db.connect().await;
    let role = format!("{}_late", db.name);
    let create = format!(
        "create role {role} login connection limit 0; grant usage on schema pgwake to {role};
         grant select on all tables in schema pgwake to {role}"
    );
    queue::run(&client, &create).await;
    let screen = Screen::start(&[&format!("{} user={role}", db.conninfo())], &[], ROOMY);
    assert!(screen.wait_for("waiting for a connection").contains("53300"));
    queue::run(&client, &format!("alter role {role} connection limit -1")).await;
    screen.wait_for("1 Overview");
}

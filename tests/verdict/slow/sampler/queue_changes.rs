//! Queues that are created, dropped or renamed while the exporter or the dashboard runs.

use crate::exporter::{Exporter, value};
use crate::program::{Screen, state_dir};
use crate::support::library::{database_of, fixture};
use crate::support::queue::{migrate_in, migrated, run as sql};
use crate::support::{DEADLINE, wait_until};

fn has_queue(page: &str, queue: &str) -> bool {
    page.contains(&format!("queue=\"{queue}\""))
}

fn is_missing(page: &str, queue: &str) -> bool {
    let series =
        format!("pgwake_alert_firing{{queue=\"{queue}\",alert=\"table-missing\",level=\"critical\"}}");
    value(page, &series) == Some(1.0)
}

#[tokio::test]
async fn the_metrics_of_a_queue_begin_and_end_with_its_table() {
    let db = migrated().await;
    let client = db.connect().await;
    let exporter = Exporter::start(db.conninfo(), &[]);
    exporter.until("the first queues", |page| has_queue(page, "jobs")).await;
    sql(&client, "select pgwake.create_queue('mail')").await;
    exporter.until("the new queue", |page| has_queue(page, "mail")).await;
    wait_until("its wake-ups", DEADLINE, async || {
        sql(&client, "notify pgwake_mail").await;
        value(&exporter.page(), "pgwake_wakeups_total{channel=\"pgwake_mail\"}").filter(|n| *n > 0.0)
    })
    .await;
    sql(&client, "drop table pgwake.mail cascade").await;
    let is_gone = |page: &str| !page.contains("mail") && value(page, "pgwake_up") == Some(1.0);
    let page = exporter.until("the queue is gone", is_gone).await;
    assert!(has_queue(&page, "jobs"), "{page}");
    assert_eq!(value(&page, "pgwake_connection_losses_total"), Some(0.0));
}

#[tokio::test]
async fn a_named_queue_that_is_dropped_stays_a_problem() {
    let db = database_of("river").await;
    migrate_in(&db).await;
    let client = db.connect().await;
    sql(&client, "select pgwake.create_queue('mail')").await;
    let by_queue = Exporter::start(db.conninfo(), &["--queue", "mail"]);
    let by_profile = Exporter::start(db.conninfo(), &["--profile", "jobs", "--profile", "river"]);
    by_queue.until("the queue", |page| has_queue(page, "mail")).await;
    by_profile.until("the queues", |page| has_queue(page, "jobs")).await;
    sql(&client, "drop table pgwake.mail, pgwake.jobs cascade").await;
    by_queue.until("mail is missing", |page| is_missing(page, "mail")).await;
    // The other queues still come and go.
    sql(&client, &format!("create schema shop; set search_path = shop; {}", fixture("river"))).await;
    let is_current = |page: &str| is_missing(page, "jobs") && has_queue(page, "river:shop");
    by_profile.until("jobs is missing", is_current).await;
    by_queue.until("mail is still missing", |page| is_missing(page, "mail")).await;
}

#[tokio::test]
async fn a_library_is_missed_while_its_schema_exists_unless_each_queue_has_a_table() {
    let db = database_of("pgmq").await;
    migrate_in(&db).await;
    let client = db.connect().await;
    sql(&client, "create table pgmq.q_spare (like pgmq.q_orders including all); create table pgmq.a_spare (like pgmq.a_orders)").await;
    sql(&client, &format!("create schema shop; set search_path = shop; {}", fixture("river"))).await;
    let exporter = Exporter::start(db.conninfo(), &[]);
    exporter.until("the queues", |page| has_queue(page, "river") && has_queue(page, "pgmq:spare")).await;
    sql(&client, "alter table river_job rename to away; drop table pgmq.q_spare").await;
    exporter
        .until("river is missing", |page| is_missing(page, "river") && !has_queue(page, "pgmq:spare"))
        .await;
    sql(&client, "alter table away rename to river_job").await;
    exporter.until("river is back", |page| has_queue(page, "river") && !is_missing(page, "river")).await;
    sql(&client, "drop schema shop cascade").await;
    exporter.until("river is gone", |page| has_queue(page, "jobs") && !has_queue(page, "river")).await;
}

#[tokio::test]
async fn the_dashboard_follows_a_queue_that_a_second_schema_renames() {
    let db = database_of("river").await;
    let client = db.connect().await;
    let file = state_dir().join(format!("{}.jsonl", db.name));
    std::fs::create_dir_all(state_dir()).unwrap();
    let file = file.to_str().unwrap();
    let mut screen = Screen::start(&[db.conninfo(), "--record", file], &[], (160, 40));
    let top = |text: &str| text.lines().next().unwrap_or_default().to_owned();
    screen.wait("one queue", |t| top(t).contains(" river "));
    // The pane of the Overview has room for only a few events.
    screen.press("7");
    sql(&client, &format!("create schema a; set search_path = a; {}", fixture("river"))).await;
    screen.wait("the same table", |t| top(t).contains("river:public  queue 2 of 2"));
    sql(&client, "drop schema a cascade").await;
    screen.wait("one queue again", |t| top(t).contains(" river ") && !top(t).contains(" of 2"));
    let ends_fresh = |text: &str| {
        let head: String = text.lines().take(3).collect();
        text.contains("river:a: the table is gone") && !head.contains("stale") && !head.contains("s old")
    };
    screen.wait("the other queue is gone", ends_fresh);
    screen.press("q");
    assert_eq!(screen.end().0, 0);
    let mut replayed = Screen::start(&["replay", file], &[], (160, 40));
    replayed.wait_for("7 Events");
    replayed.press("7");
    replayed.wait("the end of the recording", ends_fresh);
}

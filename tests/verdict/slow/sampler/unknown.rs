//! Figures that `pgwake metrics` doesn't know are left out or marked as lower bounds. They're never zero or stale.

use crate::support;
use crate::support::figures::{report_time, sized};
use std::time::Instant;

use crate::exporter::{Exporter, value};
use crate::support::queue::{ask, migrated, run as sql};
use crate::support::{DEADLINE, connect, database_on, premigrated, wait_until};
use pgwake::demo::Server;

const READY: &str = r#"pgwake_jobs{queue="jobs",state="ready"}"#;

fn jobs(db: &support::Db) -> Exporter {
    Exporter::start(db.conninfo(), &["--profile", "jobs"])
}

#[tokio::test]
async fn figures_of_a_locked_table_are_absent_while_other_figures_remain() {
    let db = migrated().await;
    let locker = db.connect().await;
    let exporter = jobs(&db);
    exporter.until("it counts", |p| value(p, READY) == Some(0.0)).await;
    sql(&locker, "begin; lock table pgwake.jobs in access exclusive mode").await;
    // The next sample may have begun before the lock.
    let samples = |page: &str| value(page, "pgwake_samples_total").unwrap();
    let before = samples(&exporter.page());
    let is_later = |page: &str| samples(page) >= before + 2.0 && value(page, "pgwake_up") == Some(1.0);
    let page = exporter.until("a whole pass beside the lock", is_later).await;
    assert_eq!(value(&page, READY), None, "{page}");
    for family in ["pgwake_jobs_capped{", "pgwake_expired_leases", "pgwake_oldest_ready_job_age_seconds{"] {
        assert!(!page.contains(&format!("\n{family}")), "{family}\n{page}");
    }
    assert!(value(&page, "pgwake_connections").is_some(), "{page}");
    // The lock itself is a finding, so its alert is either pending or firing.
    let alert = |kind| {
        value(
            &page,
            &format!(r#"pgwake_alert_{kind}{{queue="jobs",alert="table-locked",level="critical"}}"#),
        )
    };
    assert_eq!(alert("pending").unwrap() + alert("firing").unwrap(), 1.0, "{page}");
    sql(&locker, "insert into pgwake.jobs (job_type) values ('t'); commit").await;
    exporter.until("it counts again", |p| value(p, READY) == Some(1.0)).await;
}

#[tokio::test]
async fn worker_metrics_are_absent_while_the_workers_table_cannot_be_read() {
    let db = migrated().await;
    let client = db.connect().await;
    sql(&client, "alter table pgwake.workers rename to elsewhere").await;
    let exporter = jobs(&db);
    let page = exporter.until("it counts", |p| value(p, READY).is_some()).await;
    assert!(!page.contains("pgwake_worker"), "{page}");
    sql(&client, "alter table pgwake.elsewhere rename to workers").await;
    let page = exporter
        .until("reports are read", |p| value(p, r#"pgwake_workers_alive{queue="jobs"}"#) == Some(0.0))
        .await;
    assert_eq!(
        value(&page, r#"pgwake_worker_jobs_total{queue="jobs",outcome="done"}"#),
        Some(0.0),
        "{page}"
    );
}

#[tokio::test]
async fn long_transactions_are_a_lower_bound_if_sessions_are_hidden() {
    let server = Server::start(premigrated()).unwrap();
    let db = database_on(&server).await;
    let client = db.connect().await;
    sql(
        &client,
        "create role watcher login; grant usage on schema pgwake to watcher;
         grant select on all tables in schema pgwake to watcher",
    )
    .await;
    let all = jobs(&db);
    let page = all.until("it counts", |p| value(p, READY).is_some()).await;
    assert_eq!(value(&page, "pgwake_long_transactions_capped"), Some(0.0), "{page}");
    let some = Exporter::start(&format!("{} user=watcher", db.conninfo()), &["--profile", "jobs"]);
    let page = some.until("it counts", |p| value(p, READY).is_some()).await;
    assert_eq!(value(&page, "pgwake_long_transactions_capped"), Some(1.0), "{page}");
    // Every role can see which sessions wait for a lock.
    assert_eq!(value(&page, "pgwake_blocked_sessions_capped"), Some(0.0), "{page}");
    assert!(value(&page, "pgwake_hidden_sessions") >= Some(1.0), "{page}");
}

#[tokio::test]
async fn an_unread_replication_slot_is_found_among_many_snapshots() {
    let server = Server::start(premigrated()).unwrap();
    let db = database_on(&server).await;
    let mut snapshots = Vec::new();
    for _ in 0..35 {
        let client = connect(db.conninfo()).await;
        sql(&client, "begin isolation level repeatable read; select count(*) from pgwake.jobs").await;
        snapshots.push(client);
    }
    // This slot retains WAL but holds no snapshot.
    sql(&db.connect().await, "select pg_create_physical_replication_slot('forgotten', true)").await;
    let exporter = jobs(&db);
    let page =
        exporter.until("the slow lane has passed", |p| value(p, "pgwake_unread_slots").is_some()).await;
    assert_eq!(value(&page, "pgwake_unread_slots"), Some(1.0), "{page}");
    assert_eq!(value(&page, "pgwake_unread_slots_capped"), Some(0.0), "{page}");
    drop(snapshots);
}

#[tokio::test]
async fn a_hung_server_leaves_no_stale_gauges_and_does_not_block_shutdown() {
    // A frozen backend would hold up DROP DATABASE on the shared server.
    let server = Server::start(premigrated()).unwrap();
    let db = database_on(&server).await;
    let client = db.connect().await;
    // The figures go stale long before the sampler gives up on the session, after 10 s.
    let mut exporter =
        Exporter::configured("100ms", db.conninfo(), sized("[thresholds]\nstale = '1s'", ""));
    exporter
        .until("both lanes have passed", |p| {
            value(p, r#"pgwake_table_bytes{queue="jobs"}"#).is_some()
                && value(p, "pgwake_listener_up") == Some(1.0)
        })
        .await;
    let pids = "select string_agg(pid::text, ' ') from pg_stat_activity
                where datname = current_database() and application_name like 'pgwake/%'";
    let pids = wait_until("only the fast lane, the slow lane and the listener", DEADLINE, async || {
        let pids: Vec<u32> = ask(&client, pids).await?.split(' ').map(|pid| pid.parse().unwrap()).collect();
        (pids.len() == 3).then_some(pids)
    })
    .await;
    for pid in &pids {
        server.freeze_backend(*pid).unwrap();
    }
    let began = Instant::now();
    let page = exporter.until("its figures are too old", |p| value(p, "pgwake_up") == Some(0.0)).await;
    report_time("figures are stale", began.elapsed());
    assert_eq!(value(&page, "pgwake_connection_losses_total"), Some(0.0), "{page}");
    for family in ["pgwake_jobs", "pgwake_connections{", "pgwake_alert_firing", "pgwake_table_bytes"] {
        assert!(!page.contains(&format!("\n{family}")), "{family} stands still:\n{page}");
    }
    let began = Instant::now();
    exporter.page();
    report_time("a scrape", began.elapsed());
    let took = exporter.terminate();
    for pid in &pids {
        // The exporter may have dropped the session, so the backend may be gone.
        let _ = server.thaw_backend(*pid);
    }
    report_time("exit", took);
}

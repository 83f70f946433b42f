//! `pgwake doctor` on problems that build up over time: dead rows, old workers, a newer schema, a filling notification
//! queue.

use crate::checkup::{Report, doctor, migrated_on, paste, plain_jobs, quick_server, server};
use crate::support::queue::run as sql;
use crate::support::{DEADLINE, database_on, wait_until};

/// Runs the doctor until `check` reports a problem, because the server's statistics lag behind.
async fn until(conninfo: &str, more: &[&str], check: &str) -> Report {
    wait_until(check, DEADLINE, async || {
        let report = doctor(conninfo, more);
        report.has_trouble(check).then_some(report)
    })
    .await
}

#[tokio::test]
async fn dead_rows_are_reported_and_the_suggested_vacuum_removes_them() {
    let server = quick_server(&[("autovacuum_naptime", "1h")]);
    let db = migrated_on(&server).await;
    let admin = db.connect().await;
    {
        // Before PostgreSQL 15, an idle session doesn't flush its latest statistics until it ends.
        let writer = db.connect().await;
        sql(&writer, "insert into pgwake.jobs (job_type) select 't' from generate_series(1, 15000)").await;
        sql(&writer, "update pgwake.jobs set attempts = 0").await;
    }
    let report = until(db.conninfo(), &["--profile", "jobs"], "vacuum").await;
    // Don't check the exact number: every read may prune a page and lower it.
    let dead = report.trouble("vacuum", "dead rows");
    paste(&admin, dead).await;
    wait_until("none is left", DEADLINE, async || {
        (!doctor(db.conninfo(), &["--profile", "jobs"]).has_trouble("vacuum")).then_some(())
    })
    .await;
}

#[tokio::test]
async fn a_large_table_without_retention_gets_the_advice_to_use_keep() {
    let server = quick_server(&[]);
    let db = database_on(&server).await;
    let admin = db.connect().await;
    sql(&admin, &plain_jobs("timestamptz")).await;
    sql(
        &admin,
        "insert into public.jobs (status, finished_at) select 'done', now() from generate_series(1, 1050000)",
    )
    .await;
    let report = until(db.conninfo(), &["--profile", "jobs-plain"], "retention").await;
    assert!(report.trouble("retention", "stay forever")["advice"].to_string().contains("--keep 7d"));
}

#[tokio::test]
async fn version_mismatches_and_a_per_row_trigger_are_reported() {
    let server = server(&[]);
    let db = migrated_on(&server).await;
    let admin = db.connect().await;
    sql(
        &admin,
        "insert into pgwake.workers (name, ledger, host, pid, version, seen_at)
         values ('old-one', 'jobs', 'h', 1, '0.0.1', now() + interval '1 h');
         insert into pgwake.schema_history (version, name, applied_on, checksum) values (99, 'later', '', '0');
         create function public.tell() returns trigger language plpgsql as
           $$begin perform pg_notify('pgwake_work', ''); return new; end$$;
         create trigger each_row after insert on pgwake.jobs for each row execute function public.tell()",
    )
    .await;
    let report = doctor(db.conninfo(), &["--profile", "jobs"]);
    report.trouble("workers", "1 alive, 1 of another version");
    report.trouble("workers", "old-one");
    assert_eq!(report.trouble("schema", "V99, newer than this pgwake")["standing"], "warn");
    report.trouble("triggers", "each_row notifies once for each row");
    assert_eq!(report.code, 0);
}

#[tokio::test]
async fn queues_that_share_a_channel_are_reported() {
    let server = quick_server(&[]);
    let db = migrated_on(&server).await;
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("shared.toml");
    let outbox = include_str!("../../../../src/queue/profile/builtin/outbox.toml");
    assert!(outbox.contains("\"pgwake_outbox\""));
    std::fs::write(&file, outbox.replace("\"pgwake_outbox\"", "\"pgwake_work\"")).unwrap();
    let shared = ["--profile", "jobs", "--profile", file.to_str().unwrap()];
    doctor(db.conninfo(), &shared).trouble("channels", "is shared by jobs and outbox");
    assert!(!doctor(db.conninfo(), &[]).has_trouble("channels"));
}

#[tokio::test]
async fn a_notification_queue_blocked_by_a_listener_is_reported() {
    let server = quick_server(&[]);
    let db = migrated_on(&server).await;
    assert!(!doctor(db.conninfo(), &[]).has_trouble("notification queue"));
    let (held, noisy) = (db.connect().await, db.connect().await);
    sql(&held, "listen anything").await;
    sql(&held, "begin").await;
    sql(&held, "select 1").await;
    let fill = "do $$ begin for i in 1..11000 loop
                perform pg_notify('anything', repeat('x', 7900) || i); end loop; end $$";
    for _ in 0..11 {
        sql(&noisy, fill).await;
    }
    let report = doctor(db.conninfo(), &[]);
    assert_eq!(report.trouble("notification queue", "% in use")["standing"], "warn");
    assert!(report.trouble("notification queue", "")["advice"].to_string().contains("Sessions screen"));
}

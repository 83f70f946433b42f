//! Warnings that `check` gives although no job is ready.

use crate::program;
use crate::support::library::database_of;
use crate::support::own_table::Own;

#[tokio::test]
async fn paused_jobs_warn_once_they_have_been_due_for_a_day() {
    let own = Own { db: database_of("river").await };
    own.execute(
        "delete from river_job; update river_queue set paused_at = now() - interval '3 days' where name = 'slow';
         insert into river_job (kind, queue, max_attempts, created_at, scheduled_at)
         select 'report', 'slow', 3, now() - interval '3 days', now() - interval '23 hours' from generate_series(1, 4)",
    )
    .await;
    let ran = own.run(&["check"]);
    assert_eq!(ran.code, 0, "{ran:?}");
    own.execute("update river_job set scheduled_at = now() - interval '25 hours'").await;
    let ran = own.run(&["check"]);
    assert!(ran.code == 1 && ran.out.contains("4 paused jobs of slow/report"), "{ran:?}");
    for (section, code) in [("river", 0), ("river.slow", 0), ("river.default", 1)] {
        let config =
            own.profile(&program::patient_config(&format!("[limits.{section}]\nignore = ['paused-jobs']")));
        let ran = own.run(&["check", "--config", &config]);
        assert_eq!(ran.code, code, "{section}: {ran:?}");
    }
}

#[tokio::test]
async fn an_old_snapshot_warns_while_no_job_waits() {
    let own = Own::new(
        "create table tasks (id bigserial primary key, run_at timestamptz default now(), status text default 'pending', payload text)
           with (fillfactor = 30, autovacuum_enabled = false);
         create index on tasks (run_at) where status = 'pending'; insert into tasks default values",
    )
    .await;
    let profile = own.suggested();
    own.execute("delete from tasks").await;
    let report = own.db.connect().await;
    report.batch_execute("begin isolation level repeatable read; select 1").await.unwrap();
    assert_eq!(own.run(&["check", "--profile", &profile]).code, 0);
    own.execute("insert into tasks (run_at) select now() - random() * interval '10 min' from generate_series(1, 200000)").await;
    own.execute("delete from tasks").await;
    own.execute("analyze tasks").await;
    let ran = own.run(&["check", "--profile", &profile]);
    assert!(ran.code == 1 && ran.out.contains("dead rows"), "{ran:?}");
}

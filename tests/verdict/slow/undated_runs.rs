//! A look comes late to a hand-written table that records a lease's end, but no start.

use crate::support::library_scene::Scene;

const QUEUE: &str = "create table work_queue (
  id bigserial primary key, job_type text not null default 'mail', payload jsonb not null default '{}',
  status text not null default 'ready' check (status in ('ready', 'running', 'done', 'failed')),
  run_at timestamptz not null default now(), attempts int not null default 0, locked_by text, locked_until timestamptz,
  last_error text, created_at timestamptz not null default now(), finished_at timestamptz)";

/// Fifty jobs have just ended, each `waited` after it was due.
fn finished(waited: &str) -> String {
    format!(
        "insert into work_queue (status, attempts, created_at, run_at, finished_at)
         select 'done', 1, at - '{waited}'::interval, at - '{waited}'::interval, at
         from generate_series(1, 50) n, lateral (select now() - n * interval '0.1 s' as at) ended;"
    )
}

fn running(created: &str, due: &str, attempts: u32) -> String {
    format!(
        "insert into work_queue (status, attempts, created_at, run_at, locked_by, locked_until)
         values ('running', {attempts}, now() - '{created}'::interval, now() - '{due}'::interval, 'w1', now() + '2 min');"
    )
}

async fn check(rows: &str) -> String {
    Scene::new(QUEUE, rows).await.run(&["check", "--table", "work_queue"]).out
}

#[tokio::test]
async fn a_job_that_later_ones_have_left_behind_is_probably_stuck() {
    let line = check(&(finished("0.1 s") + &running("6 min", "6 min", 1))).await;
    assert!(line.starts_with("PGWAKE WARNING") && line.contains("probably stuck"), "{line}");
    let line = check(&(finished("0.1 s") + &running("2 min", "2 min", 1))).await;
    assert!(line.starts_with("PGWAKE OK") && line.contains("probably stuck"), "it's pending: {line}");
}

#[tokio::test]
async fn the_last_job_of_a_backlog_may_have_started_just_now() {
    let line = check(&(finished("6 min") + &running("6 min", "6 min", 1))).await;
    assert!(line.starts_with("PGWAKE OK") && !line.contains("stuck"), "{line}");
}

#[tokio::test]
async fn a_third_claim_without_a_failure_has_lost_two_runs() {
    let line = check(&running("4 min", "4 min", 3)).await;
    assert!(line.starts_with("PGWAKE WARNING") && line.contains("keeps coming back"), "{line}");
    // This one was put off after each failure, and its claim has cleared the error.
    let line = check(&running("4 min", "1 s", 3)).await;
    assert!(line.starts_with("PGWAKE OK") && !line.contains("coming back"), "{line}");
}

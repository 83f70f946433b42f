//! A look comes late to a hand-written table that records a lease's end, but no start.

use crate::support::library_scene::Scene;

const QUEUE: &str = "create table work_queue (
  id bigserial primary key, job_type text not null default 'mail', payload jsonb not null default '{}',
  status text not null default 'ready' check (status in ('ready', 'running', 'done', 'failed')),
  run_at timestamptz not null default now(), attempts int not null default 0, locked_by text, locked_until timestamptz,
  last_error text, created_at timestamptz not null default now(), finished_at timestamptz)";

const FIFTY_QUICK_JOBS: &str = "insert into work_queue (status, attempts, created_at, run_at, finished_at)
  select 'done', 1, at - interval '0.1 s', at - interval '0.1 s', at
  from generate_series(1, 50) n, lateral (select now() - n * interval '0.1 s' as at) ended;";

fn running(created: &str, due: &str, attempts: u32) -> String {
    format!(
        "insert into work_queue (status, attempts, created_at, run_at, locked_by, locked_until)
         values ('running', {attempts}, now() - '{created}'::interval, now() - '{due}'::interval, 'w1', now() + '1 hour');"
    )
}

async fn check(table: &str, rows: &str) -> String {
    Scene::new(table, rows).await.run(&["check", "--table", "work_queue"]).out
}

#[tokio::test]
async fn a_job_that_was_due_minutes_ago_is_named_with_and_without_finished_jobs() {
    for finished in [FIFTY_QUICK_JOBS, ""] {
        let line = check(QUEUE, &format!("{finished}{}", running("6 min", "6 min", 1))).await;
        assert!(line.contains("stuck"), "{line}");
    }
}

#[tokio::test]
async fn the_last_job_of_a_backlog_is_no_alarm_where_successes_are_deleted() {
    let scene = Scene::new(QUEUE, &running("6 min", "6 min", 1)).await;
    let checked = scene.run(&["check", "--table", "work_queue"]);
    assert_eq!(checked.code, 0, "{checked:?}");
    // It can't be told from one that hangs, so both commands state the doubt.
    for said in [checked.out, scene.run(&["job", "1", "--table", "work_queue"]).out] {
        assert!(said.contains("may have run for"), "{said}");
    }
}

#[tokio::test]
async fn a_job_that_was_claimed_again_is_not_called_stuck_for_its_earlier_run() {
    let scene = Scene::new(QUEUE, &format!("{FIFTY_QUICK_JOBS}{}", running("6 min", "6 min", 2))).await;
    let page = scene.run(&["job", "51", "--table", "work_queue"]).out;
    assert!(page.contains("w1") && !page.contains("probably held"), "{page}");
}

#[tokio::test]
async fn a_third_claim_without_a_failure_has_lost_two_runs() {
    for table in [QUEUE, &QUEUE.replace("last_error text", "last_error text not null default ''")] {
        let line = check(table, &running("4 min", "4 min", 3)).await;
        assert!(line.starts_with("PGWAKE WARNING") && line.contains("keeps coming back"), "{line}");
    }
    // This one was put off after each failure, and its claim has cleared the error.
    let line = check(QUEUE, &running("4 min", "1 s", 3)).await;
    assert!(line.starts_with("PGWAKE OK") && !line.contains("coming back"), "{line}");
}

#[tokio::test]
async fn a_few_retries_are_no_lost_runs_where_no_time_shows_a_failure() {
    for column in ["run_at", "created_at"] {
        let without =
            |attempts| format!("{} alter table work_queue drop {column}", running("1 s", "1 s", attempts));
        let line = check(QUEUE, &without(3)).await;
        assert!(line.starts_with("PGWAKE OK") && !line.contains("coming back"), "{column}: {line}");
        let line = check(QUEUE, &without(12)).await;
        assert!(line.contains("coming back"), "{column}: {line}");
    }
}

#[tokio::test]
async fn an_empty_default_is_no_error() {
    let table = QUEUE.replace("last_error text", "last_error text not null default ''");
    let rows = |error: &str| {
        format!("insert into work_queue (attempts, last_error, run_at) values (12, '{error}', now());")
    };
    let line = check(&table, &rows("timeout")).await;
    assert!(line.contains("coming back"), "{line}");
    let line = check(&table, &rows("")).await;
    assert!(line.starts_with("PGWAKE") && !line.contains("coming back"), "{line}");
}

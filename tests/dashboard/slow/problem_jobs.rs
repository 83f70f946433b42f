//! A key on a problem offers the jobs of that problem, and counts the like ones that it leaves out.

use crate::program::Screen;
use crate::support::library::database_of;
use crate::support::queue::{migrated, run};

/// `{jobs}` jobs of a type, which are due after `{due}`.
pub(super) fn ready(job_type: &str, jobs: u32, due: &str) -> String {
    format!(
        "insert into pgwake.jobs (job_type, run_at, created_at)
         select '{job_type}', now() + '{due}', least(now(), now() + '{due}') from generate_series(1, {jobs});"
    )
}

/// Jobs that ended one after the other, the first of them `ago`.
pub(super) fn ended(status: &str, jobs: u32, ago: &str, gap: &str) -> String {
    format!(
        "insert into pgwake.jobs (job_type, status, last_error, attempts, created_at, run_at, started_at, finished_at)
         select 'charge', '{status}', case when '{status}' = 'failed' then 'gateway is down' end, 5, t, t, t, t + '0.3 s'
         from generate_series(0, {jobs} - 1) i, lateral (select now() - interval '{ago}' + i * interval '{gap}' t) x;"
    )
}

fn preview(conninfo: &str, problem: &str, key: &str, parts: &[&str]) -> Screen {
    let mut screen = Screen::start(&["-d", conninfo], &[], (160, 42));
    screen.wait(problem, |text| text.lines().any(|line| line.starts_with('▶') && line.contains(problem)));
    screen.press(key);
    screen.wait(&parts.join(" | "), |text| parts.iter().all(|part| text.contains(part)));
    screen
}

async fn of_own_queue(
    rows: &[String],
    problem: &str,
    key: &str,
    parts: &[&str],
) -> (Screen, crate::support::Db) {
    let db = migrated().await;
    run(&db.connect().await, &rows.concat()).await;
    (preview(db.conninfo(), problem, key, parts), db)
}

#[tokio::test]
async fn failures_from_before_the_problem_are_named_apart_and_taken_on_request() {
    let rows = [
        ended("failed", 61, "3 h", "10 s"),
        ended("done", 1000, "170 min", "10 s"),
        ended("failed", 40, "81 s", "2 s"),
    ];
    let parts = ["40 failed jobs of type charge", "61 older jobs left alone"];
    let (mut screen, _db) = of_own_queue(&rows, "40 failed for good", "a", &parts).await;
    screen.press("o");
    screen.wait_for("101 failed jobs of type charge");
}

#[tokio::test]
async fn a_burst_that_is_over_has_only_its_own_jobs() {
    let rows = [
        ended("failed", 61, "3 h", "10 s"),
        ended("failed", 75, "10 min", "1 s"),
        ended("done", 200, "200 s", "1 s"),
    ];
    let db = migrated().await;
    run(&db.connect().await, &rows.concat()).await;
    let status = crate::program::run(&["status", "-d", db.conninfo()], &[], "");
    assert!(status.out.contains("75 jobs are still failed"), "{status:?}");
}

#[tokio::test]
async fn giving_up_a_failing_type_takes_only_the_jobs_that_wait_for_a_retry() {
    let retrying = "update pgwake.jobs set attempts = 1, last_error = 'gateway is down' where id <= 7;";
    let rows = [ready("charge", 30, "1 h"), retrying.to_owned(), ended("failed", 40, "81 s", "2 s")];
    let parts = ["7 waiting jobs of type charge", "23 other waiting jobs left alone"];
    of_own_queue(&rows, "7 retrying", "x", &parts).await;
}

#[tokio::test]
async fn a_queue_without_workers_offers_no_scheduled_job() {
    let rows = [ready("mail", 3, "-1 h"), ready("mail", 40, "1 h")];
    of_own_queue(&rows, "no worker", "x", &["3 ready jobs", "40 other waiting jobs left alone"]).await;
}

#[tokio::test]
async fn a_job_that_was_left_behind_is_offered_alone() {
    let rows =
        [ready("charge", 1, "-30 days"), ready("charge", 40, "1 h"), ended("done", 200, "200 s", "1 s")];
    of_own_queue(&rows, "left behind", "x", &["1 ready job", "job: 1 "]).await;
}

#[tokio::test]
async fn a_job_that_keeps_coming_back_is_offered_alone() {
    let repeats = "update pgwake.jobs set attempts = 12, max_attempts = 99, last_error = 'no', run_at = now() where id = 1;";
    let rows = [ready("mail", 41, "1 h"), repeats.to_owned()];
    let (mut screen, _db) = of_own_queue(&rows, "no worker", "", &["coming back"]).await;
    screen.press("jx");
    screen.wait("the one job", |text| text.contains("1 waiting job") && text.contains("job: 1 "));
}

#[tokio::test]
async fn of_a_library_only_the_overdue_or_unclaimable_jobs_are_offered() {
    for (state, attempt, problem, offered) in [
        ("scheduled", 0, "overdue", "2 scheduled jobs older than"),
        ("available", 20, "no worker can claim", "2 ready jobs that no worker can claim"),
    ] {
        let db = database_of("oban").await;
        let rows = format!(
            "delete from oban_jobs;
             insert into oban_jobs (worker, state, attempt, max_attempts, scheduled_at)
             select 'Mail', '{state}', {attempt}, 20, now() at time zone 'UTC' - interval '5 min' from generate_series(1, 2);
             insert into oban_jobs (worker, state, scheduled_at)
             select 'Mail', 'scheduled', now() at time zone 'UTC' + interval '1 h' from generate_series(1, 40)"
        );
        run(&db.connect().await, &rows).await;
        let mut screen = Screen::start(&["-d", db.conninfo()], &[], (160, 42));
        screen.wait_for(problem);
        screen.press("x");
        screen.wait_for(offered);
    }
}

//! What people and timers do to jobs neither hides an outage nor raises an alarm of its own.

use crate::support::levels::{TABLE, check, done, table, waiting};
use crate::support::own_table::Own;
use crate::support::queue::migrated;

/// A job became due every 2 s for two hours, at `t`, and was cancelled at `end`. So many hide the last success.
pub fn cancelled(end: &str) -> String {
    format!(
        "insert into jobs (status, run_at, finished_at)
         select 'cancelled', t, {end} from generate_series(now() - interval '119 min', now() - interval '3 min', '2 s') t;"
    )
}

#[tokio::test]
async fn a_timer_that_cancels_waiting_jobs_does_not_hide_that_work_has_stopped() {
    let own =
        table(&[done("2 h", "1 s"), cancelled("t + interval '3 min'"), waiting(3, "mail", "2 min")]).await;
    let queue = own.queue(&TABLE);
    assert_eq!(queue["diagnosis"]["level_reason"], "work-stopped", "{}", queue["diagnosis"]);
    assert_eq!(queue["work"]["queue"]["owed_because"], "cancelled-jobs");
    assert_eq!(queue["work"]["queue"]["owed_for_seconds"].as_f64().unwrap().round(), 119.0 * 60.0);

    // Neither a backlog that was given up at once, nor jobs that were cancelled before their time.
    for end in ["now()", "run_at - interval '1 s'"] {
        own.execute(&format!("update jobs set finished_at = {end} where status = 'cancelled'")).await;
        assert_eq!(check(&own, &[]), 1, "{end}");
    }
}

fn ended(job_type: &str, status: &str, from: &str, to: &str) -> String {
    format!(
        "insert into pgwake.jobs (job_type, status, attempts, created_at, run_at, started_at, finished_at)
         select '{job_type}', '{status}', 1, t, t, t, t from generate_series(now() - interval '{from}', now() - interval '{to}', '3 s') t;"
    )
}

#[tokio::test]
async fn a_resume_pages_neither_for_old_failures_nor_for_the_wait_during_the_pause() {
    let own = Own { db: migrated().await };
    own.execute(
        &[
            ended("charge", "done", "15 min", "9 min"),
            ended("charge", "failed", "8 min", "1 min"),
            ended("mail", "done", "15 min", "0"),
        ]
        .concat(),
    )
    .await;
    let reason = || own.queue(&["--queue", "jobs"])["diagnosis"]["level_reason"].clone();
    assert_eq!(reason(), "jobs-broken");
    own.ok(&["job", "pause", "--queue", "jobs", "--yes", "charge"]);
    own.execute(
        "insert into pgwake.jobs (job_type, created_at, run_at)
         select 'charge', t, t from generate_series(now() - interval '1 h', now(), '1 min') t",
    )
    .await;
    own.ok(&["job", "resume", "--queue", "jobs", "--yes", "charge"]);
    assert_eq!(reason(), "no-harm-yet");
    own.execute(&ended("charge", "failed", "0", "0")).await;
    assert_eq!(reason(), "jobs-broken");
}

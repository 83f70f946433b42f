//! A worker takes a job in one step, and starts it in another. The lease begins with the first.

use super::chosen_names::{check_with, with_libraries};

/// 30 jobs became due an hour ago, and were fetched just now or 12 minutes ago.
#[tokio::test]
async fn jobs_that_hangfire_has_fetched_and_never_started_page() {
    for (ago, code) in [("12 min", 2), ("0 s", 0)] {
        let fetched = format!(
            "select add_ready(30, 'mail', '1 h'); update hangfire.jobqueue set fetchedat = now() - interval '{ago}';
             insert into hangfire.server values ('w1', '{{}}', now())"
        );
        let ran = check_with(&with_libraries(&["hangfire"], &fetched).await, "", &[], &[]);
        assert_eq!(ran.code, code, "{ago}: {ran:?}");
    }
}

#[tokio::test]
async fn a_sliding_timeout_does_not_hide_a_long_run_of_hangfire() {
    let renewed = "select add_jobs(1, 'mail', 'Processing', now() - interval '13 min', now() - interval '12 min');
                   update hangfire.jobqueue set fetchedat = now(); insert into hangfire.server values ('w1', '{}', now())";
    let own = with_libraries(&["hangfire"], renewed).await;
    let ran = check_with(&own, "[limits.hangfire]\nlongest_run = '5m'", &[], &[]);
    assert!(ran.code == 1 && ran.out.contains("held for 12m"), "{ran:?}");
}

#[tokio::test]
async fn a_job_that_is_locked_and_has_no_start_is_held_since_the_lock() {
    const TASKS: &str = "name = 'tasks'\ntable = 'tasks'\n[columns]\nstatus = 'status'\nrun_at = 'run_at'\n\
        locked_at = 'locked_at'\nstarted_at = 'started_at'\n[states]\nready = 'new'\nrunning = 'taken'";
    for (ago, code) in [("12 min", 1), ("0 s", 0)] {
        let jobs = format!(
            "select add_running(1, 'mail');
             update good_job_processes set created_at = now() - interval '1 h';
             update good_jobs set performed_at = null, locked_at = now() - interval '{ago}';
             create table tasks (id serial primary key, status text, run_at timestamptz, locked_at timestamptz, started_at timestamptz);
             insert into tasks values (1, 'taken', now() - interval '1 h', now() - interval '{ago}', null)"
        );
        let own = with_libraries(&["good-job"], &jobs).await;
        for queue in ["good-job", "tasks"] {
            let limits = format!("[limits.{queue}]\nlongest_run = '5m'");
            let ran = check_with(&own, &limits, &[TASKS], &["--queue", queue]);
            assert_eq!((ran.code, ran.out.contains("held for 12m")), (code, code == 1), "{queue}: {ran:?}");
        }
    }
}

//! What people and timers do to jobs neither hides an outage nor raises an alarm of its own.

use super::levels::{TABLE, check, done, table, waiting};

/// A job became due each minute for two hours, at `t`, and was cancelled at `end`.
fn cancelled(end: &str) -> String {
    format!(
        "insert into jobs (status, run_at, finished_at)
         select 'cancelled', t, {end} from generate_series(now() - interval '119 min', now() - interval '3 min', '1 min') t;"
    )
}

#[tokio::test]
async fn a_timer_that_cancels_waiting_jobs_does_not_hide_that_work_has_stopped() {
    let own =
        table(&[done("2 h", "1 s"), cancelled("t + interval '3 min'"), waiting(3, "mail", "2 min")]).await;
    let queue = own.queue(&TABLE);
    assert_eq!(queue["diagnosis"]["level_reason"], "stopped", "{}", queue["diagnosis"]);
    assert_eq!(queue["work"]["queue"]["owed_because"], "cancelled-jobs");
    assert_eq!(queue["work"]["queue"]["owed_for_seconds"].as_f64().unwrap().round(), 119.0 * 60.0);

    // Neither a backlog that was given up at once, nor jobs that were cancelled before their time.
    for end in ["now()", "run_at - interval '1 s'"] {
        own.execute(&format!("update jobs set finished_at = {end} where status = 'cancelled'")).await;
        assert_eq!(check(&own, &[]), 1, "{end}");
    }
}

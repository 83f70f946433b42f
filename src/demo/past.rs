//! The ten minutes before the demo starts, so that its first picture has a story: a short outage, and a type that failed for a while.

use std::ops::Range;
use std::time::Duration;

use chrono::Utc;

use super::producers::{Flow, random_run};
use crate::postgres::{Error, Session};
use crate::queue::{PastJob, add_past_jobs};

/// Times are seconds since the beginning of the past.
const LENGTH_S: f64 = 610.0;
const STEP: Duration = Duration::from_millis(250);
/// No job starts. The workers then need as long again to catch up.
const OUTAGE_S: Range<f64> = 200.0..245.0;
const FAILING_TYPE: &str = "report";
/// Of each error. With more, it would stay on the screen as a problem.
const MOST_FAILED: usize = 40;
const FAILURES: [(Range<f64>, &str); 2] = [
    (420.0..438.0, "the warehouse didn't answer in time"),
    (438.0..456.0, "the warehouse refused the connection"),
];
/// Jobs per second. Of more, a dashboard wouldn't read ten minutes.
const HIGHEST_RATE: f64 = 40.0;

pub(super) async fn add(session: &Session, rate: f64) -> Result<(), Error> {
    let began = Utc::now() - Duration::from_secs_f64(LENGTH_S);
    add_past_jobs(session, began, &jobs(rate.min(HIGHEST_RATE))).await
}

fn jobs(rate: f64) -> Vec<PastJob> {
    let mut flow = Flow::default();
    let mut jobs: Vec<PastJob> = Vec::new();
    let mut now = Duration::ZERO;
    while now.as_secs_f64() < LENGTH_S {
        let (arrived, _) = flow.advance(now, STEP, rate);
        for _ in 0..arrived {
            let (job_type, ms) = random_run();
            let due_s = now.as_secs_f64();
            let start_s = start_of(due_s) + fastrand::f64() * 0.1;
            let end_s = start_s + f64::from(ms) / 1e3;
            let failure =
                FAILURES.iter().find(|(time, _)| job_type == FAILING_TYPE && time.contains(&start_s));
            let has_room =
                |error: &&str| jobs.iter().filter(|job| job.error == Some(error)).count() < MOST_FAILED;
            let error = failure.map(|(_, error)| *error).filter(has_room);
            if end_s < LENGTH_S {
                jobs.push(PastJob { job_type, due_s, start_s, end_s, error });
            }
        }
        now += STEP;
    }
    jobs
}

/// After the outage, the workers run twice as many jobs as arrive.
fn start_of(due_s: f64) -> f64 {
    if due_s < OUTAGE_S.start {
        return due_s;
    }
    due_s.max(OUTAGE_S.end + (due_s - OUTAGE_S.start) / 2.0)
}

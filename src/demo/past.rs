//! The two minutes before the demo starts, so that its first picture has a story: a short outage, and a type that failed for a while.

use std::ops::Range;
use std::time::Duration;

use chrono::{DateTime, Utc};

use super::producers::{Flow, random_run};
use super::workers::AT_START;
use crate::model::{ReportedPast, ReportedSecond};
use crate::postgres::{Error, Session};
use crate::queue::{PastJob, add_past_jobs};

/// Times are seconds since the beginning of the past.
const LENGTH_S: f64 = 130.0;
const STEP: Duration = Duration::from_millis(250);
/// No job starts. The workers then need twice as long to catch up.
const OUTAGE_S: Range<f64> = 22.0..36.0;
const FAILING_TYPE: &str = "report";
/// Of each error. With more, it would stay on the screen as a problem.
const MOST_FAILED: usize = 40;
const FAILURES: [(Range<f64>, &str); 2] = [
    (72.0..78.0, "the warehouse didn't answer in time"),
    (78.0..84.0, "the warehouse refused the connection"),
];
/// Jobs per second. Of more, a dashboard wouldn't read the whole past.
const HIGHEST_RATE: f64 = 150.0;

/// Adds the jobs. Returns what their rows don't say.
pub(super) async fn add(session: &Session, rate: f64) -> Result<ReportedPast, Error> {
    let began = Utc::now() - Duration::from_secs_f64(LENGTH_S);
    let jobs = jobs(rate.min(HIGHEST_RATE));
    add_past_jobs(session, began, &jobs).await?;
    Ok(reports(&jobs, began))
}

/// The workers take the jobs in turn.
fn reports(jobs: &[PastJob], began: DateTime<Utc>) -> ReportedPast {
    let mut seconds =
        vec![ReportedSecond { held: vec![0; AT_START.len()], has_claims: false }; LENGTH_S as usize];
    for (turn, job) in jobs.iter().enumerate() {
        seconds[job.start_s as usize].has_claims = true;
        for second in &mut seconds[job.start_s.ceil() as usize..job.end_s.ceil() as usize] {
            second.held[turn % AT_START.len()] += 1;
        }
    }
    ReportedPast { began, workers: AT_START.map(str::to_owned).to_vec(), seconds }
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

/// After the outage, the workers run half as many jobs again as arrive.
fn start_of(due_s: f64) -> f64 {
    if due_s < OUTAGE_S.start {
        return due_s;
    }
    due_s.max(OUTAGE_S.end + (due_s - OUTAGE_S.start) / 1.5)
}

//! Counts the jobs that have failed since the last success.

use crate::model::JobShare;

/// Jobs that failed at about the same time.
pub(super) struct Failure {
    pub ago_s: f64,
    pub jobs: u64,
}

/// The callers choose which failures count, and whether a job is dated by its first failure or by its last.
pub(super) fn in_a_row(failures: impl Iterator<Item = Failure>, last_success_s: Option<f64>) -> JobShare {
    let mut row = JobShare::default();
    for failure in failures {
        if last_success_s.is_none_or(|success_s| failure.ago_s < success_s) {
            row.jobs += failure.jobs;
            row.failed += failure.jobs;
            row.since_s = row.since_s.max(failure.ago_s);
        }
    }
    row
}

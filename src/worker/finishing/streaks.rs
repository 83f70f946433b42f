//! Counts the runs that fail in a row. If job after job fails, the command or its receiver is broken, and the jobs are fine.

use std::collections::HashMap;

use crate::model::FailedRuns;
use crate::worker::claiming::outage::FailedRun;

/// Types may be made of ids.
const MOST_TYPES: usize = 10_000;

/// The job of each failed run since the last success, up to [`FailedRuns::IN_A_ROW`] of them.
#[derive(Debug, Default)]
pub(crate) struct Streaks {
    in_queue: Vec<String>,
    by_type: HashMap<String, Vec<String>>,
    /// In a service, which counts each job once, and only for the whole queue.
    different_jobs: Vec<FailedRun>,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Streak {
    pub jobs: Vec<String>,
    pub is_of_type: bool,
}

fn is_full(jobs: &[String]) -> bool {
    jobs.len() >= FailedRuns::IN_A_ROW
}

impl Streaks {
    pub(super) fn add_success(&mut self, job_type: &str) {
        self.in_queue.clear();
        self.by_type.remove(job_type);
        self.different_jobs.clear();
    }

    /// Returns the different jobs that have failed in a row, once they are enough.
    pub(super) fn add_failed_job(&mut self, run: FailedRun) -> Option<Vec<FailedRun>> {
        self.different_jobs.retain(|other| other.id != run.id);
        self.different_jobs.push(run);
        (self.different_jobs.len() >= FailedRuns::IN_A_ROW)
            .then(|| std::mem::take(&mut self.different_jobs))
    }

    /// Returns the streak that this failure completes, unless its queue or its type has one already.
    pub(super) fn add_failure(&mut self, job_type: &str, id: &str) -> Option<Streak> {
        if self.by_type.len() >= MOST_TYPES {
            self.by_type.clear();
        }
        let of_type = self.by_type.entry(job_type.to_owned()).or_default();
        let is_known = is_full(of_type) || is_full(&self.in_queue);
        for jobs in [&mut *of_type, &mut self.in_queue] {
            if !is_full(jobs) {
                jobs.push(id.to_owned());
            }
        }
        let is_of_type = is_full(of_type);
        if is_known || !is_of_type && !is_full(&self.in_queue) {
            return None;
        }
        let mut jobs = if is_of_type { of_type.clone() } else { self.in_queue.clone() };
        jobs.sort_by(|a, b| crate::queue::compare_ids(a, b));
        jobs.dedup();
        Some(Streak { jobs, is_of_type })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn five_failures_in_a_row_are_reported_once_for_the_queue_or_a_type() {
        // Each letter is a run of that type. A capital fails.
        for (runs, expected) in [
            ("AAAAaAAAA", ""),
            ("ABCABCABCABCABCABC", "queue 0 1 2 3 4"),
            ("AbAbAbAbAbAAAAAA", "type 0 2 4 6 8"),
            ("AAAAAaAAAAA", "type 0 1 2 3 4, type 6 7 8 9 10"),
        ] {
            let mut streaks = Streaks::default();
            let mut found = Vec::new();
            for (id, run) in runs.chars().enumerate() {
                let job_type = run.to_lowercase().to_string();
                if run.is_lowercase() {
                    streaks.add_success(&job_type);
                } else if let Some(Streak { jobs, is_of_type }) =
                    streaks.add_failure(&job_type, &id.to_string())
                {
                    found.push(format!("{} {}", if is_of_type { "type" } else { "queue" }, jobs.join(" ")));
                }
            }
            assert_eq!(found.join(", "), expected, "{runs}");
        }
    }
}

//! The leases that this dashboard has released. Most libraries record a release as a failed attempt, which it isn't.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use crate::model::ShownJob;
use crate::queue::{End, Ends};

/// The newest releases are kept for this long.
const KEPT: Duration = Duration::from_secs(3600);
const MOST: usize = 100;
/// The server's time of a release is known only this well.
const SLACK_S: f64 = 1.0;

#[derive(Clone, Default)]
pub(crate) struct OwnReleases(Arc<Mutex<Vec<Release>>>);

struct Release {
    queue: String,
    jobs: HashSet<i64>,
    began: Instant,
    /// `None` while it runs.
    ended: Option<Instant>,
}

impl OwnReleases {
    /// Ids that aren't numbers are left out, because the ends have only their hashes.
    pub(crate) fn begin(&self, queue: &str, jobs: &[ShownJob]) {
        let jobs = jobs.iter().filter_map(|job| job.id.parse().ok()).collect();
        let mut all = self.0.lock();
        all.retain(|release| release.began.elapsed() < KEPT);
        all.insert(0, Release { queue: queue.to_owned(), jobs, began: Instant::now(), ended: None });
        all.truncate(MOST);
    }

    pub(crate) fn end(&self) {
        for release in self.0.lock().iter_mut() {
            release.ended.get_or_insert_with(Instant::now);
        }
    }

    /// Takes the releases out of ends that were read just now. A job that fails again afterwards counts.
    pub(super) fn take_out(&self, queue: &str, ends: &mut Ends) {
        for release in self.0.lock().iter().filter(|release| release.queue == queue) {
            let from = ends.now - release.began.elapsed().as_secs_f64() - SLACK_S;
            let to = ends.now - release.ended.map_or(0.0, |at| at.elapsed().as_secs_f64()) + SLACK_S;
            let is_released = |end: &End, from: f64| {
                let is_then = end.at.is_some_and(|at| (from..=to).contains(&at));
                end.has_failed() && is_then && release.jobs.contains(&end.job)
            };
            for of_type in &mut ends.types {
                of_type.logged.retain(|end| !is_released(end, from));
                // A job that waits for a retry may be dated by the start of its last run.
                of_type.retried.retain(|end| !is_released(end, f64::NEG_INFINITY));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::queue::{EndsOfType, Outcome, Record, Span};

    #[test]
    fn a_release_is_no_failure_but_those_before_it_and_of_other_jobs_are() {
        let releases = OwnReleases::default();
        let job = ShownJob { id: "7".into(), place: String::new(), version: String::new(), state: None };
        releases.begin("jobs", &[job]);
        releases.end();
        let failed = |job, at| End { job, outcome: Outcome::Failed, at: Some(at), ..End::default() };
        let of_type = EndsOfType {
            logged: vec![failed(7, 1000.0), failed(8, 1000.0), failed(7, 100.0)],
            retried: vec![failed(7, 900.0), failed(8, 900.0)],
            ..EndsOfType::default()
        };
        let mut ends = Ends {
            now: 1000.0,
            span: Span::all_of(10),
            record: Record::default(),
            gap: None,
            rows: 3,
            oldest_at: None,
            is_cut: false,
            first_id: None,
            is_dense: None,
            ids: None,
            types: vec![of_type],
        };
        releases.take_out("outbox", &mut ends);
        assert_eq!(ends.types[0].logged.len(), 3);
        releases.take_out("jobs", &mut ends);
        let left = |ends: &[End]| ends.iter().map(|end| (end.job, end.at.unwrap())).collect::<Vec<_>>();
        assert_eq!(left(&ends.types[0].logged), [(8, 1000.0), (7, 100.0)]);
        assert_eq!(left(&ends.types[0].retried), [(8, 900.0)]);
    }
}

//! The leases that this dashboard has released. Most libraries record a release as a failed attempt, which it isn't.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use crate::model::ShownJob;
use crate::postgres::{Error, Session};
use crate::queue::{End, Ends, numbers_in_ends};

/// The newest releases are kept for this long.
const KEPT: Duration = Duration::from_secs(3600);
const MOST: usize = 100;
/// Of a larger release, the other jobs count as failed.
const MOST_JOBS: usize = 10_000;
/// The server's time of a release is known only this well.
const SLACK_S: f64 = 1.0;

#[derive(Clone, Default)]
pub(crate) struct OwnReleases(Arc<Mutex<Vec<Release>>>);

struct Release {
    queue: String,
    /// The ids that weren't looked up yet.
    ids: Vec<String>,
    /// The others, as the ends number them.
    jobs: HashSet<i64>,
    began: Instant,
    /// `None` while it runs.
    ended: Option<Instant>,
}

impl OwnReleases {
    pub(crate) fn begin(&self, queue: &str, jobs: &[ShownJob]) {
        let release = Release {
            queue: queue.to_owned(),
            ids: jobs.iter().take(MOST_JOBS).map(|job| job.id.clone()).collect(),
            jobs: HashSet::new(),
            began: Instant::now(),
            ended: None,
        };
        let mut all = self.0.lock();
        all.retain(|release| release.began.elapsed() < KEPT);
        all.insert(0, release);
        all.truncate(MOST);
    }

    pub(crate) fn end(&self) {
        for release in self.0.lock().iter_mut() {
            release.ended.get_or_insert_with(Instant::now);
        }
    }

    /// Asks the server for the numbers of the newly released jobs, because only it can hash an id as the ends do.
    pub(super) async fn look_up(&self, session: &Session, queue: &str) -> Result<(), Error> {
        while let Some(ids) = self.new_ids(queue) {
            let numbers = numbers_in_ends(session, &ids).await?;
            self.note_numbers(&ids, &numbers);
        }
        Ok(())
    }

    fn new_ids(&self, queue: &str) -> Option<Vec<String>> {
        let all = self.0.lock();
        let release = all.iter().find(|release| release.queue == queue && !release.ids.is_empty())?;
        Some(release.ids.clone())
    }

    fn note_numbers(&self, ids: &[String], numbers: &[i64]) {
        for release in self.0.lock().iter_mut().filter(|release| release.ids == ids) {
            release.ids.clear();
            release.jobs.extend(numbers);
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
        releases.note_numbers(&releases.new_ids("jobs").unwrap(), &[7]);
        assert_eq!(releases.new_ids("jobs"), None);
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

//! What has a drain recorded so far? Only results that the table has taken count, and a job counts once, by its last run.
//!
//! The tally outlasts the worker, which starts anew each time that a person goes on after a stop.
//!
//! Example: job 7 fails and waits, and then succeeds. It counts as done, and no longer as failed.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use crate::model::{DrainProgress, FailedRuns};

/// The dashboard gets at most one report in this time.
const REPORT_EVERY: Duration = Duration::from_millis(500);

/// By queue.
#[derive(Clone, Debug, Default)]
pub(crate) struct Tallies(Arc<Mutex<HashMap<String, Arc<Mutex<Tally>>>>>);

impl Tallies {
    pub(crate) fn clear(&self) {
        self.0.lock().clear();
    }

    pub(in crate::worker) fn of(&self, queue: &str) -> DrainTally {
        let tally = self.0.lock().entry(queue.to_owned()).or_default().clone();
        DrainTally { tally, reported: None, report_at: Instant::now(), failed_while_stopping: Vec::new() }
    }
}

#[derive(Debug, Default)]
struct Tally {
    done: u64,
    /// The failed jobs that get another attempt.
    waiting: HashSet<String>,
    for_good: HashSet<String>,
    /// Whether a stop has shown that many jobs have failed for good.
    has_warned: bool,
}

/// One worker's part in the tally of a queue.
#[derive(Debug)]
pub(in crate::worker) struct DrainTally {
    tally: Arc<Mutex<Tally>>,
    reported: Option<DrainProgress>,
    report_at: Instant,
    pub failed_while_stopping: Vec<String>,
}

impl DrainTally {
    pub(super) fn add_done(&self, ids: &[String]) {
        let mut tally = self.tally.lock();
        tally.done += ids.len() as u64;
        for id in ids {
            tally.waiting.remove(id);
            tally.for_good.remove(id);
        }
    }

    pub(super) fn add_failed(&self, id: &str, is_for_good: bool) {
        let mut tally = self.tally.lock();
        let Tally { waiting, for_good, .. } = &mut *tally;
        let (from, to) = if is_for_good { (waiting, for_good) } else { (for_good, waiting) };
        from.remove(id);
        to.insert(id.to_owned());
    }

    pub(super) fn have_too_many_failed(&self) -> bool {
        let tally = self.tally.lock();
        !tally.has_warned && tally.for_good.len() as u64 >= FailedRuns::FOR_GOOD
    }

    /// Completes the runs at which the worker has stopped, once all its results are recorded.
    pub(super) fn complete(&self, runs: &mut FailedRuns, skipped: &[String]) {
        let mut tally = self.tally.lock();
        runs.jobs.extend_from_slice(&self.failed_while_stopping);
        runs.jobs.retain(|id| tally.waiting.contains(id) && !skipped.contains(id));
        runs.jobs.sort_by(|a, b| crate::queue::compare_ids(a, b));
        runs.jobs.dedup();
        runs.skipped = skipped.iter().filter(|id| !tally.for_good.contains(*id)).cloned().collect();
        runs.failed_for_good = tally.for_good.len() as u64;
        tally.has_warned |= runs.failed_for_good >= FailedRuns::FOR_GOOD;
    }

    /// `None` if the dashboard has these figures already.
    pub(super) fn news(
        &self,
        queue: &str,
        skipped: &[String],
        left_out: &[String],
    ) -> Option<DrainProgress> {
        let tally = self.tally.lock();
        let progress = DrainProgress {
            queue: queue.to_owned(),
            done: tally.done,
            failed: (tally.waiting.len() + tally.for_good.len()) as u64,
            failed_for_good: tally.for_good.len() as u64,
            skipped: skipped.iter().filter(|id| !tally.for_good.contains(*id)).count() as u64,
            left_out: left_out.to_vec(),
        };
        (self.reported.as_ref() != Some(&progress)).then_some(progress)
    }

    pub(super) fn report_at(&self) -> Instant {
        self.report_at
    }

    pub(super) fn set_reported(&mut self, progress: DrainProgress, now: Instant) {
        self.reported = Some(progress);
        self.report_at = now + REPORT_EVERY;
    }
}

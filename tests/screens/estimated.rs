//! Lets the real estimator say when the work of a made-up queue last moved.

use std::cell::RefCell;
use std::collections::HashMap;

use chrono::TimeDelta;
use pgwake::config::Thresholds;
use pgwake::estimate::{Estimator, JobFigures, Observation};
use pgwake::model::{Reading, Sample, WorkerRow};
use pgwake::tui::state::App;

use super::readings::still;

/// What the sampler keeps of one queue, and the worker who reports the jobs that the fixture says have ended.
#[derive(Default)]
struct Watched {
    estimator: Estimator,
    worker: WorkerRow,
}

thread_local! {
    static WATCHED: RefCell<HashMap<String, Watched>> = RefCell::default();
}

/// The next samples go to another dashboard.
pub fn start_anew() {
    WATCHED.with_borrow_mut(HashMap::clear);
}

/// Fills in the pace, unless the test has stated one.
pub fn add_estimates(app: &App, sample: &mut Sample) {
    assert!(sample.activity.pace.is_some(), "only old recordings have samples without a pace");
    if sample.activity.pace != Some(still()) {
        return;
    }
    if app.sample().is_none() {
        start_anew();
    }
    WATCHED.with_borrow_mut(|all| {
        let watched = all.entry(sample.queue.clone()).or_default();
        sample.activity.pace = watched.estimate(sample).activity.pace;
    });
}

impl Watched {
    fn estimate(&mut self, read: &Sample) -> Sample {
        let now = read.taken_at;
        if self.estimator.wanted().is_none() {
            self.worker.started_at = now - TimeDelta::seconds(1);
        }
        self.worker.seen_at = now;
        self.worker.counters.jobs_done += read.flow.done.current().map_or(0, |rate| rate.ceil() as i64);
        let mut workers = read.workers.clone();
        if self.worker.counters.jobs_done > 0 && read.workers.current() != Some(&Vec::new()) {
            workers = Reading::exact(vec![self.worker.clone()], now);
        }
        let Sample { counts, groups, pauses, vitals, leases, survey, evidence, ways, cost, .. } =
            read.clone();
        let jobs = JobFigures {
            counts,
            groups,
            pauses,
            oldest: vitals.oldest_ready,
            leases,
            survey,
            ..Default::default()
        };
        let mut observation = Observation {
            taken_at: now,
            cost,
            batch_ms: cost.pass_ms,
            ways,
            jobs,
            workers,
            evidence,
            ..Default::default()
        };
        observation.inserts.counter = Ok(None);
        self.estimator.step(observation, &Thresholds::default())
    }
}

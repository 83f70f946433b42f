//! Runs the simple periodic reads of one queue, and keeps their answers and their failures.

use std::time::Duration;

use futures_util::future::join_all;
use parking_lot::Mutex;

use crate::model::{MissedRead, Trouble};
use crate::queue::{AnyRead, Asking, PERIODIC_READS, PeriodicAnswers, ReadPace};
use crate::sampler::pacer::Periodic;

/// While a queue is calm, a read that may scan its table runs this often.
const CALM_SCAN_EVERY: Duration = Duration::from_secs(30);

pub(super) struct PeriodicReads {
    answers: Mutex<PeriodicAnswers>,
    /// One for each of [`PERIODIC_READS`].
    runs: Vec<Run>,
}

struct Run {
    read: &'static dyn AnyRead,
    outcome: Mutex<Periodic<()>>,
}

impl Default for PeriodicReads {
    fn default() -> Self {
        let runs = PERIODIC_READS.iter().map(|read| Run { read: *read, outcome: Mutex::default() });
        Self { answers: Mutex::default(), runs: runs.collect() }
    }
}

impl PeriodicReads {
    /// Their statements go out together, also with those of other calls.
    pub(super) async fn run(&self, pace: ReadPace, asking: Asking<'_>) {
        let mut reads = Vec::new();
        for run in self.with_pace(pace) {
            reads.push(async move {
                let outcome = run.read.ask(asking, &self.answers).await;
                _ = run.outcome.lock().keep(outcome);
            });
        }
        join_all(reads).await;
    }

    /// Whether the scans may rest in a calm.
    pub(super) fn are_scans_fresh(&self) -> bool {
        self.with_pace(ReadPace::ScanOfTable).all(|run| run.outcome.lock().is_newer_than(CALM_SCAN_EVERY))
    }

    pub(super) fn have_scans_worked(&self) -> bool {
        self.with_pace(ReadPace::ScanOfTable).all(|run| run.outcome.lock().current().is_some())
    }

    /// The table can't be read now.
    pub(super) fn put_off(&self, why: &Trouble) {
        for run in self.with_pace(ReadPace::OfTable).chain(self.with_pace(ReadPace::ScanOfTable)) {
            run.read.put_off(&mut self.answers.lock(), why);
            run.outcome.lock().set_aside();
        }
    }

    pub(super) fn answers(&self) -> PeriodicAnswers {
        self.answers.lock().clone()
    }

    pub(super) fn missed(&self) -> impl Iterator<Item = MissedRead> {
        self.runs.iter().filter_map(|run| run.outcome.lock().missed(run.read.subject()?))
    }

    fn with_pace(&self, pace: ReadPace) -> impl Iterator<Item = &Run> {
        self.runs.iter().filter(move |run| run.read.pace() == pace)
    }
}

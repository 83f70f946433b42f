//! The failures at which a worker on an application's table stops.

use super::drain_tally::DrainTally;
use super::inflight::Key;
use crate::model::{DrainEvent, FailedRuns, UnrecordedFailure};
use crate::queue::Failure;
use crate::text::clean;
use crate::text::error::hide_secrets;
use crate::worker::policy::Brake;
use crate::worker::run::Run;
use crate::worker::running::handler::HandlerError;

impl Run {
    /// Called when a handler ends, before another job is claimed in its place.
    pub(super) fn count_run(
        &mut self,
        key @ (at, id): &Key,
        job_type: &str,
        result: &Result<(), HandlerError>,
    ) {
        if self.brake == Brake::None || !self.has_hand_written || self.is_stopping() {
            return;
        }
        let served = &mut self.served[*at];
        let Err(error) = result else {
            served.streaks.add_success(job_type);
            return self.end_outage(*at, id);
        };
        let queue = &served.queue;
        let stops_anyway = !queue.records_failures() || queue.failure_doubt().is_some();
        if stops_anyway || error.stops_worker() || !queue.profile().is_hand_written() {
            return;
        }
        if self.brake == Brake::Service {
            return self.note_service_failure(key, job_type, error);
        }
        if error.is_later() {
            return;
        }
        // Otherwise, a few bad rows at the head would stop the worker again and again.
        if served.on_last_try.contains(id) {
            served.skipped.push(id.clone());
            return self.warn(*at, format!("job {id} has failed again, so this worker leaves it alone"));
        }
        let Some(streak) = served.streaks.add_failure(job_type, id) else { return };
        let has_types = queue.has_type_column();
        let runs = FailedRuns {
            queue: queue.name().to_owned(),
            job_type: (streak.is_of_type && has_types).then(|| job_type.to_owned()),
            jobs: streak.jobs,
            error: hide_secrets(&error.to_string()),
            ..FailedRuns::default()
        };
        self.stop_for_failed_runs(*at, runs);
    }

    /// Stops a drain that has made many jobs fail for good, even if other runs succeed between them.
    pub(super) fn check_failed_for_good(&mut self, at: usize, error: &str) {
        let served = &self.served[at];
        if self.trial.is_some()
            || self.is_stopping()
            || !served.tally.as_ref().is_some_and(DrainTally::have_too_many_failed)
        {
            return;
        }
        let runs = FailedRuns {
            queue: served.queue.name().to_owned(),
            error: hide_secrets(error),
            are_scattered: true,
            ..FailedRuns::default()
        };
        self.stop_for_failed_runs(at, runs);
    }

    fn stop_for_failed_runs(&mut self, at: usize, runs: FailedRuns) {
        let why = format!("{}: {}", runs.summary(), runs.error);
        self.stop_for_command(at, &why, DrainEvent::KeepsFailing(runs));
    }

    /// Stops at a failure if nothing in the table would show it, or if nobody has said what becomes of its job.
    pub(super) fn check_failure(&mut self, at: usize, Failure { id, error, .. }: &Failure) {
        let queue = &self.served[at].queue;
        let error = || clean(&hide_secrets(error));
        if !queue.records_failures() {
            let job = UnrecordedFailure { queue: queue.name().to_owned(), id: id.clone(), error: error() };
            let why = format!(
                "job {id} failed, which the table can't record, so its row stays as it was: {}",
                job.error
            );
            self.stop_for_command(at, &why, DrainEvent::Failed(job));
        } else if let Some(doubt) = queue.failure_doubt() {
            let run = FailedRuns {
                queue: queue.name().to_owned(),
                jobs: vec![id.clone()],
                error: error(),
                ..FailedRuns::default()
            };
            let why = format!("job {id} failed and waits again, and {doubt}");
            self.stop_for_command(at, &why, DrainEvent::FailedWithoutRule(run));
        }
    }
}

//! Begins and ends the pause of a service whose jobs keep failing. `claiming/outage.rs` chooses what it tries meanwhile.

use std::time::Instant;

use super::inflight::Key;
use crate::model::{FailedRuns, ScanReason};
use crate::text::error::hide_secrets;
use crate::text::{age, counted};
use crate::worker::claiming::outage::{FailedRun, Outage};
use crate::worker::run::Run;
use crate::worker::running::handler::HandlerError;

impl Run {
    pub(super) fn note_service_failure(
        &mut self,
        key @ (at, id): &Key,
        job_type: &str,
        error: &HandlerError,
    ) {
        let now = Instant::now();
        let is_at_risk = self.inflight.get(key).is_some_and(|job| job.attempts_left == Some(1));
        let run = FailedRun { id: id.clone(), job_type: job_type.to_owned(), is_at_risk };
        let served = &mut self.served[*at];
        if let Some(outage) = &mut served.outage {
            if !error.is_unknown_type() {
                outage.rest_after(id, now);
            }
            if !error.is_later() {
                outage.add_failure(run);
            }
            return;
        }
        if error.is_later() {
            return;
        }
        let Some(runs) = served.streaks.add_failed_job(run) else { return };
        served.outage = Some(Outage::new(runs, served.queue.has_type_column(), now));
        let jobs = FailedRuns::IN_A_ROW;
        self.warn(
            *at,
            format!(
                "{jobs} jobs in a row have failed; pausing, and trying one job at a time until one succeeds"
            ),
        );
    }

    /// Called after each success.
    pub(super) fn end_outage(&mut self, at: usize, id: &str) {
        let served = &mut self.served[at];
        let Some(outage) = served.outage.take() else { return };
        // The tries have passed over jobs.
        served.begin_thorough_scan(ScanReason::Fallback, Instant::now());
        let (queue, time) = (served.queue.name(), age(outage.began.elapsed().as_secs_f64()));
        let text = format!(
            "{queue}: job {id} has succeeded, so the pause is over; it took {time}, and {}",
            counted(outage.tries, "attempt")
        );
        self.note(false, text);
    }

    /// Stops a service whose tries use up the last attempts of jobs.
    pub(super) fn check_try_failed_for_good(&mut self, at: usize, id: &str, error: &str) {
        let Some(outage) = self.served[at].outage.as_mut().filter(|outage| outage.is_try(id)) else {
            return;
        };
        outage.failed_for_good += 1;
        if outage.failed_for_good >= FailedRuns::FOR_GOOD {
            let jobs = outage.failed_for_good;
            let why = format!(
                "{jobs} jobs that it tried during its pause have failed for good: {}",
                hide_secrets(error)
            );
            self.stop_with_error(at, &why);
        }
    }
}

//! Have the first jobs in line failed?
//!
//! Many relays count an attempt, write the error, and leave the row where it is. So while their broker is down, they try the same
//! first rows again and again. A relay that has died since leaves the same rows.
//!
//! Example: the oldest ready job is 7 minutes old. It and the 19 behind it have an error, and no time of failure. They have failed,
//! perhaps 7 minutes ago and perhaps just now. Once a later read has more attempts, that dates them.

use super::{History, time};
use crate::model::constants::{FEW_FAILED, SAME_AGE_S};
use crate::model::{FailedFirst, Sample};
use crate::queue::{End, LISTED_JOBS, Outcome};

impl History {
    /// `first_id` is that of the first ready job, if it's a number.
    pub(super) fn failed_first(&self, sample: &Sample, first_id: Option<i64>) -> Option<FailedFirst> {
        if !self.ends.record.customs.may_retry_in_line {
            return None;
        }
        let front = front_of_line(sample)?;
        let failed =
            self.failed_at_front(sample, front, first_id).or_else(|| self.left_behind(sample, front))?;
        let newest =
            |of: fn(&End) -> Option<f64>| failed.iter().filter_map(|end| of(end)).max_by(f64::total_cmp);
        let last_failure = newest(|end| end.at);
        Some(FailedFirst {
            jobs: failed.len() as u64,
            more: failed.len() >= LISTED_JOBS,
            failed_within_s: last_failure.or(newest(|end| end.due)).map(|at| self.ago_s(at)),
            is_dated: last_failure.is_some(),
            watched_s: if sample.ways.unrecorded.attempts { 0.0 } else { self.ago_s(self.began) },
        })
    }

    /// The waiting jobs that have failed, if the first in line is among them. Their `due` is their creation.
    fn failed_at_front(&self, sample: &Sample, front: f64, first_id: Option<i64>) -> Option<Vec<&End>> {
        let retried = self.ends.types.iter().flat_map(|of| &of.retried);
        let (earlier, failed): (Vec<&End>, Vec<&End>) = retried
            .filter(|end| end.outcome == Outcome::WaitsForRetry && !end.is_still_held)
            .partition(|end| end.due.is_some_and(|created| created < front - SAME_AGE_S));
        // Older jobs that aren't leftovers have got a later due time from their failure.
        let leftovers = sample.activity.line.as_ref().map_or(0, |line| line.overtaken.len());
        let is_first =
            |end: &&End| end.due.map_or(Some(end.job) == first_id, |created| created <= front + SAME_AGE_S);
        (earlier.len() <= leftovers && failed.iter().any(is_first)).then_some(failed)
    }

    /// The rows between the last success and the first ready job, if the application may have stopped trying them.
    fn left_behind(&self, sample: &Sample, front: f64) -> Option<Vec<&End>> {
        if sample.counts.failed.current() > Some(&0) {
            return None;
        }
        let successes = self.ends.types.iter().flat_map(|of| &of.logged).filter(|end| !end.has_failed());
        let served = successes.map(|end| end.due.unwrap_or(time(end))).max_by(f64::total_cmp)?;
        let mut failed = Vec::from_iter(self.ends.types.iter().flat_map(|of| &of.failed));
        failed
            .retain(|end| end.due.is_some_and(|created| served < created && created <= front + SAME_AGE_S));
        (failed.len() as u64 >= FEW_FAILED).then_some(failed)
    }
}

/// When the first ready job became due that's no leftover, in seconds since 1970.
fn front_of_line(sample: &Sample) -> Option<f64> {
    let oldest = &sample.vitals.oldest_ready;
    let (at, waited_s) = match &sample.activity.line {
        Some(line) => (sample.taken_at, line.others_s?),
        None => (oldest.at()?, (*oldest.current()?)?),
    };
    Some(at.timestamp_millis() as f64 / 1e3 - waited_s)
}

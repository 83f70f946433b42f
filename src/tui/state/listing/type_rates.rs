//! The rates of each job type.

use chrono::TimeDelta;

use crate::model::{Attempts, Sample, TypeOutcomes};

/// Attempts that were read longer ago than this give no rates. On a slow server they are read once a minute.
const FRESH: TimeDelta = TimeDelta::seconds(75);

/// Attempts per second.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct TypeRates {
    /// `None` if successes leave no trace.
    pub done: Option<f64>,
    pub failed: f64,
}

impl TypeRates {
    pub(super) fn of_type(sample: &Sample, job_type: &str) -> Option<Self> {
        let attempts = fresh_attempts(sample)?;
        match attempts.of_type(job_type) {
            Some(of) => Some(Self::new(attempts, of)),
            None if attempts.types.len() as i64 >= Attempts::MAX_TYPES => None,
            None => Some(Self { done: attempts.has_successes.then_some(0.0), failed: 0.0 }),
        }
    }

    pub(super) fn new(attempts: &Attempts, of: &TypeOutcomes) -> Self {
        let span = attempts.rate_span_s();
        let ended = of.outcomes.just_now;
        Self {
            done: attempts.has_successes.then(|| ended.succeeded as f64 / span),
            failed: ended.failed as f64 / span,
        }
    }
}

pub(super) fn fresh_attempts(sample: &Sample) -> Option<&Attempts> {
    let attempts = &sample.activity.attempts;
    if sample.taken_at - attempts.at()? > FRESH {
        return None;
    }
    attempts.current().filter(|attempts| attempts.rate_span_s() >= 1.0)
}

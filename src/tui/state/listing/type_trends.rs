//! The rates of each job type, now and in the last minutes.

use std::collections::{HashMap, VecDeque};

use chrono::{DateTime, TimeDelta, Utc};

use crate::model::{Attempts, Sample, TypeOutcomes};

const SLOT_S: i64 = 5;
/// Five minutes.
const SLOTS: i64 = 60;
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

    fn new(attempts: &Attempts, of: &TypeOutcomes) -> Self {
        let span = attempts.rate_span_s();
        let ended = of.outcomes.just_now;
        Self {
            done: attempts.has_successes.then(|| ended.succeeded as f64 / span),
            failed: ended.failed as f64 / span,
        }
    }
}

fn fresh_attempts(sample: &Sample) -> Option<&Attempts> {
    let attempts = &sample.activity.attempts;
    if sample.taken_at - attempts.at()? > FRESH {
        return None;
    }
    attempts.current().filter(|attempts| attempts.rate_span_s() >= 1.0)
}

#[derive(Clone, Copy, Debug)]
struct Point {
    slot: i64,
    rates: TypeRates,
}

#[derive(Clone, Debug, Default)]
pub(in crate::tui::state) struct TypeTrends {
    by_type: HashMap<String, VecDeque<Point>>,
    /// Whether the table has ever shown a success, and a failure.
    pub(super) has_successes: bool,
    pub(super) has_failures: bool,
}

impl TypeTrends {
    pub(in crate::tui::state) fn note(&mut self, sample: &Sample) {
        let Some(attempts) = fresh_attempts(sample) else { return };
        self.has_successes |= attempts.has_successes;
        self.has_failures |= attempts.types.iter().any(|of| of.outcomes.just_now.failed > 0);
        let slot = sample.taken_at.timestamp() / SLOT_S;
        for of in &attempts.types {
            if (self.by_type.len() as i64) < Attempts::MAX_TYPES {
                self.by_type.entry(of.job_type.clone()).or_default();
            }
        }
        self.by_type.retain(|job_type, points| {
            points.retain(|point| (slot - SLOTS..slot).contains(&point.slot));
            points.extend(TypeRates::of_type(sample, job_type).map(|rates| Point { slot, rates }));
            let has_any =
                points.iter().any(|point| point.rates.failed > 0.0 || point.rates.done > Some(0.0));
            has_any || attempts.of_type(job_type).is_some()
        });
    }

    /// The five minutes until `end` in at most `cells` equal steps, oldest first. A step that is over never changes.
    pub(super) fn steps(&self, job_type: &str, end: DateTime<Utc>, cells: usize) -> Vec<Option<TypeRates>> {
        let Some(points) = self.by_type.get(job_type) else { return Vec::new() };
        let Some(slots) = (1..=SLOTS).find(|slots| SLOTS / slots <= cells as i64) else {
            return Vec::new();
        };
        let last = end.timestamp() / SLOT_S;
        let mut steps = Vec::new();
        for back in (0..SLOTS / slots).rev() {
            let within = points
                .iter()
                .filter(|point| point.slot <= last && point.slot / slots == last / slots - back);
            let count = within.clone().count() as f64;
            steps.push((count > 0.0).then(|| TypeRates {
                done: within.clone().map(|point| Some(point.rates.done? / count)).sum(),
                failed: within.map(|point| point.rates.failed / count).sum(),
            }));
        }
        steps
    }
}

//! How often jobs are due while none runs. That reveals missed wake-ups, even if workers don't report.

use std::collections::VecDeque;

use chrono::{DateTime, TimeDelta, Utc};

use crate::model::{Reading, Sample};

const IDLE_PERIOD: TimeDelta = TimeDelta::seconds(15);
/// A worker that receives its wake-ups claims a job within this many seconds.
const CLAIMED_WITHIN: f64 = 0.3;

/// For each pass in the last [`IDLE_PERIOD`], whether jobs were waiting although none was running.
#[derive(Default)]
pub(super) struct IdleWaits(VecDeque<(DateTime<Utc>, bool)>);

impl IdleWaits {
    /// Returns the share of such passes.
    pub(super) fn update(&mut self, sample: &Sample) -> Reading<f64> {
        let now = sample.taken_at;
        let waits = &mut self.0;
        let (Some(oldest), Some(running)) =
            (sample.vitals.oldest_ready.current(), sample.counts.running.current())
        else {
            return Reading::default();
        };
        waits.push_back((now, *running == 0 && oldest.is_some_and(|oldest| oldest >= CLAIMED_WITHIN)));
        while waits.front().is_some_and(|(at, _)| now - *at > IDLE_PERIOD) {
            waits.pop_front();
        }
        Reading::exact(waits.iter().filter(|(_, waited)| *waited).count() as f64 / waits.len() as f64, now)
    }
}

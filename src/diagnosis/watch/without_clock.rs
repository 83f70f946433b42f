//! Feeds a watch that has no clock, as tests do. Each figure is dated by the server's clock.

use std::sync::Arc;
use std::time::Duration;

use chrono::{DateTime, Utc};

use super::Watch;
use crate::diagnosis::assessment::alerts::Change;
use crate::model::Sample;

impl Watch {
    /// Adds a sample. `heard` is the wake-ups per second since the previous sample, or `None`
    /// if nobody listens.
    pub fn observe(&mut self, sample: &Sample, heard: Option<f64>) -> Vec<Change> {
        let place = self.place_or_insert(&sample.queue);
        self.queues[place].add_sample(
            Arc::new(sample.clone()),
            heard,
            &self.rules,
            since_1970(sample.taken_at),
        )
    }
}

fn since_1970(at: DateTime<Utc>) -> Duration {
    Duration::from_millis(u64::try_from(at.timestamp_millis()).unwrap_or(0))
}

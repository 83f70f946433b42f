//! How fast the notification queue fills.

use std::collections::VecDeque;

use chrono::{DateTime, TimeDelta, Utc};

use crate::model::Reading;

const PERIOD: TimeDelta = TimeDelta::seconds(30);

#[derive(Default)]
pub(super) struct UsageGrowth(VecDeque<(DateTime<Utc>, f64)>);

impl UsageGrowth {
    /// Growth of the notification queue per second. A single burst isn't a trend, so it must have grown in both halves of the
    /// period. An unknown value starts a new measurement.
    pub(super) fn measure(&mut self, usage: &Reading<f64>, now: DateTime<Utc>) -> Reading<f64> {
        let usages = &mut self.0;
        match usage.value() {
            Some(usage) => usages.push_back((now, *usage)),
            None => usages.clear(),
        }
        while usages.front().is_some_and(|(at, _)| now - *at > PERIOD) {
            usages.pop_front();
        }
        let growth = |from: usize, to: usize| {
            let ((from, was), (to, is)) = (usages.get(from)?, usages.get(to)?);
            (to > from).then(|| (is - was) / (*to - *from).as_seconds_f64())
        };
        let (middle, last) = (usages.len() / 2, usages.len().saturating_sub(1));
        match growth(0, last) {
            Some(all) => {
                let halves = growth(0, middle).into_iter().chain(growth(middle, last));
                Reading::estimate(halves.fold(all, f64::min), now)
            }
            None => Reading::default(),
        }
    }
}

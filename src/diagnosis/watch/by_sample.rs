//! Reads a watch without a clock. A sample is judged as of its arrival, unless time has passed in the watch.

use std::sync::Arc;
use std::time::Duration;

use super::Watch;
use super::queue::QueueWatch;
use crate::diagnosis::assessment::Assessment;
use crate::diagnosis::assessment::alerts::State;
use crate::diagnosis::assessment::headline::{Diagnosis, unless_disconnected};
use crate::diagnosis::assessment::problem::Problem;
use crate::diagnosis::rule::finding::Finding;
use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::series::{Curve, Series};
use crate::model::{LinkState, Reading, Sample};

impl Watch {
    pub(in crate::diagnosis) fn moment(&self, queue: &QueueWatch) -> Duration {
        queue.arrived().unwrap_or_default().max(self.now)
    }

    pub(crate) fn series(&self, queue: &str) -> Option<&Series> {
        self.queue(queue).map(|queue| &queue.series)
    }

    pub fn facts<'a>(&'a self, sample: &'a Sample) -> Facts<'a> {
        let rules = &self.rules;
        match self.queue(&sample.queue) {
            Some(queue) => queue.facts_of(sample, &rules.limits, rules.fallback_s, self.moment(queue)),
            None => Facts::new(sample, &rules.limits, rules.fallback_s),
        }
    }

    /// Jobs per second, as shown in the headline.
    pub fn rate(&self, sample: &Sample, curve: Curve) -> Option<f64> {
        let queue = self.queue(&sample.queue)?;
        queue.series.rate(curve, self.moment(queue))
    }

    pub(crate) fn claimed_per_second(&self, sample: &Sample) -> Reading<f64> {
        let queue = self.queue(&sample.queue);
        queue.map(|queue| queue.series.claimed(sample, self.moment(queue))).unwrap_or_default()
    }

    pub fn alerts(&self, queue: &str) -> impl Iterator<Item = (&'static Finding, State)> + '_ {
        self.queue(queue).into_iter().flat_map(|queue| queue.alerts.all())
    }

    pub(crate) fn assessment(&self, sample: &Sample) -> Arc<Assessment> {
        let new = QueueWatch::default();
        let queue = self.queue(&sample.queue).unwrap_or(&new);
        queue.assess(self.facts(sample), self.moment(queue))
    }

    pub fn diagnose(&self, sample: &Sample) -> Diagnosis {
        let mono = self.queue(&sample.queue).map_or(self.now, |queue| self.moment(queue));
        unless_disconnected(Some(self.assessment(sample).headline.clone()), &self.link, mono)
    }

    pub(crate) fn problem_rows(&self, sample: &Sample) -> Arc<[Problem]> {
        if self.queue(&sample.queue).is_none() || matches!(self.link, LinkState::Down { .. }) {
            return Arc::default();
        }
        self.assessment(sample).problems.clone()
    }
}

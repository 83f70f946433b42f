//! Alerts and headlines of several queues, without a dashboard.

use std::collections::{HashMap, HashSet};
use std::time::Duration;

use super::alerts::{Change, QueueAlerts, State};
use super::facts::Facts;
use super::finding::Finding;
use super::headline::{Diagnosis, Inputs, diagnose};
use super::series::{Curve, Series};
use crate::config::Thresholds;
use crate::model::{Backlog, LastHour, LinkState, QueueFacts, Sample};

const BRIEF: Duration = Duration::from_secs(120);

/// Alerts, rates and backlogs of several queues since the first sample.
#[derive(Clone, Debug, Default)]
pub struct Tracker {
    limits: Thresholds,
    fallback_s: f64,
    queues: HashMap<String, (QueueAlerts, Series)>,
    backlogs: HashMap<String, Backlog>,
    /// Whether only the last minutes of each series are kept.
    is_brief: bool,
}

impl Tracker {
    /// `fallback_s` is the fallback interval of the workers, in seconds.
    pub fn new(limits: Thresholds, fallback_s: f64) -> Self {
        Self { limits, fallback_s, ..Self::default() }
    }

    /// A tracker for one of hundreds of databases. It keeps only what the rates need.
    pub(crate) fn brief(limits: Thresholds, fallback_s: f64) -> Self {
        Self { is_brief: true, ..Self::new(limits, fallback_s) }
    }

    /// Updates a queue's alerts with its next sample. `heard` is the wake-ups per second since the previous sample, or
    /// `None` if pgwake isn't listening.
    pub fn observe(&mut self, sample: &Sample, heard: Option<f64>) -> Vec<Change> {
        let queue = self.queues.entry(sample.queue.clone()).or_default();
        queue.1.push(sample, heard, since_1970(sample));
        if self.is_brief {
            let three_samples = Duration::from_millis(sample.cost.effective_ms) * 3;
            queue.1.forget_before(since_1970(sample).saturating_sub(BRIEF.max(three_samples)));
        }
        let mut alerts = std::mem::take(&mut queue.0);
        let changes = alerts.observe(self.facts(sample));
        self.queues.entry(sample.queue.clone()).or_default().0 = alerts;
        changes
    }

    /// Forgets the queues that are gone.
    pub(crate) fn keep_only(&mut self, queues: &[QueueFacts]) {
        let names: HashSet<&String> = queues.iter().map(|queue| &queue.name).collect();
        self.queues.retain(|name, _| names.contains(name));
        self.backlogs.retain(|name, _| names.contains(name));
    }

    /// Sets the figures of a queue that are read less often.
    pub fn set_backlog(&mut self, backlog: Backlog) {
        self.backlogs.insert(backlog.queue.clone(), backlog);
    }

    pub(crate) fn set_last_hour(&mut self, hour: LastHour) {
        let at = hour.rebuilt.at().map_or(0, |at| at.timestamp_millis());
        let series = &mut self.queues.entry(hour.queue).or_default().1;
        series.set_past(hour.rebuilt, Duration::from_millis(at.unsigned_abs()));
    }

    pub(crate) fn series(&self, queue: &str) -> Option<&Series> {
        self.queues.get(queue).map(|(_, series)| series)
    }

    /// Replaces only the ready jobs by type.
    pub(crate) fn set_ready(&mut self, newer: Backlog) {
        let known = self.backlogs.entry(newer.queue.clone()).or_insert_with(|| newer.clone());
        (known.ready, known.taken_at) = (newer.ready, newer.taken_at);
    }

    pub fn facts<'a>(&'a self, sample: &'a Sample) -> Facts<'a> {
        let backlog = self.backlogs.get(&sample.queue);
        let series = self.queues.get(&sample.queue).map(|(_, series)| series);
        let heard = series.and_then(|s| s.heard(since_1970(sample)));
        let trend = series.map(|s| s.trend(since_1970(sample))).unwrap_or_default();
        Facts { heard, trend, ..Facts::new(sample, backlog, &self.limits, self.fallback_s) }
    }

    /// Jobs per second, as shown in the headline.
    pub fn rate(&self, sample: &Sample, curve: Curve) -> Option<f64> {
        self.queues.get(&sample.queue)?.1.rate(curve, since_1970(sample))
    }

    pub fn alerts(&self, queue: &str) -> impl Iterator<Item = (&'static Finding, State)> + '_ {
        self.queues.get(queue).into_iter().flat_map(|(alerts, _)| alerts.all())
    }

    /// Replaces the backlogs of all queues.
    pub(crate) fn set_backlogs(&mut self, backlogs: Vec<Backlog>) {
        self.backlogs = backlogs.into_iter().map(|backlog| (backlog.queue.clone(), backlog)).collect();
    }

    pub fn diagnose(&self, sample: &Sample) -> Diagnosis {
        self.with_inputs(sample, diagnose)
    }

    pub(super) fn with_inputs<T>(&self, sample: &Sample, judge: impl FnOnce(&Inputs<'_>) -> T) -> T {
        let none = (QueueAlerts::default(), Series::default());
        let (alerts, series) = self.queues.get(&sample.queue).unwrap_or(&none);
        let link = LinkState::Up;
        let facts = Some(self.facts(sample));
        judge(&Inputs { facts, alerts, series, link: &link, mono: since_1970(sample) })
    }
}

fn since_1970(sample: &Sample) -> Duration {
    Duration::from_millis(u64::try_from(sample.taken_at.timestamp_millis()).unwrap_or(0))
}

//! The state of one watched queue.

use std::ops::{Deref, DerefMut};
use std::sync::Arc;
use std::time::Duration;

use chrono::{DateTime, Utc};

use super::reconnects::Reconnects;
use super::totals::WorkerTotals;
use crate::config::Thresholds;
use crate::diagnosis::assessment::alerts::{Change, QueueAlerts};
use crate::diagnosis::assessment::headline::{Inputs, with_onsets};
use crate::diagnosis::assessment::problem_log::ProblemLog;
use crate::diagnosis::state::assessment::Memo;
use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::series::{Heard, Series, Trend};
use crate::model::{Backlog, Holder, LinkState, Reading, Rebuilt, Sample};

/// How much of each series a fleet keeps.
const KEPT_IN_FLEET: Duration = Duration::from_secs(120);

/// The settings that all queues of a watch share.
#[derive(Clone, Debug, Default)]
pub(super) struct Rules {
    pub limits: Thresholds,
    pub fallback_s: f64,
    pub is_in_fleet: bool,
}

/// What the last samples add to the newest.
#[derive(Clone, Copy)]
struct Recent {
    heard: Option<Heard>,
    trend: Trend,
}

/// The fields of the view `V` read like its own.
#[derive(Clone, Debug, Default)]
pub struct QueueWatch<V = ()> {
    pub name: String,
    /// The newest sample and when it arrived (monotonic).
    pub sample: Option<(Arc<Sample>, Duration)>,
    /// The newest job counts by type, and when they arrived (monotonic).
    pub backlog: Option<(Arc<Backlog>, Duration)>,
    pub series: Series,
    pub alerts: QueueAlerts,
    pub(crate) problems: ProblemLog,
    pub(crate) channels: Vec<String>,
    pub(crate) totals: WorkerTotals,
    pub(crate) reconnects: Reconnects,
    /// All wake-ups on its channels until the newest sample.
    wakeups: u64,
    assessment: Memo,
    view: V,
}

impl<V> Deref for QueueWatch<V> {
    type Target = V;

    fn deref(&self) -> &V {
        &self.view
    }
}

impl<V> DerefMut for QueueWatch<V> {
    fn deref_mut(&mut self) -> &mut V {
        &mut self.view
    }
}

impl<V: Default> QueueWatch<V> {
    pub fn new(name: impl Into<String>) -> Self {
        Self { name: name.into(), ..Self::default() }
    }

    pub(crate) fn newest(&self) -> Option<&Sample> {
        self.sample.as_ref().map(|(sample, _)| sample.as_ref())
    }

    pub(super) fn arrived(&self) -> Option<Duration> {
        self.sample.as_ref().map(|(_, arrived)| *arrived)
    }

    fn age_s(&self, mono: Duration) -> f64 {
        mono.saturating_sub(self.arrived().unwrap_or(mono)).as_secs_f64()
    }

    pub(super) fn is_stale(&self, rules: &Rules, mono: Duration) -> bool {
        self.newest()
            .is_some_and(|sample| self.age_s(mono) > sample.cost.longest_pause_s(rules.limits.stale_s))
    }

    /// Wake-ups per second since the newest sample, if pgwake was listening for that whole time.
    pub(super) fn take_wakeups(
        &mut self,
        total: u64,
        listens_since: Option<Duration>,
        mono: Duration,
    ) -> Option<f64> {
        let new = total.checked_sub(std::mem::replace(&mut self.wakeups, total))?;
        let seconds = self.age_s(mono);
        (listens_since? <= self.arrived()? && seconds > 0.0).then(|| new as f64 / seconds)
    }

    pub(super) fn add_sample(
        &mut self,
        sample: Arc<Sample>,
        heard: Option<f64>,
        rules: &Rules,
        mono: Duration,
    ) -> Vec<Change> {
        self.totals.add_sample(&sample, self.newest().map(|before| before.taken_at));
        self.reconnects.add_sample(&sample, self.sample.as_ref().map(|(before, _)| before.as_ref()), mono);
        self.series.push(&sample, heard, mono);
        let facts = Facts::new(&sample, None, &rules.limits, rules.fallback_s);
        match heard.and_then(|wake_ups| facts.step_of_chain(wake_ups, self.age_s(mono))) {
            Some(step) => self.series.chain.add(step),
            None => self.series.chain.interrupt(),
        }
        if rules.is_in_fleet {
            let three_samples = Duration::from_millis(sample.cost.effective_ms) * 3;
            self.series.forget_before(mono.saturating_sub(KEPT_IN_FLEET.max(three_samples)));
        }
        self.sample = Some((sample.clone(), mono));
        self.take_groups();
        let mut alerts = std::mem::take(&mut self.alerts);
        let changes = alerts.observe(self.facts_of(&sample, &rules.limits, rules.fallback_s, mono));
        self.alerts = alerts;
        let mut problems = std::mem::take(&mut self.problems);
        let inputs = Inputs {
            facts: Some(self.facts_of(&sample, &rules.limits, rules.fallback_s, mono)),
            alerts: &self.alerts,
            series: &self.series,
            link: &LinkState::Up,
            mono,
        };
        if !rules.is_in_fleet {
            problems.observe(&inputs);
        }
        self.alerts = with_onsets(&inputs);
        self.problems = problems;
        changes
    }

    /// Puts the groups of the newest sample into the backlog, so that no total is newer than its rows.
    pub(crate) fn take_groups(&mut self) {
        let Some((sample, arrived)) = self.sample.as_ref().filter(|(sample, _)| !sample.groups.is_unread())
        else {
            return;
        };
        let empty = Backlog::empty(&self.name, sample.taken_at);
        let others = self.backlog.as_ref().map_or(&empty, |(backlog, _)| backlog);
        self.backlog = Some((Arc::new(others.with_groups(&sample.groups, sample.taken_at)), *arrived));
    }

    pub(super) fn miss(&mut self, rules: &Rules, mono: Duration) -> Option<Change> {
        if !self.is_stale(rules, mono) {
            return None;
        }
        let age_s = self.age_s(mono);
        let (sample, _) = self.sample.as_ref()?;
        self.alerts.miss(Facts { age_s, ..Facts::new(sample, None, &rules.limits, rules.fallback_s) })
    }

    /// The rebuilt past arrives between two samples, and moves the starts of problems.
    pub(super) fn set_past(&mut self, past: Reading<Rebuilt>, mono: Duration) {
        self.series.set_past(past, mono);
        self.assessment = Memo::default();
    }

    /// Everything that findings judge. Alerts and all outputs get their facts here. Until the newest sample is stale, they
    /// share its assessment, as of its arrival.
    pub(crate) fn facts_of<'a>(
        &'a self,
        sample: &'a Sample,
        limits: &'a Thresholds,
        fallback_s: f64,
        mono: Duration,
    ) -> Facts<'a> {
        let backlog = self.backlog.as_ref().map(|(backlog, _)| backlog);
        let facts = Facts {
            age_s: self.age_s(mono),
            ..Facts::new(sample, backlog.map(Arc::as_ref), limits, fallback_s)
        };
        let recent = |at: Duration| Recent { heard: self.series.heard(at), trend: self.series.trend(at) };
        let newest = self
            .sample
            .as_ref()
            .filter(|(newest, _)| std::ptr::eq(&**newest, sample) || **newest == *sample);
        let (Recent { heard, trend }, memo) = match newest {
            Some((newest, arrived)) if facts.age_s <= facts.longest_pause_s() => {
                let assessment = self.assessment.about(newest, backlog);
                (assessment.part("recent", || recent(*arrived)), Some(assessment))
            }
            _ => (recent(mono), None),
        };
        Facts { heard, trend, memo, ..facts }
    }

    /// The server's clock at `mono`, extrapolated from the newest sample. `None` before the first sample.
    pub fn server_time(&self, mono: Duration) -> Option<DateTime<Utc>> {
        let (sample, arrived) = self.sample.as_ref()?;
        Some(sample.taken_at + mono.saturating_sub(*arrived))
    }

    /// Workers that hold leases. Workers with expired leases come first, and each group is sorted by name.
    pub fn holders(&self) -> &[Holder] {
        self.sample.as_ref().and_then(|(s, _)| s.holders.value()).map_or(&[], Vec::as_slice)
    }
}

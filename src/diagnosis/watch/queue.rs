//! The state of one watched queue.

use std::ops::{Deref, DerefMut};
use std::sync::Arc;
use std::time::Duration;

use chrono::{DateTime, Utc};

use super::kept_assessment::{KeptAssessment, Subject};
use super::reconnects::Reconnects;
use super::totals::WorkerTotals;
use crate::config::Thresholds;
use crate::diagnosis::assessment::Assessment;
use crate::diagnosis::assessment::alerts::{Change, QueueAlerts};
use crate::diagnosis::assessment::grounds::Grounds;
use crate::diagnosis::assessment::headline::{Diagnosis, unless_disconnected};
use crate::diagnosis::assessment::problem_log::ProblemLog;
use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::memo::{Data, Memo, Recent};
use crate::diagnosis::state::series::Series;
use crate::diagnosis::state::wake_ups::missing_link::{link_missing_now, step_of_chain};
use crate::model::{Backlog, Holder, LinkState, Reading, Rebuilt, Roster, Sample};

/// How much of each series a fleet keeps.
const KEPT_IN_FLEET: Duration = Duration::from_secs(120);

/// The settings that all queues of a watch share.
#[derive(Clone, Debug, Default)]
pub(super) struct Rules {
    pub limits: Thresholds,
    pub fallback_s: f64,
    pub is_in_fleet: bool,
}

/// The fields of the view `V` read like its own.
#[derive(Clone, Debug, Default)]
pub struct QueueWatch<V = ()> {
    pub name: String,
    /// The newest sample and when it arrived (monotonic).
    pub sample: Option<(Arc<Sample>, Duration)>,
    /// The newest figures of the slow pass.
    pub backlog: Option<Arc<Backlog>>,
    pub series: Series,
    pub alerts: QueueAlerts,
    pub(crate) problems: ProblemLog,
    pub(crate) channels: Vec<String>,
    pub(crate) totals: WorkerTotals,
    pub(crate) reconnects: Reconnects,
    /// All wake-ups on its channels until the newest sample.
    wakeups: u64,
    /// The last sample of a history, until there's a newer one. No verdict rests on it.
    inherited: Option<Arc<Sample>>,
    memo: Memo,
    assessment: KeptAssessment,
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

    /// What the next sample is compared with.
    pub(crate) fn before_next(&self) -> Option<Arc<Sample>> {
        self.sample.as_ref().map(|(sample, _)| sample).or(self.inherited.as_ref()).cloned()
    }

    pub(super) fn end_history(&mut self, is_fresh: bool) {
        self.inherited = self.before_next();
        (self.sample, self.backlog) = (None, None);
        if !is_fresh {
            let Self { name, series, channels, wakeups, view, .. } = std::mem::take(self);
            *self =
                Self { name, series: series.only_for_charts(), channels, wakeups, view, ..Self::default() };
        }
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
        let before = self.before_next();
        self.inherited = None;
        self.totals.add_sample(&sample, before.as_ref().map(|before| before.taken_at));
        self.reconnects.add_sample(&sample, before.as_deref(), mono);
        self.series.push(&sample, heard, mono);
        self.follow_workers(&sample);
        let memo = self.memo.clone();
        let facts = Facts { memo: Some(&memo), ..Facts::new(&sample, &rules.limits, rules.fallback_s) };
        match heard.and_then(|wake_ups| step_of_chain(facts, wake_ups, self.age_s(mono))) {
            Some(step) => self.series.chain.add(step),
            None => self.series.chain.interrupt(),
        }
        if rules.is_in_fleet {
            let three_samples = Duration::from_millis(sample.cost.effective_ms) * 3;
            self.series.forget_before(mono.saturating_sub(KEPT_IN_FLEET.max(three_samples)));
        }
        self.sample = Some((sample.clone(), mono));
        self.assess_new(&sample, rules, mono)
    }

    /// The workers as of the newest sample.
    pub(crate) fn roster(&self) -> &Arc<Roster> {
        &self.memo.roster
    }

    /// Makes the roster of the sample that becomes the newest. That may be an earlier one.
    pub(crate) fn follow_workers(&mut self, sample: &Sample) {
        self.memo = Memo::with(Arc::new(self.memo.roster.next(sample)));
        self.memo.earlier_causes = self.alerts.causes.clone();
    }

    /// Judges the newest sample, lets the alerts and the log of problems follow it, and keeps its assessment.
    fn assess_new(&mut self, sample: &Sample, rules: &Rules, mono: Duration) -> Vec<Change> {
        let mut alerts = std::mem::take(&mut self.alerts);
        let mut log = std::mem::take(&mut self.problems);
        let facts = self.facts_of(sample, &rules.limits, rules.fallback_s, mono);
        alerts.follow_questions(sample);
        let verdicts = alerts.judge(facts);
        let changes = alerts.advance(facts, &verdicts);
        let missing_link = link_missing_now(facts);
        let grounds = Grounds { facts, verdicts: &verdicts, alerts: &alerts, series: &self.series, mono };
        if !rules.is_in_fleet {
            log.observe(grounds);
        }
        let alerts = grounds.alerts_with_starts();
        if let Some(data) = self.data_of(sample) {
            let assess = || Assessment::new(Grounds { alerts: &alerts, ..grounds }, &log);
            self.assessment.get_or_make(Subject { data, stale_at: None }, assess);
        }
        if let Some(link) = missing_link {
            self.series.chain.add_miss(link.missing);
        }
        self.alerts = alerts;
        self.problems = log;
        changes
    }

    pub(super) fn miss(&mut self, rules: &Rules, mono: Duration) -> Option<Change> {
        if !self.is_stale(rules, mono) {
            return None;
        }
        let age_s = self.age_s(mono);
        let (sample, _) = self.sample.as_ref()?;
        self.alerts.miss(Facts { age_s, ..Facts::new(sample, &rules.limits, rules.fallback_s) })
    }

    /// The rebuilt past arrives between two samples, and moves the starts of problems.
    pub(super) fn set_past(&mut self, past: Reading<Rebuilt>, mono: Duration) {
        self.series.set_past(past, mono);
        self.memo = self.memo.clone();
        self.assessment = KeptAssessment::default();
    }

    /// Everything that findings judge. Until the newest sample is stale, the recent past is that of its arrival.
    pub(crate) fn facts_of<'a>(
        &'a self,
        sample: &'a Sample,
        limits: &'a Thresholds,
        fallback_s: f64,
        mono: Duration,
    ) -> Facts<'a> {
        let facts = Facts { age_s: self.age_s(mono), ..Facts::new(sample, limits, fallback_s) };
        let recent = |at: Duration| Recent { heard: self.series.heard(at), trend: self.series.trend(at) };
        let is_fresh = facts.age_s <= facts.longest_pause_s();
        let (Recent { heard, trend }, memo) = match self.data_of(sample).zip(self.arrived()) {
            Some((data, arrived)) if is_fresh => {
                (self.memo.recent(data, || recent(arrived)), Some(&self.memo))
            }
            Some(_) => (recent(mono), Some(&self.memo)),
            None => (recent(mono), None),
        };
        Facts { heard, trend, memo, ..facts }
    }

    /// `None` unless it's the newest sample, or a copy of it.
    fn data_of(&self, sample: &Sample) -> Option<Data> {
        let (newest, _) = self.sample.as_ref()?;
        let is_newest = std::ptr::eq(&**newest, sample) || **newest == *sample;
        is_newest.then(|| Data::of(newest))
    }

    /// `facts` are those of [`QueueWatch::facts_of`]. It's made again if the sample is stale.
    pub(crate) fn assess(&self, facts: Facts<'_>, mono: Duration) -> Arc<Assessment> {
        let make = || {
            let verdicts = self.alerts.judge(facts);
            let grounds =
                Grounds { facts, verdicts: &verdicts, alerts: &self.alerts, series: &self.series, mono };
            Assessment::new(grounds, &self.problems)
        };
        let Some(data) = self.data_of(facts.sample) else { return Arc::new(make()) };
        let stale_at = (facts.age_s > facts.longest_pause_s()).then_some(mono);
        self.assessment.get_or_make(Subject { data, stale_at }, make)
    }

    /// `None`: no sample has arrived.
    pub(crate) fn headline(&self, facts: Option<Facts<'_>>, link: &LinkState, mono: Duration) -> Diagnosis {
        unless_disconnected(facts.map(|facts| self.assess(facts, mono).headline.clone()), link, mono)
    }

    /// The server's clock at `mono`, extrapolated from the newest sample. `None` before the first sample.
    pub fn server_time(&self, mono: Duration) -> Option<DateTime<Utc>> {
        let (sample, arrived) = self.sample.as_ref()?;
        Some(sample.taken_at + mono.saturating_sub(*arrived))
    }

    /// Workers that hold leases. Workers with expired leases come first, and each group is sorted by name.
    pub fn holders(&self) -> &[Holder] {
        self.sample.as_ref().and_then(|(s, _)| s.shown_holders().value()).map_or(&[], Vec::as_slice)
    }
}

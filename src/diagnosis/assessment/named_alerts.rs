//! The alerts of the three harms, for each named queue.

use std::collections::BTreeMap;

use chrono::{DateTime, TimeDelta, Utc};

use super::alert_state::{Phase, State};
use crate::diagnosis::rule::finding::{Finding, Judged, Verdict};

/// A queue that has recovered may have no rows left. It's still exported for this long, so that its series end with a 0.
const KEPT_FOR: TimeDelta = TimeDelta::hours(1);

#[derive(Clone, Debug, Default, PartialEq)]
struct OfQueue {
    /// By the alert's name.
    states: BTreeMap<&'static str, State>,
    last_harmed: DateTime<Utc>,
}

/// Only the queues that are harmed, or were lately. The empty name stands for what no named queue covers.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct NamedAlerts(BTreeMap<String, OfQueue>);

impl NamedAlerts {
    /// `step` applies a verdict to a state, with the alert's timers.
    pub(super) fn advance(
        &mut self,
        alert: &'static Finding,
        judged: &Judged,
        now: DateTime<Utc>,
        step: impl Fn(&mut State, &Verdict),
    ) {
        for name in judged.by_queue.iter().flat_map(|by_queue| by_queue.harmed()) {
            self.0.entry(name.to_owned()).or_default().last_harmed = now;
        }
        for (name, queue) in &mut self.0 {
            step(queue.states.entry(alert.name).or_default(), judged.verdict_in(name));
            if queue.states.values().any(|state| state.phase != Phase::Ok) {
                queue.last_harmed = now;
            }
        }
        self.0.retain(|_, queue| now - queue.last_harmed < KEPT_FOR);
    }

    /// The one that was harmed last comes first.
    pub(crate) fn names(&self) -> Vec<&str> {
        let mut queues = Vec::from_iter(&self.0);
        queues.sort_by_key(|(_, queue)| std::cmp::Reverse(queue.last_harmed));
        queues.into_iter().map(|(name, _)| name.as_str()).collect()
    }

    pub(crate) fn phase(&self, named_queue: &str, alert: &Finding) -> Phase {
        let state = self.0.get(named_queue).and_then(|queue| queue.states.get(alert.name));
        state.map_or(Phase::Ok, |state| state.phase)
    }
}

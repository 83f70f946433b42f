//! What the steps of an assessment go by, once each finding has been judged.

use std::time::Duration;

use super::alerts::{Phase, QueueAlerts};
use super::leader::Leader;
use super::onset::{self, Watched};
use super::ranking::rank;
use super::verdicts::Verdicts;
use crate::diagnosis::rule::culprit::Culprit;
use crate::diagnosis::rule::finding::{Finding, Verdict};
use crate::diagnosis::rule::since::Since;
use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::series::Series;
use crate::model::constants::JUST_NOW_S;

#[derive(Clone, Copy)]
pub(in crate::diagnosis) struct Grounds<'a> {
    pub facts: Facts<'a>,
    pub verdicts: &'a Verdicts,
    pub alerts: &'a QueueAlerts,
    pub series: &'a Series,
    pub mono: Duration,
}

impl Grounds<'_> {
    /// When the problem with these culprits began.
    pub(super) fn start_of(&self, finding: &Finding, culprits: &[Culprit]) -> Since {
        let watched = Watched {
            phase: self.alerts.phase_of(finding),
            seconds: self.series.length(self.mono).as_secs_f64() - self.facts.age_s,
            past: self.series.past(),
        };
        self.alerts.onsets.earliest(finding, culprits, onset::find(self.facts, finding, culprits, watched))
    }

    /// The alerts, with the starts of the problems that hold now, and with the one that leads.
    pub(in crate::diagnosis) fn alerts_with_starts(&self) -> QueueAlerts {
        let mut alerts = self.alerts.clone();
        for (finding, judged) in self.verdicts.all() {
            if judged.verdict == Verdict::Bad && self.alerts.phase_of(finding) != Phase::Ok {
                let since = self.start_of(finding, &judged.culprits);
                alerts.onsets.keep(finding, &judged.culprits, since, self.facts.sample.taken_at);
            }
        }
        // In the first seconds, evidence is still coming in. So a look, which is shorter, has no leader.
        if self.series.length(self.mono).as_secs_f64() >= JUST_NOW_S {
            alerts.leader = Leader::of(&rank(self.verdicts, self.alerts, |_| true));
        }
        alerts
    }
}

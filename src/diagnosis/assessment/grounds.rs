//! What the steps of an assessment go by, once each finding has been judged.

use std::time::Duration;

use super::alerts::{Phase, QueueAlerts};
use super::known_onsets::tells_of_incident;
use super::onset::{self, Watched};
use super::verdicts::Verdicts;
use crate::diagnosis::cause::answer::{Blame, Cause};
use crate::diagnosis::rule::culprit::Culprit;
use crate::diagnosis::rule::finding::{Finding, Verdict};
use crate::diagnosis::rule::kind::{Kind, Story};
use crate::diagnosis::rule::since::Since;
use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::ignored::without_ignored;
use crate::diagnosis::state::series::Series;
use crate::model::Proof;
use crate::model::constants::{JUST_NOW_S, STOPPED_AFTER_S};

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
        let found = without_ignored(self.facts, finding.name, |facts| {
            onset::find(facts, finding, culprits, watched)
        });
        let own = self.alerts.onsets.earliest(finding, culprits, found);
        if !tells_of_incident(finding, self.verdicts.of(finding)) {
            return own;
        }
        let earlier = self.alerts.onsets.of_incident.into_iter().chain(self.start_of_hang());
        let mut start =
            earlier.filter(|known| known.at < own.at).min_by_key(|known| known.at).unwrap_or(own);
        // The alerts are the table's, and may have begun with the incident of another named queue.
        if let Some(waiting) = &self.verdicts.of(finding).waiting
            && self.alerts.has_other_queue_paged(waiting.named_queue.as_deref())
            && let Some(of_queue) = Since::before(self.facts.sample.taken_at, waiting.seconds)
            && of_queue.at > start.at
        {
            start = of_queue;
        }
        if let Some(success) = self.last_success_of_standstill(finding)
            && (success.at - start.at).as_seconds_f64() > JUST_NOW_S
        {
            return success;
        }
        // The first samples don't show yet that work goes on, and that the start is only a bound.
        Since { or_earlier: start.or_earlier || found.or_earlier, ..start }
    }

    /// A backlog may be older than the standstill that has ended its work.
    fn last_success_of_standstill(&self, finding: &Finding) -> Option<Since> {
        let causes = self.facts.causes();
        let cause = causes.first()?;
        let says_work_stands = match cause.blame {
            Blame::InSlots(_) | Blame::PassedOver { .. } => false,
            Blame::Queue { .. } => true,
            _ => finding.kind != Kind::Backlog && finding.is_about_waiting_jobs(),
        };
        let is_success = !matches!(
            cause.record.proof?,
            Proof::JobsKeepVanishing | Proof::NewJobFailed | Proof::StartSeen | Proof::NotRuledOut
        );
        Since::before(
            self.facts.sample.taken_at,
            cause.record.last_success_s.filter(|_| says_work_stands && is_success)?,
        )
    }

    /// Slots fill one by one, so a hang begins before any job waits.
    fn start_of_hang(&self) -> Option<Since> {
        let causes = self.facts.causes();
        let Blame::InSlots(found) = &causes.first()?.blame else { return None };
        let leases = self.facts.leases().iter().filter(|lease| lease.job_type == found.runs.job_type);
        leases
            .filter(|lease| !self.facts.is_forgotten(lease))
            .filter_map(|lease| lease.since)
            .min()
            .map(Since::at)
    }

    /// The alerts, with the starts of the problems that hold now.
    pub(in crate::diagnosis) fn alerts_with_starts(&self) -> QueueAlerts {
        let mut alerts = self.alerts.clone();
        let (mut of_incident, mut of_others) = (Vec::new(), Vec::new());
        for (finding, judged) in self.verdicts.all() {
            if judged.verdict == Verdict::Bad && self.alerts.phase_of(finding) != Phase::Ok {
                let since = self.start_of(finding, &judged.culprits);
                alerts.onsets.keep(finding, &judged.culprits, since, self.facts.sample.taken_at);
                if tells_of_incident(finding, judged) {
                    of_incident.push(since);
                } else if finding.story() == Story::Flow
                    && !self.facts.causes().first().is_some_and(Cause::stands_empty)
                {
                    of_others.push(since);
                }
            } else if self.alerts.phase_of(finding).is_firing()
                && tells_of_incident(finding, judged)
                && judged.verdict != Verdict::Good
            {
                // Neither a failed read nor one job that moves ends the incident.
                of_incident.extend(self.alerts.onsets.of_incident);
            }
        }
        // Jobs that got stuck just before the others began to wait are the start of the same incident.
        let first = of_incident.iter().map(|since| since.at).min();
        of_others
            .retain(|since| first.is_some_and(|at| (at - since.at).as_seconds_f64() <= STOPPED_AFTER_S));
        alerts.onsets.of_incident = of_incident.into_iter().chain(of_others).min_by_key(|since| since.at);
        alerts
    }
}

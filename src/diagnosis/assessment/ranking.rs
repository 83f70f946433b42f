//! Gives each finding that holds its level, and puts the worst first. Harm sets the level, and the best cause explains it.

use std::cmp::Reverse;

use super::alerts::QueueAlerts;
use super::verdicts::Verdicts;
use crate::diagnosis::rule::finding::{Finding, Folds, Judged, Level, StopsClaims, Verdict};

/// The findings that `counts` accepts, and that hold or whose alerts still fire.
pub(in crate::diagnosis) fn rank(
    verdicts: &Verdicts,
    alerts: &QueueAlerts,
    counts: impl Fn(&Finding) -> bool,
) -> Vec<(&'static Finding, Judged)> {
    let mut found = Vec::new();
    for ((finding, judged), (_, state)) in verdicts.all().zip(alerts.all()) {
        if !counts(finding) {
            continue;
        }
        if state.phase.is_firing() {
            found.push((finding, Judged { level: None, ..judged.clone() }));
        } else if judged.verdict == Verdict::Bad {
            found.push((finding, judged.clone()));
        }
    }
    lift_pending_causes(&mut found);
    sort(&mut found);
    let mut harms = Vec::new();
    for (finding, judged) in &found {
        if finding.is_harm()
            && (matches!(judged.verdict, Verdict::Bad | Verdict::Near) || judged.is_unchecked())
        {
            harms.push(*finding);
        }
    }
    for harm in harms {
        let Folds::Under(is_cause) = harm.folds else { continue };
        let mut open =
            found.iter_mut().filter(|(_, judged)| judged.verdict == Verdict::Bad && !judged.is_pending());
        if let Some((_, judged)) =
            open.find(|(finding, judged)| is_cause(finding) || judged.acts_as.is_some_and(is_cause))
        {
            judged.level = Some(Level::Critical);
        }
        sort(&mut found);
    }
    found
}

/// A cause isn't pending once its symptom warns, so that it leads.
fn lift_pending_causes(found: &mut [(&'static Finding, Judged)]) {
    let mut symptoms = Vec::new();
    for (finding, judged) in found.iter() {
        if let Folds::Under(is_cause) = finding.folds
            && judged.verdict == Verdict::Bad
            && finding.level_for(judged) == Level::Warn
        {
            symptoms.push(is_cause);
        }
    }
    for (finding, judged) in found {
        if judged.is_pending()
            && finding.stops_claims == StopsClaims::Cause
            && symptoms.iter().any(|is_cause| is_cause(finding))
        {
            judged.level = Some(Level::Warn);
        }
    }
}

/// Higher levels come first, and within a level what holds now. Then comes what can't be checked, and last what's pending.
/// A finding that acts as a cause comes before its symptoms of the same level.
fn sort(found: &mut [(&'static Finding, Judged)]) {
    found.sort_by_key(|(finding, judged)| {
        let is_harm = finding.is_harm();
        let holds = judged.verdict == Verdict::Bad;
        // A harm stays until it's proven to be over, and then makes way for what still holds.
        let level = if is_harm && !holds && !judged.is_unchecked() {
            Level::Warn
        } else {
            finding.level_for(judged)
        };
        (
            judged.is_pending(),
            judged.verdict.why_unjudged().is_some() && !is_harm,
            Reverse(level),
            !holds,
            is_harm,
        )
    });
    for at in 0..found.len() {
        let (finding, judged) = &found[at];
        let Some(cause) = judged.acts_as else { continue };
        let level = finding.level_for(judged);
        let first_symptom = found[..at].iter().position(|(other, judged)| {
            other.level_for(judged) == level
                && matches!(other.folds, Folds::Under(is_cause) if is_cause(cause))
        });
        if let Some(symptom) = first_symptom {
            found[symptom..=at].rotate_right(1);
        }
    }
}

#[cfg(test)]
mod tests {
    use chrono::{DateTime, Utc};

    use super::*;
    use crate::config::Thresholds;
    use crate::diagnosis::findings::{calm, claim_slow, job_runs_long, no_worker, oldest_ready};
    use crate::diagnosis::state::facts::Facts;
    use crate::model::{Reading, Sample, SlowClaims};

    const AT: DateTime<Utc> = DateTime::UNIX_EPOCH;

    fn with_slow_claim(oldest_s: f64) -> Sample {
        let mut sample = calm("jobs");
        sample.ways.is_foreign = true;
        sample.counts.ready = Reading::exact(50, AT);
        sample.vitals.oldest_ready = Reading::exact(Some(oldest_s), AT);
        sample.activity.slow_claims = Reading::exact(SlowClaims { sessions: 1, pid: 7, seconds: 25.0 }, AT);
        sample
    }

    #[test]
    fn a_slow_claim_leads_at_every_level() {
        let limits = Thresholds::default();
        for (oldest_s, level) in [(25.0, Level::Ok), (100.0, Level::Warn), (3600.0, Level::Critical)] {
            let sample = with_slow_claim(oldest_s);
            let facts = Facts::new(&sample, None, &limits, 30.0);
            let found = rank(&Verdicts::new(facts), &QueueAlerts::default(), |_| true);
            let (first, judged) = &found[0];
            assert_eq!((first.name, first.level_for(judged)), ("claim-slow", level), "after {oldest_s} s");
        }
    }

    #[test]
    fn a_pending_cause_warns_with_its_symptom_and_not_with_another_problem() {
        for (other, level) in [(&oldest_ready::FINDING, Level::Warn), (&claim_slow::FINDING, Level::Ok)] {
            let pending = || Judged::bad("1").pending_until(false);
            let mut found = [
                (&no_worker::FINDING, pending()),
                (&job_runs_long::FINDING, pending()),
                (other, Judged::bad("1")),
            ];
            lift_pending_causes(&mut found);
            assert_eq!(found[0].1.level, Some(level), "beside {}", other.name);
            assert!(found[1].1.is_pending(), "a long job doesn't stop claims");
        }
    }
}

//! Finds out which findings explain which others, and puts the worst first.

use std::cmp::Reverse;

use super::alerts::QueueAlerts;
use super::verdicts::Verdicts;
use crate::diagnosis::findings::is_symptom;
use crate::diagnosis::harm::Harm;
use crate::diagnosis::rule::finding::{Finding, Judged, Level, StopsClaims, Verdict};
use crate::diagnosis::rule::kind::Kind;
use crate::diagnosis::rule::policy::Policy;

/// The findings that `counts` accepts, and that hold or whose alerts still fire.
pub(in crate::diagnosis) fn rank(
    verdicts: &Verdicts,
    alerts: &QueueAlerts,
    counts: impl Fn(&Finding) -> bool,
) -> Vec<(&'static Finding, Judged)> {
    let mut found = Vec::new();
    for ((finding, judged), (_, state)) in verdicts.all().zip(alerts.all()) {
        if counts(finding) && (judged.verdict == Verdict::Bad || state.phase.is_firing()) {
            let mut judged = judged.clone();
            judged.case.alert_fires = state.phase.is_firing();
            found.push((finding, judged));
        }
    }
    let symptoms = warning_symptoms(&found);
    for (finding, judged) in &mut found {
        judged.case.has_warning_symptom = finding.stops_claims == StopsClaims::Cause
            && symptoms.iter().any(|symptom| symptom.folds_under(finding));
    }
    sort(&mut found, &[]);
    let causes = best_causes(&found);
    for (finding, judged) in &mut found {
        if let Some(cause) = causes.iter().find(|cause| cause.finding == *finding) {
            judged.case.explains = Some(cause.harm);
        }
    }
    if !causes.is_empty() {
        sort(&mut found, &causes);
    }
    // The consequences of a cause keep their own titles.
    let mut titles = Vec::new();
    for (_, judged) in &mut found {
        judged.title_of_cause.take_if(|title| titles.contains(title));
        titles.extend(judged.title_of_cause);
    }
    found
}

fn warning_symptoms(found: &[(&'static Finding, Judged)]) -> Vec<&'static Finding> {
    let mut symptoms = Vec::new();
    for (finding, judged) in found {
        if judged.verdict == Verdict::Bad && finding.level_for(judged) == Level::Warn {
            symptoms.push(*finding);
        }
    }
    symptoms
}

struct CauseOfHarm {
    finding: &'static Finding,
    harm: Harm,
}

/// The first open finding that explains each harm, unless a critical one does already.
fn best_causes(sorted: &[(&'static Finding, Judged)]) -> Vec<CauseOfHarm> {
    let mut causes: Vec<CauseOfHarm> = Vec::new();
    for (symptom, judged) in sorted {
        let Policy::Harm(harm) = symptom.policy else { continue };
        if !matches!(judged.verdict, Verdict::Bad | Verdict::Near) && !judged.is_unchecked() {
            continue;
        }
        let mut best = None;
        for (finding, judged) in sorted {
            if !is_cause_of(symptom, finding, judged)
                || judged.verdict != Verdict::Bad
                || judged.is_pending()
            {
                continue;
            }
            if finding.level_for(judged) == Level::Critical
                || causes.iter().any(|it| it.finding == *finding)
            {
                best = None;
                break;
            }
            best = best.or(Some(CauseOfHarm { finding, harm }));
        }
        causes.extend(best);
    }
    causes
}

/// Higher levels come first, and within a level what holds now. Then comes what can't be checked, and last what's pending.
/// A finding that words the cause comes before its symptoms of the same level.
fn sort(found: &mut [(&'static Finding, Judged)], causes: &[CauseOfHarm]) {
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
            judged.is_over,
            judged.is_consequence,
            is_harm,
            causes.iter().position(|cause| cause.finding == *finding),
        )
    });
    for at in 0..found.len() {
        let (finding, judged) = &found[at];
        if !judged.is_cause && judged.title_of_cause.is_none() {
            continue;
        }
        let level = finding.level_for(judged);
        // Stuck jobs that aren't blamed are no better title than the cause.
        let gives_way = |other: &Finding, of_other: &Judged| match judged.is_cause {
            true => is_symptom(other),
            false => {
                other.kind == Kind::LongRun
                    && !is_symptom(other)
                    && !of_other.is_cause
                    && of_other.title_of_cause.is_none()
            }
        };
        let first_symptom = found[..at]
            .iter()
            .position(|(other, judged)| other.level_for(judged) == level && gives_way(other, judged));
        if let Some(symptom) = first_symptom {
            found[symptom..=at].rotate_right(1);
        }
    }
}

fn is_cause_of(symptom: &Finding, finding: &Finding, judged: &Judged) -> bool {
    let folds = symptom.folds_under(finding) || judged.is_cause && is_symptom(symptom);
    folds && !judged.is_elsewhere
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
            let facts = Facts::new(&sample, &limits, 30.0);
            let found = rank(&Verdicts::new(facts), &QueueAlerts::default(), |_| true);
            let (first, judged) = &found[0];
            assert_eq!((first.name, first.level_for(judged)), ("claim-slow", level), "after {oldest_s} s");
        }
    }

    #[test]
    fn a_pending_cause_warns_with_its_symptom_and_not_with_another_problem() {
        for (other, level) in [(&oldest_ready::FINDING, Level::Warn), (&claim_slow::FINDING, Level::Ok)] {
            let pending = || Judged::bad("1").pending_until(false);
            let verdicts = Verdicts::only(&[
                (&no_worker::FINDING, pending()),
                (&job_runs_long::FINDING, pending()),
                (other, Judged::bad("1")),
            ]);
            let found = rank(&verdicts, &QueueAlerts::default(), |_| true);
            let level_of = |finding: &Finding| {
                finding.level_for(&found.iter().find(|(it, _)| *it == finding).unwrap().1)
            };
            assert_eq!(level_of(&no_worker::FINDING), level, "beside {}", other.name);
            assert_eq!(level_of(&job_runs_long::FINDING), Level::Ok, "a long job doesn't stop claims");
        }
    }
}

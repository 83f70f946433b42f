//! Gives each finding that holds its level, and puts the worst first. Harm sets the level, and the best cause explains it.

use std::cmp::Reverse;

use super::alerts::QueueAlerts;
use crate::diagnosis::findings::FINDINGS;
use crate::diagnosis::rule::finding::{Finding, Folds, Judged, Level, StopsClaims, Verdict};
use crate::diagnosis::state::facts::Facts;

/// The findings that `counts` accepts, and that hold or whose alerts still fire.
pub(in crate::diagnosis) fn problems_among(
    facts: Facts<'_>,
    alerts: &QueueAlerts,
    counts: impl Fn(&Finding) -> bool,
) -> Vec<(&'static Finding, Judged)> {
    let mut found = Vec::new();
    for (finding, state) in alerts.all().filter(|(finding, _)| counts(finding)) {
        let mut judged = finding.judge(facts);
        if state.phase.is_firing() {
            judged.level = None;
        }
        if judged.verdict == Verdict::Bad || state.phase.is_firing() {
            found.push((finding, judged));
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

/// The findings that hold, and that the user ignores.
pub(in crate::diagnosis) fn ignored(facts: Facts<'_>) -> Vec<(&'static Finding, Judged)> {
    let named = FINDINGS
        .iter()
        .filter(|finding| facts.sample.ways.limits.iter().any(|own| own.ignores(finding.name)));
    named.filter_map(|finding| Some((finding, *finding.judge(facts).ignored?))).collect()
}

/// Higher levels come first, and within a level what holds now. Then comes what can't be checked, and last what's pending.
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
}

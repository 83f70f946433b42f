//! Jobs have been due for a day, and a pause keeps them waiting.

use super::{Clues, Culprit, Facts, Judged, Since, finding};
use crate::model::TypeCount;
use crate::text::{age, counted};

finding! {
    name: "paused-jobs",
    title: "paused jobs wait for over a day",
    step: "resume them, or give them up",
    gauge: Gauge::None,
    policy: Policy::Warning,
    kind: Kind::Specific,
    lasts: Lasts::Value,
    began: Began::By(began),
    scope: Scope::Queue,
    needs: Needs::OwnEvidence,
    stops_claims: StopsClaims::No,
    may_be_lockout: false,
    folds: Folds::Never,
    rows: Rows::Plain,
    leads_to: LeadsTo::Jobs,
    remedies: &[],
}

const DAY_S: f64 = 86_400.0;

fn judge(facts: Facts<'_>) -> Judged {
    let sample = facts.sample;
    if !sample.counts.ready.is_current() {
        return Judged::unread(&sample.counts.ready);
    }
    let has_types = facts.sample.groups.ready().is_current();
    if sample.counts.paused.is_some() && !has_types {
        return Judged::skipped("the paused jobs weren't read");
    }
    let types = late_types(facts);
    let Some(first) = types.first() else { return Judged::good("none") };
    let jobs = sample.counts.ready.quality().counted(types.iter().map(|of| of.jobs).sum(), "paused job");
    let whose = match types.len() {
        1 if first.job_type.is_empty() => String::new(),
        1 => format!(" of {}", first.job_type),
        several => format!(" of {}", counted(several as u64, "type")),
    };
    let waited = age(first.edge.unwrap_or(DAY_S));
    let named = types.iter().filter(|of| !of.job_type.is_empty());
    Judged::bad(jobs.clone())
        .blaming(named.map(|of| Culprit::Type(of.job_type.clone())))
        .because(format!("{jobs}{whose}, the oldest due for {waited}"))
}

/// The paused types with a job that has been due for a day. The longest wait comes first.
fn late_types(facts: Facts<'_>) -> Vec<&TypeCount> {
    let mut types = Vec::new();
    for of in facts.sample.groups.ready().current().into_iter().flat_map(|ready| &ready.types) {
        if of.edge >= Some(DAY_S) && facts.pauses().iter().any(|pause| pause.covers(&of.job_type)) {
            types.push(of);
        }
    }
    types.sort_by(|a, b| b.edge.unwrap_or(0.0).total_cmp(&a.edge.unwrap_or(0.0)));
    types
}

fn began(clues: Clues<'_>) -> Option<Since> {
    Since::before(clues.facts.sample.taken_at, late_types(clues.facts).first()?.edge? - DAY_S)
}

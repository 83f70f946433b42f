//! Jobs look ready, but the library's claim passes over them.

use super::{Culprit, Facts, Judged, finding};
use crate::diagnosis::cause::answer::Cause;
use crate::diagnosis::rule::remedy::Remedy;
use crate::diagnosis::rule::summary::Summary;
use crate::model::{JobMatch, JobState, Quality};

finding! {
    name: "never-claimed",
    title: "no worker can claim a job",
    step: "repair those jobs, or give them up",
    gauge: Gauge::None,
    policy: Policy::Warning,
    kind: Kind::Unclaimable,
    lasts: Lasts::Fact,
    began: Began::WhenFirstSeen,
    scope: Scope::Queue,
    needs: Needs::OwnEvidence,
    stops_claims: StopsClaims::No,
    may_be_lockout: false,
    folds: Folds::Never,
    rows: Rows::Amended(|_, row| vec![Summary { is_hopeless: true, ..row }]),
    leads_to: LeadsTo::Jobs,
    remedies: &[Remedy::GiveUp],
}

fn judge(facts: Facts<'_>) -> Judged {
    let reading = &facts.sample.activity.held_back;
    let Some(held) = reading.current() else {
        return Judged::without(reading, "the profile doesn't describe it");
    };
    let Some(first) = held.unclaimable.first() else {
        return Judged::good(if held.more { "none among the first jobs" } else { "none" });
    };
    let jobs = Quality::of_list(held.more)
        .counted(held.unclaimable.iter().map(|group| group.jobs).sum(), "ready job");
    Judged::bad(jobs.clone())
        .blaming(
            facts.causes().first().and_then(Cause::first_type).map(|name| Culprit::Type(name.to_owned())),
        )
        .about(JobMatch { is_unclaimable: true, ..JobMatch::in_state(JobState::Ready) })
        .because(format!("{jobs} will never start · job {}: {}", first.example, first.why))
}

//! Scheduled jobs are past their time, and the process that should make them ready hasn't.

use super::{Clues, Culprit, Facts, Judged, Since, finding};
use crate::diagnosis::rule::remedy::{Remedy, can_run_overdue};
use crate::diagnosis::rule::summary::Summary;
use crate::diagnosis::state::workers::records::{about_mover, mover_status};
use crate::model::{JobMatch, JobState};
use crate::text::{age, counted};

finding! {
    name: "scheduled-overdue",
    title: "scheduled jobs are overdue",
    step: "check that the scheduler runs",
    gauge: Gauge::None,
    policy: Policy::Warning,
    kind: Kind::Specific,
    lasts: Lasts::ConfirmedFact,
    began: Began::By(began),
    scope: Scope::Queue,
    needs: Needs::OwnEvidence,
    stops_claims: StopsClaims::No,
    may_be_lockout: false,
    folds: Folds::Under(Finding::stops_queue),
    rows: Rows::Amended(rows),
    leads_to: LeadsTo::Workers,
    remedies: &[Remedy::RunNow],
}

fn judge(facts: Facts<'_>) -> Judged {
    let reading = &facts.sample.activity.overdue;
    let Some(overdue) = reading.current() else {
        return Judged::without(reading, "the profile names no mover");
    };
    if !is_late(facts, overdue.longest_s) {
        return Judged::good("none");
    }
    let jobs = format!("{}{}", if overdue.more { "≥" } else { "" }, counted(overdue.jobs, "job"));
    let late = age(overdue.longest_s);
    Judged::bad(format!("{jobs}, {late}"))
        .blaming(mover_status(facts).map(|w| Culprit::Worker(w.name)))
        .about(overdue_jobs(facts))
        .because(format!("{} · {jobs} up to {late} late", about_mover(facts)))
        .pending_until(overdue.longest_s > facts.wait_limit(None))
}

/// In some libraries, "run now" only sets the time, and the job waits for the same process as before.
fn rows(facts: Facts<'_>, row: Summary) -> Vec<Summary> {
    vec![if can_run_overdue(facts) { row } else { row.without(Remedy::RunNow) }]
}

fn began(clues: Clues<'_>) -> Option<Since> {
    let reading = &clues.facts.sample.activity.overdue;
    Since::before(reading.at()?, reading.current()?.longest_s)
}

pub(in crate::diagnosis) fn is_late(facts: Facts<'_>, overdue_s: f64) -> bool {
    overdue_s > late_after_s(facts)
}

fn late_after_s(facts: Facts<'_>) -> f64 {
    facts.shortest_patience(None) * 1.5
}

pub(super) fn overdue_jobs(facts: Facts<'_>) -> JobMatch {
    JobMatch { older_than_s: Some(late_after_s(facts)), ..JobMatch::in_state(JobState::Scheduled) }
}

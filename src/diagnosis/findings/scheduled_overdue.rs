//! Scheduled jobs are past their time, and the process that should make them ready hasn't.

use super::{Clues, Culprit, Facts, Judged, Since, finding};
use crate::text::{age, ago, counted};

finding! {
    name: "scheduled-overdue",
    title: "scheduled jobs are overdue",
    fires_when: "scheduled jobs are past their time, because the process that makes them ready hasn't",
    gauge: Gauge::None,
    level: Level::Warn,
    lasts: Lasts::ConfirmedFact,
    began: Began::By(began),
    scope: Scope::Queue,
    needs: Needs::OwnEvidence,
    stops_claims: StopsClaims::No,
    may_be_lockout: false,
    folds: Folds::Under(Finding::stops_queue),
    rows: Rows::Plain,
    leads_to: LeadsTo::Workers,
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
    let role = facts.sample.ways.mover.as_ref().and_then(|mover| mover.role.as_ref());
    let processes = facts.sample.library_workers.current().into_iter().flatten();
    let mover = processes.filter(|w| role.is_some() && w.role.as_ref() == role).max_by_key(|w| w.seen_at);
    Judged::bad(format!("{jobs}, {late}"))
        .blaming(mover.map(|w| Culprit::Worker(w.name.clone())))
        .because(format!("{jobs} up to {late} late · {}", about_mover(facts)))
}

fn began(clues: Clues<'_>) -> Option<Since> {
    let reading = &clues.facts.sample.activity.overdue;
    Since::before(reading.at()?, reading.current()?.longest_s)
}

pub(in crate::diagnosis) fn is_late(facts: Facts<'_>, overdue_s: f64) -> bool {
    overdue_s > facts.shortest_patience(None) * 1.5
}

/// `the dispatcher makes such jobs ready, and none is running`.
pub(in crate::diagnosis) fn about_mover(facts: Facts<'_>) -> String {
    let Some(mover) = &facts.sample.ways.mover else { return "nothing has made them ready".to_owned() };
    let at = facts.sample.taken_at;
    let processes = facts.sample.library_workers.current().filter(|_| mover.role.is_some());
    let seen = processes.map(|all| all.iter().filter(|w| w.role == mover.role).max_by_key(|w| w.seen_at));
    let state = match seen {
        None if facts.lacks_leader() => ", and there is no leader".to_owned(),
        None => String::new(),
        Some(None) => ", and none is running".to_owned(),
        Some(Some(last)) => format!(", and was last seen {}", ago(last.silent_s(at))),
    };
    format!("{} makes such jobs ready{state}", mover.name)
}

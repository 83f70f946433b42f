//! Asks the roster whether any worker is there, and words its answer.

use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::jobs::standstill::standstill_of;
use crate::diagnosis::state::limits::is_expected_run;
use crate::model::{Absence, Halt, Presence, Suspicion, Work, WorkerEvidence};
use crate::text::{age, ago, counted};

pub(in crate::diagnosis) fn presence(facts: Facts<'_>) -> Presence<'_> {
    let (waits, overdue) = (facts.waits(), facts.sample.activity.overdue.current());
    let work = Work {
        quiet_s: facts.quiet_s(),
        usual_pause_s: facts.usual_pause(),
        running: facts.at_work(),
        waited_s: overdue.map_or(0.0, |overdue| overdue.longest_s).max(waits.longest_s),
        wait_limit_s: waits.latest.limit_s,
        patience_s: facts.patience_of_latest(facts.usual_pause().or(Some(0.0))),
        poll_patience_s: facts.poll_patience(None),
        stands_still: facts.standstill().is_some(),
        halt: halt(facts),
    };
    facts.roster().presence(facts.sample, work)
}

fn halt(facts: Facts<'_>) -> Option<Halt<'_>> {
    let still = standstill_of(facts, facts.waits().longest_s)?;
    // A worker that runs a long job needs no session meanwhile.
    if facts.retaken_job().is_some() || facts.leases().iter().any(|lease| is_expected_run(facts, lease)) {
        return None;
    }
    Some(Halt {
        seconds: still.seconds,
        is_proven: still.is_proven,
        has_failures_in_front: facts.failed_first().is_some(),
        has_statement: facts.has_statement_in(still),
        leases: facts.leases(),
    })
}

/// The jobs that wait for a worker. A library's table may lack the index for its expired leases.
pub(in crate::diagnosis) fn unattended(facts: Facts<'_>) -> Option<u64> {
    facts.due().or(if facts.sample.reports_no_workers() { facts.awaited_ready() } else { None })
}

pub(in crate::diagnosis) fn why_probably_no_worker(facts: Facts<'_>) -> Option<String> {
    let suspicion = facts.roster().suspicion(facts.sample, halt(facts)?)?;
    Some(about_suspicion(facts, suspicion))
}

pub(in crate::diagnosis) fn about_suspicion(facts: Facts<'_>, suspicion: Suspicion) -> String {
    let missing = || facts.about_missing_workers().unwrap_or_default();
    match suspicion {
        Suspicion::AllSessionsEnded => format!("{}, and no job has started since", missing()),
        Suspicion::AllMissing { still_s } => {
            format!("{}, and no job has started for {}", missing(), age(still_s))
        }
        Suspicion::SomeSessionsEnded { sessions, still_s } => {
            format!("no job has started for {}, since {} ended", age(still_s), counted(sessions, "session"))
        }
        Suspicion::NoSession { still_s: Some(still_s) } => {
            format!("no job has started for {}, and no session looks like a worker's", age(still_s))
        }
        Suspicion::NoSession { still_s: None } => "no session looks like a worker's".to_owned(),
    }
}

pub(in crate::diagnosis) fn about_absence(facts: Facts<'_>, absence: &Absence) -> String {
    match absence {
        Absence::After(last) => match facts.about_doubt(&last.name, last.status) {
            Some(left) if last.status.evidence == WorkerEvidence::SignedOff => left,
            _ => format!("{} was last seen {}", last.name, ago(last.silent_s(facts.sample.taken_at))),
        },
        Absence::Outlived { quiet_s } => {
            format!("the last one has left, and no job has run for {}", age(*quiet_s))
        }
        Absence::NoReport => "none was started, or all have ended".to_owned(),
        Absence::NoneRegistered => "no worker is registered".to_owned(),
        Absence::NoLeader => "there is no leader, which any running worker would become".to_owned(),
    }
}

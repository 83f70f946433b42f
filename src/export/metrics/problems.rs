//! The info series that tells a page its problem and culprit.

use crate::diagnosis::{Culprit, Problem, Stage};
use crate::model::{Holder, Sample, VacuumBlockerKind, locker_name};

/// Sessions that one label names.
const MOST_SESSIONS: usize = 3;

#[derive(PartialEq)]
pub(super) struct ProblemInfo<'a> {
    /// Empty for a problem of the whole table.
    pub named_queue: &'a str,
    pub alert: &'static str,
    pub level: &'static str,
    /// Empty if nobody is blamed.
    pub culprit: String,
}

impl<'a> ProblemInfo<'a> {
    /// `None` unless the problem is open.
    pub(super) fn of(problem: &'a Problem, sample: &Sample) -> Option<Self> {
        if !matches!(problem.stage, Stage::Open | Stage::Unchecked) {
            return None;
        }
        // A problem of the whole table, such as a lock, has taken these jobs over from a consequence.
        let waiting = problem.summary.waiting.as_ref().filter(|_| problem.finding.is_about_waiting_jobs());
        let named_queue = waiting.and_then(|jobs| jobs.named_queue.as_deref()).unwrap_or_default();
        let standing = waiting.filter(|jobs| jobs.does_queue_stand && !named_queue.is_empty());
        let culprit = name_culprit(&problem.summary.culprits, sample);
        Some(Self {
            named_queue,
            alert: problem.finding.name,
            level: problem.level().word(),
            culprit: culprit
                .or_else(|| standing.map(|_| format!("named queue {named_queue}")))
                .unwrap_or_default(),
        })
    }
}

fn name_culprit(culprits: &[Culprit], sample: &Sample) -> Option<String> {
    let mut sessions = Vec::new();
    for culprit in culprits {
        match culprit {
            Culprit::Session(pid) | Culprit::Suspect(pid) => sessions.push(name_session(*pid, sample)),
            _ if !sessions.is_empty() => {}
            Culprit::Type(name) | Culprit::Failures { job_type: Some(name), .. } if !name.is_empty() => {
                return Some(format!("type {name}"));
            }
            Culprit::Worker(name) if Holder::is_name(name) => return Some(format!("worker {name}")),
            Culprit::Blocker(VacuumBlockerKind::Prepared, name) => {
                return Some(locker_name(None, Some(name), ""));
            }
            Culprit::Blocker(_, name) => return Some(name.clone()),
            _ => {}
        }
    }
    sessions.truncate(MOST_SESSIONS);
    let are_suspects = culprits.iter().any(|culprit| matches!(culprit, Culprit::Suspect(_)));
    (!sessions.is_empty()).then(|| sessions.join(if are_suspects { " or " } else { ", " }))
}

/// A session whose lock is young may be in no list but that of its locks.
fn name_session(pid: i32, sample: &Sample) -> String {
    let listed = sample.sessions.value().into_iter().flatten().map(|it| (Some(it.pid), &it.application));
    let of_table =
        sample.evidence.table_locks.value().into_iter().flatten().map(|it| (it.pid, &it.application));
    let of_rows = sample.row_lockers().map(|it| (it.pid, &it.application));
    let found = listed.chain(of_table).chain(of_rows).find(|(other, _)| *other == Some(pid));
    locker_name(Some(pid), None, found.map_or("", |(_, application)| application))
}

//! The next step for jobs that wait. It follows their cause, so it stays while one finding takes over from another.

use super::grounds::Grounds;
use crate::diagnosis::cause::answer::{Blame, Cause};
use crate::diagnosis::rule::finding::Verdict;
use crate::diagnosis::rule::kind::Kind;
use crate::diagnosis::rule::summary::Summary;
use crate::diagnosis::state::workers::words::START_WORKERS;

/// Workers get jobs done if one has succeeded within this time.
const WORKS_WITHIN_S: f64 = 60.0;
/// Of the last minute's attempts, more failures than this aren't everyday ones.
const USUAL_FAILURES: f64 = 0.05;

/// `None` leaves the step to the row's finding.
pub(super) fn by_cause(grounds: Grounds<'_>, kind: Kind, row: &Summary) -> Option<String> {
    if !matches!(kind, Kind::Backlog | Kind::Standstill | Kind::UnservedType) {
        return None;
    }
    let waiting = row.waiting.as_ref()?;
    let causes = grounds.facts.causes();
    let cause = causes.iter().find(|cause| cause.served_as == waiting.named_queue)?;
    let step = match cause.blame {
        Blame::Workers { .. } => START_WORKERS,
        Blame::InSlots(_) | Blame::Slower(_) => "find out why that type is slow",
        Blame::Queue { .. } => "check that queue's workers",
        Blame::FailedFirst(_) => "check that error, then the workers",
        Blame::Flood { .. } => "find out what adds these jobs",
        Blame::Nobody if kind == Kind::Backlog && lacks_only_workers(grounds, cause) => {
            if cause.grows {
                "add workers"
            } else {
                "wait, or add workers"
            }
        }
        _ => return None,
    };
    Some(step.to_owned())
}

/// More workers would only fail more jobs, or wait for the same lock or limit.
fn lacks_only_workers(grounds: Grounds<'_>, cause: &Cause) -> bool {
    let sample = grounds.facts.sample;
    let has_other_problem = grounds
        .verdicts
        .all()
        .any(|(finding, judged)| judged.verdict == Verdict::Bad && finding.kind != Kind::Backlog);
    let do_jobs_fail = sample.activity.attempts.value().is_some_and(|attempts| {
        let minute = attempts.all.last_minute;
        minute.failed as f64 > minute.succeeded as f64 * USUAL_FAILURES
    });
    let is_limited = sample.counts.blocked.as_ref().is_some_and(|jobs| jobs.value() > Some(&0))
        || sample.activity.held_back.value().is_some_and(|held| !held.blocked.is_empty());
    let does_any_wait_for_lock =
        sample.sessions.value().is_some_and(|all| all.iter().any(|session| session.lock.is_some()));
    if has_other_problem || do_jobs_fail || is_limited || does_any_wait_for_lock {
        return false;
    }
    cause.record.has_seen_work() && cause.record.since_success_s() <= WORKS_WITHIN_S
}

//! Counts the jobs that are like those of a preview, and that one of its conditions leaves out.
//!
//! A person who sees "75 failed jobs" in a preview, and 136 in the list behind it, needs to know where the others are.

use std::collections::{BTreeSet, HashSet};

use super::examples::clock;
use super::one_job::Scene;
use crate::model::{JobAction, JobMatch, ShownJob};
use crate::postgres::Error;
use crate::text::counted;

const MOST_COUNTED: i64 = 10_000;

pub(super) struct NearMisses {
    /// Such as `61 older jobs left alone: failed before 06:41:07`.
    pub text: String,
    /// Those that a retry would take without its time.
    pub older_jobs: u64,
}

/// `taken` are the jobs that `only` has matched. `None` if there are no others, or they can't be counted.
pub(super) async fn count(
    scene: Scene<'_>,
    only: &JobMatch,
    taken: &[ShownJob],
) -> Result<Option<NearMisses>, Error> {
    let Scene { session, queue, action, now, .. } = scene;
    let (wider, noun, mut why) = match only.ended_since {
        Some(since) if action == JobAction::Retry => (
            JobMatch { ended_since: None, ended_before: Some(since), ..only.clone() },
            "older job",
            format!("failed before {}", clock(since.at(now), now)),
        ),
        _ if action != JobAction::GiveUp => return Ok(None),
        _ => {
            let Some(why) = why_others_stay(only) else { return Ok(None) };
            let cause = only.cause.clone().filter(|_| !only.has_failed);
            let wider =
                JobMatch { state: None, older_than_s: None, has_failed: false, cause, ..only.clone() };
            (wider, "other waiting job", why.to_owned())
        }
    };
    let found = match queue.matching_jobs(session, action, &wider, MOST_COUNTED).await {
        Ok(found) => found,
        Err(e) if e.is_session_lost() => return Err(e),
        Err(_) => return Ok(None),
    };
    let taken: HashSet<&String> = taken.iter().map(|job| &job.id).collect();
    let others = Vec::from_iter(found.jobs.iter().filter(|other| !taken.contains(&other.job.id)));
    let jobs = others.len() as u64;
    if jobs == 0 {
        return Ok(None);
    }
    let states = BTreeSet::from_iter(others.iter().filter_map(|other| Some(other.job.state?.word())));
    let is_by_state = action == JobAction::GiveUp && !only.has_failed && only.older_than_s.is_none();
    if is_by_state && !states.is_empty() {
        why = Vec::from_iter(states).join(" or ");
    }
    let at_least = if found.more { "≥" } else { "" };
    Ok(Some(NearMisses {
        text: format!("{at_least}{} left alone: {why}", counted(jobs, noun)),
        older_jobs: if action == JobAction::Retry { jobs } else { 0 },
    }))
}

/// The jobs that a retry leaves alone, because they wait for their next attempt. 0 if "run now" can't take them, or they can't be counted.
pub(super) async fn count_in_back_off(scene: Scene<'_>, only: &JobMatch) -> Result<Count, Error> {
    let Scene { session, queue, action, .. } = scene;
    if action != JobAction::Retry
        || only.state.is_some()
        || queue.action_refusal(JobAction::RunNow).is_some()
    {
        return Ok(Count::default());
    }
    match queue.matching_jobs(session, JobAction::RunNow, &only.in_back_off(), MOST_COUNTED).await {
        Ok(found) => Ok(Count { jobs: found.jobs.len() as u64, is_cut: found.more }),
        Err(e) if e.is_session_lost() => Err(e),
        Err(_) => Ok(Count::default()),
    }
}

#[derive(Default)]
pub(super) struct Count {
    pub jobs: u64,
    pub is_cut: bool,
}

fn why_others_stay(only: &JobMatch) -> Option<&'static str> {
    if only.has_failed {
        return Some(if only.cause.is_some() { "not failed with this error" } else { "not failed" });
    }
    match (only.state, only.older_than_s) {
        _ if only.is_unclaimable => None,
        (Some(_), Some(_)) => Some("not that late"),
        (Some(_), None) => Some("in another state"),
        (None, _) => None,
    }
}

//! A give-up of jobs that run: whether a worker hears it, and the way back.

use std::collections::HashSet;

use super::batches::Tally;
use super::command;
use super::ids::exact_ids;
use super::one_job::case_of;
use crate::model::{JobAction, JobState, NextStep, Preview, ShownJob};
use crate::postgres::Session;
use crate::queue::profile::ActionCase;
use crate::queue::{Fate, Queue};
use crate::text::counted;

fn is_running(job: &ShownJob) -> bool {
    job.state == Some(JobState::Running)
}

pub(super) fn warnings(queue: &Queue, preview: &Preview) -> Vec<String> {
    let mut warnings = Vec::new();
    if !preview.jobs.iter().any(is_running) {
        return warnings;
    }
    if !preview.unheard.is_empty() {
        let text = "No worker is known to hear the request. If none does, the job stays running until you release it.";
        warnings.push(text.to_owned());
    }
    // A library's profile says in the effect what becomes of that result.
    let profile = queue.profile();
    if !queue.is_watched_through_sql() && !profile.fencing().ignores_late_results() {
        warnings.push("A result that its worker records later may still count.".to_owned());
    }
    if !preview.jobs.iter().all(|job| queue.is_saved_for_undo(job)) {
        warnings.push("A running job gets no undo.".to_owned());
    }
    warnings
}

/// What a person may need after the give-up. `options` reach the queue.
pub(super) async fn next_steps(
    session: &Session,
    queue: &Queue,
    preview: &Preview,
    tally: &Tally,
    options: &str,
) -> Vec<NextStep> {
    let mut changed = Vec::new();
    for (job, id) in preview.jobs.iter().zip(exact_ids(preview)) {
        if is_running(job) && matches!(tally.fates.get(&job.version), Some(Fate::Changed { .. })) {
            changed.push(id);
        }
    }
    let mut steps = Vec::new();
    let unheard: HashSet<&String> = preview.unheard.iter().collect();
    let unheard = Vec::from_iter(changed.iter().filter(|id| unheard.contains(id)).cloned());
    if !unheard.is_empty() {
        steps.push(NextStep {
            purpose: "no worker is known to hear the request; if the worker is gone".to_owned(),
            command: command::with_ids(JobAction::Release, &unheard, &format!(" --live{options}")),
        });
    }
    let retried = find_retriable(session, queue, &changed).await;
    if !retried.is_empty() {
        let jobs = counted(retried.len() as u64, "running job");
        steps.push(NextStep {
            purpose: format!("a retry runs a job twice if it hasn't stopped; to bring back {jobs}"),
            command: command::with_ids(JobAction::Retry, &retried, options),
        });
    }
    steps
}

/// Those that a retry takes under the same id, now or once they have stopped. None if they can't be read.
async fn find_retriable(session: &Session, queue: &Queue, ids: &[String]) -> Vec<String> {
    let mut retriable = Vec::new();
    if ids.is_empty() || queue.has_no_key() {
        return retriable;
    }
    let Ok(named) = queue.named_jobs(session, ids).await else { return retriable };
    for (at, id) in ids.iter().enumerate() {
        let Some(job) = named.found.get(&at) else { continue };
        let case = match job.facts.row.state {
            Some(JobState::Running) => ActionCase::RetryCancelled,
            Some(JobState::Failed | JobState::Cancelled) => {
                case_of(queue, JobAction::Retry, &job.facts.row)
            }
            _ => continue,
        };
        if queue.case_refusal(case).is_none() {
            retriable.push(id.clone());
        }
    }
    retriable
}

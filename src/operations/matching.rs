//! Searches the jobs of an action that takes all that match a filter, and those that it leaves alone.

use chrono::{DateTime, Utc};

use super::matching_words::{LeftAlone, Matches, none_among_first};
use super::one_job::Scene;
use super::type_names::{ask_for_full_name, types_shortened_to};
use super::{careful_retry, caveats, examples, ids, near_misses, unknowns};
use crate::model::{JobAction, JobMatch, JobState, Preview, ShownJob};
use crate::postgres::{Error, Session};
use crate::queue::Queue;
use crate::search::TimeRange;
use crate::text::did_you_mean;

const MAX_JOBS: i64 = ids::MAX_JOBS as i64;

/// For a give-up or a postponement, returns when the last of the jobs was added.
pub(super) async fn preview(
    scene: Scene<'_>,
    preview: &mut Preview,
    only: &JobMatch,
) -> Result<Option<DateTime<Utc>>, Error> {
    let Scene { session, queue, action, now, .. } = scene;
    let found = unknowns::matching_jobs(scene, preview, only, MAX_JOBS).await?;
    examples::add_facts(preview, &found.jobs, only, now);
    let more = found.more;
    let mut last_added = None;
    if !action.puts_aside() {
        preview.burst = None;
    } else if found.jobs.iter().all(|job| job.added.is_some()) {
        last_added = found.jobs.iter().filter_map(|job| job.added).max();
    }
    let jobs: Vec<ShownJob> = found.jobs.into_iter().map(|matched| matched.job).collect();
    if jobs.is_empty() && more {
        return Err(Error::NotApplicable(none_among_first(action, only)));
    }
    let left_alone = Box::pin(find_left_alone(scene, preview, only, &jobs)).await?;
    if only.careful {
        preview.facts.push(careful_retry::fact());
    }
    let near = if jobs.is_empty() { nearest_type(session, queue, action, only).await } else { None };
    Matches { action, only, jobs, more, left_alone, nearest_type: near.unwrap_or_default() }
        .fill(preview, queue, now);
    Ok(last_added)
}

/// Also counts those for which the preview offers another action.
async fn find_left_alone(
    scene: Scene<'_>,
    preview: &mut Preview,
    only: &JobMatch,
    jobs: &[ShownJob],
) -> Result<Vec<LeftAlone>, Error> {
    let Scene { session, queue, action, now, .. } = scene;
    let mut all =
        Vec::from_iter(caveats::left_out(session, queue, action, only).await?.map(LeftAlone::Others));
    if TimeRange::both_of(only, now).iter().any(TimeRange::is_empty) {
        all.push(LeftAlone::EmptyRange);
    } else if let Some(near) = near_misses::count(scene, only, jobs).await? {
        preview.older_jobs = near.older_jobs;
        all.push(LeftAlone::Others(near.text));
    }
    if jobs.is_empty() || only.cause.is_some() || only.error.is_some() {
        let waiting = Box::pin(near_misses::count_in_back_off(scene, only)).await?;
        let at_limit = jobs.iter().filter(|job| job.state == Some(JobState::Scheduled)).count() as u64;
        preview.jobs_in_back_off = waiting.jobs.saturating_sub(at_limit);
        if preview.jobs_in_back_off > 0 {
            all.push(LeftAlone::InBackOff { jobs: preview.jobs_in_back_off, is_cut: waiting.is_cut });
        }
    }
    for text in Box::pin(queue.unrecorded(session, action, only)).await? {
        all.push(LeftAlone::Others(text));
    }
    Ok(all)
}

/// Suggests a similar type, if none of the jobs that the action is for has the chosen one.
async fn nearest_type(
    session: &Session,
    queue: &Queue,
    action: JobAction,
    only: &JobMatch,
) -> Option<String> {
    let wanted = only.job_type.as_ref().map(|_| &only.type_title)?;
    let found = queue.by_type(session, *action.states().first()?, MAX_JOBS).await.ok()?;
    let names = found.types.iter().map(|of_type| of_type.job_type.as_str());
    if names.clone().any(|name| name == wanted) {
        return None;
    }
    match types_shortened_to(session, std::slice::from_ref(queue), wanted).await.as_slice() {
        [] => Some(did_you_mean(wanted, names)),
        types => Some(format!("; {}", ask_for_full_name(types))),
    }
}

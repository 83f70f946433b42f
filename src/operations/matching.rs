//! The preview of an action on all jobs that match a filter.

use chrono::{DateTime, Utc};

use super::batches::NAMED;
use super::caveats::sentence;
use super::one_job::Scene;
use super::type_names::{ask_for_full_name, types_shortened_to};
use super::{careful_retry, caveats, examples, ids, near_misses, unknowns};
use crate::model::{JobAction, JobMatch, JobState, Preview, ShownJob};
use crate::postgres::{Error, Session};
use crate::queue::Queue;
use crate::queue::profile::ActionCase;
use crate::search::TimeRange;
use crate::text::{age, clean, count, counted, did_you_mean};

const MAX_JOBS: i64 = ids::MAX_JOBS as i64;

/// For a give-up, returns when the last of the jobs was added.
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
    if action != JobAction::GiveUp {
        preview.burst = None;
    } else if found.jobs.iter().all(|job| job.added.is_some()) {
        last_added = found.jobs.iter().filter_map(|job| job.added).max();
    }
    let jobs: Vec<ShownJob> = found.jobs.into_iter().map(|matched| matched.job).collect();
    let what = match action {
        JobAction::Release if only.live && only.ids.is_some() => "stuck job",
        JobAction::Release if only.live => "lease",
        JobAction::Release => "expired lease",
        JobAction::Retry if only.cancelled && !only.careful => "failed or cancelled job",
        JobAction::Retry => "failed job",
        JobAction::GiveUp if only.state == Some(JobState::Ready) => "ready job",
        JobAction::GiveUp if only.state == Some(JobState::Scheduled) => "scheduled job",
        JobAction::GiveUp => "waiting job",
        JobAction::RunNow if only.state == Some(JobState::Blocked) => "blocked job",
        JobAction::RunNow => "scheduled job",
    };
    if jobs.is_empty() && more {
        let searched = counted(MAX_JOBS.unsigned_abs(), what);
        return Err(Error::NotApplicable(format!(
            "none of the first {searched} matches, and the others weren't searched; choose a type or an age"
        )));
    }
    let at_least = if more { "≥" } else { "" };
    preview.target = format!("{at_least}{}{}", counted(jobs.len() as u64, what), describe_match(only, now));
    preview.effect = preview.effect.replacen("It ", "Each job ", 1);
    let is_cancelled = |job: &ShownJob| job.state == Some(JobState::Cancelled);
    let revival = queue.case(ActionCase::RetryCancelled).effect.as_ref();
    if let Some(effect) = revival.filter(|_| jobs.iter().any(is_cancelled)) {
        let cancelled =
            counted(jobs.iter().filter(|job| is_cancelled(job)).count() as u64, "cancelled job");
        let is_same = queue.case(ActionCase::Retry).effect.as_ref().is_none_or(|usual| usual == effect);
        let how = if is_same { String::new() } else { format!(" {effect}") };
        preview.warnings.push(format!("This includes {cancelled}.{how}"));
    }
    let at_limit =
        jobs.iter().filter(|job| ActionCase::of(action, job.state) == ActionCase::RetryAtLimit).count();
    if at_limit > 0 && queue.usual_case(action) != ActionCase::RetryAtLimit {
        let effect = queue.case(ActionCase::RetryAtLimit).effect.as_deref().unwrap_or_default();
        let effect = effect.replacen("It ", "Each ", 1);
        preview.warnings.push(format!(
            "This includes {} with no attempt left. {effect}",
            counted(at_limit as u64, "waiting job")
        ));
    }
    let mut reasons = Vec::from_iter(caveats::left_out(session, queue, action, only).await?);
    if TimeRange::both_of(only, now).iter().any(TimeRange::is_empty) {
        reasons.push("the range is empty, because it doesn't start before it ends".to_owned());
    } else if let Some(near) = near_misses::count(scene, only, &jobs).await? {
        preview.older_jobs = near.older_jobs;
        reasons.push(near.text);
    }
    if jobs.is_empty() || only.cause.is_some() || only.error.is_some() {
        let waiting = Box::pin(near_misses::count_in_back_off(scene, only)).await?;
        let at_limit = jobs.iter().filter(|job| job.state == Some(JobState::Scheduled)).count() as u64;
        preview.jobs_in_back_off = waiting.jobs.saturating_sub(at_limit);
        if preview.jobs_in_back_off > 0 {
            let at_least = if waiting.is_cut { "≥" } else { "" };
            let jobs = counted(preview.jobs_in_back_off, "job");
            reasons.push(format!("{at_least}{jobs} left alone: waiting for the next attempt, which pgwake job run-now brings forward"));
        }
    }
    reasons.extend(Box::pin(queue.unrecorded(session, action, only)).await?);
    let mut left_out = (!reasons.is_empty()).then(|| reasons.join("; "));
    if only.careful {
        preview.facts.push(careful_retry::fact());
    }
    if jobs.is_empty() {
        let others = left_out.as_ref().map_or_else(String::new, |others| format!("; {others}"));
        let near = nearest_type(session, queue, action, only).await.unwrap_or_default();
        preview.refusal = Some(format!("{}: nothing to {}{others}{near}", preview.target, action.word()));
    }
    preview.warnings.extend(reasons.iter().map(|others| sentence(others)));
    if more {
        // Jobs that don't match stay in front, so the same search would end at the same place.
        let goes_by_error = only.error.is_some() || only.cause.is_some();
        let advice = if goes_by_error { "choose a type or a time" } else { "repeat this" };
        let searched = counted(MAX_JOBS.unsigned_abs(), "job");
        let rest = format!(
            "more may be left, because only the first {searched} were searched; to reach the others, {advice}"
        );
        preview.warnings.push(sentence(&rest));
        left_out = Some(left_out.map_or_else(|| rest.clone(), |others| format!("{others}; {rest}")));
    }
    preview.left_out = left_out;
    preview.jobs = jobs;
    Ok(last_added)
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

fn describe_match(only: &JobMatch, now: DateTime<Utc>) -> String {
    let mut text = String::new();
    if only.job_type.is_some() {
        let title = if only.type_title.is_empty() { "(no type)" } else { &only.type_title };
        text += &format!(" of type {}", clean(title));
    }
    if let Some(name) = only.named_queue.as_ref().filter(|name| !name.is_empty()) {
        text += &format!(" in the queue {}", clean(name));
    }
    if let Some(workers) = &only.workers {
        let named: Vec<String> = workers.iter().take(NAMED).map(|w| clean(w)).collect();
        text += &format!(" of {}", named.join(", "));
        if workers.len() > NAMED {
            text += &format!(" and {} more workers", count((workers.len() - NAMED) as u64));
        }
    }
    if let Some(error) = &only.error {
        text += &format!(" with the error \"{}\"", clean(error));
    }
    if let Some(cause) = &only.cause {
        text += &format!(" because of \"{}\"", clean(cause));
    }
    if only.has_failed && only.cause.is_none() {
        text += " whose last attempt failed";
    }
    if only.is_unclaimable {
        text += " that no worker can claim";
    }
    if let Some(seconds) = only.older_than_s {
        text += &format!(" older than {}", age(seconds));
    }
    for column in &only.columns {
        text += &format!(" whose {} is {}", clean(&column.name), clean(&column.value));
    }
    if only.search.is_some() || only.find.is_some() {
        text += " found by the search";
    }
    for range in TimeRange::both_of(only, now).iter().filter_map(TimeRange::describe) {
        text += &format!(", {range}");
    }
    text
}

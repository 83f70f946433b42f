//! Words what the search for an action's jobs has found. It asks the server nothing.

use chrono::{DateTime, Utc};

use super::batches::NAMED;
use super::caveats::sentence;
use super::ids::MAX_JOBS;
use crate::model::{JobAction, JobMatch, JobState, Preview, ShownJob};
use crate::queue::Queue;
use crate::queue::profile::ActionCase;
use crate::search::TimeRange;
use crate::text::{age, clean, count, counted};

/// The jobs of an action, and those that it leaves alone.
pub(super) struct Matches<'a> {
    pub action: JobAction,
    pub only: &'a JobMatch,
    pub jobs: Vec<ShownJob>,
    /// Whether the search has stopped at its limit.
    pub more: bool,
    pub left_alone: Vec<LeftAlone>,
    /// Ends the refusal, if no job matches.
    pub nearest_type: String,
}

pub(super) enum LeftAlone {
    EmptyRange,
    InBackOff {
        jobs: u64,
        is_cut: bool,
    },
    /// The search for these has its own words.
    Others(String),
}

impl LeftAlone {
    fn describe(&self) -> String {
        match self {
            Self::EmptyRange => "the range is empty, because it doesn't start before it ends".to_owned(),
            Self::InBackOff { jobs, is_cut } => format!(
                "{}{} left alone: waiting for the next attempt, which pgwake job run-now brings forward",
                if *is_cut { "≥" } else { "" },
                counted(*jobs, "job")
            ),
            Self::Others(text) => text.clone(),
        }
    }
}

pub(super) fn none_among_first(action: JobAction, only: &JobMatch) -> String {
    let searched = counted(MAX_JOBS as u64, noun(action, only));
    format!(
        "none of the first {searched} matches, and the others weren't searched; choose a type or an age"
    )
}

impl Matches<'_> {
    pub(super) fn fill(self, preview: &mut Preview, queue: &Queue, now: DateTime<Utc>) {
        let Self { action, only, .. } = self;
        let at_least = if self.more { "≥" } else { "" };
        let jobs = counted(self.jobs.len() as u64, noun(action, only));
        preview.target = format!("{at_least}{jobs}{}", describe_match(only, now));
        preview.effect = with_subject("Each job", &preview.effect);
        preview.warnings.extend(self.cancelled_jobs(queue));
        preview.warnings.extend(self.jobs_at_limit(queue));
        let mut reasons = Vec::from_iter(self.left_alone.iter().map(LeftAlone::describe));
        if self.jobs.is_empty() {
            let others = String::from_iter(reasons.iter().map(|reason| format!("; {reason}")));
            preview.refusal = Some(format!(
                "{}: nothing to {}{others}{}",
                preview.target,
                action.word(),
                self.nearest_type
            ));
        }
        if self.more {
            reasons.push(unsearched_rest(only));
        }
        preview.warnings.extend(reasons.iter().map(|reason| sentence(reason)));
        preview.left_out = (!reasons.is_empty()).then(|| reasons.join("; "));
        preview.jobs = self.jobs;
    }

    fn cancelled_jobs(&self, queue: &Queue) -> Option<String> {
        let effect = queue.case(ActionCase::RetryCancelled).effect.as_ref()?;
        let jobs = self.jobs.iter().filter(|job| job.state == Some(JobState::Cancelled)).count() as u64;
        let is_same = queue.case(ActionCase::Retry).effect.as_ref().is_none_or(|usual| usual == effect);
        let how = if is_same { String::new() } else { format!(" {effect}") };
        (jobs > 0).then(|| format!("This includes {}.{how}", counted(jobs, "cancelled job")))
    }

    fn jobs_at_limit(&self, queue: &Queue) -> Option<String> {
        let is_at_limit =
            |job: &&ShownJob| ActionCase::of(self.action, job.state) == ActionCase::RetryAtLimit;
        let jobs = self.jobs.iter().filter(is_at_limit).count() as u64;
        if jobs == 0 || queue.usual_case(self.action) == ActionCase::RetryAtLimit {
            return None;
        }
        let effect = with_subject(
            "Each",
            queue.case(ActionCase::RetryAtLimit).effect.as_deref().unwrap_or_default(),
        );
        Some(format!("This includes {} with no attempt left. {effect}", counted(jobs, "waiting job")))
    }
}

/// A profile's `effect` is about one job, and usually begins with "It".
pub(super) fn with_subject(subject: &str, effect: &str) -> String {
    match effect.strip_prefix("It ") {
        Some(predicate) => format!("{subject} {predicate}"),
        None => effect.to_owned(),
    }
}

fn unsearched_rest(only: &JobMatch) -> String {
    // Jobs that don't match stay in front, so the same search would end at the same place.
    let goes_by_error = only.error.is_some() || only.cause.is_some();
    let advice = if goes_by_error { "choose a type or a time" } else { "repeat this" };
    let searched = counted(MAX_JOBS as u64, "job");
    format!(
        "more may be left, because only the first {searched} were searched; to reach the others, {advice}"
    )
}

fn noun(action: JobAction, only: &JobMatch) -> &'static str {
    match action {
        JobAction::Release if only.live && only.ids.is_some() => "stuck job",
        JobAction::Release if only.live => "lease",
        JobAction::Release => "expired lease",
        JobAction::Retry if only.cancelled && !only.careful => "failed or cancelled job",
        JobAction::Retry => "failed job",
        JobAction::GiveUp | JobAction::Postpone if only.state == Some(JobState::Ready) => "ready job",
        JobAction::GiveUp | JobAction::Postpone if only.state == Some(JobState::Scheduled) => {
            "scheduled job"
        }
        JobAction::GiveUp | JobAction::Postpone => "waiting job",
        JobAction::RunNow if only.state == Some(JobState::Blocked) => "blocked job",
        JobAction::RunNow => "scheduled job",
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

//! An action on a job that a person names: whether it applies, and how it ended.

use chrono::{DateTime, Utc};

use super::batches::Tally;
use super::hidden_jobs::OR_HIDDEN;
use crate::model::{Hindrance, Holder, JobAction, JobFacts, JobRow, JobState, Preview};
use crate::postgres::{Error, Session};
use crate::queue::ById;
use crate::queue::profile::{ActionCase, Stop};
use crate::queue::{Fate, LeaseDoubt, Queue, UnknownColumn};
use crate::text::{age, ago, clean, job_name};

pub(super) const DECLINED: &str = "its library doesn't allow it yet";

const ONCE_IT_WAITS: &str = "repeat this when its attempt has ended, or stop its worker first";
/// What to do about the jobs that a give-up of several has missed.
pub(super) const REPEAT_GIVE_UP: &str = "a job that runs isn't given up, so repeat this if it waits again";

/// What the preview of an action on jobs goes by.
#[derive(Clone, Copy)]
pub(super) struct Scene<'a> {
    pub session: &'a Session,
    pub queue: &'a Queue,
    pub action: JobAction,
    pub doubt: &'a LeaseDoubt,
    /// The server's time.
    pub now: DateTime<Utc>,
    /// Whether row security may hide some from this role.
    pub may_hide_jobs: bool,
    pub unknown_columns: &'a [UnknownColumn],
    pub allows_unknown: bool,
}

impl Scene<'_> {
    fn since(self, at: DateTime<Utc>) -> f64 {
        (self.now - at).as_seconds_f64()
    }

    /// Why no job was found.
    pub(super) fn why_absent<T>(self, named: &ById<T>, at: usize) -> String {
        let name = self.queue.name();
        if named.shared.contains(&at) {
            format!("several jobs of queue {name} have this id; choose them by type or with --column")
        } else if named.malformed.contains(&at) {
            format!("queue {name} has no ids of this form")
        } else {
            format!("not in queue {name}{}", if self.may_hide_jobs { OR_HIDDEN } else { "" })
        }
    }

    /// Why the action isn't for a job in this state.
    pub(super) fn state_refusal(self, job: &JobRow) -> Option<String> {
        let state = job.state;
        if self.action == JobAction::Retry && self.queue.is_at_limit(job) {
            return None;
        }
        if self.action.unblocks(state) && self.queue.case(ActionCase::RunNowBlocked).is_offered() {
            return None;
        }
        self.action.refusal(state)
    }

    /// Adds the job that a waiting job is behind to a refusal. The refusal stands if that can't be read.
    pub(super) async fn with_job_in_the_way(self, refusal: String, id: &str, facts: &JobFacts) -> String {
        if self.action != JobAction::GiveUp
            && matches!(facts.row.state, Some(JobState::Ready | JobState::Blocked))
            && let Ok(Some(Hindrance::Blocked(by))) = Box::pin(self.queue.hindrance(self.session, id)).await
            && let Some(job) = by.job
        {
            return format!("{refusal}; it's behind job {job} for {}", by.what);
        }
        refusal
    }

    /// The holder of a running job, and when its lease ends.
    pub(super) fn worker(self, facts: &JobFacts) -> Option<String> {
        if facts.row.state != Some(JobState::Running) {
            return None;
        }
        let expiry = match facts.expires.map(|at| self.since(at)) {
            None => "its lease has no known end".to_owned(),
            Some(over) if over >= 0.0 => format!("lease expired {}", ago(over)),
            Some(left) => format!("lease expires in {}", age(-left)),
        };
        Some(format!("{}, {expiry}", facts.row.holder.as_deref().unwrap_or("unnamed")))
    }

    /// Whether the job is only asked to stop, and no heartbeat shows a worker that would hear that.
    pub(super) fn is_unheard(self, job: &JobFacts) -> bool {
        let has_heartbeat =
            self.queue.ways().leases_follow_heartbeats() && job.expires.is_some_and(|at| at > self.now);
        self.queue.stop_of(self.action, job.row.state) == Some(Stop::Asks) && !has_heartbeat
    }

    /// A warning if the action takes the job from a worker that may be alive.
    pub(super) fn live_warning(self, facts: &JobFacts) -> Option<String> {
        let worker =
            facts.row.holder.as_deref().filter(|name| Holder::is_name(name)).unwrap_or("its worker");
        if self.action == JobAction::GiveUp && facts.row.state == Some(JobState::Running) {
            if self.queue.stop_of(self.action, facts.row.state).is_some() {
                return Some(format!(
                    "This asks {worker} to stop the job, which may leave its work half done."
                ));
            }
            return Some(format!(
                "This doesn't stop the job: {worker} may run it to its end. It only keeps the job from starting again."
            ));
        }
        self.doubt.live_warning(facts, self.now).filter(|_| self.action == JobAction::Release)
    }
}

/// The case that says whether the table allows this action on this job.
pub(super) fn case_of(queue: &Queue, action: JobAction, job: &JobRow) -> ActionCase {
    match ActionCase::of(action, job.state) {
        ActionCase::RetryAtLimit if !queue.is_at_limit(job) => queue.usual_case(action),
        case => case,
    }
}

/// How to insist on an action that has a [`Scene::live_warning`].
pub(crate) fn add_live(action: JobAction) -> &'static str {
    if action == JobAction::GiveUp {
        "Add --live to give it up anyway"
    } else {
        "Add --live to release it anyway"
    }
}

pub(super) async fn preview(scene: Scene<'_>, preview: &mut Preview, id: &str) -> Result<(), Error> {
    let mut named = scene.queue.named_jobs(scene.session, &[id.to_owned()]).await?;
    let Some(job) = named.found.remove(&0) else {
        preview.target = format!("job {}", clean(id));
        preview.refusal = Some(scene.why_absent(&named, 0));
        return Ok(());
    };
    let facts = job.facts;
    preview.jobs.push(job.shown);
    preview.target = describe(&facts);
    if scene.is_unheard(&facts) {
        preview.unheard.push(id.to_owned());
    }
    let since = |at: DateTime<Utc>| scene.since(at);
    let mut add = |name: &str, value: String| preview.facts.push((name.to_owned(), value));
    if let Some(worker) = scene.worker(&facts) {
        add("worker", worker);
    }
    match (facts.row.state, facts.run_at.map(since), facts.finished.map(since)) {
        (_, _, Some(ended)) => add("ended", ago(ended)),
        (Some(JobState::Scheduled), Some(due), _) => add("due", format!("in {}", age(-due))),
        (Some(JobState::Ready), Some(due), _) => add("due", ago(due)),
        _ => {}
    }
    if let Some(waits_for) = facts.waits_for.clone() {
        add("waits for", waits_for);
    }
    if let Some(error) = facts.row.error.clone() {
        add("error", error);
    }
    if let Some(why) = scene.state_refusal(&facts.row) {
        preview.refusal = Some(scene.with_job_in_the_way(why, id, &facts).await);
    }
    if scene.action == JobAction::GiveUp
        && let Some(warning) = scene.live_warning(&facts)
    {
        preview.warnings.push(warning);
        preview.takes_live_jobs = true;
        preview.ask_to_type();
    }
    Ok(())
}

/// A description such as `job 7 of type mail, failed, attempts 5 of 5`.
pub(super) fn describe(facts: &JobFacts) -> String {
    let row = &facts.row;
    let state = row.state.map_or(facts.status.as_str(), |state| state.word());
    let counted = row.attempts.map(|_| row.runs_text());
    let attempts = counted.map_or_else(String::new, |counted| format!(", attempts {counted}"));
    format!("{}, {state}{attempts}", job_name(&row.id, &row.job_type))
}

/// Such as `job 7 released`.
pub(super) fn changed_text(done: &str, id: &str, outcome: Option<&String>) -> String {
    let outcome = outcome.map_or_else(String::new, |says| format!(": {says}"));
    format!("job {} {done}{outcome}", clean(id))
}

pub(super) async fn result(
    session: &Session,
    queue: &Queue,
    action: JobAction,
    id: &str,
    preview: &Preview,
    tally: &Tally,
) -> String {
    let done = queue.done_word(action, preview.jobs.first().and_then(|job| job.state));
    let why = match (tally.fates.values().next(), tally.failed.first()) {
        (Some(Fate::Changed { outcome }), _) => return changed_text(done, id, outcome.as_ref()),
        (Some(Fate::Skipped(skip)), _) => skip.text.clone(),
        (None, Some((_, why))) => why.clone(),
        (Some(Fate::Declined), _) => DECLINED.to_owned(),
        (None, None) => why_unchanged(session, queue, action, id, preview)
            .await
            .unwrap_or_else(|e| e.details().to_string()),
    };
    format!("nothing was changed: {why}")
}

/// Explains why the action didn't find the previewed job.
async fn why_unchanged(
    session: &Session,
    queue: &Queue,
    action: JobAction,
    id: &str,
    preview: &Preview,
) -> Result<String, Error> {
    let was_waiting = preview.jobs.iter().all(|job| job.state != Some(JobState::Running));
    let advice = |text: &str| {
        if action == JobAction::GiveUp && was_waiting { format!("; {text}") } else { String::new() }
    };
    let Some(job) = queue.named_jobs(session, &[id.to_owned()]).await?.found.remove(&0) else {
        if queue.has_no_key() || queue.ways().retry_adds_row {
            let other_id = advice(
                "if it has run again, it has another id now, so look it up, or give it up by its type",
            );
            return Ok(format!("the job is no longer in the table{other_id}"));
        }
        return Ok("the job is no longer in the table".to_owned());
    };
    if preview.jobs.iter().any(|shown| shown.version == job.shown.version) {
        return Ok(format!("another session has locked the job{}", advice(ONCE_IT_WAITS)));
    }
    let worker = job.facts.row.holder.as_ref().map_or_else(String::new, |w| format!(", held by {w}"));
    let next = match job.facts.row.state {
        Some(JobState::Running) => ONCE_IT_WAITS,
        Some(state) if state.is_finished() => "it has ended, so there's nothing to give up",
        _ => "look at it, and repeat this if you still want to give it up",
    };
    Ok(format!("it has changed meanwhile: {}{worker}{}", describe(&job.facts), advice(next)))
}

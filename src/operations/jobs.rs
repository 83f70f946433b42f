//! Release, retry, give up and run now: on one job, or on all that match.

use super::batches::{NAMED, Tally, change_all};
use super::{Operator, careful_retry, caveats, operator_name};
use crate::model::{JobAction, JobFacts, JobMatch, JobState, Operation, Preview, ShownJob, Which};
use crate::postgres::{Error, Session, Used};
use crate::queue::profile::ActionCase;
use crate::queue::{self, Audit, Change, LeaseDoubt, Queue, QueueError};
use crate::text::{age, ago, clean, clean_block, count, counted, did_you_mean, job_name};

const MAX_JOBS: i64 = 100_000;

impl Operator {
    pub(super) async fn preview_jobs(
        &mut self,
        name: &str,
        action: JobAction,
        which: &Which,
    ) -> Result<Preview, QueueError> {
        let (session, queue) = self.open_queue(name).await?;
        let case = find_case(session, queue, action, which).await?;
        if let Some(why) = queue.case_refusal(case) {
            return Err(Error::NotApplicable(format!("can't do that here: {why}")).into());
        }
        let operation = Operation::Jobs { queue: name.to_owned(), action, which: which.clone() };
        let mut preview = Preview::new(operation, "", queue.case(case).effect.clone().unwrap_or_default());
        let relation = queue.profile().relation();
        preview.facts.push(("queue".to_owned(), format!("{name}  {}", clean(&relation))));
        for owner in session.untrusted_owners(Used::Written(&relation)).await? {
            let owner = clean(&owner);
            preview
                .warnings
                .push(format!("Triggers or other code owned by {owner} may run with your rights."));
        }
        preview.sql = clean_block(queue.case_sql(case));
        preview.warnings.extend(caveats::late_result(queue, action));
        let doubt = match which {
            Which::All(only) if only.live => LeaseDoubt::default(),
            _ if action == JobAction::Release => queue.lease_doubt(session).await?,
            _ => LeaseDoubt::default(),
        };
        match which {
            Which::Job(id) => preview_job(session, queue, &mut preview, action, id, &doubt).await?,
            Which::All(only) => {
                let only = surely_expired(only, &doubt)?;
                preview_matching(session, queue, &mut preview, action, &only).await?;
            }
        }
        if let Some(why) = &doubt.why {
            match &mut preview.refusal {
                Some(refusal) => *refusal += &format!("; {why}"),
                None => preview.warnings.push(format!("Leases may end later than they seem to: {why}.")),
            }
        }
        if preview.refusal.is_none() {
            caveats::add_exceptions(session, queue, &mut preview, action, which).await?;
            match queue.review_action(session, action).await? {
                Some(review) => {
                    preview.differences.clone_from(&review.warnings);
                    preview.warnings.extend(review.warnings.into_iter().chain(review.unchecked));
                }
                None => preview.warnings.extend(caveats::comparison(queue, action, &preview.jobs)),
            }
            if let Some(assumption) = caveats::lease_assumption(queue, action, &preview) {
                preview
                    .warnings
                    .insert(0, format!("The worker may still be running, because {assumption}."));
            }
        }
        Ok(preview)
    }

    pub(super) async fn run_jobs(
        &mut self,
        preview: &Preview,
        name: &str,
        action: JobAction,
        which: &Which,
    ) -> Result<(bool, String), QueueError> {
        self.stopper.reset();
        let audit = Audit { operator: operator_name(), reason: self.reason.clone() };
        let (stopper, sink) = (self.stopper(), self.sink.clone());
        let (session, queue) = self.open_queue(name).await?;
        let many = matches!(which, Which::All(_));
        let change =
            Change { action, many, live: preview.typed_confirmation.is_some(), wake: true, audit: &audit };
        if matches!(which, Which::All(only) if only.careful) {
            return Ok(careful_retry::retry(session, queue, change, &preview.jobs, &stopper, &*sink).await);
        }
        let tally = change_all(session, queue, change, &preview.jobs, &stopper, &*sink).await;
        let nothing = |why: &str| format!("nothing was changed: {why}");
        let mut text = match (which, &tally) {
            (_, Tally { done: 0, trouble: Some(e), .. }) => {
                format!("{}: {}", e.outcome("changed"), e.details())
            }
            (Which::Job(id), Tally { done: 0, failed, refused, .. }) => {
                match failed.first().map(|(_, why)| why).or(tally.exceptions.skipped.keys().next()) {
                    Some(why) => nothing(why),
                    None => match why_unchanged(session, queue, id, preview, *refused > 0).await {
                        Ok(why) => nothing(&why),
                        Err(e) => nothing(&e.details().to_string()),
                    },
                }
            }
            (Which::Job(id), _) => {
                let outcome: String =
                    tally.exceptions.outcomes.keys().map(|says| format!(": {says}")).collect();
                format!("job {} {}{outcome}", clean(id), action.done())
            }
            (Which::All(_), tally) => tally.text(action, preview.jobs.len() as u64),
        };
        match tally.woke {
            Some(true) => text += "; a wake-up was sent",
            Some(false) => {
                text += "; no wake-up was sent, because the notification queue is full: a fallback scan finds them";
            }
            None => {}
        }
        if let Some(left_out) = &preview.left_out {
            text += &format!("; {left_out}");
        }
        if tally.done > 0
            && let Some(assumption) = caveats::lease_assumption(queue, action, preview)
        {
            text += &format!("; {assumption}");
        }
        Ok((tally.done == preview.jobs.len() as u64, text))
    }
}

/// Leaves out the leases that are live in another time zone that may apply.
fn surely_expired(only: &JobMatch, doubt: &LeaseDoubt) -> Result<JobMatch, Error> {
    let mut only = only.clone();
    if doubt.seconds.is_infinite()
        && let Some(why) = &doubt.why
    {
        return Err(Error::NotApplicable(format!("can't tell which leases have expired: {why}")));
    }
    if doubt.seconds > 0.0 {
        only.older_than_s = Some(only.older_than_s.unwrap_or(0.0).max(doubt.seconds));
    }
    Ok(only)
}

/// The case whose statement and effect the preview shows.
async fn find_case(
    session: &Session,
    queue: &Queue,
    action: JobAction,
    which: &Which,
) -> Result<ActionCase, Error> {
    let state = match which {
        Which::Job(id)
            if [JobState::Cancelled, JobState::Blocked].into_iter().any(|s| queue.has_state(s)) =>
        {
            queue.job(session, id, false).await?.and_then(|job| job.row.state)
        }
        // A library may revive cancelled jobs even though it can't retry failed ones.
        Which::All(only) if only.cancelled && queue.action_refusal(action).is_some() => {
            Some(JobState::Cancelled)
        }
        _ => None,
    };
    Ok(ActionCase::of(action, state))
}

async fn preview_job(
    session: &Session,
    queue: &Queue,
    preview: &mut Preview,
    action: JobAction,
    id: &str,
    doubt: &LeaseDoubt,
) -> Result<(), Error> {
    // Read the row version first. If the job changes before its details are read, the action won't apply.
    match queue.find_to_change(session, id).await {
        Err(e) if e.is_about_a_row() => {
            preview.target = format!("job {}", clean(id));
            preview.refusal = Some(format!("queue {} has no ids of this form", queue.name()));
            return Ok(());
        }
        found => preview.jobs.extend(found?),
    }
    let facts = queue.job(session, id, false).await?;
    let now = queue::server_now(session).await?;
    preview.target = format!("job {}", clean(id));
    let Some(facts) = facts.filter(|_| !preview.jobs.is_empty()) else {
        preview.refusal = Some(format!("not in queue {}", queue.name()));
        return Ok(());
    };
    preview.target = describe(&facts);
    let since = |at: chrono::DateTime<chrono::Utc>| (now - at).as_seconds_f64();
    let mut add = |name: &str, value: String| preview.facts.push((name.to_owned(), value));
    if facts.row.state == Some(JobState::Running) {
        let expiry = match facts.expires.map(since) {
            None => "its lease has no known end".to_owned(),
            Some(over) if over >= 0.0 => format!("lease expired {}", ago(over)),
            Some(left) => format!("lease expires in {}", age(-left)),
        };
        add("worker", format!("{}, {expiry}", facts.row.holder.as_deref().unwrap_or("unnamed")));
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
    preview.refusal = action.refusal(facts.row.state);
    if action == JobAction::Release && facts.expires.is_none_or(|at| since(at) < doubt.seconds) {
        let worker = facts.row.holder.as_deref().unwrap_or("a worker");
        let lease = match facts.expires {
            Some(at) if at > now => "hasn't expired",
            Some(_) => "may not have expired",
            None => "has no known end",
        };
        preview.warnings.push(format!(
            "This lease {lease}: {worker} may be running the job right now, and then it runs twice."
        ));
        preview.typed_confirmation = Some(("the job id".to_owned(), id.to_owned()));
    }
    Ok(())
}

/// A description such as `job 7 of type mail, failed, attempts 5 of 5`.
fn describe(facts: &JobFacts) -> String {
    let row = &facts.row;
    let state = row.state.map_or(facts.status.as_str(), |state| state.word());
    let counted = row.attempts.map(|_| row.runs_text());
    let attempts = counted.map_or_else(String::new, |counted| format!(", attempts {counted}"));
    format!("{}, {state}{attempts}", job_name(&row.id, &row.job_type))
}

async fn preview_matching(
    session: &Session,
    queue: &Queue,
    preview: &mut Preview,
    action: JobAction,
    only: &JobMatch,
) -> Result<(), Error> {
    let (jobs, more) = queue.matching(session, action, only, MAX_JOBS).await?;
    let what = match action {
        JobAction::Release if only.ids.is_some() => "stuck job",
        JobAction::Release if only.live => "lease",
        JobAction::Release => "expired lease",
        JobAction::Retry if only.cancelled && !only.careful => "failed or cancelled job",
        JobAction::Retry => "failed job",
        JobAction::GiveUp => "waiting job",
        JobAction::RunNow => "scheduled job",
    };
    if jobs.is_empty() && more {
        let searched = counted(MAX_JOBS.unsigned_abs(), what);
        return Err(Error::NotApplicable(format!(
            "none of the first {searched} matches, and the others weren't searched; choose a type or an age"
        )));
    }
    let at_least = if more { "≥" } else { "" };
    preview.target = format!("{at_least}{}{}", counted(jobs.len() as u64, what), describe_match(only));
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
    let left_out = caveats::left_out(session, queue, action, only).await?;
    if only.careful {
        preview.effect += &careful_retry::effect();
    }
    if jobs.is_empty() {
        let others = left_out.as_ref().map_or_else(String::new, |others| format!("; {others}"));
        let near = nearest_type(session, queue, action, only).await.unwrap_or_default();
        preview.refusal = Some(format!("{}: nothing to {}{others}{near}", preview.target, action.word()));
    } else if more {
        preview.warnings.push(format!(
            "Only the first {} were searched. To reach the others, repeat this or choose a type.",
            counted(MAX_JOBS.unsigned_abs(), "job")
        ));
    }
    if only.live && action == JobAction::Release && only.ids.is_some() && only.workers.is_none() {
        preview.warnings.push("If a worker still runs one of these jobs, that job runs twice.".to_owned());
        preview.typed_confirmation = Some(("the number of jobs".to_owned(), jobs.len().to_string()));
    } else if only.live && action == JobAction::Release {
        let names = only.workers.as_deref().unwrap_or_default().join(", ");
        preview.warnings.push(format!(
            "This includes leases that haven't expired. If {names} is still alive, its jobs run twice."
        ));
        preview.typed_confirmation = Some(("the worker's name".to_owned(), names));
    }
    preview.warnings.extend(left_out.iter().map(|others| format!("{others}.")));
    preview.left_out = left_out;
    preview.jobs = jobs;
    Ok(())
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
    names.clone().all(|name| name != wanted).then(|| did_you_mean(wanted, names))
}

fn describe_match(only: &JobMatch) -> String {
    let mut text = String::new();
    if only.job_type.is_some() {
        let title = if only.type_title.is_empty() { "(no type)" } else { &only.type_title };
        text += &format!(" of type {}", clean(title));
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
    if let Some(seconds) = only.older_than_s {
        text += &format!(" older than {}", age(seconds));
    }
    text
}

/// Explains why the action didn't change the previewed job.
async fn why_unchanged(
    session: &Session,
    queue: &Queue,
    id: &str,
    preview: &Preview,
    refused: bool,
) -> Result<String, Error> {
    if refused {
        return Ok("its library doesn't allow it yet".to_owned());
    }
    let (now, facts) = (queue.find_to_change(session, id).await?, queue.job(session, id, false).await?);
    Ok(match (now, facts) {
        (Some(now), Some(_)) if preview.jobs.contains(&now) => {
            "another session has locked the job".to_owned()
        }
        (_, Some(facts)) => {
            let worker = facts.row.holder.as_ref().map_or_else(String::new, |w| format!(", held by {w}"));
            format!("it has changed meanwhile: {}{worker}", describe(&facts))
        }
        (_, None) => "the job is no longer in the table".to_owned(),
    })
}

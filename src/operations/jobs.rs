//! Release, retry, give up, postpone and run now: the steps that every set of jobs goes through.

use std::collections::BTreeSet;

use chrono::{DateTime, Utc};
use tokio::join;

use super::batches::{Batches, JobsChanged, NAMED, Tally, Writer};
use super::{
    Operator, careful_retry, caveats, command, hidden_jobs, idle_queue, listed, matching, one_job,
    operator_name, postponement, release, running_jobs, undo, unknowns,
};
use crate::model::{
    Consent, Delay, Ended, JobAction, JobMatch, JobState, Operation, Preview, ShownJob, Which,
};
use crate::postgres::{Error, Session};
use crate::queue::profile::ActionCase;
use crate::queue::{self, Audit, Change, LeaseDoubt, Queue, QueueError, WriteReview};
use crate::text::{clean, clean_block};

impl Operator {
    pub(super) async fn preview_jobs(
        &mut self,
        name: &str,
        action: JobAction,
        asked: &Which,
        consent: &Consent,
        delay: Delay,
    ) -> Result<Preview, QueueError> {
        let (options, audit) = ((self.options)(name), self.audit.clone());
        let (session, queue) = match action {
            JobAction::Release => Box::pin(self.open_known_queue(name)).await?,
            _ => self.open_queue(name).await?,
        };
        // Behind a lock, each statement of the preview would wait for its own time limit.
        if session.lock_timeouts() > 0 {
            queue.ensure_unlocked(session).await?;
        }
        let case = find_case(session, queue, action, asked).await?;
        if let Some(mut why) = queue.case_refusal(case) {
            if action == JobAction::GiveUp
                && let Some(sql) = queue.removal(&named_ids(asked))
            {
                why += &format!("; this removes a job for good: {sql}");
            }
            return Err(Error::NotApplicable(format!("can't do that here: {why}")).into());
        }
        let operation = Operation::Jobs {
            queue: name.to_owned(),
            action,
            which: asked.clone(),
            consent: consent.clone(),
            delay,
        };
        let (effect, details) = split_effect(queue.case(case).effect.as_deref().unwrap_or_default());
        let mut preview = Preview::new(operation, "", effect);
        details.clone_into(&mut preview.details);
        preview.facts.push(("queue".to_owned(), format!("{name}  {}", clean(&queue.profile().relation()))));
        preview.sql = clean_block(queue.case_sql(case));
        let is_release = action == JobAction::Release;
        let doubt =
            async { if is_release { queue.lease_doubt(session).await } else { Ok(LeaseDoubt::default()) } };
        let own_columns = unknowns::answered_columns(queue, audit.as_deref(), consent, &mut preview);
        let lookups = async {
            if is_release {
                queue.prepare_named_jobs(session).await;
            }
        };
        let (untrusted, doubt, now, may_hide_jobs, unknown_columns, ()) = join!(
            caveats::untrusted_code(session, queue),
            doubt,
            queue::server_now(session),
            Box::pin(queue.may_hide_rows(session)),
            Box::pin(queue.unknown_columns(session, &own_columns)),
            Box::pin(lookups)
        );
        preview.warnings.splice(..0, untrusted?);
        let (doubt, now, may_hide_jobs, unknown_columns) = (doubt?, now?, may_hide_jobs?, unknown_columns?);
        let which = with_fixed_times(queue, asked, now)?;
        let scene = one_job::Scene {
            session,
            queue,
            action,
            doubt: &doubt,
            now,
            may_hide_jobs,
            unknown_columns: &unknown_columns,
            allows_unknown: consent.allows_unknown,
        };
        let activity = async { if is_release { idle_queue::plan(session, queue).await } else { None } };
        let (activity, last_added) =
            join!(biased; Box::pin(activity), Box::pin(list_jobs(scene, &mut preview, &which)));
        let last_added = last_added?;
        Box::pin(unknowns::complete(scene, &mut preview, &which)).await?;
        if let Some(why) = &doubt.why {
            match &mut preview.refusal {
                Some(refusal) => *refusal += &format!("; {why}"),
                None => preview.warnings.push(format!("Leases may end later than they seem to: {why}.")),
            }
        }
        if may_hide_jobs {
            hidden_jobs::add_to(&mut preview, &which);
        }
        if action == JobAction::Postpone && preview.refusal.is_none() {
            Box::pin(postponement::plan(scene, &mut preview, delay)).await?;
        }
        if preview.refusal.is_some() {
            return Ok(preview);
        }
        if is_release {
            release::add_warnings(scene, &mut preview, &which, activity.as_ref()).await?;
        }
        if preview.is_careful() && queue.has_no_key() {
            let why = "can't retry carefully: in a table without a key, pgwake can't see how a retried job ends; \
                       retry a few jobs by their ids, and then the rest by their type";
            return Err(Error::NotApplicable(why.to_owned()).into());
        }
        if action == JobAction::Retry && !matches!(which, Which::All(_)) {
            let warning = caveats::revived(session, queue, &preview).await?;
            preview.warnings.extend(warning);
        }
        add_effects(queue, action, case, &mut preview);
        caveats::add_exceptions(session, queue, &mut preview, action, &which).await?;
        match queue.review_action(session, action).await? {
            Some(WriteReview { refusal: Some(why), .. }) => {
                return Err(Error::NotApplicable(format!("can't {} yet: {why}", action.word())).into());
            }
            Some(review) => {
                preview.differences = review.harms.into_iter().map(|harm| harm.text).collect();
                if !preview.differences.is_empty() && preview.typed_confirmation.is_none() {
                    preview.ask_to_type();
                }
                preview.warnings.extend(review.warnings);
                preview.details.extend(review.unchecked.map(|why| format!(" {why}")));
            }
            None => preview.warnings.extend(caveats::comparison(queue, action, &preview.jobs)),
        }
        if action == JobAction::GiveUp {
            preview.warnings.extend(running_jobs::warnings(queue, &preview));
            if which.filter().is_some() {
                preview.ask_to_type();
            }
        }
        if action.puts_aside() && saves_any(queue, &preview) {
            let limit = undo::limit(queue, action, audit.is_some());
            preview.warnings.extend(limit.map(|limit| caveats::sentence(&limit)));
        }
        let options = postponement::options(preview.delay.unwrap_or_default()) + &options;
        let options = if consent.allows_unknown { format!(" --allow-unknown{options}") } else { options };
        preview.command = command::of(action, &which, &preview, last_added, &options);
        Ok(preview)
    }

    pub(super) async fn run_jobs(
        &mut self,
        preview: &Preview,
        name: &str,
        action: JobAction,
        which: &Which,
    ) -> Result<JobsChanged, QueueError> {
        self.stopper.reset();
        let audit = Audit { operator: operator_name(), reason: self.reason.clone() };
        let (stopper, sink) = (self.stopper(), self.sink.clone());
        let (options, has_folder) = ((self.options)(name), self.audit.is_some());
        let mut saving = None;
        if action.puts_aside() {
            let queue = self.open_queue(name).await?.1;
            if queue.has_undo(action) && saves_any(queue, preview) {
                saving = self.begin_saving(name, action, preview).await?;
            } else {
                self.save_empty_undo(name, action).await?;
            }
        }
        let (session, queue) = self.open_queue(name).await?;
        let (many, is_audited) = (matches!(which, Which::All(_)), queue.audits(action));
        let live = preview.takes_live_jobs && !which.goes_by_expiry();
        let change = Change { action, many, live, wake: true, audit: &audit };
        if preview.is_careful() {
            let retried =
                careful_retry::retry(session, queue, change, &preview.jobs, &stopper, &*sink).await;
            let ended = Ended { ok: retried.ok, text: retried.text, ..Ended::default() };
            return Ok(JobsChanged { ended, jobs: retried.jobs, is_audited });
        }
        let assumption = caveats::lease_assumption(preview);
        let assumption = assumption.map_or_else(String::new, |assumption| format!("; {assumption}"));
        let mut results = listed::Results::new(queue, action, preview, &assumption);
        let after_batch = |jobs: &[ShownJob], tally: &Tally| results.add_batch(jobs, tally, &*sink);
        let batches = Batches { session, queue, stopper: &stopper, sink: &*sink };
        let writer = saving.as_mut().map_or(Writer::Plain, Writer::Saving);
        let mut tally = Tally::default();
        batches.change(change, writer, &preview.jobs, &mut tally, after_batch).await;
        let mut ended = Ended { ok: tally.done == preview.jobs.len() as u64, ..Ended::default() };
        ended.text = match (which, &tally.trouble) {
            (_, Some(e)) if tally.done == 0 => format!("{}: {}", e.outcome("changed"), e.details()),
            (Which::Job(id), _) => one_job::result(session, queue, action, id, preview, &tally).await,
            _ => tally.text(action.word(), &done_words(queue, action, preview), preview.jobs.len() as u64),
        };
        if action == JobAction::GiveUp && tally.missed() > 0 && !matches!(which, Which::Job(_)) {
            ended.text += &format!("; {}", one_job::REPEAT_GIVE_UP);
        }
        ended.text += tally.wake_up_text();
        if tally.done > 0 {
            ended.text.extend(postponement::last_due(preview).map(|last| format!("; {last}")));
        }
        if let Some(left_out) = &preview.left_out {
            ended.text += &format!("; {left_out}");
        }
        if tally.done > 0 {
            ended.text += &assumption;
        }
        if let Some(saving) = saving {
            saving.finish(&tally, &options, &mut ended).await;
        }
        if action.puts_aside()
            && tally.done > 0
            && saves_any(queue, preview)
            && let Some(limit) = undo::limit(queue, action, has_folder)
        {
            ended.text += &format!("; {limit}");
        }
        if action == JobAction::GiveUp {
            ended.next_steps =
                Box::pin(running_jobs::next_steps(session, queue, preview, &tally, &options)).await;
        }
        ended.each = results.all;
        Ok(JobsChanged { ended, jobs: tally.done, is_audited })
    }
}

/// Adds the chosen jobs to the preview. For a search, it returns when the last of them was added.
async fn list_jobs(
    scene: one_job::Scene<'_>,
    preview: &mut Preview,
    which: &Which,
) -> Result<Option<DateTime<Utc>>, Error> {
    match which {
        Which::Job(id) => one_job::preview(scene, preview, id).await.map(|()| None),
        Which::Listed(only) => listed::preview(scene, preview, only).await.map(|()| None),
        Which::All(only) if only.live => matching::preview(scene, preview, only).await,
        Which::All(only) => matching::preview(scene, preview, &surely_expired(only, scene.doubt)?).await,
    }
}

/// Adds the warning of each case that the jobs have. If a list has only running jobs, the effect and the SQL are theirs.
fn add_effects(queue: &Queue, action: JobAction, usual: ActionCase, preview: &mut Preview) {
    let running = ActionCase::GiveUpRunning;
    let jobs = preview.jobs.iter().filter(|job| ActionCase::of(action, job.state) == running).count();
    let has_others = jobs < preview.jobs.len() || jobs == 0;
    if has_others || usual == running {
        preview.warnings.extend(queue.case(usual).warning.as_deref().map(clean));
    }
    if jobs == 0 || usual == running {
        return;
    }
    let (effect, details) = split_effect(queue.case(running).effect.as_deref().unwrap_or_default());
    if !has_others {
        preview.effect = super::matching_words::with_subject("Each job", effect);
        details.clone_into(&mut preview.details);
        preview.sql = clean_block(queue.case_sql(running));
    } else if queue.case(running).stop.is_some() {
        preview.warnings.push(effect.replacen("It ", "Each running job ", 1));
    }
    let warning = queue.case(running).warning.as_deref().map(clean);
    preview.warnings.extend(warning.map(|text| text.replacen("It won't", "A running job won't", 1)));
}

fn saves_any(queue: &Queue, preview: &Preview) -> bool {
    preview.jobs.iter().any(|job| queue.is_saved_for_undo(job))
}

/// Such as `given up or asked to stop`, for a list with waiting and running jobs.
fn done_words(queue: &Queue, action: JobAction, preview: &Preview) -> String {
    let words = BTreeSet::from_iter(preview.jobs.iter().map(|job| queue.done_word(action, job.state)));
    if words.is_empty() { action.done().to_owned() } else { Vec::from_iter(words).join(" or ") }
}

/// The ids for a statement that's printed. A placeholder stands for a filter or a long list.
fn named_ids(which: &Which) -> Vec<String> {
    match which {
        Which::Job(id) => vec![id.clone()],
        Which::Listed(JobMatch { ids: Some(ids), .. }) if ids.len() <= NAMED => ids.clone(),
        _ => vec!["ID".to_owned()],
    }
}

/// The first sentence, and the others.
fn split_effect(effect: &str) -> (&str, &str) {
    for (at, _) in effect.match_indices(". ") {
        let rest = &effect[at + 2..];
        if !rest.starts_with(char::is_lowercase) {
            return (&effect[..=at], rest);
        }
    }
    (effect, "")
}

/// Replaces times such as `15m` by the moments that they mean now.
fn with_fixed_times(queue: &Queue, which: &Which, now: DateTime<Utc>) -> Result<Which, Error> {
    let mut which = which.clone();
    if let Which::All(only) | Which::Listed(only) = &mut which {
        queue.ensure_times_for(only)?;
        only.fix_times(now);
    }
    Ok(which)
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
    let runs_blocked = action == JobAction::RunNow && queue.case(ActionCase::RunNowBlocked).is_offered();
    let state = match which {
        Which::All(only) if action.unblocks(only.state) => only.state,
        Which::Job(id) if runs_blocked || matches!(action, JobAction::Retry | JobAction::GiveUp) => {
            let job = match queue.job(session, id, false).await {
                Err(e) if e.is_about_a_row() => None,
                found => found?,
            };
            return Ok(
                job.map_or(queue.usual_case(action), |job| one_job::case_of(queue, action, &job.row))
            );
        }
        // A library may revive cancelled jobs even though it can't retry failed ones.
        Which::All(only) if only.cancelled && queue.action_refusal(action).is_some() => {
            Some(JobState::Cancelled)
        }
        Which::Listed(_)
            if queue.action_refusal(action).is_some() && queue.has_state(JobState::Cancelled) =>
        {
            Some(JobState::Cancelled)
        }
        _ => None,
    };
    Ok(if state.is_some() { ActionCase::of(action, state) } else { queue.usual_case(action) })
}

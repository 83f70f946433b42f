//! Release, retry, give up and run now: the steps that every set of jobs goes through.

use chrono::{DateTime, Utc};

use super::batches::{Tally, change_all};
use super::undo::{self, SavedIds};
use super::{Operator, careful_retry, caveats, command, listed, matching, one_job, operator_name};
use crate::model::{Ended, JobAction, JobMatch, JobState, Moment, Operation, Preview, ShownJob, Which};
use crate::postgres::{Error, Session, Used};
use crate::queue::profile::ActionCase;
use crate::queue::{self, Audit, Change, LeaseDoubt, Queue, QueueError};
use crate::text::{clean, clean_block};

/// How an action on jobs ended, with what the audit file needs to know.
pub(super) struct JobsChanged {
    pub ended: Ended,
    pub jobs: u64,
    /// Whether the database's audit tables have it.
    pub is_audited: bool,
}

impl Operator {
    pub(super) async fn preview_jobs(
        &mut self,
        name: &str,
        action: JobAction,
        asked: &Which,
    ) -> Result<Preview, QueueError> {
        let (options, saves_ids) = ((self.options)(name), self.audit.is_some());
        let (session, queue) = self.open_queue(name).await?;
        let case = find_case(session, queue, action, asked).await?;
        if let Some(why) = queue.case_refusal(case) {
            return Err(Error::NotApplicable(format!("can't do that here: {why}")).into());
        }
        let operation = Operation::Jobs { queue: name.to_owned(), action, which: asked.clone() };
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
        let doubt = match asked {
            Which::All(only) if only.live => LeaseDoubt::default(),
            _ if action == JobAction::Release => queue.lease_doubt(session).await?,
            _ => LeaseDoubt::default(),
        };
        let now = queue::server_now(session).await?;
        let which = with_fixed_times(queue, asked, now)?;
        let scene = one_job::Scene { session, queue, action, doubt: &doubt, now };
        let first_own_warning = preview.warnings.len();
        let mut bounds = command::Bounds::default();
        match &which {
            Which::Job(id) => one_job::preview(scene, &mut preview, id).await?,
            Which::Listed(only) => listed::preview(scene, &mut preview, only).await?,
            Which::All(only) => {
                bounds = matching::preview(scene, &mut preview, &surely_expired(only, &doubt)?).await?;
            }
        }
        if let Some(warning) = caveats::late_result(queue, action, &preview.jobs) {
            preview.warnings.insert(first_own_warning, warning);
        }
        if let Some(why) = &doubt.why {
            match &mut preview.refusal {
                Some(refusal) => *refusal += &format!("; {why}"),
                None => preview.warnings.push(format!("Leases may end later than they seem to: {why}.")),
            }
        }
        if preview.refusal.is_some() {
            return Ok(preview);
        }
        caveats::add_exceptions(session, queue, &mut preview, action, &which).await?;
        match queue.review_action(session, action).await? {
            Some(review) => {
                preview.differences.clone_from(&review.warnings);
                preview.warnings.extend(review.warnings.into_iter().chain(review.unchecked));
            }
            None => preview.warnings.extend(caveats::comparison(queue, action, &preview.jobs)),
        }
        if let Some(assumption) = caveats::lease_assumption(queue, action, &preview) {
            preview.warnings.insert(0, format!("The worker may still be running, because {assumption}."));
        }
        if action == JobAction::GiveUp {
            let is_many = which.filter().is_some();
            undo::explain(queue, &mut preview, is_many && saves_ids);
            if is_many {
                let count = preview.jobs.len().to_string();
                preview.typed_confirmation = Some(("the number of jobs".to_owned(), count));
            }
        }
        preview.command = command::of(action, &which, &preview, bounds) + &options;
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
        let (options, audit_file) = ((self.options)(name), self.audit.clone());
        let (session, queue) = self.open_queue(name).await?;
        let (many, is_audited) = (matches!(which, Which::All(_)), queue.audits(action));
        let change = Change { action, many, live: preview.takes_live_jobs, wake: true, audit: &audit };
        if matches!(which, Which::All(only) if only.careful) {
            let retried =
                careful_retry::retry(session, queue, change, &preview.jobs, &stopper, &*sink).await;
            let ended = Ended { ok: retried.ok, text: retried.text, ..Ended::default() };
            return Ok(JobsChanged { ended, jobs: retried.jobs, is_audited });
        }
        let mut saved = None;
        if let Some(audit_file) = &audit_file
            && action == JobAction::GiveUp
            && which.filter().is_some()
        {
            saved = SavedIds::save(session, queue, &preview.jobs, audit_file).await?;
        }
        let assumption = caveats::lease_assumption(queue, action, preview);
        let assumption = assumption.map_or_else(String::new, |assumption| format!("; {assumption}"));
        let mut results = listed::Results::new(action, preview, &assumption);
        let after_batch = |jobs: &[ShownJob], tally: &Tally| results.add_batch(jobs, tally, &*sink);
        let tally = change_all(session, queue, change, &preview.jobs, &stopper, &*sink, after_batch).await;
        let mut ended = Ended { ok: tally.done == preview.jobs.len() as u64, ..Ended::default() };
        ended.undo = saved.and_then(|saved| saved.command(&tally, &options));
        ended.text = match (which, &tally.trouble) {
            (_, Some(e)) if tally.done == 0 => format!("{}: {}", e.outcome("changed"), e.details()),
            (Which::Job(id), _) => one_job::result(session, queue, action, id, preview, &tally).await,
            _ => tally.text(action, preview.jobs.len() as u64),
        };
        ended.text += tally.wake_up_text();
        if let Some(left_out) = &preview.left_out {
            ended.text += &format!("; {left_out}");
        }
        if tally.done > 0 {
            ended.text += &assumption;
        }
        ended.each = results.all;
        Ok(JobsChanged { ended, jobs: tally.done, is_audited })
    }
}

/// Replaces times such as `15m` by the moments that they mean now.
fn with_fixed_times(queue: &Queue, which: &Which, now: DateTime<Utc>) -> Result<Which, Error> {
    let mut which = which.clone();
    if let Which::All(only) | Which::Listed(only) = &mut which {
        if only.goes_by_time_added() && !queue.knows_time_added() {
            let why = "this table doesn't say when a job was added; choose jobs by type or id, or with --older-than";
            return Err(Error::NotApplicable(why.to_owned()));
        }
        for moment in [&mut only.added_since, &mut only.added_before].into_iter().flatten() {
            *moment = Moment::At(moment.at(now));
        }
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
    let state = match which {
        Which::Job(id) if matches!(action, JobAction::Retry | JobAction::GiveUp) => {
            match queue.job(session, id, false).await {
                Err(e) if e.is_about_a_row() => None,
                found => found?.and_then(|job| job.row.state),
            }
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
    Ok(ActionCase::of(action, state))
}

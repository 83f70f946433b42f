//! The way back from a give-up or a postponement: it saves each batch in a file, and an undo restores the jobs from there.

use std::collections::HashSet;
use std::path::Path;
use std::time::Duration;

use super::audit::Line;
use super::batches::{Batches, JobsChanged, Saving, Tally, Writer};
use super::undo_file::{UndoHeader, UndoReader, UndoWriter};
use super::{Operator, caveats, operator_name};
use crate::model::{Ended, JobAction, Operation, Preview, ShownJob};
use crate::postgres::Error;
use crate::queue::profile::ActionCase;
use crate::queue::{Audit, Change, Queue, QueueError, TableIdentity, UndoColumns};
use crate::text::{ago, clean, counted, quote_shell};

/// How an undo speaks of the action that it takes back.
struct Words {
    noun: &'static str,
    verb: &'static str,
    effect: &'static str,
    without_jobs: &'static str,
}

const OF_GIVE_UP: Words = Words {
    noun: "give-up",
    verb: "gave up",
    effect: "Each job gets back its state, due time, attempts and error.",
    without_jobs: "this give-up changed no waiting job, and a running job gets no undo",
};

const OF_POSTPONEMENT: Words = Words {
    noun: "postponement",
    verb: "postponed",
    effect: "Each job gets back its due time.",
    without_jobs: "this postponement changed no job",
};

/// What a person must know about the way back from a give-up. `None` if it's open for as long as they like.
pub(super) fn limit(queue: &Queue, action: JobAction, has_folder: bool) -> Option<String> {
    if !queue.has_undo(action) {
        return Some(format!(
            "pgwake can't undo this in {}'s tables",
            queue.library_name().unwrap_or("the application")
        ));
    }
    if !has_folder {
        return Some("pgwake can't undo this, because it has no folder for its files".to_owned());
    }
    if let Some(deadline) = queue.undo_deadline().filter(|_| action == JobAction::GiveUp) {
        return Some(format!("an undo must come in time: {deadline}"));
    }
    queue
        .why_undo_needs_same_rows(action)
        .map(|why| format!("an undo must come before the table is rewritten, because {why}"))
}

impl Saving {
    /// Adds the command that undoes the give-up to its result.
    pub(super) async fn finish(self, tally: &Tally, options: &str, ended: &mut Ended) {
        let path = &self.file.path;
        // Without an answer, one more batch may have been committed.
        let is_in_doubt = tally.trouble.as_ref().is_some_and(Error::is_session_lost);
        if !is_in_doubt {
            self.file.finish(self.jobs);
        }
        if self.kept_open > 0 {
            ended.ok = false;
            ended.text += &format!("; but a trigger has kept {} open", counted(self.kept_open, "job"));
        }
        if let lost @ 1.. = tally.done.saturating_sub(self.jobs + self.kept_open + self.running) {
            let lost = counted(lost, "job");
            let done = self.plan.action.done();
            ended.text +=
                &format!("; pgwake can't undo this for {lost}, which it didn't find {done} afterwards");
        }
        if self.jobs == 0 && !is_in_doubt {
            return;
        }
        if path.is_file() {
            ended.undo = Some(format!(
                "pgwake job undo {} --yes{options}",
                quote_shell(&path.display().to_string())
            ));
        } else {
            ended.text += "; pgwake can't undo this, because its file was removed meanwhile";
        }
        if self.has_coarse_time {
            // An undo tells this give-up from the next one by its time.
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
    }
}

impl Operator {
    /// Leaves a file for an action that has no job to save. Otherwise the newest file would be that of an older one.
    pub(crate) async fn save_empty_undo(
        &mut self,
        name: &str,
        action: JobAction,
    ) -> Result<(), QueueError> {
        let Some(audit_file) = self.audit.clone() else { return Ok(()) };
        let address = self.conninfo.address();
        let (session, queue) = self.open_queue(name).await?;
        let header =
            UndoHeader::new(action, address, name, queue.identity(session).await?, UndoColumns::default());
        UndoWriter::create(&audit_file, &header)?.finish(0);
        Ok(())
    }

    /// Creates the file of a give-up, and names it in the audit file. `None` if there's no folder for it.
    pub(super) async fn begin_saving(
        &mut self,
        name: &str,
        action: JobAction,
        preview: &Preview,
    ) -> Result<Option<Saving>, QueueError> {
        let Some(audit_file) = self.audit.clone() else { return Ok(None) };
        let address = self.conninfo.address();
        let (session, queue) = self.open_queue(name).await?;
        let plan = queue.plan_undo(session, action, None).await?;
        let has_coarse_time = action == JobAction::GiveUp
            && queue.why_undo_needs_same_rows(action).is_none()
            && !plan.has_fine_time();
        let header = UndoHeader::new(action, address, name, queue.identity(session).await?, plan.columns());
        let file = UndoWriter::create(&audit_file, &header)?;
        let mut line = Line::new(&header.address, name, action.word());
        line.what.clone_from(&preview.target);
        line.outcome = format!("started; the jobs are saved in {}", file.path.display());
        self.write_audit(&[line]);
        Ok(Some(Saving { plan, file, jobs: 0, kept_open: 0, running: 0, has_coarse_time }))
    }

    pub(super) async fn preview_undo(
        &mut self,
        name: &str,
        path: &Path,
        same_database: bool,
    ) -> Result<Preview, QueueError> {
        let mut file = UndoReader::open(path)?;
        let address = self.conninfo.address();
        let (session, queue) = self.open_queue(name).await?;
        ensure_same_table(&file.header, &queue.identity(session).await?, &address, same_database)?;
        let action = file.header.action;
        let words = if action == JobAction::Postpone { OF_POSTPONEMENT } else { OF_GIVE_UP };
        if let Some(why) = queue
            .case_refusal(ActionCase::of(action, None))
            .or_else(|| limit(queue, action, true).filter(|_| !queue.has_undo(action)))
        {
            return Err(Error::NotApplicable(format!("can't do that here: {why}")).into());
        }
        let operation = Operation::Undo { queue: name.to_owned(), file: path.to_owned(), same_database };
        let mut preview = Preview::new(operation, "", words.effect);
        let plan = queue.plan_undo(session, file.header.action, Some(&file.header.columns)).await?;
        let mut never_committed = 0;
        let mut were_running = 0;
        let mut seen = HashSet::new();
        while let Some(batch) = file.next_batch() {
            let mut jobs = queue.restorable(session, &plan, &batch).await?;
            if jobs.is_empty()
                && file.header.jobs.is_none()
                && queue.was_rolled_back(session, &batch).await?
            {
                never_committed += batch.jobs.len() as u64;
            }
            jobs.retain(|job| seen.insert(job.row.version.clone()));
            if batch.were_running {
                were_running += jobs.len() as u64;
            }
            preview.jobs.extend(jobs.into_iter().map(|job| job.row));
        }
        let since = ago((chrono::Utc::now() - file.header.at).as_seconds_f64());
        let jobs = counted(preview.jobs.len() as u64, "job");
        preview.target = format!("{jobs} that {} {} {since}", clean(&file.header.operator), words.verb);
        preview.warnings = caveats::untrusted_code(session, queue).await?;
        if were_running > 0 {
            preview
                .warnings
                .push(format!("{} had started, and may run twice.", counted(were_running, "job")));
        }
        let saved = file.header.jobs.map_or(file.jobs() - never_committed, |all| all.min(file.jobs()));
        let others = saved.saturating_sub(preview.jobs.len() as u64);
        let mut reasons = Vec::from_iter(file.flaw());
        if others > 0 {
            let hidden = if queue.may_hide_rows(session).await? {
                ", or hidden from this role by row security"
            } else {
                ""
            };
            reasons.insert(
                0,
                format!(
                    "{} left alone: changed or deleted since the {}{hidden}",
                    counted(others, "job"),
                    words.noun
                ),
            );
        }
        preview.left_out = (!reasons.is_empty()).then(|| reasons.join("; "));
        if preview.jobs.is_empty() {
            let no_jobs = match file.header.jobs {
                Some(_) => words.without_jobs.to_owned(),
                None => format!("the {} ended before it changed a job", words.noun),
            };
            let why = preview.left_out.as_ref().unwrap_or(&no_jobs);
            preview.refusal = Some(format!("nothing to restore; {why}"));
        }
        preview.warnings.extend(preview.left_out.iter().map(|others| format!("{others}.")));
        Ok(preview)
    }

    pub(super) async fn run_undo(
        &mut self,
        preview: &Preview,
        name: &str,
        path: &Path,
        same_database: bool,
    ) -> Result<JobsChanged, QueueError> {
        self.stopper.reset();
        let mut file = UndoReader::open(path)?;
        let audit = Audit { operator: operator_name(), reason: self.reason.clone() };
        let (stopper, sink, address) = (self.stopper(), self.sink.clone(), self.conninfo.address());
        let (session, queue) = self.open_queue(name).await?;
        ensure_same_table(&file.header, &queue.identity(session).await?, &address, same_database)?;
        let plan = queue.plan_undo(session, file.header.action, Some(&file.header.columns)).await?;
        let change =
            Change { action: JobAction::Retry, many: true, live: false, wake: true, audit: &audit };
        let batches = Batches { session, queue, stopper: &stopper, sink: &*sink };
        let mut shown: HashSet<&String> = preview.jobs.iter().map(|job| &job.version).collect();
        let mut tally = Tally::default();
        while !tally.has_ended_early()
            && let Some(batch) = file.next_batch()
        {
            let mut found = match queue.restorable(session, &plan, &batch).await {
                Ok(found) => found,
                Err(e) => {
                    tally.trouble = Some(e);
                    break;
                }
            };
            found.retain(|job| shown.remove(&job.row.version));
            let jobs: Vec<ShownJob> = found.iter().map(|job| job.row.clone()).collect();
            batches.change(change, Writer::Restoring(&plan, &found), &jobs, &mut tally, |_, _| ()).await;
        }
        if !tally.has_ended_early() {
            // These have changed since the preview.
            tally.handled += shown.len() as u64;
        }
        let of = preview.jobs.len() as u64;
        let mut text = tally.text("restore", "restored", of) + tally.wake_up_text();
        if let Some(left_out) = &preview.left_out {
            text += &format!("; {left_out}");
        }
        let ended = Ended { ok: tally.done == of && preview.left_out.is_none(), text, ..Ended::default() };
        Ok(JobsChanged { ended, jobs: tally.done, is_audited: queue.audits(JobAction::Retry) })
    }
}

fn ensure_same_table(
    saved: &UndoHeader,
    here: &TableIdentity,
    address: &str,
    same_database: bool,
) -> Result<(), Error> {
    let was = &saved.identity;
    let is_same_server = match (&was.server, &here.server) {
        (Some(was), Some(is)) => was == is,
        _ => saved.address == address,
    };
    let (what, advice) = if !is_same_server && !same_database {
        (
            "another server",
            "connect to that one, or add --same-database if it has moved here, as by pg_upgrade",
        )
    } else if was.database != here.database && !same_database {
        ("another database", "name it with -d")
    } else if was.table != here.table {
        ("another table", "name it with --table")
    } else {
        return Ok(());
    };
    Err(Error::NotApplicable(clean(&format!(
        "nothing was changed, because this file is from {what}: {} in {}; {advice}",
        was.table, saved.address
    ))))
}

//! Everything that a person can do to jobs and sessions. Each operation has a preview, which the person confirms, and an
//! outcome. Operations run on a dedicated session.

mod audit;
mod batches;
mod careful_retry;
mod caveats;
mod command;
mod examples;
mod failed_preview;
mod hidden_jobs;
mod idle_queue;
mod ids;
mod jobs;
mod listed;
mod matching;
mod matching_words;
mod near_misses;
mod one_job;
mod opening;
mod own_columns;
mod pauses;
mod postponement;
mod release;
mod running_jobs;
mod sessions;
pub(crate) mod type_names;
mod undo;
mod undo_file;
mod unknowns;

use std::collections::HashMap;
use std::convert::Infallible;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio::time::{sleep, timeout};

use crate::model::{Deed, Ended, JobAction, Message, MessageSink, Note, Operation, Preview};
use crate::postgres::{Conninfo, Error, Fields, Purpose, Session, Slots};
use crate::queue::profile::Profile;
use crate::queue::{Queue, QueueError};
use crate::text::clean;
pub(crate) use audit::LocalAudit;
#[cfg(feature = "internals")]
pub use audit::write_audit;
use audit::{ChangedJobs, Line};
pub use audit::{audit_path, operator_name};
use batches::JobsChanged;
pub(crate) use failed_preview::failed_preview;
pub(crate) use hidden_jobs::OR_HIDDEN;
pub(crate) use ids::{ensure_few_enough, parse_ids, plain_id};
pub(crate) use one_job::add_live;
pub(crate) use release::note_dead_workers;
pub use sessions::preview_end;
pub(crate) use undo_file::UndoReader;

/// Stops an operation on many jobs after the current batch.
#[derive(Clone, Debug, Default)]
pub struct Stopper {
    /// How often a stop was asked for.
    stops: Arc<AtomicU64>,
    /// That number when the current operation began.
    at_start: Arc<AtomicU64>,
}

const FOR_GOOD: u64 = u64::MAX;

impl Stopper {
    /// Stops the current operation. The next one can run.
    pub fn stop(&self) {
        let _ = self.stops.try_update(Ordering::Relaxed, Ordering::Relaxed, |stops| stops.checked_add(1));
    }

    /// Stops the current operation and all later ones, so that nothing keeps running after the user quits.
    pub fn stop_for_good(&self) {
        self.stops.store(FOR_GOOD, Ordering::Relaxed);
    }

    fn reset(&self) {
        self.at_start.store(self.stops.load(Ordering::Relaxed), Ordering::Relaxed);
    }

    pub fn is_stopped(&self) -> bool {
        let stops = self.stops.load(Ordering::Relaxed);
        stops == FOR_GOOD || stops != self.at_start.load(Ordering::Relaxed)
    }
}

const RECONNECT_PAUSE: Duration = Duration::from_secs(5);

/// For the name of a queue, the options with which a command reaches it. Each begins with a space.
type QueueOptions = Arc<dyn Fn(&str) -> String + Send + Sync>;

/// Runs the actions, on a session that stays open.
pub struct Operator {
    conninfo: Conninfo,
    profiles: Vec<Profile>,
    read_only: Option<String>,
    reason: String,
    /// Every action adds a line to this file.
    audit: Option<PathBuf>,
    sink: Arc<dyn MessageSink>,
    stopper: Stopper,
    slots: Slots,
    options: QueueOptions,
    /// The session, and its queues once they're needed.
    open: Option<(Session, Option<Vec<Queue>>)>,
    /// Whether the session and its queues were opened for the next preview.
    is_fresh: bool,
    known: Option<opening::KnownQueues>,
}

impl Operator {
    /// `reason` is written to the audit.
    pub fn new(
        conninfo: Conninfo,
        profiles: Vec<Profile>,
        read_only: Option<String>,
        reason: String,
        audit: Option<PathBuf>,
        sink: Arc<dyn MessageSink>,
    ) -> Self {
        Self {
            conninfo,
            profiles,
            read_only,
            reason,
            audit,
            sink,
            stopper: Stopper::default(),
            slots: Slots::default(),
            options: Arc::new(|_| String::new()),
            open: None,
            is_fresh: false,
            known: None,
        }
    }

    /// Uses a connection of `slots` if no other is free.
    pub(crate) fn sharing(self, slots: Slots) -> Self {
        Self { slots, ..self }
    }

    /// Takes over a session of [`Purpose::Operator`], and the queues that it has just opened.
    pub(crate) fn continuing(self, session: Session, queues: Vec<Queue>) -> Self {
        Self { open: Some((session, Some(queues))), is_fresh: true, ..self }
    }

    /// Gives the commands in previews and results the options that reach a queue.
    pub(crate) fn suggesting(self, options: impl Fn(&str) -> String + Send + Sync + 'static) -> Self {
        Self { options: Arc::new(options), ..self }
    }

    /// An operator with a session of its own, for an operation beside this one's. A stop reaches both.
    pub(crate) fn fork(&self) -> Self {
        Self {
            conninfo: self.conninfo.clone(),
            profiles: self.profiles.clone(),
            read_only: self.read_only.clone(),
            reason: self.reason.clone(),
            audit: self.audit.clone(),
            sink: self.sink.clone(),
            stopper: Stopper { stops: self.stopper.stops.clone(), at_start: Arc::default() },
            slots: self.slots.clone(),
            options: self.options.clone(),
            open: None,
            is_fresh: false,
            known: None,
        }
    }

    pub(crate) fn set_profiles(&mut self, profiles: Vec<Profile>) {
        self.profiles = profiles;
    }

    pub fn stopper(&self) -> Stopper {
        self.stopper.clone()
    }

    /// Finds out what an operation would do. Changes nothing.
    pub async fn preview(&mut self, operation: &Operation) -> Result<Preview, QueueError> {
        if !self.is_fresh
            && let Some((_, queues)) = &mut self.open
        {
            // A queue may be new, or changed by a migration.
            *queues = None;
        }
        let mut preview = match operation {
            Operation::Jobs { queue, action, which, consent, delay } => {
                self.preview_jobs(queue, *action, which, consent, *delay).await
            }
            Operation::Wake { queue } => self.preview_wake(queue).await,
            Operation::Pause { queue, job_type, on } => self.preview_pause(queue, job_type, *on).await,
            Operation::Undo { queue, file, same_database } => {
                self.preview_undo(queue, file, *same_database).await
            }
            Operation::End { .. } => Ok(preview_end(operation.clone())),
        };
        self.is_fresh = false;
        if let Ok(preview) = &mut preview {
            preview.warnings.extend(self.newer_release(operation).map(|text| caveats::sentence(&text)));
        }
        if matches!(&preview, Err(QueueError::Pg(e)) if e.is_session_lost()) {
            self.open = None;
        }
        preview
    }

    /// Says so if the operation writes to the tables of a release that's newer than its profile.
    fn newer_release(&self, operation: &Operation) -> Option<String> {
        let name = match operation {
            Operation::Jobs { queue, .. }
            | Operation::Pause { queue, .. }
            | Operation::Undo { queue, .. } => queue,
            Operation::Wake { .. } | Operation::End { .. } => return None,
        };
        let (_, queues) = self.open.as_ref()?;
        queues.as_ref()?.iter().find(|queue| queue.name() == name)?.newer_release()
    }

    /// Runs a confirmed operation. Writes it to the audit file, even if the server didn't respond.
    pub async fn run(&mut self, preview: &Preview) -> Result<Ended, QueueError> {
        let (queue, how) = match &preview.operation {
            Operation::Jobs { queue, action, .. } => (queue.as_str(), action.word()),
            Operation::Wake { queue } => (queue.as_str(), "wake-up"),
            Operation::Pause { queue, on, .. } => (queue.as_str(), if *on { "pause" } else { "resume" }),
            Operation::Undo { queue, .. } => (queue.as_str(), "undo"),
            Operation::End { how, .. } => ("", how.word()),
        };
        let plain = |(ok, text): (bool, String)| JobsChanged {
            ended: Ended { ok, text, ..Ended::default() },
            jobs: 0,
            is_audited: false,
        };
        let began = chrono::Utc::now();
        let mut changed = match &preview.operation {
            Operation::Jobs { queue, action, which, .. } => {
                self.run_jobs(preview, queue, *action, which).await
            }
            Operation::Wake { queue } => self.wake(queue).await.map(plain),
            Operation::Pause { queue, job_type, on } => {
                self.pause(preview, queue, job_type, *on).await.map(plain)
            }
            Operation::Undo { queue, file, same_database } => {
                self.run_undo(preview, queue, file, *same_database).await
            }
            Operation::End { how, session, .. } => self.end_session(*how, session).await.map(plain),
        };
        if let Ok(JobsChanged { ended, .. }) = &mut changed {
            for missed in preview.unknowns.held_back.iter().chain(&preview.hidden_jobs) {
                ended.ok = false;
                ended.text += &format!("; {missed}");
            }
        }
        let mut lines =
            self.audit_lines(Line::new(&self.conninfo.address(), queue, how), preview, &changed);
        if let Some(first) = lines.first_mut()
            && matches!(first.deed, Some(Deed::Released))
        {
            first.released = Some(audit::Released::new(began, &preview.jobs));
        }
        self.write_audit(&lines);
        Ok(Ended { queue: queue.to_owned(), target: preview.target.clone(), ..changed?.ended })
    }

    /// One line for the operation, or one for each job of a list that was tried.
    fn audit_lines(
        &self,
        mut line: Line,
        preview: &Preview,
        changed: &Result<JobsChanged, QueueError>,
    ) -> Vec<Line> {
        let held = |target: &str, worker: Option<&String>| match worker {
            Some(worker) => format!("{target}, held by {worker}"),
            None => target.to_owned(),
        };
        let worker = preview.facts.iter().find(|(name, _)| name == "worker").map(|(_, worker)| worker);
        line.what = held(&preview.target, worker);
        let changed = match changed {
            Ok(changed) => changed,
            Err(e) => {
                line.outcome = e.to_string();
                return vec![line];
            }
        };
        let note = |jobs: u64, job: &str| {
            let is_news = jobs > 0 && !changed.is_audited;
            is_news.then(|| ChangedJobs { jobs, job: job.to_owned(), reason: self.reason.clone() })
        };
        line.outcome.clone_from(&changed.ended.text);
        line.deed = match &preview.operation {
            Operation::Jobs { action: JobAction::Release, .. } if changed.jobs > 0 => Some(Deed::Released),
            Operation::Pause { job_type, on: false, .. } if changed.ended.ok => {
                Some(Deed::Resumed(job_type.clone()))
            }
            _ => None,
        };
        if preview.listed.is_empty() {
            line.changed = note(changed.jobs, preview.jobs.first().map_or("", |job| &job.id));
            return vec![line];
        }
        let results: HashMap<&String, _> =
            changed.ended.each.iter().map(|result| (&result.id, result)).collect();
        let mut lines = Vec::new();
        for job in preview.listed.iter().filter(|job| job.row.is_ok()) {
            let Some(result) = results.get(&job.id) else { continue };
            let mut own = line.clone();
            (own.what, own.outcome) = (held(&job.target, job.worker.as_ref()), result.text.clone());
            own.changed = note(u64::from(result.ok), &job.id);
            lines.push(own);
        }
        // It says why the others weren't tried.
        if lines.len() < preview.jobs.len() {
            lines.push(line);
        }
        lines
    }

    async fn preview_wake(&mut self, name: &str) -> Result<Preview, QueueError> {
        let (_, queue) = self.open_queue(name).await?;
        let channel = clean(queue.channel().unwrap_or_default());
        let mut preview = Preview::new(
            Operation::Wake { queue: name.to_owned() },
            format!("a wake-up on the channel {channel}"),
            "Workers that listen there look for jobs. No job is changed.",
        );
        preview.refusal = queue.wake_refusal();
        Ok(preview)
    }

    async fn wake(&mut self, name: &str) -> Result<(bool, String), QueueError> {
        let (session, queue) = self.open_queue(name).await?;
        let channel = clean(queue.channel().unwrap_or_default());
        let ok = queue.wake(session).await?;
        Ok((ok, if ok { format!("wake-up sent on {channel}") } else { "no wake-up was sent".to_owned() }))
    }

    /// Keeps a session open between actions, because connection slots may run out during an incident. Cancel-safe.
    pub async fn stay_connected(&mut self) -> Infallible {
        loop {
            if let Some((session, _)) = &self.open {
                session.wait_ended().await;
                self.open = None;
            } else if self.open_session().await.is_err() {
                sleep(RECONNECT_PAUSE).await;
            }
        }
    }

    pub async fn open_session(&mut self) -> Result<&Session, QueueError> {
        if let Some(why) = &self.read_only {
            return Err(Error::NotApplicable(format!("actions are off: {why}")).into());
        }
        let open = match self.open.take() {
            Some(open) if self.is_fresh => open,
            Some(open) if !self.slots.may_replace(&open.0) && can_write(&open.0).await => open,
            old => match self.slots.connect(&self.conninfo, Purpose::Operator).await {
                Ok(session) => (session, None),
                // Connection slots may have run out. Keep the old session: even if read-only, it can end sessions.
                Err(e) => old.filter(|(session, _)| session.ended().borrow().is_none()).ok_or(e)?,
            },
        };
        Ok(&self.open.insert(open).0)
    }

    fn write_audit(&self, lines: &[Line]) {
        let Some(path) = &self.audit else { return };
        if let Err(e) = audit::write_lines(path, lines) {
            let text = format!("can't write the audit file {}: {e}", path.display());
            self.sink.emit(Message::Note(Note { warn: true, text: crate::text::clean(&text) }));
        }
    }
}

/// Whether the session can be reused. It may be lost, still busy with a statement that took too long, or connected to a
/// former primary that is now read-only.
async fn can_write(session: &Session) -> bool {
    let sql = "select current_setting('transaction_read_only') = 'off'";
    let answer = timeout(Duration::from_secs(2), session.query_catalog_one(sql, &[])).await;
    matches!(answer, Ok(Ok(row)) if row.field(0).unwrap_or(false))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stop_ends_one_bulk_action_and_a_stop_for_good_all_later_ones() {
        let stopper = Stopper::default();
        stopper.stop();
        assert!(stopper.is_stopped());
        stopper.reset();
        assert!(!stopper.is_stopped(), "the next one can run");
        stopper.stop_for_good();
        stopper.reset();
        assert!(stopper.is_stopped());
        stopper.stop();
        stopper.reset();
        assert!(stopper.is_stopped());
    }
}

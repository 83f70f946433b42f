//! Runs a handler only for as long as its row is locked, and nothing speaks against keeping that lock.

use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::time::{sleep, timeout};

use super::connections::RowLock;
use crate::model::{Message, MessageSink, Note};
use crate::postgres::{DEADLINE, Error, random_u64};
use crate::queue::{Job, Waiter, read_waiters};
use crate::text::{clean, time_text};
use crate::worker::running::handler::{AnyHandler, HandlerError};

tokio::task_local! {
    /// The name under which this job's command connects, so that its sessions can be recognized.
    pub(in crate::worker) static APPLICATION_NAME: String;
}

const BETWEEN_LOOKS: Duration = Duration::from_secs(1);

/// Why a handler was stopped without a result.
pub(in crate::worker) enum Interruption {
    LockLost(Error),
    /// Each further job would end the same way. Holds the evidence.
    WaitsForOwnLock(String),
    /// The job has reached its time limit while this session waited to update its row. It may be the command's own.
    KeptUpdateWaiting(String),
}

type Outcome = Result<Result<(), HandlerError>, Interruption>;

pub(in crate::worker) struct Watch {
    pub lock: Arc<RowLock>,
    /// The server frees the lock after this much silence.
    pub lease: Duration,
    pub time_limit: Option<Duration>,
    /// How long a stopped command may take to exit.
    pub cleanup: Duration,
    pub sink: Arc<dyn MessageSink>,
}

impl Watch {
    pub(in crate::worker) async fn run(&self, handler: &dyn AnyHandler, job: Job) -> Outcome {
        let title = format!("{}: job {}", job.queue, clean(&job.id));
        let name = format!("pgwake-job-{:016x}", random_u64());
        let began = Instant::now();
        let mut updater = None;
        let outcome = tokio::select! {
            biased;
            loss = self.lock.session().wait_ended() => Err(self.lost(Error::Statement(loss))),
            result = APPLICATION_NAME.scope(name.clone(), async { handler.start(job).await }) => match result {
                Ok(()) => return Ok(result),
                Err(_) => Ok(result),
            },
            outcome = self.until_trouble(&title, &name, &mut updater) => outcome,
        };
        // Nobody should get the job while its command still runs.
        let _ = timeout(self.cleanup, handler.wait_for_leftovers()).await;
        let is_at_limit =
            self.time_limit.or(handler.time_limit()).is_some_and(|limit| began.elapsed() >= limit);
        match updater {
            Some(updater) if is_at_limit && outcome.is_ok() => {
                Err(Interruption::KeptUpdateWaiting(describe(&updater)))
            }
            _ => outcome,
        }
    }

    fn lost(&self, error: Error) -> Interruption {
        self.lock.note(&error);
        Interruption::LockLost(error)
    }

    /// `updater` gets the session that waited to update the row at the last look.
    async fn until_trouble(&self, title: &str, name: &str, updater: &mut Option<Waiter>) -> Outcome {
        let began = Instant::now();
        let mut has_named_migration = false;
        loop {
            // A pause, the wait for an answer and the command's exit together take less than the lease.
            sleep(BETWEEN_LOOKS.min(self.lease / 6)).await;
            let read = Box::pin(read_waiters(self.lock.session(), DEADLINE.min(self.lease / 2)));
            let waiters = read.await.map_err(|error| self.lost(error))?;
            let migration = waiters.iter().find(|waiter| !waiter.wants_row && waiter.application != name);
            match (waiters.iter().find(|waiter| waiter.application == name), migration) {
                (Some(own), Some(other)) if !own.wants_row => {
                    let why = format!(
                        "stopped, because it waited behind {}, which waited for this job",
                        describe(other)
                    );
                    return Ok(Err(self.reported(title, HandlerError::later(why))));
                }
                (Some(own), _) => {
                    return Err(Interruption::WaitsForOwnLock(format!("its session {}", own.pid)));
                }
                (None, Some(other)) if !std::mem::replace(&mut has_named_migration, true) => {
                    self.warn(format!(
                        "{title} keeps {} waiting, which needs the whole table",
                        describe(other)
                    ));
                }
                (None, _) => {}
            }
            *updater = waiters.iter().find(|waiter| waiter.may_update).cloned();
            if let Some(limit) = self.time_limit
                && began.elapsed() >= limit
            {
                let mut why =
                    format!("stopped at the time limit of {} for a job under a row lock", time_text(limit));
                why.extend(
                    waiters.first().map(|waiter| format!("; {} waited for that lock", describe(waiter))),
                );
                return Ok(Err(self.reported(title, HandlerError::new(why))));
            }
        }
    }

    fn reported(&self, title: &str, error: HandlerError) -> HandlerError {
        self.warn(format!("{title} was {error}"));
        error
    }

    fn warn(&self, text: String) {
        self.sink.emit(Message::Note(Note { warn: true, text }));
    }
}

fn describe(waiter: &Waiter) -> String {
    match waiter.application.as_str() {
        "" => format!("session {}", waiter.pid),
        name => format!("session {} ({name})", waiter.pid),
    }
}

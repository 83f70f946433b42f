//! The trait for code that does the work of a job, and handlers for practice.

use std::future::Future;
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use serde::Deserialize;
use tokio::time::sleep;

use super::passwords::Passwords;
use crate::queue::Job;

/// The reason why a job was not done. Its text is stored as the last error of the job, without what's surely a secret.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{text}")]
pub struct HandlerError {
    text: String,
    kind: Kind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Failed,
    /// It has failed in a way that makes each retry harmful.
    StopsWorker,
    Later,
    UnknownType,
}

impl HandlerError {
    /// The attempt failed and counts.
    pub fn new(text: impl Into<String>) -> Self {
        Self { text: text.into(), kind: Kind::Failed }
    }

    /// Defers the job, because something external keeps it from running now. It's due again after the back-off, and the
    /// attempt doesn't count.
    pub fn later(text: impl Into<String>) -> Self {
        Self { text: text.into(), kind: Kind::Later }
    }

    /// This handler doesn't know the type of the job. The job is due again at once, for other workers, and the attempt
    /// doesn't count. This worker claims no jobs of that type for five minutes.
    pub fn unknown_type(text: impl Into<String>) -> Self {
        Self { text: text.into(), kind: Kind::UnknownType }
    }

    /// The attempt failed and counts, and the worker stops.
    pub(super) fn stopping_worker(text: String) -> Self {
        Self { text, kind: Kind::StopsWorker }
    }

    pub(crate) fn stops_worker(&self) -> bool {
        self.kind == Kind::StopsWorker
    }

    pub(crate) fn without_secrets(self, passwords: &Passwords) -> Self {
        Self { text: passwords.hide(&self.text), ..self }
    }

    /// Whether the job is deferred, so that the attempt doesn't count. Also true for an unknown job type.
    pub(crate) fn is_later(&self) -> bool {
        matches!(self.kind, Kind::Later | Kind::UnknownType)
    }

    /// Whether the handler doesn't know the type of the job.
    pub(crate) fn is_unknown_type(&self) -> bool {
        self.kind == Kind::UnknownType
    }
}

/// Does the work of a job.
///
/// It runs outside any transaction, and at least once: after a crash or a lost lease the same job runs again, perhaps
/// on another machine. Use [`Job::idempotency_key`] to apply its effects only once. The future is dropped when the
/// lease is lost or the grace time at shutdown is over. A panic counts as a failed attempt.
pub trait Handler: Send + Sync + 'static {
    /// Handles one job. `Ok` marks it done; an error records a failed attempt or defers the job.
    fn handle(&self, job: Job) -> impl Future<Output = Result<(), HandlerError>> + Send;

    /// The job types that this handler supports. The worker claims only these. Empty means all types.
    fn types(&self) -> &[String] {
        &[]
    }

    /// Whether this handler only pretends to work. If so, it only runs on queues that are marked as scratch.
    fn is_practice(&self) -> bool {
        false
    }

    /// Waits until anything that cancelled handlers left running, such as child processes, has exited. The worker calls
    /// this at shutdown, before it gives unfinished jobs back.
    fn wait_for_leftovers(&self) -> impl Future<Output = ()> + Send {
        std::future::ready(())
    }
}

/// What the worker asks of a [`Handler`], or of a command. It's type-erased, so that the worker is compiled once.
pub trait AnyHandler: Send + Sync {
    fn start(&self, job: Job) -> BoxFuture<'_, Result<(), HandlerError>>;
    fn types(&self) -> &[String];
    fn is_practice(&self) -> bool;
    /// A command needs the whole row of a hand-written table.
    fn runs_command(&self) -> bool;
    /// A command's deadline replaces the time limit of a job under a row lock.
    fn time_limit(&self) -> Option<Duration>;
    fn wait_for_leftovers(&self) -> BoxFuture<'_, ()>;
}

impl<H: Handler> AnyHandler for H {
    fn start(&self, job: Job) -> BoxFuture<'_, Result<(), HandlerError>> {
        self.handle(job).boxed()
    }

    fn types(&self) -> &[String] {
        Handler::types(self)
    }

    fn is_practice(&self) -> bool {
        Handler::is_practice(self)
    }

    fn runs_command(&self) -> bool {
        false
    }

    fn time_limit(&self) -> Option<Duration> {
        None
    }

    fn wait_for_leftovers(&self) -> BoxFuture<'_, ()> {
        Handler::wait_for_leftovers(self).boxed()
    }
}

/// Handlers that do no work, for practice and measurement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Practice {
    /// Does nothing.
    Noop,
    /// Sleeps for `ms` milliseconds and fails with probability `fail`. Both are in the payload.
    Simulate {
        /// Percent of `ms` to sleep: 400 makes a slow worker.
        pace: u32,
    },
}

/// The payload fields that `Practice::Simulate` reads.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Script {
    ms: f64,
    fail: f64,
}

impl Handler for Practice {
    async fn handle(&self, job: Job) -> Result<(), HandlerError> {
        let Self::Simulate { pace } = self else { return Ok(()) };
        let script: Script = serde_json::from_str(&job.payload).unwrap_or_default();
        let ms = script.ms.clamp(0.0, 3_600_000.0) * f64::from(*pace) / 100.0;
        if ms > 0.0 {
            sleep(Duration::from_secs_f64(ms / 1000.0)).await;
        }
        if fastrand::f64() < script.fail {
            return Err(HandlerError::new("simulated failure"));
        }
        Ok(())
    }

    fn is_practice(&self) -> bool {
        true
    }
}

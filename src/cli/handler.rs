//! Chooses a worker's handler, from the command line or the configuration file.

use std::ffi::OsString;
use std::time::Duration;

use futures_util::future::BoxFuture;

use super::logging::Writer;
use super::options::settings;
use super::shell_line::words_of;
use super::{Connect, Failure};
use crate::config::{HandlerKind, Handling, WorkerSettings};
use crate::model::FoundHandler;
use crate::queue;
use crate::text::error::hide_secrets;
use crate::text::{clean, fit, width};
use crate::worker::{AnyHandler, Exec, ExecError, HandlerError, Practice};

/// Maximum width of an error message in the log, in cells. The queue table stores more of the message.
const MAX_ERROR_WIDTH: usize = 200;

#[derive(Clone)]
pub(super) struct JobHandler {
    work: Work,
    /// What else the configuration says about its worker.
    pub handling: Handling,
    /// Gets a line for every attempt that fails or postpones its job.
    pub log: Option<Writer>,
}

#[derive(Clone)]
enum Work {
    Practice(Practice),
    Exec(Exec),
}

impl From<Practice> for JobHandler {
    fn from(practice: Practice) -> Self {
        Self { work: Work::Practice(practice), handling: Handling::default(), log: None }
    }
}

impl JobHandler {
    /// The handler chosen on the command line or in the configuration file, if any. Validated before the first claim.
    pub(super) fn find(
        name: Option<HandlerKind>,
        command: &[OsString],
        job_timeout: Option<Duration>,
        file: &Handling,
    ) -> Result<Option<Self>, Failure> {
        let name = match name {
            None if !command.is_empty() => Some(HandlerKind::Exec),
            None => file.kind(),
            given => given,
        };
        if name != Some(HandlerKind::Exec) && (!command.is_empty() || job_timeout.is_some()) {
            return Err(Failure::usage("a command and --job-timeout only work with --handler exec"));
        }
        let work = match name {
            None => return Ok(None),
            Some(HandlerKind::Simulate) => Work::Practice(Practice::Simulate { pace: 100 }),
            Some(HandlerKind::Noop) => Work::Practice(Practice::Noop),
            Some(HandlerKind::Exec) => Work::Exec(exec_handler(command, job_timeout, file)?),
        };
        Ok(Some(Self { work, handling: file.clone(), log: None }))
    }

    pub(super) fn name(&self) -> &'static str {
        match &self.work {
            Work::Practice(Practice::Noop) => "noop",
            Work::Practice(Practice::Simulate { .. }) => "simulate",
            Work::Exec(_) => "exec",
        }
    }

    pub(super) fn exec(&self) -> Option<&Exec> {
        match &self.work {
            Work::Exec(exec) => Some(exec),
            Work::Practice(_) => None,
        }
    }

    /// Checks that the program still exists.
    pub(super) fn check(&self) -> Result<(), ExecError> {
        self.exec().map_or(Ok(()), Exec::check)
    }
}

/// The options that say which configuration file has the dashboard's handler.
pub(super) struct HandlerSource(pub Connect);

impl HandlerSource {
    /// `None` if the file names no handler.
    pub(super) fn read(&self) -> Result<Option<(JobHandler, WorkerSettings, FoundHandler)>, Failure> {
        let settings = settings::load(&self.0)?.settings;
        Ok(JobHandler::find(None, &[], None, &settings.handling)?.map(|handler| {
            let (name, runs) = (handler.name().to_owned(), handler.exec().map(Exec::command_line));
            let found = FoundHandler {
                name,
                runs,
                queues: configured_queues(&self.0, &settings.handling),
                typed: None,
            };
            (handler, settings.worker, found)
        }))
    }

    /// The handler for a command that a person has typed, with the file's other settings.
    pub(super) fn typed(&self, line: &str) -> Result<(JobHandler, WorkerSettings, FoundHandler), Failure> {
        let settings = settings::load(&self.0)?.settings;
        let exec = exec_handler(&words_of(line).map_err(Failure::usage)?, None, &settings.handling)?;
        let runs = Some(exec.command_line());
        let handler = JobHandler { work: Work::Exec(exec), handling: settings.handling, log: None };
        let found = FoundHandler {
            name: handler.name().to_owned(),
            runs,
            queues: Vec::new(),
            typed: Some(line.to_owned()),
        };
        Ok((handler, settings.worker, found))
    }
}

/// The queues that the configuration file chooses for a worker. `--queue` and `--profile` override that choice.
pub(super) fn configured_queues(connect: &Connect, file: &Handling) -> Vec<String> {
    let is_overridden = connect.queue.is_some() || !connect.profile.is_empty();
    if is_overridden { Vec::new() } else { file.queues.clone() }
}

fn exec_handler(
    command: &[OsString],
    job_timeout: Option<Duration>,
    file: &Handling,
) -> Result<Exec, Failure> {
    let command = match command {
        [] => file.command.iter().map(OsString::from).collect(),
        given => given.to_vec(),
    };
    let Some((program, rest)) = command.split_first() else {
        return Err(Failure::usage(
            "--handler exec needs a command: give it after --, as in: pgwake work --queue jobs -- ./job --flag, or set command in \
             [worker] of the configuration file",
        ));
    };
    let exec = Exec::new(program, rest).map_err(Failure::usage)?;
    Ok(exec.deadline(job_timeout.or(file.job_timeout)))
}

impl JobHandler {
    async fn handle(&self, job: queue::Job) -> Result<(), HandlerError> {
        let (queue, id, attempts) = (job.queue.clone(), job.id.clone(), job.attempt.zip(job.max_attempts));
        let result = match &self.work {
            Work::Practice(practice) => crate::worker::Handler::handle(practice, job).await,
            Work::Exec(exec) => exec.start(job).await,
        };
        if let (Some(log), Err(error)) = (&self.log, &result) {
            let name = format!("{queue}: job {}", clean(&id));
            let attempt = attempts.map(|(n, most)| format!(" (attempt {n} of {most})")).unwrap_or_default();
            let what = if error.is_later() { "postponed".to_owned() } else { format!("failed{attempt}") };
            let why = clean(&hide_secrets(&error.to_string()));
            let why = fit(&why, width(&why).min(MAX_ERROR_WIDTH));
            log.log(format!("{name} {what}: {why}"));
        }
        result
    }
}

impl AnyHandler for JobHandler {
    fn start(&self, job: queue::Job) -> BoxFuture<'_, Result<(), HandlerError>> {
        Box::pin(self.handle(job))
    }

    fn types(&self) -> &[String] {
        &self.handling.types
    }

    fn is_practice(&self) -> bool {
        matches!(self.work, Work::Practice(_))
    }

    fn runs_command(&self) -> bool {
        self.exec().is_some()
    }

    fn time_limit(&self) -> Option<Duration> {
        self.exec()?.time_limit()
    }

    fn wait_for_leftovers(&self) -> BoxFuture<'_, ()> {
        match self.exec() {
            Some(exec) => exec.wait_for_leftovers(),
            None => Box::pin(std::future::ready(())),
        }
    }
}

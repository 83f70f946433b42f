//! The handler that runs a command for each job.

use std::env;
use std::ffi::{OsStr, OsString};
use std::io::ErrorKind;
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Stdio};
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use rustix::fs::{Access, access};
use rustix::process::Signal;
use tokio::io::AsyncWriteExt;
use tokio::process::Command;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::handler::{AnyHandler, HandlerError};
use super::output::{Output, TRIAL_OUTPUT, Tail, read_tail, text_of};
use super::process_group::{self, End, Groups, Limits};
use super::row_file;
use crate::queue::Job;
use crate::text::{clean, clean_block, time_text};
use crate::worker::finishing::inflight::cleanup_time;
use crate::worker::row_lock::APPLICATION_NAME;

/// EX_TEMPFAIL in sysexits.h: the job can't be done now.
const LATER: i32 = 75;
/// Exit status of a command that doesn't know the type of the job.
const UNKNOWN_TYPE: i32 = 76;
/// A shell exits with this plus the number of the signal that has killed its command.
const KILLED_IN_SHELL: i32 = 128;

tokio::task_local! {
    /// The worker's grace time.
    pub(crate) static GRACE: Duration;
}

/// The reason why a command can't be run at all.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ExecError {
    /// No program has this name.
    #[error("{0}: no such program; name one on the PATH, or give its path")]
    Missing(String),
    /// The file exists, but this user may not run it.
    #[error("{0}: not executable; make it a program with chmod +x")]
    NotExecutable(String),
}

/// Runs a command for each job, as the leader of a process group of its own.
///
/// The command reads the payload from standard input. Its standard output is thrown away. It inherits the environment
/// of pgwake, with PGWAKE_QUEUE, PGWAKE_JOB_ID, PGWAKE_JOB_TYPE, PGWAKE_JOB_KEY, PGWAKE_ATTEMPT, PGWAKE_MAX_ATTEMPTS,
/// PGWAKE_SCAN_REASON and PGWAKE_IDEMPOTENCY_KEY (the same at every attempt). Unknown values aren't set, and the
/// connection isn't passed on. For a hand-written table, PGWAKE_JOB_ROW_FILE names a file with the whole row as JSON.
///
/// | exit status | meaning |
/// |---|---|
/// | 0 | The job is done. |
/// | 75 | The job is deferred. The attempt doesn't count. |
/// | 76 | The command doesn't know this type of job, and leaves it to other workers. |
/// | any other, or a signal | The attempt failed. The end of standard error is stored as the error, without its secrets. |
///
/// The process group gets TERM at the deadline, at shutdown, and when the lease is lost. KILL follows two seconds later,
/// or after a quarter of the lease if that's less.
/// Processes that a failed command leaves in its group are killed. After exit status 0, they get the worker's grace time.
/// If one is still running then, it's stopped, the attempt has failed, and the worker stops.
#[derive(Clone, Debug)]
pub struct Exec {
    program: PathBuf,
    args: Vec<OsString>,
    deadline: Option<Duration>,
    groups: Arc<Groups>,
}

impl Exec {
    /// Creates a handler that runs `program` with `args`. `program` is a path, or a name to find on the PATH.
    ///
    /// # Errors
    /// If the program doesn't exist, or this user may not run it.
    pub fn new(program: impl AsRef<OsStr>, args: &[OsString]) -> Result<Self, ExecError> {
        let program = find_program(program.as_ref())?;
        Ok(Self { program, args: args.to_vec(), deadline: None, groups: Arc::default() })
    }

    /// Limits how long the command may run for one job.
    #[must_use]
    pub fn deadline(self, deadline: Option<Duration>) -> Self {
        Self { deadline, ..self }
    }

    /// Checks that the program still exists and may be run.
    ///
    /// # Errors
    /// If the program doesn't exist, or this user may not run it.
    pub fn check(&self) -> Result<(), ExecError> {
        find_program(self.program.as_os_str()).map(drop)
    }

    /// The program and its arguments, for display. Control characters are removed, and words with spaces are quoted.
    pub fn command_line(&self) -> String {
        let words =
            std::iter::once(self.program.as_os_str()).chain(self.args.iter().map(OsString::as_os_str));
        let words = words.map(|word| {
            let word = clean(&word.to_string_lossy());
            let is_plain = !word.is_empty() && !word.contains([' ', '\'', '"']);
            if is_plain { word } else { format!("{word:?}") }
        });
        words.collect::<Vec<_>>().join(" ")
    }

    /// Kills all running commands at once, with their process groups. Call it before the process exits.
    pub fn kill_all(&self) {
        self.groups.kill_all();
    }

    fn command(&self, job: &Job, stdout: Stdio) -> Command {
        let mut command = Command::new(&self.program);
        command.args(&self.args).stdin(Stdio::piped()).stdout(stdout).stderr(Stdio::piped());
        let number = |n: Option<i64>| n.map(|n| n.to_string());
        for (name, value) in [
            ("PGWAKE_QUEUE", Some(job.queue.clone())),
            // The pre-release name of PGWAKE_QUEUE.
            ("PGWAKE_JOB_ID", Some(job.id.clone())),
            ("PGWAKE_JOB_TYPE", Some(job.job_type.clone())),
            ("PGWAKE_JOB_KEY", job.key.clone()),
            ("PGWAKE_ATTEMPT", number(job.attempt)),
            ("PGWAKE_MAX_ATTEMPTS", number(job.max_attempts)),
            ("PGWAKE_SCAN_REASON", job.reason.map(|r| r.word().to_owned())),
            ("PGWAKE_IDEMPOTENCY_KEY", Some(job.idempotency_key.clone())),
        ] {
            match value {
                Some(value) => command.env(name, value),
                // If another worker's command started this pgwake, the variable may be inherited from that job.
                None => command.env_remove(name),
            };
        }
        if let Ok(name) = APPLICATION_NAME.try_with(String::clone) {
            command.env("PGAPPNAME", name);
        }
        command
    }
}

impl Exec {
    async fn handle(&self, job: Job) -> Result<(), HandlerError> {
        let trial = TRIAL_OUTPUT.try_with(Output::clone).ok();
        let mut command = self.command(&job, if trial.is_some() { Stdio::piped() } else { Stdio::null() });
        let Output { stdout: stdout_tail, stderr: tail } = trial.unwrap_or_default();
        let row = row_file::write().map_err(|e| {
            HandlerError::later(format!("the job's row could not be written to a file: {e}"))
        })?;
        match &row {
            Some(file) => command.env(row_file::VARIABLE, file.path()),
            None => command.env_remove(row_file::VARIABLE),
        };
        let limits =
            Limits { grace: GRACE.try_get().unwrap_or_default(), cleanup: cleanup_time(job.lease) };
        let started = process_group::start(&mut command, &self.groups, limits, |child| {
            let mut pipes = JoinSet::new();
            if let Some(stderr) = child.stderr.take() {
                pipes.spawn(read_tail(stderr, tail.clone()));
            }
            if let Some(stdout) = child.stdout.take() {
                pipes.spawn(read_tail(stdout, stdout_tail));
            }
            if let Some(mut stdin) = child.stdin.take() {
                // A command that doesn't read its input ends this task when it exits and closes the pipe.
                pipes.spawn(async move { drop(stdin.write_all(job.payload.as_bytes()).await) });
            }
            pipes
        });
        let (mut running, keep) = started.map_err(|e| start_error(&self.program, &e))?;
        let ended = match timeout(self.deadline.unwrap_or(Duration::MAX), &mut running).await {
            Ok(ended) => ended,
            Err(_) => {
                drop(keep);
                running.await
            }
        };
        match ended.unwrap_or_else(|error| Err(error.into())) {
            Ok(End::Exited(status)) => outcome_of(status, &tail),
            Ok(End::Stopped) => {
                let deadline = time_text(self.deadline.unwrap_or_default());
                Err(HandlerError::new(with_stderr(
                    &format!("stopped at its deadline of {deadline}"),
                    &tail,
                )))
            }
            Ok(End::CutShort) => {
                let why = "the command exited with 0, but left a process running, which pgwake had to stop; \
                           make the command wait for it";
                Err(HandlerError::stopping_worker(with_stderr(why, &tail)))
            }
            Err(error) => {
                Err(HandlerError::new(format!("could not find out how the command ended: {error}")))
            }
        }
    }
}

impl AnyHandler for Exec {
    fn start(&self, job: Job) -> BoxFuture<'_, Result<(), HandlerError>> {
        Box::pin(self.handle(job))
    }

    fn types(&self) -> &[String] {
        &[]
    }

    fn is_practice(&self) -> bool {
        false
    }

    fn runs_command(&self) -> bool {
        true
    }

    fn time_limit(&self) -> Option<Duration> {
        self.deadline
    }

    fn wait_for_leftovers(&self) -> BoxFuture<'_, ()> {
        Box::pin(self.groups.wait_until_empty())
    }
}

fn outcome_of(status: ExitStatus, tail: &Tail) -> Result<(), HandlerError> {
    let mut how = match status.code() {
        Some(0) => return Ok(()),
        Some(LATER) => return Err(HandlerError::later(with_stderr("exit status 75, later", tail))),
        Some(UNKNOWN_TYPE) => {
            return Err(HandlerError::unknown_type(with_stderr(
                "exit status 76, unknown type of job",
                tail,
            )));
        }
        Some(code) => format!("exit status {code}"),
        // The standard library writes "signal: 11 (SIGSEGV)".
        None => format!("killed by {status}").replace(':', ""),
    };
    let broken_pipe = Signal::PIPE.as_raw();
    if status.code() == Some(KILLED_IN_SHELL + broken_pipe) || status.signal() == Some(broken_pipe) {
        how += ", a broken pipe, as before `| grep -q` or `| head`; the work may be done";
    }
    Err(HandlerError::new(with_stderr(&how, tail)))
}

/// Appends the tail of standard error to `what`.
fn with_stderr(what: &str, tail: &Tail) -> String {
    match text_of(tail).as_str() {
        "" => what.to_owned(),
        text => format!("{what}: {text}"),
    }
}

/// Defers the job, since the program was runnable earlier. Oversized or invalid job values fail the attempt instead.
fn start_error(program: &Path, error: &std::io::Error) -> HandlerError {
    let text = format!("{} could not be started: {error}", program.display());
    match error.kind() {
        ErrorKind::ArgumentListTooLong | ErrorKind::InvalidInput => HandlerError::new(text),
        _ => HandlerError::later(text),
    }
}

fn find_program(name: &OsStr) -> Result<PathBuf, ExecError> {
    let shown = || clean_block(&name.to_string_lossy());
    let runs = |path: &Path| path.is_file() && access(path, Access::EXEC_OK).is_ok();
    let has_path = name.as_encoded_bytes().contains(&b'/');
    let folders = if has_path { OsString::new() } else { env::var_os("PATH").unwrap_or_default() };
    let found: Vec<PathBuf> = env::split_paths(&folders)
        .map(|folder| folder.join(name))
        .filter(|path| path.exists() && (has_path || !path.is_dir()))
        .collect();
    match found.iter().find(|p| runs(p)) {
        Some(path) => Ok(path.clone()),
        None if found.is_empty() => Err(ExecError::Missing(shown())),
        None => Err(ExecError::NotExecutable(shown())),
    }
}

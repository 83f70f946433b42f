//! Workers that run as a process of their own, so that drills can send them signals.

use std::io;
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use rustix::process::Signal;
use tokio::process::{Child, Command};
use tokio::time::timeout;

use super::fixture::Fixture;
use crate::demo::server::kill;
use crate::demo::{DemoError, ServerError};

/// `pgwake work`, or the program under test. It's killed when this is dropped.
pub(super) struct Process(Child);

impl Process {
    /// Starts a worker that runs up to 10 jobs, each as long as its payload says.
    pub(super) fn start(fixture: &Fixture<'_>, args: &[&str]) -> Result<Self, DemoError> {
        let program = fixture.worker.program();
        let (first, more) =
            program.split_first().ok_or_else(|| io::Error::other("the path of this program is unknown"))?;
        let mut command = Command::new(first);
        for (name, _) in std::env::vars_os().filter(|(n, _)| n.as_encoded_bytes().starts_with(b"PG")) {
            command.env_remove(name);
        }
        command
            .args(more)
            .envs(fixture.conninfo.as_variables())
            .args(["work", "--handler", "simulate", "--profile", fixture.queue.name()])
            .args(["--batch", "10", "--concurrency", "10"])
            .args(args)
            // Ignore the user's configuration file.
            .env("PGWAKE_CONFIG", "/dev/null")
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .kill_on_drop(true)
            .spawn()
            .map(Self)
            .map_err(|source| ServerError::Spawn { program: first.into(), source }.into())
    }

    pub(super) fn terminate(&self) -> Result<(), DemoError> {
        Ok(kill(self.0.id().unwrap_or_default(), Signal::TERM)?)
    }

    pub(super) async fn kill(&mut self) -> Result<(), DemoError> {
        Ok(self.0.kill().await?)
    }

    /// Waits for the process to exit. Returns `None` on timeout.
    pub(super) async fn wait(&mut self, within: Duration) -> Result<Option<ExitStatus>, DemoError> {
        Ok(timeout(within, self.0.wait()).await.ok().transpose()?)
    }
}

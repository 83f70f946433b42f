//! Background programs, and the unprivileged user who runs them if root runs pgwake.

use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};
use std::{env, io, thread};

use super::error::ServerError;

/// Variables that another user's programs get from root's environment.
const PASSED_ON: [&str; 4] = ["PATH", "LD_LIBRARY_PATH", "DYLD_LIBRARY_PATH", "TZ"];

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct User {
    pub(super) uid: u32,
    pub(super) gid: u32,
}

impl User {
    /// PostgreSQL refuses to run as root. Returns `postgres` or `nobody` for root, and `None` for an ordinary user.
    pub(super) fn instead_of_root() -> Result<Option<Self>, ServerError> {
        if !rustix::process::geteuid().is_root() {
            return Ok(None);
        }
        // `id` asks the name service, which may know more users than /etc/passwd
        ["postgres", "_postgres", "nobody"]
            .iter()
            .find_map(|name| Some(Self { uid: id("-u", name)?, gid: id("-g", name)? }))
            .filter(|user| user.uid != 0)
            .map(Some)
            .ok_or(ServerError::NoUser)
    }
}

/// Prepares a program that has no input and ignores the terminal's signals. With a `user`, it runs as that user with
/// almost nothing of root's environment.
pub(super) fn background(program: &Path, user: Option<&User>) -> Command {
    let mut command = Command::new(program);
    if user.is_some() && cfg!(target_os = "linux") {
        // In its own session, the program can't inject input into root's terminal.
        command = Command::new("setsid");
        command.arg(program);
    } else {
        command.process_group(0);
    }
    if let Some(user) = user {
        let environment = env::vars_os().filter(|(name, _)| PASSED_ON.iter().any(|passed| name == passed));
        command.uid(user.uid).gid(user.gid).env_clear().envs(environment);
    }
    command.current_dir("/").stdin(Stdio::null());
    command
}

/// Waits for a process to exit. Returns `None` on timeout.
pub(super) fn exit_within(child: &mut Child, within: Duration) -> io::Result<Option<ExitStatus>> {
    let deadline = Instant::now() + within;
    loop {
        match child.try_wait()? {
            None if Instant::now() < deadline => thread::sleep(Duration::from_millis(5)),
            done => return Ok(done),
        }
    }
}

fn id(what: &str, name: &str) -> Option<u32> {
    let out =
        Command::new("id").args([what, name]).stdin(Stdio::null()).stderr(Stdio::null()).output().ok()?;
    String::from_utf8(out.stdout).ok()?.trim().parse().ok()
}

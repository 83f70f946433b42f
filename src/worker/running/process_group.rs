//! Runs a command in a process group of its own, and ends the whole group with it.
//!
//! The OS may reuse a group's id once its last process has been reaped. So a child that has exited is first left as a
//! zombie, which reserves the id (`waitid` with `WNOWAIT`). After a failure, the child is reaped only once the rest of
//! the group has been killed. After a success, the processes that it has left reserve the id.

use std::collections::HashSet;
use std::convert::Infallible;
use std::process::ExitStatus;
use std::sync::Arc;
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, kill_process_group, waitid};
use tokio::process::{Child, Command};
use tokio::signal::unix::{Signal as Signals, SignalKind, signal};
use tokio::sync::{oneshot, watch};
use tokio::task::{JoinHandle, JoinSet};
use tokio::time::{sleep, timeout};

use super::group_members::has_living_member;

/// How long to wait after KILL until the group is gone.
const KILL_TIMEOUT: Duration = Duration::from_secs(1);
/// How long to read the pipes after the end of a command. A process that left the group may keep them open.
const PIPE_TIMEOUT: Duration = Duration::from_millis(100);

const BETWEEN_LOOKS: Duration = Duration::from_millis(20);

#[derive(Clone, Copy, Debug)]
pub(super) struct Limits {
    /// How long the rest of the group may run after the command has succeeded.
    pub grace: Duration,
    /// Time between TERM and KILL.
    pub cleanup: Duration,
}

#[derive(Debug)]
pub(super) enum End {
    Exited(ExitStatus),
    Stopped,
    /// The command has succeeded, but a process that it had started was stopped.
    CutShort,
}

/// Process groups of one handler that haven't ended completely.
#[derive(Debug, Default)]
pub(crate) struct Groups(watch::Sender<HashSet<Pid>>);

impl Groups {
    pub(super) async fn wait_until_empty(&self) {
        let _ = self.0.subscribe().wait_for(HashSet::is_empty).await;
    }

    pub(super) fn kill_all(&self) {
        for pid in self.0.borrow().iter() {
            let _ = kill_process_group(*pid, Signal::KILL);
        }
    }
}

/// A child process and its group. Dropping it kills the group.
struct Leader {
    child: Child,
    pid: Pid,
    groups: Arc<Groups>,
    /// SIGCHLD. Subscribed before the child is spawned, so that its exit isn't missed.
    child_signals: Signals,
    limits: Limits,
    has_succeeded: bool,
    /// Tasks that read and write the pipes until the group has exited. Otherwise a process that cleans up after TERM
    /// could die of SIGPIPE, or mistake a truncated payload for a complete one.
    pipes: JoinSet<()>,
}

impl Leader {
    /// Waits until the child has ended, and leaves it as a zombie. Returns whether its status was 0.
    async fn wait_for_exit(&mut self) -> bool {
        let options = WaitIdOptions::EXITED | WaitIdOptions::NOHANG | WaitIdOptions::NOWAIT;
        loop {
            match waitid(WaitId::Pid(self.pid), options) {
                Ok(None) => self.child_signals.recv().await,
                Ok(Some(status)) => return status.exit_status() == Some(0),
                Err(_) => return false,
            };
        }
    }

    /// Waits for the child, and returns its exit status. After a failure, it kills the rest of the group.
    /// After a success, it waits for the rest, and returns `None` if a process stays.
    async fn finish(&mut self) -> Option<std::io::Result<ExitStatus>> {
        self.has_succeeded = self.wait_for_exit().await;
        if self.has_succeeded {
            let _ = self.child.wait().await;
            // Even without a grace time, a process that only has to close its pipe may do that.
            if !self.is_gone_by(Instant::now() + self.limits.grace.max(PIPE_TIMEOUT)).await {
                return None;
            }
        } else {
            let _ = kill_process_group(self.pid, Signal::KILL);
        }
        // Reap the child while the set is locked, so that `kill_all` never signals a reused id.
        self.groups.0.send_modify(|groups| {
            let _ = self.child.try_wait();
            groups.remove(&self.pid);
        });
        Some(self.child.wait().await)
    }

    /// Sends TERM, then KILL to any process left after the time to clean up. Waits for the whole group, because the child
    /// may be a shell that exits at once while its program cleans up.
    async fn stop(mut self) {
        let _ = kill_process_group(self.pid, Signal::TERM);
        let end = Instant::now() + self.limits.cleanup;
        let mut gone = false;
        if timeout(self.limits.cleanup, self.child.wait()).await.is_ok() {
            // The id isn't reused while a process of the group lives.
            gone = self.is_gone_by(end).await;
        }
        if !gone {
            let _ = kill_process_group(self.pid, Signal::KILL);
            let _ = self.child.wait().await;
            self.is_gone_by(Instant::now() + KILL_TIMEOUT).await;
        }
        self.groups.0.send_modify(|groups| {
            groups.remove(&self.pid);
        });
    }

    /// Waits until the group has no living process. Returns `false` if some remain at `end`.
    async fn is_gone_by(&self, end: Instant) -> bool {
        while has_living_member(self.pid).await {
            if Instant::now() >= end {
                return false;
            }
            sleep(BETWEEN_LOOKS).await;
        }
        true
    }
}

impl Drop for Leader {
    fn drop(&mut self) {
        if self.groups.0.send_if_modified(|groups| groups.remove(&self.pid)) {
            let _ = kill_process_group(self.pid, Signal::KILL);
        }
    }
}

/// Starts a command in a new process group. `pipes` spawns the tasks that read and write the command's pipes. The
/// returned task ends when the group does. Dropping the returned sender stops the group with TERM, then KILL.
pub(super) fn start(
    command: &mut Command,
    groups: &Arc<Groups>,
    limits: Limits,
    pipes: impl FnOnce(&mut Child) -> JoinSet<()>,
) -> std::io::Result<(JoinHandle<std::io::Result<End>>, oneshot::Sender<Infallible>)> {
    let child_signals = signal(SignalKind::child())?;
    let mut child = command.process_group(0).spawn()?;
    let pid = child
        .id()
        .and_then(|id| i32::try_from(id).ok())
        .and_then(Pid::from_raw)
        .ok_or_else(|| std::io::Error::other("the process has no id"))?;
    groups.0.send_modify(|groups| {
        groups.insert(pid);
    });
    let pipes = pipes(&mut child);
    let mut leader =
        Leader { child, pid, groups: groups.clone(), child_signals, limits, has_succeeded: false, pipes };
    let (keep, dropped) = oneshot::channel();
    let running = tokio::spawn(async move {
        let status = tokio::select! {
            biased;
            status = leader.finish() => status,
            _ = dropped => None,
        };
        if let Some(status) = status {
            let _ =
                timeout(PIPE_TIMEOUT, async { while leader.pipes.join_next().await.is_some() {} }).await;
            return status.map(End::Exited);
        }
        let end = if leader.has_succeeded { End::CutShort } else { End::Stopped };
        leader.stop().await;
        Ok(end)
    });
    Ok((running, keep))
}

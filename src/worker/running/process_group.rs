//! Runs a command in a process group of its own, and ends the whole group with it.
//!
//! The OS may reuse a group's id once its last process has been reaped. So a child that has exited is first left as a
//! zombie, which reserves the id (`waitid` with `WNOWAIT`). The child is reaped only after the rest of the group has
//! been killed.

use std::collections::HashSet;
use std::convert::Infallible;
use std::process::ExitStatus;
use std::sync::Arc;
use std::time::{Duration, Instant};

use rustix::process::{
    Pid, Signal, WaitId, WaitIdOptions, kill_process_group, test_kill_process_group, waitid,
};
use tokio::process::{Child, Command};
use tokio::signal::unix::{Signal as Signals, SignalKind, signal};
use tokio::sync::{oneshot, watch};
use tokio::task::{JoinHandle, JoinSet};
use tokio::time::{sleep, timeout};

/// How long to wait after KILL until the group is gone.
const KILL_TIMEOUT: Duration = Duration::from_secs(1);
/// How long to read the pipes after the end of a command. A process that left the group may keep them open.
const PIPE_TIMEOUT: Duration = Duration::from_millis(100);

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
    /// Time between TERM and KILL.
    cleanup_time: Duration,
    /// Tasks that read and write the pipes until the group has exited. Otherwise a process that cleans up after TERM
    /// could die of SIGPIPE, or mistake a truncated payload for a complete one.
    pipes: JoinSet<()>,
}

impl Leader {
    /// Waits until the child has ended, and leaves it as a zombie.
    async fn wait_for_exit(&mut self) {
        let options = WaitIdOptions::EXITED | WaitIdOptions::NOHANG | WaitIdOptions::NOWAIT;
        while matches!(waitid(WaitId::Pid(self.pid), options), Ok(None)) {
            self.child_signals.recv().await;
        }
    }

    /// Waits for the child, kills the rest of its group, and returns the exit status.
    async fn finish(&mut self) -> std::io::Result<ExitStatus> {
        self.wait_for_exit().await;
        let _ = kill_process_group(self.pid, Signal::KILL);
        let _ = timeout(PIPE_TIMEOUT, async { while self.pipes.join_next().await.is_some() {} }).await;
        // Reap the child while the set is locked, so that `kill_all` never signals a reused id.
        self.groups.0.send_modify(|groups| {
            let _ = self.child.try_wait();
            groups.remove(&self.pid);
        });
        self.child.wait().await
    }

    /// Sends TERM, then KILL to any process left after `cleanup_time`. Waits for the whole group, because the child may
    /// be a shell that exits at once while its program cleans up.
    async fn stop(mut self) {
        let _ = kill_process_group(self.pid, Signal::TERM);
        let end = Instant::now() + self.cleanup_time;
        let mut gone = false;
        if timeout(self.cleanup_time, self.wait_for_exit()).await.is_ok() {
            // The id isn't reused while a process of the group lives.
            let _ = self.child.wait().await;
            gone = self.is_gone_by(end).await;
        }
        if !gone {
            let _ = kill_process_group(self.pid, Signal::KILL);
            let _ = self.child.wait().await;
            // An unreaped zombie still counts as a member of the group, so this wait needs a timeout.
            self.is_gone_by(Instant::now() + KILL_TIMEOUT).await;
        }
        self.groups.0.send_modify(|groups| {
            groups.remove(&self.pid);
        });
    }

    /// Waits until the group has no processes left. Returns `false` if some remain at `end`.
    async fn is_gone_by(&self, end: Instant) -> bool {
        while test_kill_process_group(self.pid).is_ok() {
            if Instant::now() >= end {
                return false;
            }
            sleep(Duration::from_millis(5)).await;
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
pub(crate) fn start(
    command: &mut Command,
    groups: &Arc<Groups>,
    cleanup_time: Duration,
    pipes: impl FnOnce(&mut Child) -> JoinSet<()>,
) -> std::io::Result<(JoinHandle<std::io::Result<ExitStatus>>, oneshot::Sender<Infallible>)> {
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
    let mut leader = Leader { child, pid, groups: groups.clone(), child_signals, cleanup_time, pipes };
    let (keep, dropped) = oneshot::channel();
    let running = tokio::spawn(async move {
        tokio::select! {
            status = leader.finish() => return status,
            _ = dropped => {}
        }
        leader.stop().await;
        Err(std::io::Error::other("the command was stopped"))
    });
    Ok((running, keep))
}

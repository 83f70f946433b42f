//! Runs a command in a process group of its own, and ends the whole group with it.
//!
//! The system may reuse the id of a group once its last process was reaped. So when the child has ended, it's first
//! left as a zombie that keeps the id (`waitid` with `WNOWAIT`). Then the rest of the group is killed, and only then
//! the child is reaped.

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
pub(super) struct Groups(watch::Sender<HashSet<Pid>>);

impl Groups {
    pub(super) fn len(&self) -> usize {
        self.0.borrow().len()
    }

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
    /// SIGCHLD. Subscribed before the child was started, so that its end isn't missed.
    child_signals: Signals,
    /// Time between TERM and KILL.
    cleanup_time: Duration,
    /// Read and write the pipes until the group has ended. Otherwise a process that cleans up after TERM could die of
    /// SIGPIPE, or take half a payload for a whole one.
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
        // The set is locked until the child is reaped, so that `kill_all` never signals another process with its id.
        self.groups.0.send_modify(|groups| {
            let _ = self.child.try_wait();
            groups.remove(&self.pid);
        });
        self.child.wait().await
    }

    /// Sends TERM, and KILL to processes that are still there after a while. It waits for the whole group, because the
    /// child may be a shell that ends at once while its program cleans up.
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
            // A zombie that nobody reaps counts as a process, so there's a limit.
            self.is_gone_by(Instant::now() + KILL_TIMEOUT).await;
        }
        self.groups.0.send_modify(|groups| {
            groups.remove(&self.pid);
        });
    }

    /// Waits until no process of the group is left, at most until `end`. Returns whether that's so.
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

/// Starts a command in a new process group. `pipes` returns tasks that read and write its pipes. The task ends with the
/// group. Dropping the sender stops the group with TERM, and then KILL.
pub(super) fn start(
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

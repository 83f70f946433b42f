//! Faults that block the queue until they are chosen again, or until somebody ends their sessions.

use std::collections::hash_map::Entry;

use chrono::TimeDelta;
use tokio::task::JoinSet;

use super::{Demo, DemoError};
use crate::model::Fault;
use crate::postgres::Purpose;
use crate::queue;

const LOCKED: usize = 200;
/// Notifications to send, about 8 kB each. 32 MB exceeds any socket buffer, and fills 0.4 % of the notification queue.
const NOTIFICATIONS: i64 = 4000;

pub(super) struct Blocker {
    pids: Vec<i32>,
    /// Sessions and tasks that end when this is dropped.
    _kept: Box<dyn Send>,
}

impl Blocker {
    fn new(pids: Vec<i32>, kept: impl Send + 'static) -> Self {
        Self { pids, _kept: Box::new(kept) }
    }
}

impl Demo {
    /// Whether this fault still blocks. It's forgotten if somebody has ended all of its sessions.
    pub(super) async fn is_blocking(&self, fault: Fault) -> bool {
        let mut blockers = self.blockers.lock().await;
        let Some(blocker) = blockers.get(&fault) else { return false };
        let left = async {
            Ok::<_, DemoError>(
                queue::count_sessions(&self.session(Purpose::Command).await?, &blocker.pids).await?,
            )
        };
        // The standby's name stays in the server's settings until the fault is chosen again.
        if fault != Fault::HoldCommit && matches!(left.await, Ok(0)) {
            blockers.remove(&fault);
        }
        blockers.contains_key(&fault)
    }

    /// Starts a blocking fault, or ends it if it's already active.
    pub(super) async fn toggle_blocker(&self, fault: Fault) -> Result<String, DemoError> {
        match self.blockers.lock().await.entry(fault) {
            Entry::Occupied(entry) => self.unblock(fault, &entry.remove()).await,
            Entry::Vacant(entry) => {
                let (blocker, text) = match fault {
                    Fault::HoldQueue => self.listen_in_transaction().await?,
                    Fault::DeafListener => self.stop_reading().await?,
                    Fault::HoldCommit => self.hold_commit().await?,
                    Fault::LockRows => self.lock_rows().await?,
                    _ => self.pending_alter().await?,
                };
                entry.insert(blocker);
                Ok(text)
            }
        }
    }

    async fn unblock(&self, fault: Fault, blocker: &Blocker) -> Result<String, DemoError> {
        let session = self.session(Purpose::Command).await?;
        if fault == Fault::HoldCommit {
            // This lets the waiting commit succeed, so nothing is lost.
            queue::block_synchronous_commits(&session, false).await?;
            return Ok("commits no longer wait for a standby".to_owned());
        }
        let mut ended = 0;
        for pid in &blocker.pids {
            ended += usize::from(queue::terminate_session(&session, *pid).await?);
        }
        Ok(match ended {
            0 => "the blocking session was already gone".to_owned(),
            1 => "ended the blocking session".to_owned(),
            n => format!("ended the {n} blocking sessions"),
        })
    }

    async fn listen_in_transaction(&self) -> Result<(Blocker, String), DemoError> {
        let session = self.session(Purpose::Listen).await?;
        let channel = self.worker_config.profiles[0].channel.as_deref().unwrap_or_default();
        queue::listen_in_transaction(&session, channel).await?;
        queue::fill_queue(&self.session(Purpose::Command).await?, NOTIFICATIONS).await?;
        let pid = session.pid();
        let text = format!("pid {pid} listens and stays in a transaction: notifications pile up");
        Ok((Blocker::new(vec![pid], session), text))
    }

    async fn stop_reading(&self) -> Result<(Blocker, String), DemoError> {
        let text = self.server.ask(|server| server.conninfo(super::DATABASE))?;
        let (listener, pid) = queue::start_deaf_listener(&text, "deaf-listener").await?;
        queue::fill_queue(&self.session(Purpose::Command).await?, NOTIFICATIONS).await?;
        Ok((Blocker::new(vec![pid], listener), format!("pid {pid} listens but doesn't read its wake-ups")))
    }

    async fn hold_commit(&self) -> Result<(Blocker, String), DemoError> {
        queue::block_synchronous_commits(&self.session(Purpose::Command).await?, true).await?;
        let session = self.session(Purpose::Command).await?;
        let pid = session.pid();
        let mut task = JoinSet::new();
        let commit = async move { drop(queue::run_for_long(&session, queue::COMMIT_JOB).await) };
        task.spawn_on(commit, &self.worker_config.runtime);
        let text = format!("pid {pid} commits a job and waits for a standby that doesn't exist");
        Ok((Blocker::new(vec![pid], task), text))
    }

    async fn lock_rows(&self) -> Result<(Blocker, String), DemoError> {
        // Pause the producers: while workers keep running new jobs, nobody would notice the locked jobs.
        self.controls.set_paused(true);
        let producer = self.producer().await?;
        // The jobs become due only after they are locked, so that no worker claims them first.
        producer.add_later(LOCKED, TimeDelta::seconds(2)).await?;
        let session = self.session(Purpose::Command).await?;
        let locked = queue::lock_ready(&session).await?;
        tokio::time::sleep(std::time::Duration::from_secs(2)).await;
        producer.jobs.wake(&producer.session).await?;
        let pid = session.pid();
        let controls = self.controls.clone();
        // Resume the producers when the session ends, whether through this fault or from the Sessions screen.
        self.worker_config.runtime.spawn(async move {
            session.wait_ended().await;
            controls.set_paused(false);
        });
        let text = format!("pid {pid} keeps {locked} waiting jobs locked; the producers pause");
        Ok((Blocker::new(vec![pid], ()), text))
    }

    async fn pending_alter(&self) -> Result<(Blocker, String), DemoError> {
        let reader = self.session(Purpose::Command).await?;
        queue::run_for_long(&reader, queue::READ_JOBS).await?;
        let alter = self.session(Purpose::Command).await?;
        let pids = vec![alter.pid(), reader.pid()];
        let text =
            format!("pid {} alters the table and waits for pid {}, which reads it", pids[0], pids[1]);
        let mut task = JoinSet::new();
        let alter = async move { drop(queue::run_for_long(&alter, queue::ALTER_JOBS).await) };
        task.spawn_on(alter, &self.worker_config.runtime);
        Ok((Blocker::new(pids, (reader, task)), text))
    }
}

//! Faults for the demo.

use serde::{Deserialize, Serialize};

use crate::model::text_enum::text_enum;

text_enum! {
    title:
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
    #[serde(rename_all = "snake_case")]
    pub enum Fault {
        /// Ends the LISTEN sessions of the dashboard and the workers.
        KillListener = "kill the listeners",
        /// One LISTEN session stops responding, but its socket stays open.
        FreezeListener = "freeze a listener for 30 seconds",
        ListenerDown = "add 100 jobs while no worker runs",
        /// A listener with an open transaction keeps the notification queue from shrinking.
        HoldQueue = "a listener in a long transaction",
        DeafListener = "a listener that doesn't read",
        /// A commit holds the NOTIFY commit lock while it waits for a standby that doesn't exist.
        HoldCommit = "a commit that waits for a standby",
        LockRows = "lock every due job",
        /// An ALTER TABLE waits for a reader, and everyone else waits behind it.
        PendingAlter = "an ALTER that waits for a reader",
        /// Producers add jobs, but send no wake-ups.
        MuteWakeups = "mute the wake-ups",
        /// Identical notifications in one transaction arrive as one.
        Burst = "add 1000 jobs and wake-ups in one commit",
        PauseProducers = "pause the producers",
        CrashWorker = "crash a worker that holds leases",
        /// The worker starts again afterwards.
        StopWorker = "stop a worker gracefully (SIGTERM)",
        KillWorkers = "kill every worker",
        /// The publisher has sent messages, but not marked them as SENT.
        CrashPublisher = "crash a relay after it has sent a message",
        Poison = "add a job that fails at every attempt",
        RestartFast = "restart the server",
        RestartImmediate = "crash and restart the server",
        /// Every job of one type fails.
        BadDeploy = "a bad deploy",
        /// The recurring job no longer comes. The others go on.
        StopScheduler = "stop the scheduler",
    }
}

impl Fault {
    /// Its line in the menu while it's on. `None` if it doesn't last.
    pub(crate) fn undo(self) -> Option<&'static str> {
        Some(match self {
            Self::HoldQueue => "undo: end the listener's transaction",
            Self::DeafListener => "undo: end the listener that doesn't read",
            Self::HoldCommit => "undo: end the commit that waits",
            Self::LockRows => "undo: unlock the due jobs",
            Self::PendingAlter => "undo: end the ALTER",
            Self::MuteWakeups => "undo: unmute the wake-ups",
            Self::PauseProducers => "undo: resume the producers",
            Self::KillWorkers => "undo: start the workers",
            Self::BadDeploy => "undo: roll the deploy back",
            Self::StopScheduler => "undo: start the scheduler",
            _ => return None,
        })
    }

    /// Whether a session keeps it on, so that it's over once that is ended.
    pub(crate) fn is_held_by_session(self) -> bool {
        matches!(
            self,
            Self::HoldQueue | Self::DeafListener | Self::HoldCommit | Self::LockRows | Self::PendingAlter
        )
    }

    /// The menu begins with these, which people meet most often.
    pub(crate) const COMMON: [Self; 6] = [
        Self::BadDeploy,
        Self::CrashWorker,
        Self::LockRows,
        Self::KillWorkers,
        Self::MuteWakeups,
        Self::RestartFast,
    ];

    /// The visible effect on the screen.
    pub fn expect(self) -> &'static str {
        match self {
            Self::BadDeploy => "invoice jobs fail; after the rollback, a retries them",
            Self::StopScheduler => "after 30 s, tmp-cleanup is overdue on the Jobs screen",
            Self::KillListener => "a lost connection (57P01), then its recovery time",
            Self::FreezeListener => "within 9 s: no answer to a heartbeat, then a reconnect and a scan",
            Self::ListenerDown => "ready jobs pile up; the startup scan finds them all",
            Self::HoldQueue => "the notification queue fills up; Sessions shows why",
            Self::DeafListener => "Sessions marks it, because the notification queue fills; K ends it",
            Self::HoldCommit => "producers wait; Sessions shows who holds the NOTIFY commit lock",
            Self::LockRows => "ready jobs are locked by another session; K ends it",
            Self::PendingAlter => "everyone waits for the ALTER, and the ALTER for a reader",
            Self::MuteWakeups => "only fallback scans find jobs, so jobs wait longer",
            Self::Burst => "one wake-up, 1000 jobs done",
            Self::PauseProducers => "no new jobs; the workers finish the others and sleep",
            Self::CrashWorker => "its jobs are stuck, until r releases them",
            Self::StopWorker => "it finishes its running jobs and leaves no lease",
            Self::KillWorkers => "leases expire; R releases them, w starts a worker here",
            Self::CrashPublisher => "p shows the outbox: its leases expire, the messages go out again",
            Self::Poison => "five attempts with growing delays, then the job has failed",
            Self::RestartFast => "all sessions end with 57P01, then they reconnect and scan",
            Self::RestartImmediate => "all sessions break; after recovery they reconnect and scan",
        }
    }
}

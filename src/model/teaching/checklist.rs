//! What each of the demo's faults leads to, and by which evidence the dashboard can tell.

use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};

use crate::model::Fault;

/// Part of the note that says that one of the demo's workers has lost its LISTEN session.
pub(crate) const LOST_LISTEN: &str = "lost its LISTEN session";
/// The type of the job that fails at every attempt.
pub(crate) const POISON: &str = "poison";
/// Number of jobs in a burst.
pub(crate) const BURST: u64 = 1000;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum InjectionStage {
    /// Announced beforehand, because some effects are over by the time the fault is done.
    Begins,
    Done,
    /// The fault was chosen again, which ended it.
    Undone,
    Failed,
}

/// What the demo did about a fault.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Injection {
    pub fault: Fault,
    pub stage: InjectionStage,
    /// When this stage was reached. The demo's server shares this clock.
    pub at: Option<DateTime<Utc>>,
    /// The worker that was hit.
    pub worker: Option<String>,
    /// Number of jobs that a crashed worker held.
    pub held: Option<u64>,
    pub is_muted: bool,
}

/// Evidence in the dashboard's samples and events.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Sign {
    /// The finding with this name applies.
    Finding(&'static str),
    /// That finding applies, and is no longer pending.
    Warning(&'static str),
    NoProblem,
    Undone,
    OwnSessionLost,
    OwnSessionsBack,
    WorkerStoppedListening,
    WorkerReconnected,
    StartupScan,
    FoundAtStartup,
    FoundByTimer,
    /// No job that was due when the fault was done is still waiting.
    NoneWaits,
    JobsWait,
    NotificationsPileUp,
    NotificationsGone,
    CommitLockStuck,
    CommitLockFree,
    AlterWaits,
    TableFree,
    SilentCommit,
    WakeUpsBack,
    BurstCommitted,
    BurstFolded,
    BurstDone,
    NoArrivals,
    Idle,
    CommitsBack,
    WorkerGone,
    WorkerHolds,
    WorkerHoldsNothing,
    WorkerBack,
    NoWorkerAlive,
    AnyWorkerAlive,
    PoisonAttemptFailed,
    OthersGetDone,
    PoisonFailed,
    ScheduleOverdue,
    SchedulesOnTime,
}

/// One item of a checklist.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Effect {
    pub sign: Sign,
    pub text: String,
    /// Whether it counts only after all items above it. A queue is also well before the fault takes effect.
    pub is_sequel: bool,
}

fn see(sign: Sign, text: impl Into<String>) -> Effect {
    Effect { sign, text: text.into(), is_sequel: false }
}

fn then(sign: Sign, text: impl Into<String>) -> Effect {
    Effect { is_sequel: true, ..see(sign, text) }
}

impl Injection {
    pub fn new(fault: Fault, stage: InjectionStage) -> Self {
        Self { fault, stage, at: None, worker: None, held: None, is_muted: false }
    }

    /// The queue in which the fault shows.
    pub(crate) fn queue(&self) -> &'static str {
        if self.fault == Fault::CrashPublisher { "outbox" } else { "jobs" }
    }

    /// The checklist, without the items that can't come true this time.
    pub(crate) fn checks(&self) -> Vec<Effect> {
        let mut checks = self.all_checks();
        if self.is_muted {
            checks.retain(|check| check.sign != Sign::BurstFolded);
        }
        if self.held == Some(0) {
            checks.retain(|check| !matches!(check.sign, Sign::WorkerHolds | Sign::WorkerHoldsNothing));
        }
        checks
    }

    fn all_checks(&self) -> Vec<Effect> {
        let worker = self.worker.as_deref().unwrap_or("the worker");
        let well = then(Sign::NoProblem, "all is well again");
        let rescans =
            see(Sign::WorkerReconnected, "a worker reconnects, and looks for jobs that it missed");
        let piles_up = see(Sign::NotificationsPileUp, "notifications pile up in the server");
        let shrinks = then(Sign::NotificationsGone, "you end its session in Sessions, and they are gone");
        match self.fault {
            Fault::BadDeploy => vec![
                see(Sign::Warning("failing"), "pgwake warns of the type that fails, and names its error"),
                then(Sign::Undone, "you choose the fault again, which rolls the deploy back"),
                then(
                    Sign::NoProblem,
                    "jobs succeed again; if any stay failed, the Overview offers a retry",
                ),
            ],
            Fault::StopScheduler => vec![
                see(Sign::ScheduleOverdue, "pgwake says when the recurring job last ran"),
                then(Sign::Undone, "you choose the fault again, which starts the scheduler"),
                then(Sign::SchedulesOnTime, "the job is on time again"),
            ],
            Fault::KillListener => vec![
                see(Sign::OwnSessionLost, "pgwake loses its LISTEN session"),
                then(Sign::OwnSessionsBack, "it listens again"),
                rescans,
                well,
            ],
            Fault::FreezeListener => vec![
                see(Sign::WorkerStoppedListening, format!("{worker} gets no answer to a heartbeat")),
                then(Sign::WorkerReconnected, "it reconnects, and looks for jobs that it missed"),
                well,
            ],
            Fault::ListenerDown => vec![
                see(Sign::StartupScan, "a starting worker looks into the table first"),
                see(Sign::FoundAtStartup, "it finds jobs whose wake-up nobody heard"),
                then(Sign::NoneWaits, "all of them are claimed"),
            ],
            Fault::HoldQueue => vec![
                piles_up,
                see(Sign::Finding("listener-transaction"), "pgwake names the listener in a transaction"),
                shrinks,
                well,
            ],
            Fault::DeafListener => vec![
                piles_up,
                see(Sign::Finding("listener-not-reading"), "pgwake names the listener that doesn't read"),
                shrinks,
                well,
            ],
            Fault::HoldCommit => vec![
                see(Sign::CommitLockStuck, "the commit keeps the lock that every NOTIFY needs"),
                see(Sign::Finding("notify-lock"), "pgwake names the session that holds the lock"),
                then(Sign::CommitLockFree, "you choose the fault again, and producers can commit"),
                well,
            ],
            Fault::LockRows => vec![
                see(Sign::JobsWait, "jobs are due, and wait"),
                see(Sign::Finding("rows-locked"), "pgwake names the session that locks them"),
                then(Sign::NoneWaits, "you end that session, and workers claim the jobs"),
                well,
            ],
            Fault::PendingAlter => vec![
                see(Sign::AlterWaits, "the ALTER waits for the reader"),
                see(Sign::Finding("table-locked"), "pgwake says that the table is locked"),
                then(Sign::TableFree, "you end one of the two in Sessions, and the lock is gone"),
                well,
            ],
            Fault::MuteWakeups => vec![
                see(Sign::SilentCommit, "jobs are committed without a wake-up"),
                see(Sign::Finding("wake-ups-missing"), "pgwake says that wake-ups don't arrive"),
                see(Sign::FoundByTimer, "a worker's timer finds the jobs: late, but not lost"),
                then(Sign::WakeUpsBack, "you choose the fault again, and wake-ups arrive"),
                well,
            ],
            Fault::Burst => vec![
                see(Sign::BurstCommitted, "one commit adds 1,000 jobs"),
                see(Sign::BurstFolded, "its 1,000 equal wake-ups arrive as one"),
                then(Sign::BurstDone, "the workers do all the jobs"),
            ],
            Fault::PauseProducers => vec![
                see(Sign::NoArrivals, "no new jobs arrive"),
                see(Sign::Idle, "the workers finish the others, and sleep"),
                then(Sign::CommitsBack, "you resume the producers, and jobs arrive"),
            ],
            Fault::CrashWorker => {
                let jobs = match self.held {
                    None => "jobs".to_owned(),
                    Some(1) => "job".to_owned(),
                    Some(n) => format!("{n} jobs"),
                };
                vec![
                    see(Sign::WorkerGone, format!("pgwake sees that {worker} is dead")),
                    see(Sign::WorkerHolds, format!("it still holds its {jobs}")),
                    then(Sign::WorkerHoldsNothing, "you release them on the Overview"),
                    well,
                ]
            }
            Fault::StopWorker => vec![
                see(Sign::WorkerGone, format!("{worker} leaves")),
                then(Sign::WorkerHoldsNothing, "it leaves no lease behind"),
                then(Sign::WorkerBack, "it starts again"),
            ],
            Fault::KillWorkers => vec![
                see(Sign::NoWorkerAlive, "every worker is dead"),
                see(Sign::Finding("no-worker"), "pgwake says that jobs wait, and no worker is alive"),
                then(Sign::AnyWorkerAlive, "you choose the fault again, or start a worker here"),
                well,
            ],
            Fault::CrashPublisher => vec![
                see(Sign::WorkerHolds, format!("in the outbox, {worker} still holds its messages")),
                then(Sign::WorkerHoldsNothing, "its leases end, so that the messages go out again"),
            ],
            Fault::Poison => vec![
                see(Sign::PoisonAttemptFailed, "an attempt fails, and the job waits for the next"),
                then(Sign::OthersGetDone, "other jobs still get done"),
                then(Sign::PoisonFailed, "after the fifth attempt, the job has failed for good"),
            ],
            Fault::RestartFast | Fault::RestartImmediate => vec![
                see(Sign::OwnSessionLost, "pgwake loses its sessions"),
                then(Sign::OwnSessionsBack, "it connects and listens again"),
                rescans,
                well,
            ],
        }
    }
}

//! The worker under test, and the handler that drills give it.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::model::Message;
use crate::postgres::{Conninfo, Error, Purpose, Session};
use crate::queue::{self, Job};
use crate::worker::{self, Handler, HandlerError, Stop, Summary, WorkerError};

pub struct WorkerArgs {
    pub setup: worker::Setup,
    pub handler: DrillHandler,
}

pub struct RunningWorker {
    pub stop: Stop,
    /// Dropping this task has the effect of a crash: nothing is given back or recorded.
    pub task: JoinSet<Result<Summary, WorkerError>>,
}

impl RunningWorker {
    pub(super) async fn stop(mut self) {
        self.stop.stop();
        self.task.join_next().await;
    }

    pub(super) async fn crash(mut self) {
        self.task.shutdown().await;
    }
}

/// A worker implementation to run drills against. A drill that can't fail proves nothing, so the tests also run each
/// drill against a deliberately faulty worker.
pub trait Worker: Send + Sync {
    fn start(&self, args: WorkerArgs) -> RunningWorker;

    /// A `pgwake`-compatible program and its leading arguments, for drills that need a separate process.
    fn program(&self) -> Vec<OsString>;

    /// Whether a faulty worker has made its mistake. The drill then waits only briefly for each result.
    fn has_gone_wrong(&self) -> bool {
        false
    }
}

pub struct PgwakeWorker;

impl Worker for PgwakeWorker {
    fn start(&self, args: WorkerArgs) -> RunningWorker {
        let (stop, stopped) = Stop::new();
        let sink = Arc::new(|_: Message| ());
        let mut task = JoinSet::new();
        task.spawn(worker::run_with_messages(args.setup, args.handler, None, sink, stopped));
        RunningWorker { stop, task }
    }

    fn program(&self) -> Vec<OsString> {
        std::env::current_exe().map(|path| vec![path.into_os_string()]).unwrap_or_default()
    }
}

/// Handlers retry their effects for this long while the server is down.
const SEND_WITHIN: Duration = Duration::from_secs(30);

/// Records what handlers do. Effects go into a table through a separate session. Running jobs are tracked in memory.
pub(super) struct HandlerLog {
    conninfo: Conninfo,
    session: tokio::sync::Mutex<Option<Session>>,
    /// One `Arc` per job. Each handler running the job holds a clone, so the reference count shows how many there are.
    running: Mutex<BTreeMap<String, Arc<()>>>,
    overlaps: AtomicU64,
}

impl HandlerLog {
    pub(super) fn new(conninfo: Conninfo) -> Arc<Self> {
        Arc::new(Self {
            conninfo,
            session: tokio::sync::Mutex::default(),
            running: Mutex::default(),
            overlaps: AtomicU64::new(0),
        })
    }

    /// How often a job was started while another handler was running it.
    pub(super) fn overlaps(&self) -> u64 {
        self.overlaps.load(Ordering::Relaxed)
    }

    pub(super) fn count_running(&self) -> usize {
        let running = self.running.lock();
        running.values().map(|job| Arc::strong_count(job) - 1).sum()
    }

    /// Counts a job as running until the returned value is dropped.
    fn start(&self, key: &str) -> Arc<()> {
        let mut running = self.running.lock();
        let job = running.entry(key.to_owned()).or_default().clone();
        // The map and this handler hold one reference each. A third belongs to another handler.
        if Arc::strong_count(&job) > 2 {
            self.overlaps.fetch_add(1, Ordering::Relaxed);
        }
        job
    }

    /// Records an attempt, with or without its effect. Reconnects and retries for up to `SEND_WITHIN`.
    async fn record(&self, key: &str, with_effect: bool) -> Result<(), Error> {
        let end = Instant::now() + SEND_WITHIN;
        loop {
            match self.try_record(key, with_effect).await {
                Err(_) if Instant::now() < end => sleep(Duration::from_millis(50)).await,
                result => return result,
            }
        }
    }

    async fn try_record(&self, key: &str, with_effect: bool) -> Result<(), Error> {
        let mut kept = self.session.lock().await;
        let session = match kept.take() {
            Some(session) => session,
            None => Session::connect(&self.conninfo, Purpose::Command).await?,
        };
        queue::note_attempt(&session, key, with_effect).await?;
        *kept = Some(session);
        Ok(())
    }
}

/// Jobs of this type fail every time.
pub(super) const POISON: &str = "poison";

/// Jobs of this type have no effect, because a fail-over will take them away.
pub(super) const VANISHING: &str = "vanishing";

/// Where a handler hangs until its worker ends.
#[derive(Clone)]
pub(super) enum Hang {
    AtOnce,
    /// Before the effect, but only until the drill notifies the handler.
    Until(Arc<Notify>),
    /// Only for [`VANISHING`] jobs, and only until the drill notifies their handlers.
    IfVanishing(Arc<Notify>),
    /// Before the effect if the job's id is odd, after it if it's even.
    AroundEffect,
}

/// Sleeps, then sends one effect with the job's id as its key.
#[derive(Clone)]
pub struct DrillHandler {
    pub(super) log: Arc<HandlerLog>,
    pub(super) takes: Duration,
    pub(super) hang: Option<Hang>,
}

impl Handler for DrillHandler {
    async fn handle(&self, job: Job) -> Result<(), HandlerError> {
        if let Some(Hang::IfVanishing(end)) = self.hang.as_ref().filter(|_| job.job_type == VANISHING) {
            // Before the job counts as running, so that it can't miss the notification.
            let ended = end.notified();
            let _running = self.log.start(&job.id);
            ended.await;
            return Ok(());
        }
        let _running = self.log.start(&job.id);
        let failed = |e: Error| HandlerError::new(e.to_string());
        let odd = job.id.ends_with(['1', '3', '5', '7', '9']);
        match &self.hang {
            Some(Hang::Until(end)) => end.notified().await,
            Some(Hang::AtOnce) => return std::future::pending().await,
            Some(Hang::AroundEffect) if odd => return std::future::pending().await,
            _ => sleep(self.takes).await,
        }
        let is_poison = job.job_type == POISON;
        self.log.record(&job.id, !is_poison).await.map_err(failed)?;
        if matches!(self.hang, Some(Hang::AroundEffect)) {
            return std::future::pending().await;
        }
        if is_poison { Err(HandlerError::new("poison")) } else { Ok(()) }
    }

    fn is_practice(&self) -> bool {
        true
    }
}

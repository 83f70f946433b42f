//! A minimal worker that can be given one deliberate flaw. The drills must catch each flaw.

#![allow(dead_code, clippy::unwrap_used, clippy::expect_used, missing_docs)]

use std::ffi::OsString;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::future::join_all;
use pgwake::demo::drill::{DrillHandler, RunningWorker, Worker, WorkerArgs};
use pgwake::model::Message;
use pgwake::postgres::{Error, ListenConfig, ListenState, Listener, Purpose, Session};
use pgwake::queue::{ClaimRequest, Failure, Giveback, Job, Mark, Queue, listen_in_transaction};
use pgwake::worker::{Handler, Setup, Stop, Summary};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::sleep;

/// The mistake that the worker makes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Flaw {
    /// No flaw. If this worker passes a drill and a flawed one fails it, the drill caught the flaw.
    None,
    /// Doesn't scan at startup.
    NoStartupScan,
    /// Starts listening only after its first scan.
    ListensAfterScan,
    /// Claims only jobs that are due later than those it has already claimed.
    OnlyLaterJobs,
    /// Has no fallback scan.
    NoFallback,
    /// Claims only one job per wake-up.
    OneJobPerWakeup,
    /// Doesn't run jobs whose lease has expired.
    NoTakeover,
    /// Gives a failed job back without counting the attempt.
    EndlessRetries,
    /// Marks a job as done before running it.
    DoneFirst,
    /// Doesn't scan after its LISTEN session reconnects.
    NoScanOnReconnect,
    /// Assumes that its LISTEN session works as long as the socket is open.
    NoHeartbeat,
    /// Exits when it loses the connection.
    NoReconnect,
    /// Listens on a second session, inside a transaction that stays open.
    ListensInTransaction,
    /// Finishes a job by its id alone, without checking the lease token.
    NoToken,
    /// Takes a job for done if it couldn't record the result of a job with the same id.
    TrustsIds,
}

#[derive(Clone)]
pub struct Twin {
    pub flaw: Flaw,
    pub program: Vec<OsString>,
    /// How often the flaw has made the worker leave jobs alone.
    mistakes: Arc<AtomicUsize>,
}

impl Twin {
    pub fn with(flaw: Flaw) -> Self {
        Self { flaw, program: vec![env!("CARGO_BIN_EXE_pgwake").into()], mistakes: Arc::default() }
    }

    /// Runs `program` instead of the `pgwake` binary.
    pub fn process(program: &[&str]) -> Self {
        Self { program: program.iter().map(OsString::from).collect(), ..Self::with(Flaw::None) }
    }
}

impl Worker for Twin {
    fn start(&self, args: WorkerArgs) -> RunningWorker {
        let (stop, ear) = Stop::new();
        let mark = Mutex::new(Mark::HEAD);
        let life = Life {
            flaw: self.flaw,
            mistakes: self.mistakes.clone(),
            setup: args.setup,
            handler: args.handler,
            mark,
            unrecorded: Mutex::default(),
            at_work: tokio::sync::RwLock::default(),
        };
        let mut task = JoinSet::new();
        task.spawn(async move {
            life.run(ear).await;
            Ok(Summary::default())
        });
        RunningWorker { stop, task }
    }

    fn program(&self) -> Vec<OsString> {
        self.program.clone()
    }

    fn has_gone_wrong(&self) -> bool {
        let harmless = match self.flaw {
            // No job waits at the drill's first cut, and its first commit has only one job.
            Flaw::NoScanOnReconnect | Flaw::OneJobPerWakeup => 1,
            // The poison job has five attempts.
            Flaw::EndlessRetries => 5,
            _ => 0,
        };
        self.mistakes.load(Ordering::Relaxed) > harmless
    }
}

struct Life {
    flaw: Flaw,
    mistakes: Arc<AtomicUsize>,
    setup: Setup,
    handler: DrillHandler,
    /// The due time of the last claimed job.
    mark: Mutex<Mark>,
    /// Ids of finished jobs whose results couldn't be recorded.
    unrecorded: Mutex<Vec<String>>,
    /// Each job holds it until its result is recorded.
    at_work: tokio::sync::RwLock<()>,
}

impl Life {
    fn has(&self, flaw: Flaw) -> bool {
        self.flaw == flaw
    }

    /// Whether the worker makes this mistake now. If so, it's counted.
    fn errs(&self, flaw: Flaw) -> bool {
        self.mistakes.fetch_add(usize::from(self.has(flaw)), Ordering::Relaxed);
        self.has(flaw)
    }

    async fn run(self, mut stop: watch::Receiver<bool>) {
        let mut config = ListenConfig::new(
            self.setup.conninfo.clone(),
            self.setup.profiles[0].channel.clone().into_iter().collect(),
        )
        .unwrap();
        if self.has(Flaw::NoHeartbeat) {
            config.heartbeat = Duration::from_secs(3600);
        }
        let mut second = None;
        if self.has(Flaw::ListensInTransaction) {
            let session = Session::connect(&self.setup.conninfo, Purpose::Listen).await.unwrap();
            listen_in_transaction(&session, &config.channels[0]).await.unwrap();
            second = Some(session);
        }
        if self.has(Flaw::ListensAfterScan) {
            self.drain().await.unwrap();
        }
        let listener = Listener::start(config, Arc::new(|_: Message| ()));
        let stopped = async {
            let _ = stop.wait_for(|stop| *stop).await;
            // This flaw shows only once the late result is in the table.
            if self.has(Flaw::NoToken) {
                drop(self.at_work.write().await);
            }
        };
        tokio::select! {
            () = stopped => {}
            () = self.live(&listener) => {}
        }
        drop(second);
    }

    async fn live(&self, listener: &Listener) {
        let mut wakes = listener.wakes();
        let mut state = listener.state();
        let mut due = !self.errs(Flaw::NoStartupScan) && !self.errs(Flaw::ListensAfterScan);
        let _ = state.wait_for(|s| matches!(s, ListenState::Up { .. })).await;
        loop {
            if due && self.drain().await.is_err() {
                if self.errs(Flaw::NoReconnect) {
                    return;
                }
                sleep(Duration::from_millis(50)).await;
                continue;
            }
            let fallback = if self.has(Flaw::NoFallback) {
                Duration::from_secs(3600)
            } else {
                self.setup.settings.fallback
            };
            due = tokio::select! {
                _ = wakes.recv() => true,
                changed = state.changed() => {
                    changed.unwrap();
                    matches!(*state.borrow_and_update(), ListenState::Up { .. }) && !self.errs(Flaw::NoScanOnReconnect)
                }
                () = sleep(fallback) => true,
            };
        }
    }

    /// Claims until nothing is due.
    async fn drain(&self) -> Result<(), Error> {
        let session = Session::connect(&self.setup.conninfo, Purpose::Work).await?;
        let queue = Queue::open(&session, self.setup.profiles[0].clone()).await.map_err(|e| match e {
            pgwake::queue::QueueError::Pg(e) => e,
            other => panic!("{other}"),
        })?;
        let s = &self.setup.settings;
        let batch = if self.has(Flaw::OneJobPerWakeup) { 1 } else { s.batch };
        loop {
            let mark = *self.mark.lock().unwrap();
            let request =
                ClaimRequest { from: mark, ..ClaimRequest::new(&self.setup.name, batch, s.lease) };
            let claim = queue.claim_with(&session, &request).await?;
            if self.has(Flaw::OnlyLaterJobs) {
                *self.mark.lock().unwrap() = mark.max(claim.last_due);
            }
            if claim.jobs.is_empty() {
                return Ok(());
            }
            let jobs: Vec<Job> = claim
                .jobs
                .into_iter()
                .filter(|j| !(j.was_expired && self.errs(Flaw::NoTakeover)))
                .collect();
            join_all(jobs.into_iter().map(|job| self.handle(&queue, &session, job))).await;
            if self.errs(Flaw::OneJobPerWakeup) {
                return Ok(());
            }
        }
    }

    async fn handle(&self, queue: &Queue, session: &Session, job: Job) {
        let _at_work = self.at_work.read().await;
        let (id, token) = (job.id.clone(), job.token.clone());
        if self.has(Flaw::DoneFirst) {
            let _ = queue.done(session, &[(id.clone(), token.clone())]).await;
        }
        let is_known = self.has(Flaw::TrustsIds) && self.unrecorded.lock().unwrap().contains(&id);
        let result = if is_known { Ok(()) } else { self.handler.handle(job).await };
        match result {
            Ok(()) if self.has(Flaw::NoToken) => {
                let sql = format!(
                    "update pgwake.jobs set status = 'done', finished_at = now(), locked_by = null, \
                     locked_until = null, lease_token = null where id = {id}"
                );
                drop(session.batch(&sql, Duration::from_secs(5)).await);
            }
            Ok(()) => {
                if queue.done(session, &[(id.clone(), token)]).await.is_err() {
                    self.unrecorded.lock().unwrap().push(id);
                }
            }
            Err(_) if self.errs(Flaw::EndlessRetries) => {
                drop(queue.give_back(session, &[Giveback { id, token, started: false }]).await);
            }
            Err(e) => {
                let failure =
                    Failure { id, token, error: e.to_string(), delay: Duration::from_millis(100) };
                drop(queue.failed(session, &[failure]).await);
            }
        }
    }
}

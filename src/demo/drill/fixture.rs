//! The fixture of a drill: a scratch database with one queue, and the worker under test.

use std::slice::from_ref;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::time::sleep;

use super::worker::{DrillHandler, HandlerLog, RunningWorker, Worker, WorkerArgs};
use super::{DemoError, Drill, DrillOptions, Report};
use crate::demo::shared_server::{SharedServer, install_queues};
use crate::postgres::{Conninfo, Error, Session};
use crate::queue::profile::Profile;
use crate::queue::{self, NewJob, Queue, Tally};
use crate::{config, worker};

/// Longer than any drill, so that fallback scans can't help the worker.
const NO_FALLBACK: Duration = Duration::from_secs(600);

pub(super) fn settings() -> config::WorkerSettings {
    config::WorkerSettings {
        lease: Duration::from_secs(30),
        fallback: NO_FALLBACK,
        batch: 10,
        concurrency: 10,
        budget: None,
        grace: Duration::from_secs(2),
        backoff: Duration::from_millis(100),
        backoff_max: Duration::from_millis(400),
        ..config::WorkerSettings::default()
    }
}

pub(super) struct Fixture<'a> {
    pub worker: &'a dyn Worker,
    pub server: SharedServer,
    pub conninfo: Conninfo,
    pub session: Session,
    pub queue: Queue,
    pub log: Arc<HandlerLog>,
    patience: Duration,
}

impl<'a> Fixture<'a> {
    /// Creates the drill's queue in a new database.
    pub(super) async fn new(
        server: SharedServer,
        conninfo: Conninfo,
        drill: &Drill,
        options: &DrillOptions<'a>,
    ) -> Result<Self, DemoError> {
        let profile = Profile::find(drill.queue)?;
        let session = install_queues(&conninfo, from_ref(&profile)).await?;
        queue::create_effects(&session).await?;
        let queue = Queue::open(&session, profile).await?;
        let log = HandlerLog::new(conninfo.clone());
        let (worker, patience) = (options.worker, options.patience);
        Ok(Self { worker, server, conninfo, session, queue, log, patience })
    }

    /// Time that a scan and its claim may take on a busy machine.
    pub(super) fn slack(&self) -> Duration {
        (self.patience / 30).max(Duration::from_secs(2))
    }

    /// Adds `n` jobs in one commit with a wake-up.
    pub(super) async fn enqueue(&self, n: usize) -> Result<(), DemoError> {
        self.queue.enqueue(&self.session, &jobs("drill", n)).await?;
        Ok(())
    }

    /// Adds `n` jobs in one commit without a wake-up.
    pub(super) async fn enqueue_quiet(&self, n: usize) -> Result<(), DemoError> {
        self.queue.enqueue_quiet(&self.session, &jobs("drill", n)).await?;
        Ok(())
    }

    /// A handler that takes 1 ms per job and records what it does in `self.log`.
    pub(super) fn handler(&self) -> DrillHandler {
        DrillHandler { log: self.log.clone(), takes: Duration::from_millis(1), hang: None }
    }

    pub(super) fn start_worker(
        &self,
        settings: config::WorkerSettings,
        handler: DrillHandler,
    ) -> RunningWorker {
        let setup = worker::Setup {
            name: worker::unique_name(),
            conninfo: self.conninfo.clone(),
            profiles: vec![self.queue.profile().clone()],
            settings,
            until_empty: false,
        };
        self.worker.start(WorkerArgs { setup, handler })
    }

    /// Polls the queue's job counts until they satisfy `reached`. Returns the last counts, even on timeout.
    pub(super) async fn wait_for_tally(
        &self,
        reached: impl Fn(&Tally) -> bool,
    ) -> Result<Tally, DemoError> {
        self.poll_until(async || self.queue.tally(&self.session).await, reached).await
    }

    /// Polls `ask` until its result satisfies `reached`. Returns the last result, even on timeout.
    pub(super) async fn poll_until<T>(
        &self,
        ask: impl AsyncFn() -> Result<T, Error>,
        reached: impl Fn(&T) -> bool,
    ) -> Result<T, DemoError> {
        let began = Instant::now();
        loop {
            let answer = ask().await?;
            let patience = if self.worker.has_gone_wrong() { self.slack() } else { self.patience };
            if reached(&answer) || began.elapsed() >= patience {
                return Ok(answer);
            }
            // A long wait polls less often, which leaves the processor to the worker.
            sleep((began.elapsed() / 20).clamp(Duration::from_millis(20), Duration::from_millis(100)))
                .await;
        }
    }

    /// Stops the worker and adds the final checks to the report: the queue matches `want`, and each done job's effect
    /// was applied once. `attempted` is the expected number of sent effects, if known.
    pub(super) async fn judge(
        &self,
        mut report: Report,
        worker: RunningWorker,
        want: Tally,
        attempted: Option<u64>,
    ) -> Result<Report, DemoError> {
        worker.stop().await;
        let tally = self.queue.tally(&self.session).await?;
        let effects = queue::count_effects(&self.session).await?;
        report.evidence.push(format!(
            "{}; effects sent {}, applied {}",
            describe(tally),
            effects.attempted,
            effects.applied
        ));
        report.expect(tally == want, || format!("the queue should end with {}", describe(want)));
        report.expect(effects.applied == want.done, || {
            format!("{} effects should be applied, not {}", want.done, effects.applied)
        });
        let overlaps = self.log.overlaps();
        report.expect(overlaps == 0, || format!("jobs ran twice at the same time: {overlaps}"));
        if let Some(n) = attempted {
            report.expect(effects.attempted == n, || {
                format!("effects should be sent {n} times, not {}", effects.attempted)
            });
        }
        Ok(report)
    }
}

pub(super) fn jobs(job_type: &str, n: usize) -> Vec<NewJob> {
    vec![NewJob { job_type: job_type.to_owned(), payload: "{}".to_owned(), ..NewJob::default() }; n]
}

pub(super) fn all_done(n: u64) -> Tally {
    Tally { done: n, ..Tally::default() }
}

fn describe(t: Tally) -> String {
    format!("done {}, ready {}, running {}, failed {}", t.done, t.ready, t.running, t.failed)
}

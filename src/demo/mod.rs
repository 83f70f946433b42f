//! `pgwake demo`: a throwaway PostgreSQL server with producers, workers and a menu of faults.
//!
//! [`Server`] is the server alone, which drills and tests use, too. [`Demo`] runs a queue on it.

pub mod binaries;
mod blockers;
mod cluster;
mod deploy;
pub mod drill;
mod error;
mod faults;
mod fleet;
mod folder;
mod lessons;
mod past;
mod process;
mod producers;
mod reaper;
mod scheduler;
pub mod server;
mod shared_server;
mod standby;
mod workers;

use std::collections::HashMap;
use std::io;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use tokio::runtime::Handle;
use tokio::sync::{Mutex, MutexGuard};
use tokio::task::{JoinError, JoinHandle, spawn_blocking};

#[cfg(feature = "internals")]
pub use binaries::Binaries;
pub use error::ServerError;
pub(crate) use fleet::FleetDemo;
pub use server::{Halt, Options, Server};
pub use standby::Standby;

use crate::config;
use crate::model::{Fault, LastHour, Message, MessageSink};
use crate::postgres::{self, Conninfo, ConninfoError};
use crate::queue::QueueError;
use crate::queue::profile::{Profile, ProfileError};
use blockers::Blocker;
use producers::Controls;
use shared_server::SharedServer;
use workers::{WorkerConfig, Workers};

const DATABASE: &str = "demo";

/// Lease of the workers that don't crash by themselves.
pub const LEASE: Duration = Duration::from_secs(30);

#[derive(Clone)]
pub struct DemoOptions {
    pub server: Options,
    /// Jobs per second. The workers can handle a bit more than the default.
    pub rate: f64,
    /// Time between fallback scans. It is shorter than in production, so that people don't have to wait.
    pub fallback: Duration,
    /// How long the jobs of a crashed worker stay leased. By default there's time to explain that, and to release them.
    pub doomed_lease: Duration,
    /// Approximate time after which the doomed worker crashes by itself. By default it waits until somebody asks.
    pub doomed_life: Duration,
    /// How long a backend stays frozen. Long enough for heartbeats to detect the freeze.
    pub frozen_for: Duration,
    /// How long a lesson waits for each thing that it expects.
    pub lesson_patience: Duration,
    /// Receives notes, such as a crashed worker.
    pub sink: Option<Arc<dyn MessageSink>>,
}

impl Default for DemoOptions {
    fn default() -> Self {
        Self {
            server: Options::default(),
            rate: 40.0,
            fallback: Duration::from_secs(15),
            doomed_lease: Duration::from_secs(15 * 60),
            doomed_life: Duration::MAX,
            frozen_for: Duration::from_secs(30),
            lesson_patience: Duration::from_secs(20),
            sink: None,
        }
    }
}

#[derive(Debug, thiserror::Error)]
pub enum DemoError {
    #[error(transparent)]
    Server(#[from] ServerError),
    #[error(transparent)]
    Pg(#[from] postgres::Error),
    #[error(transparent)]
    Conninfo(#[from] ConninfoError),
    #[error(transparent)]
    Queue(#[from] QueueError),
    #[error(transparent)]
    Profile(#[from] ProfileError),
    #[error("no worker is running right now: try again in a few seconds, or start them")]
    NoWorker,
    #[error("no session is listening right now: try again in a few seconds")]
    NoListener,
    #[error("the worker doesn't listen")]
    NotListening,
    #[error("the demo is ending")]
    Ending,
    #[error("the drill {0} couldn't be completed: {1}")]
    Drill(&'static str, Box<DemoError>),
    #[error("cannot run a worker process: {0}")]
    Process(#[from] io::Error),
    #[error("the demo was interrupted: {0}")]
    Interrupted(#[from] JoinError),
}

/// A running demo. When it's dropped, or this process ends in any way, the server stops and its folder is
/// removed. [`Demo::shutdown`] lets the workers stop gracefully before that.
pub struct Demo {
    controls: Arc<Controls>,
    producers: JoinHandle<()>,
    worker_config: WorkerConfig,
    // `None` after a fault crashed all workers
    workers: Mutex<Option<Workers>>,
    blockers: Mutex<HashMap<Fault, Blocker>>,
    // how many publishers were crashed
    publishers: AtomicU64,
    // True while a lesson has paused the producers and postponed older jobs. Locked while the lesson runs.
    in_lesson: Mutex<bool>,
    // last, so that it is dropped after everything that uses it
    server: SharedServer,
}

impl Demo {
    /// Starts a server, creates the queues, and starts producers and workers on the current runtime.
    pub async fn start(options: DemoOptions) -> Result<Self, DemoError> {
        Self::start_with_past(options, 0.0).await
    }

    /// Starts a demo whose table has had `past_rate` jobs a second for two minutes.
    pub(crate) async fn start_with_past(options: DemoOptions, past_rate: f64) -> Result<Self, DemoError> {
        let profiles = [Profile::find("jobs")?, Profile::find("outbox")?];
        // `Fault::HoldCommit` configures a nonexistent synchronous standby. Only that fault's session may wait for it.
        let mut server = options.server.clone();
        server.settings.push(("synchronous_commit".to_owned(), "local".to_owned()));
        let server = SharedServer::start(server).await?;
        let (conninfo, _) = server.create_queues(DATABASE, &profiles).await?;

        if options.rate > 0.0 {
            let session = postgres::Session::connect(&conninfo, postgres::Purpose::Command).await?;
            // Its old runs get the lowest ids, because a dashboard takes the highest for the newest.
            scheduler::Scheduler::add_past(&session).await?;
            if past_rate > 0.0 {
                let reported = Some(past::add(&session, past_rate).await?);
                let hour = LastHour { queue: "jobs".to_owned(), reported, ..LastHour::default() };
                if let Some(sink) = &options.sink {
                    sink.emit(Message::LastHour(Box::new(hour)));
                }
            }
        }

        let controls = Arc::new(Controls { rate: options.rate, ..Controls::default() });
        let worker_config = WorkerConfig {
            conninfo: conninfo.clone(),
            profiles: profiles.clone(),
            settings: worker_settings(options.fallback),
            options,
            runtime: Handle::current(),
            second_listener: Arc::default(),
            deploy: deploy::Deploy::default(),
            lesson: None,
        };
        let workers = Workers::start(&worker_config, true);
        let sink = worker_config.options.sink.clone();
        let producers = tokio::spawn(producers::produce(conninfo, profiles, controls.clone(), sink));
        Ok(Self {
            controls,
            producers,
            worker_config,
            workers: Mutex::new(Some(workers)),
            blockers: Mutex::default(),
            publishers: AtomicU64::new(0),
            in_lesson: Mutex::new(false),
            server,
        })
    }

    pub fn conninfo(&self) -> &Conninfo {
        &self.worker_config.conninfo
    }

    pub fn psql_hint(&self) -> String {
        let address = self.server(|server| (server.socket_dir(), server.port()));
        address.map_or_else(String::new, |(folder, port)| {
            format!("psql -h {} -p {port} -U {} -d {DATABASE}", folder.display(), cluster::SUPERUSER)
        })
    }

    /// Calls `ask` with the server. Waits while the server restarts. `None` when the demo is over.
    pub fn server<T>(&self, ask: impl FnOnce(&Server) -> T) -> Option<T> {
        self.server.ask(ask).ok()
    }

    pub fn rate(&self) -> f64 {
        self.controls.rate()
    }

    /// Stops the workers gracefully. Returns the locked, empty slot, where the caller can store new workers.
    async fn stop_workers(&self) -> MutexGuard<'_, Option<Workers>> {
        let mut place = self.workers.lock().await;
        if let Some(workers) = place.take() {
            workers.stop().await;
        }
        place
    }

    /// Stops producers and workers gracefully, then stops the server and removes its folder. Cleans up on error, too.
    pub async fn shutdown(self) -> Result<(), DemoError> {
        self.producers.abort();
        drop(self.stop_workers().await);
        if let Some(server) = self.server.take() {
            spawn_blocking(move || server.stop()).await??;
        }
        Ok(())
    }
}

impl Drop for Demo {
    fn drop(&mut self) {
        self.producers.abort();
        // stop the server here even if another task still refers to it
        drop(self.server.take());
    }
}

/// With these settings, two steady workers can handle the default rate except for its peaks.
fn worker_settings(fallback: Duration) -> config::WorkerSettings {
    config::WorkerSettings {
        batch: 3,
        concurrency: 3,
        fallback,
        // Short, so that the lease bars visibly shrink. Workers renew their leases.
        lease: LEASE,
        // More jobs than a worker handles per budget window, so that the demo doesn't stall on a slow machine.
        budget: Some(600),
        // Short, so that a broken job uses up its attempts while people watch.
        backoff: Duration::from_secs(1),
        grace: Duration::from_secs(3),
        ..config::WorkerSettings::default()
    }
}

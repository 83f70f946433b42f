//! The dashboard's network thread: its first connection, and all database I/O until the screen closes.

use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::{Duration, Instant};

use chrono::Utc;
use futures_util::FutureExt;
use tokio::runtime::Runtime;
use tokio::sync::{mpsc, watch};

use super::intents::{EmbeddedWorker, IntentRunner, WorkerParts, recount};
use super::last_action::LastAction;
use super::table_guide::TableGuide;
use crate::cli::handler::{HandlerSource, JobHandler};
use crate::cli::history::{Past, SPAN};
use crate::cli::options::hints;
use crate::cli::runtime::end_runtime;
use crate::cli::screen::event_loop::SuspendRequest;
use crate::cli::watch::{Guesses, Start, Started, Waits};
use crate::cli::worker_status::WorkerStatus;
use crate::cli::{Failure, Options, runtime};
use crate::config;
use crate::demo::Demo;
use crate::model::{Audited, Intent, Message, MessageSink, Now};
use crate::operations::{LocalAudit, Operator, audit_path};
use crate::postgres::end_on_tick;
use crate::queue::Draft;
use crate::queue::profile::Profile;
use crate::sampler::{self, Controls, EventBuffer, Runner};
use crate::tui::state::{self, App};

/// How long the network thread may take to shut down, unless its worker is still stopping.
pub(in crate::cli) const NETWORK_END: Duration = Duration::from_secs(2);

pub(in crate::cli) struct Network {
    pub sampler: sampler::Setup,
    pub handler: Option<JobHandler>,
    pub worker: config::WorkerSettings,
    pub demo: Option<Arc<Demo>>,
    /// Collect the workers' steps all the time, not only while the screen that shows them is open.
    pub watch: bool,
    pub is_of_fleet: bool,
    /// The user's options, with which the configuration file and the folder of profiles are found. `None` in the demo.
    pub options: Option<Options>,
}

/// The first connection's sessions, and the tables that were recognized if pgwake has looked for any.
struct Connected {
    watcher: Runner,
    profiles: watch::Sender<Vec<Profile>>,
    recognized: Option<Vec<Draft>>,
}

/// A dashboard's first connection, with the runtime that owns its sockets.
pub(in crate::cli) struct Opened {
    pub events: Arc<EventBuffer>,
    network: Network,
    connected: Connected,
    runtime: Detached,
}

/// A runtime that may be dropped anywhere, even inside another. A thread of its own ends it then.
struct Detached(Option<Runtime>);

impl Drop for Detached {
    fn drop(&mut self) {
        if let Some(runtime) = self.0.take() {
            let _ = thread("closing").spawn(|| end_runtime(runtime));
        }
    }
}

impl Opened {
    /// Blocks until the queues are open.
    pub(in crate::cli) fn connect(
        network: Network,
        waits: Waits,
        events: Arc<EventBuffer>,
    ) -> Result<Self, Failure> {
        let (runtime, sink): (_, Arc<dyn MessageSink>) = (runtime()?, events.clone());
        let connected = runtime.block_on(Box::pin(connect(&network, waits, sink)));
        let runtime = Detached(Some(runtime));
        Ok(Self { events, network, connected: connected?, runtime })
    }

    /// A dashboard that has seen the exporter's history, if there is one. Its clock is [`SPAN`] ahead of the time since `start`.
    pub(super) fn resume(
        &mut self,
        setup: &state::Setup,
        start: Instant,
        warnings: &mut Vec<String>,
    ) -> Option<App> {
        let sampler = &mut self.connected.watcher.sampler;
        let mut found = Vec::new();
        let past = self.runtime.0.as_ref()?.block_on(Box::pin(Past::find(
            self.network.options.as_ref()?,
            sampler,
            &mut found,
        )));
        let replayed = past.and_then(|mut past| {
            let replayed = past.replay(SPAN, start, None, || App::new(setup.clone()));
            found.extend(past.damage());
            replayed
        });
        warnings.extend(found.into_iter().next());
        let mut replayed = replayed?;
        let now = Now { mono: start.elapsed() + SPAN, wall: Utc::now() };
        replayed.follower.mention_history(replayed.since, !replayed.estimators.is_empty(), now);
        sampler.resume(replayed.estimators);
        Some(replayed.follower)
    }

    /// Blocks until the screen has closed.
    pub(in crate::cli) fn run(mut self, screen: ScreenEnds) {
        if let Some(runtime) = self.runtime.0.take() {
            runtime.block_on(run_network(self.network, self.connected, self.events, screen));
            end_runtime(runtime);
        }
    }
}

/// A thread for database I/O. Debug builds need more than the default stack of 2 MiB.
pub(in crate::cli) fn thread(name: &str) -> std::thread::Builder {
    std::thread::Builder::new().name(name.to_owned()).stack_size(8 << 20)
}

async fn connect(
    network: &Network,
    waits: Waits,
    sink: Arc<dyn MessageSink>,
) -> Result<Connected, Failure> {
    let guesses = if network.options.is_some() { Guesses::BesideKnownQueues } else { Guesses::Never };
    let start = Start { waits, guesses };
    let connect = network.options.as_ref().map(|options| options.connect.clone()).unwrap_or_default();
    let Started { sampler, profiles, recognized } =
        start.connect(&connect, network.sampler.clone()).await?;
    Ok(Connected { watcher: Runner::start(sampler, sink), profiles, recognized })
}

/// What the network thread shares with the screen.
pub(in crate::cli) struct ScreenEnds {
    pub intents: mpsc::Receiver<crate::model::Intent>,
    pub leave: watch::Receiver<bool>,
    pub pauses: mpsc::UnboundedReceiver<SuspendRequest>,
    pub worker: Arc<WorkerStatus>,
    pub last_action: Arc<LastAction>,
}

/// Runs all database I/O until the screen closes.
async fn run_network(
    network: Network,
    connected: Connected,
    sink: Arc<dyn MessageSink>,
    screen: ScreenEnds,
) {
    let ScreenEnds { intents, leave, pauses, worker: status, last_action } = screen;
    let Connected { mut watcher, profiles, recognized } = connected;
    let attention = watcher.follow_screen();
    let setup = watcher.sampler.setup().clone();
    let options = network.options;
    let connect = options.as_ref().map(|options| options.connect.clone()).unwrap_or_default();
    let (conninfo, is_of_fleet) = (setup.conninfo.clone(), network.is_of_fleet);
    let queue_options = move |queue: &str| match is_of_fleet {
        true => hints::queue_of_fleet(&connect, &conninfo, queue),
        false => hints::same_queue(&connect, conninfo.settings(), queue),
    };
    let noted = last_action.clone();
    let shown = sink.clone();
    let progress = move |event: Message| {
        noted.note(&event);
        shown.emit(event);
    };
    let operator = Operator::new(
        setup.conninfo.clone(),
        setup.profiles.clone(),
        // Not set for a standby: the standby rejects writes itself, and may be promoted later.
        setup.read_only.clone(),
        Audited::FROM_DASHBOARD.to_owned(),
        audit_path(),
        Arc::new(progress),
    )
    .sharing(watcher.sampler.slots())
    .knowing(watcher.sampler.stamp_of_queues(), watcher.sampler.queues())
    .suggesting(queue_options);
    let parts = WorkerParts {
        conninfo: setup.conninfo.clone(),
        profiles: profiles.subscribe(),
        source: options.as_ref().map(|options| HandlerSource(options.connect.clone())),
        status,
        reports: watcher.sampler.local_reports(),
    };
    let worker = EmbeddedWorker::new(parts, watcher.listener.clone(), sink.clone());
    network.handler.into_iter().for_each(|handler| worker.set_handler(handler, network.worker));
    let folder = options.and_then(|options| options.config.folder("profiles"));
    let mut guide = TableGuide::new(
        setup.conninfo.clone(),
        watcher.sampler.slots(),
        setup.sampling.probe_timeout,
        profiles,
        folder,
        sink.clone(),
    );
    guide.add_recognized(recognized.unwrap_or_default());
    let (tables, about_tables) = mpsc::channel(16);
    let guide = Box::pin(guide.run(about_tables));
    let (interval, intervals) = watch::channel(setup.sampling.interval);
    let (watching, is_watching) = watch::channel(network.watch);
    worker.set_watched(network.watch);
    let steps = sampler::watch(setup.conninfo.clone(), sink.clone(), is_watching);
    let (reads, to_read) = mpsc::channel(16);
    let local_audit = follow_local_audit(setup.conninfo.address(), sink.clone(), reads.clone());
    let runner = IntentRunner {
        operator,
        last_action,
        worker,
        demo: network.demo,
        reads,
        tables,
        interval,
        shown: attention.shown,
        watching,
        always_watch: network.watch,
    };
    let (mut gone, left) = (leave.clone(), leave.clone());
    let work = runner.run(intents, pauses);
    tokio::pin!(work);
    let passes = watcher.run(Controls { intervals, asks: to_read, stop: leave });
    // Catch a sampler panic so that the runner still shuts down gracefully. The panic hook reports the panic and closes
    // the screen.
    let beside = until_gone(async { tokio::join!(guide, local_audit).0 }, left);
    let sample = AssertUnwindSafe(async { tokio::join!(passes, steps, beside) }).catch_unwind();
    tokio::pin!(sample);
    // Sampling continues while the runner finishes its work.
    tokio::select! {
        () = &mut work => {}
        _ = async { tokio::join!(&mut sample, gone.wait_for(|gone| *gone)) } => work.await,
    }
}

/// Reports what commands on this machine did, where the database has no record of it, and has those jobs counted anew.
async fn follow_local_audit(server: String, sink: Arc<dyn MessageSink>, reads: mpsc::Sender<Intent>) {
    const EVERY: Duration = Duration::from_secs(2);
    let mut audit = LocalAudit::new(server);
    let began = Utc::now();
    loop {
        let entries = audit.read_new();
        for entry in &entries {
            if entry.at >= began && entry.reason != Audited::FROM_DASHBOARD {
                let _ = reads.try_send(recount(&entry.queue, entry.jobs));
            }
        }
        if !entries.is_empty() {
            sink.emit(Message::Audited(entries));
        }
        tokio::time::sleep_until(end_on_tick(Instant::now(), EVERY).into()).await;
    }
}

async fn until_gone(work: impl Future<Output = ()>, mut leave: watch::Receiver<bool>) {
    tokio::select! {
        () = work => {}
        _ = leave.wait_for(|gone| *gone) => {}
    }
}

//! `pgwake` without a command: the dashboard. The screen runs on the main thread, network I/O on another thread.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::{Arc, mpsc as std_mpsc};
use std::time::{Duration, Instant};

use clap::Args;
use futures_util::FutureExt;
use tokio::sync::{mpsc, watch};

use super::event_loop::{
    self, Appearance, COMMANDS_END, Pause, ScreenError, ScreenOptions, SuspendRequest,
};
use super::handler::{JobHandler, configured_queues};
use super::intents::{EmbeddedWorker, IntentRunner};
use super::{
    Connect, Failure, Outcome, THREADS_END, choose_profiles, print_err, recorder, resolve_conninfo,
    runtime, settings,
};
use crate::config::{self, Settings, Target};
use crate::demo::Demo;
use crate::model::Sink;
use crate::operations::{Operator, audit_path};
use crate::postgres::{ListenConfig, Listener};
use crate::sampler::{self, EventBuffer, Sampler, SlowSampler};
use crate::tui::state;
use crate::worker;

#[derive(Clone, Debug, Args)]
pub struct DashboardArgs {
    /// Turn off every action that changes something.
    #[arg(long)]
    pub read_only: bool,
    /// Connection string for the LISTEN session, to bypass a pooler. Anything left out comes from the main connection.
    #[arg(long, value_name = "CONNINFO")]
    pub listen: Option<String>,
    /// Time between samples [default: 1s].
    #[arg(long, value_name = "TIME")]
    pub interval: Option<String>,
    /// Handler of the embedded worker [default: as in the configuration file]. exec runs the command from that file.
    #[arg(long, value_name = "HANDLER")]
    pub handler: Option<config::HandlerKind>,
    /// Queue for the embedded worker. Repeat it for several [default: as in the configuration file, or the one shown].
    #[arg(long, value_name = "QUEUE")]
    pub work_on: Vec<String>,
    #[command(flatten)]
    pub appearance: Appearance,
    /// Show the payload as soon as you open a job. Without this, you press a key to see it.
    #[arg(long)]
    pub show_payloads: bool,
    /// Also write every event to this new file, as JSON lines without payloads.
    #[arg(long, value_name = "FILE")]
    pub record: Option<PathBuf>,
}

/// How long the network thread may take to shut down. Running jobs finish or are given back in this time.
const NETWORK_END: Duration = Duration::from_secs(2);

pub(super) struct Network {
    pub sampler: sampler::Setup,
    pub handler: Option<JobHandler>,
    pub worker: config::WorkerSettings,
    pub demo: Option<Arc<Demo>>,
    /// Collect the workers' steps all the time, not only while the screen that shows them is open.
    pub watch: bool,
}

pub(super) fn run(connect: &Connect, text: Option<String>, args: &DashboardArgs) -> Outcome {
    let start = Instant::now();
    crate::tui::terminal::Guard::check().map_err(|e| Failure::usage(ScreenError::NoTerminal(e)))?;
    let mut found = settings::load(connect)?;
    let target = settings::find_target(connect, text.as_deref())?;
    settings::set_option(&mut found.settings, ("sampling", "interval"), args.interval.as_deref())?;
    let read_only = why_read_only(args, &found.settings, target.as_ref());
    let sampler = sampler::Setup {
        profiles: choose_profiles(connect, text.as_deref())?,
        conninfo: resolve_conninfo(connect, text, args.listen.clone())?,
        sampling: found.settings.sampling,
        thresholds: found.settings.thresholds,
        limits: found.settings.limits.clone(),
        read_only: read_only.clone(),
    };
    let (handler, why_none) = match JobHandler::find(args.handler, &[], None, &found.settings.handling) {
        Ok(handler) => (handler, None),
        // A misconfigured handler in the configuration file must not keep the dashboard from opening.
        Err(failure) if args.handler.is_none() => (None, Some(failure.line)),
        Err(failure) => return Err(failure),
    };
    let options = settings::screen_options(&found, &args.appearance, start);
    let mut setup = state::Setup::new(sampler.conninfo.address());
    setup.read_only = read_only;
    setup.label = target.as_ref().map(|t| t.label.clone().unwrap_or_else(|| t.name.clone()));
    setup.bar = target.and_then(|t| t.bar);
    setup.show_payloads = args.show_payloads || found.settings.show_payloads;
    setup.thresholds = sampler.thresholds;
    setup.fallback_s = found.settings.worker.fallback.as_secs_f64();
    setup.worker = match &handler {
        Some(handler) => state::WorkerSetup::Available { handler: handler.name().to_owned() },
        None => state::WorkerSetup::Unavailable { how: why_none.unwrap_or_else(|| NO_HANDLER.to_owned()) },
    };
    setup.runs = handler.as_ref().and_then(JobHandler::exec).map(worker::Exec::command_line);
    setup.worker_queues = match args.work_on.is_empty() {
        true => configured_queues(connect, &found.settings.handling),
        false => args.work_on.clone(),
    };
    setup.utc_offset_s = event_loop::utc_offset_s();
    let events = Arc::new(EventBuffer::default());
    let network = Network {
        sampler,
        handler,
        worker: found.settings.worker,
        demo: None,
        watch: args.record.is_some(),
    };
    run_dashboard(setup, options, network, events, args.record.as_deref())
}

const NO_HANDLER: &str = "For real work: command = [\"./job\", \"--flag\"] in [worker] of the configuration file. For practice: \
     start pgwake with --handler simulate or noop, on a queue marked as scratch.";

fn why_read_only(args: &DashboardArgs, settings: &Settings, target: Option<&Target>) -> Option<String> {
    if args.read_only {
        return Some("--read-only".to_owned());
    }
    if let Some(target) = target.filter(|t| t.read_only) {
        return Some(super::read_only_target(target));
    }
    settings.read_only.then(|| super::READ_ONLY.to_owned())
}

pub(super) fn run_dashboard(
    setup: state::Setup,
    mut options: ScreenOptions,
    network: Network,
    events: Arc<EventBuffer>,
    record: Option<&Path>,
) -> Outcome {
    // Install the panic hook before any other thread starts, so that no panic message is printed over the screen.
    crate::tui::terminal::watch_panics();
    let (intents, received) = mpsc::channel(64);
    let (leave, left) = watch::channel(false);
    let (done, ended) = std_mpsc::channel::<()>();
    let commands = network.handler.as_ref().and_then(JobHandler::exec).cloned();
    let (requests, pauses) = mpsc::unbounded_channel();
    options.pause = Some(Pause { requests, commands: commands.clone() });
    let sink: Arc<dyn Sink> = events.clone();
    let network_runtime = runtime()?;
    // If the first connection fails, the error is printed instead of a screen.
    let connected = match network_runtime.block_on(connect(&network.sampler, &sink)) {
        Ok(connected) => connected,
        Err(failure) => {
            network_runtime.shutdown_timeout(THREADS_END);
            return Err(failure);
        }
    };
    // Create the file only after connecting: a trust prompt reruns the command, and the file must not exist then.
    if let Some(path) = record {
        options.recorder = Some(recorder::start_recording(path, &setup, events.clone())?);
    }
    std::thread::Builder::new()
        .name("network".to_owned())
        // Debug builds need more than the default of 2 MiB.
        .stack_size(8 << 20)
        .spawn(move || {
            network_runtime.block_on(run_network(network, connected, sink, received, (left, pauses)));
            drop(network_runtime);
            let _ = done.send(());
        })?;
    // If the screen panics, the network thread must still shut down gracefully.
    let result = catch_unwind(AssertUnwindSafe(|| {
        Ok::<_, Failure>(runtime()?.block_on(event_loop::run(setup, events, intents, options)))
    }));
    let _ = leave.send(true);
    let _ = ended.recv_timeout(NETWORK_END);
    if let Some(commands) = commands.filter(|c| c.running() > 0) {
        // A job is given back only after its command has exited.
        print_err("pgwake: waiting for commands to end");
        let _ = ended.recv_timeout(COMMANDS_END);
        commands.kill_all();
    }
    result.unwrap_or(Ok(Err(ScreenError::Panicked)))?.map_err(Failure::failed)
}

async fn connect(setup: &sampler::Setup, sink: &Arc<dyn Sink>) -> Result<(Sampler, Listener), Failure> {
    let sampler = Sampler::connect(setup.clone()).await?;
    let channels = crate::queue::channels(sampler.queues());
    let config = ListenConfig::new(setup.conninfo.clone(), channels).map_err(Failure::failed)?;
    let listener = Listener::follow(config, sampler.channels(), sink.clone());
    Ok((sampler, listener))
}

fn worker_setup(setup: &sampler::Setup, settings: config::WorkerSettings) -> worker::Setup {
    worker::Setup {
        name: worker::unique_name(),
        conninfo: setup.conninfo.clone(),
        profiles: setup.profiles.clone(),
        settings: config::WorkerSettings { grace: NETWORK_END.mul_f64(0.6), ..settings },
        until_empty: false,
    }
}

/// Runs all database I/O until the screen closes.
async fn run_network(
    network: Network,
    (sampler, listener): (Sampler, Listener),
    sink: Arc<dyn Sink>,
    intents: mpsc::Receiver<crate::model::Intent>,
    (leave, pauses): (watch::Receiver<bool>, mpsc::UnboundedReceiver<SuspendRequest>),
) {
    let setup = network.sampler;
    let operator = Operator::new(
        setup.conninfo.clone(),
        setup.profiles.clone(),
        // Not set for a standby: the standby rejects writes itself, and may be promoted later.
        setup.read_only.clone(),
        "from the dashboard".to_owned(),
        audit_path(),
        sink.clone(),
    );
    let worker = network.handler.map(|handler| (worker_setup(&setup, network.worker), handler));
    let worker = EmbeddedWorker::new(worker, Arc::new(listener), sink.clone());
    let (interval, intervals) = watch::channel(setup.sampling.interval);
    let (watching, is_watching) = watch::channel(network.watch);
    let steps = sampler::watch(setup.conninfo.clone(), sink.clone(), is_watching);
    let (reads, to_read) = mpsc::channel(16);
    let slow = SlowSampler::new(setup).run(sink.clone(), to_read, leave.clone());
    let runner = IntentRunner {
        operator,
        worker,
        demo: network.demo,
        reads,
        interval,
        shown: sampler.shown(),
        watching,
        always_watch: network.watch,
    };
    let mut gone = leave.clone();
    let work = runner.run(intents, pauses);
    tokio::pin!(work);
    let fast = sampler.run(sink, intervals, leave);
    // Catch a sampler panic so that the runner still shuts down gracefully. The panic hook reports the panic and closes
    // the screen.
    let sample = AssertUnwindSafe(async { tokio::join!(fast, slow, steps) }).catch_unwind();
    tokio::pin!(sample);
    // Sampling continues while the runner finishes its work.
    tokio::select! {
        () = &mut work => {}
        _ = async { tokio::join!(&mut sample, gone.wait_for(|gone| *gone)) } => work.await,
    }
}

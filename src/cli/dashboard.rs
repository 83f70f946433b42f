//! `pgwake` without a command: the dashboard. The screen runs on the main thread, network I/O on another thread.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock, mpsc as std_mpsc};
use std::time::{Duration, Instant};

use clap::Args;
use futures_util::FutureExt;
use tokio::sync::{mpsc, watch};

use super::event_loop::{
    self, Appearance, COMMANDS_END, Pause, ScreenError, ScreenOptions, SuspendRequest,
};
use super::handler::{HandlerSource, JobHandler, configured_queues};
use super::intents::{EmbeddedWorker, IntentRunner, WorkerParts};
use super::table_guide::TableGuide;
use super::{
    Connect, Failure, Outcome, THREADS_END, choose_profiles, first_contact, open_sampler, print_err,
    recorder, resolve_conninfo, runtime, settings,
};
use crate::config::{self, Settings, Target};
use crate::demo::Demo;
use crate::model::{Audited, Sink};
use crate::operations::{Operator, audit_path, operator_name};
use crate::postgres::{ListenConfig, Listener};
use crate::queue::Draft;
use crate::queue::profile::Profile;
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
    /// The user's options, with which the configuration file and the folder of profiles are found. `None` in the demo.
    pub options: Option<Connect>,
}

/// The first connection's sessions, and the tables that were recognized if there was no known queue.
struct Connected {
    sampler: Sampler,
    listener: Listener,
    profiles: watch::Sender<Vec<Profile>>,
    recognized: Option<Vec<Draft>>,
}

pub(super) fn run(connect: &Connect, text: Option<String>, args: &DashboardArgs) -> Outcome {
    let start = Instant::now();
    crate::tui::terminal::Guard::check().map_err(|e| Failure::usage(ScreenError::NoTerminal(e)))?;
    let mut found = settings::load(connect)?;
    let target = settings::find_target(connect, text.as_deref())?;
    settings::set_option(&mut found.settings, ("sampling", "interval"), args.interval.as_deref())?;
    let read_only = why_read_only(args, &found.settings, target.as_ref());
    let mut profiles = choose_profiles(connect, text.as_deref())?;
    // A person sees every known table. Only scripts are kept to those that they saw before.
    profiles.iter_mut().for_each(|profile| profile.is_newly_known = false);
    let sampler = sampler::Setup {
        profiles,
        live_profiles: None,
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
    let mut options = settings::screen_options(&found, &args.appearance, start);
    options.notes.extend(connect.uses_database_url.then(|| super::database_url::IS_USED.to_owned()));
    let mut setup = state::Setup::new(sampler.conninfo.address());
    setup.read_only = read_only;
    setup.label = target.as_ref().map(|t| t.label.clone().unwrap_or_else(|| t.name.clone()));
    setup.bar = target.and_then(|t| t.bar);
    setup.show_payloads = args.show_payloads || found.settings.show_payloads;
    setup.thresholds = sampler.thresholds;
    setup.fallback_s = found.settings.worker.fallback.as_secs_f64();
    setup.worker = match &handler {
        Some(handler) => state::WorkerSetup::Available { handler: handler.name().to_owned() },
        None => {
            state::WorkerSetup::Unavailable { how: why_none.unwrap_or_else(|| how_to_configure(&found)) }
        }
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
        options: Some(connect.clone()),
    };
    run_dashboard(setup, options, network, events, args.record.as_deref())
}

fn how_to_configure(found: &settings::LoadedSettings) -> String {
    let file =
        found.path.as_ref().map_or("the configuration file".to_owned(), |path| path.display().to_string());
    format!(
        "Add these lines to {}, then press w again:\n\n[worker]\ncommand = [\"./job\", \"--flag\"]\n\n\
         For practice: start pgwake with --handler simulate or noop, on a queue marked as scratch.",
        crate::text::clean(&file)
    )
}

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
    mut setup: state::Setup,
    mut options: ScreenOptions,
    mut network: Network,
    events: Arc<EventBuffer>,
    record: Option<&Path>,
) -> Outcome {
    // Install the panic hook before any other thread starts, so that no panic message is printed over the screen.
    crate::tui::terminal::watch_panics();
    setup.operator = operator_name();
    let (intents, received) = mpsc::channel(64);
    let (leave, left) = watch::channel(false);
    let (done, ended) = std_mpsc::channel::<()>();
    let commands: Arc<OnceLock<worker::Exec>> = Arc::default();
    let (requests, pauses) = mpsc::unbounded_channel();
    options.pause = Some(Pause { requests, commands: commands.clone() });
    let sink: Arc<dyn Sink> = events.clone();
    let network_runtime = runtime()?;
    // If the first connection fails, the error is printed instead of a screen.
    let connected = match network_runtime.block_on(Box::pin(connect(&mut network, &sink))) {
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
    let for_worker = commands.clone();
    std::thread::Builder::new()
        .name("network".to_owned())
        // Debug builds need more than the default of 2 MiB.
        .stack_size(8 << 20)
        .spawn(move || {
            let screen = ScreenEnds { intents: received, leave: left, pauses, commands: for_worker };
            network_runtime.block_on(run_network(network, connected, sink, screen));
            drop(network_runtime);
            let _ = done.send(());
        })?;
    // If the screen panics, the network thread must still shut down gracefully.
    let result = catch_unwind(AssertUnwindSafe(|| {
        Ok::<_, Failure>(runtime()?.block_on(event_loop::run(setup, events, intents, options)))
    }));
    let _ = leave.send(true);
    let _ = ended.recv_timeout(NETWORK_END);
    if let Some(commands) = commands.get().filter(|c| c.running() > 0) {
        // A job is given back only after its command has exited.
        print_err("pgwake: waiting for commands to end");
        let _ = ended.recv_timeout(COMMANDS_END);
        commands.kill_all();
    }
    result.unwrap_or(Ok(Err(ScreenError::Panicked)))?.map_err(Failure::failed)
}

async fn connect(network: &mut Network, sink: &Arc<dyn Sink>) -> Result<Connected, Failure> {
    let setup = &mut network.sampler;
    let (profiles, live) = watch::channel(setup.profiles.clone());
    setup.live_profiles = Some(live);
    let (sampler, recognized) = match (open_sampler(setup).await, &network.options) {
        (Err(failure), Some(options)) => {
            let found = first_contact::add_guesses(options, setup, failure).await?;
            profiles.send_replace(setup.profiles.clone());
            (open_sampler(setup).await?, Some(found.drafts))
        }
        (sampler, _) => (sampler?, None),
    };
    let channels = crate::queue::channels(sampler.queues());
    let config = ListenConfig::new(setup.conninfo.clone(), channels).map_err(Failure::failed)?;
    let listener = Listener::follow(config, sampler.channels(), sink.clone());
    Ok(Connected { sampler, listener, profiles, recognized })
}

/// What the network thread shares with the screen.
struct ScreenEnds {
    intents: mpsc::Receiver<crate::model::Intent>,
    leave: watch::Receiver<bool>,
    pauses: mpsc::UnboundedReceiver<SuspendRequest>,
    commands: Arc<OnceLock<worker::Exec>>,
}

/// Runs all database I/O until the screen closes.
async fn run_network(network: Network, connected: Connected, sink: Arc<dyn Sink>, screen: ScreenEnds) {
    let ScreenEnds { intents, leave, pauses, commands } = screen;
    let Connected { sampler, listener, profiles, recognized } = connected;
    let (setup, options) = (network.sampler, network.options);
    let operator = Operator::new(
        setup.conninfo.clone(),
        setup.profiles.clone(),
        // Not set for a standby: the standby rejects writes itself, and may be promoted later.
        setup.read_only.clone(),
        Audited::FROM_DASHBOARD.to_owned(),
        audit_path(),
        sink.clone(),
    );
    let parts = WorkerParts {
        conninfo: setup.conninfo.clone(),
        profiles: profiles.subscribe(),
        grace: NETWORK_END.mul_f64(0.6),
        source: options.clone().map(HandlerSource),
        commands,
    };
    let worker = EmbeddedWorker::new(parts, Arc::new(listener), sink.clone());
    network.handler.into_iter().for_each(|handler| worker.set_handler(handler, network.worker));
    let is_search =
        options.as_ref().is_some_and(|options| first_contact::is_search(options, &setup.profiles));
    let beside = (is_search && recognized.is_none()).then(|| sampler.queues().to_vec());
    let folder = options.and_then(|options| settings::load(&options).ok()?.folder("profiles"));
    let mut guide = TableGuide::new(setup.conninfo.clone(), profiles, folder, sink.clone());
    guide.add_recognized(recognized.unwrap_or_default());
    let (tables, about_tables) = mpsc::channel(16);
    let guide = Box::pin(guide.run(beside, about_tables));
    let (interval, intervals) = watch::channel(setup.sampling.interval);
    let (watching, is_watching) = watch::channel(network.watch);
    let steps = sampler::watch(setup.conninfo.clone(), sink.clone(), is_watching);
    let (reads, to_read) = mpsc::channel(16);
    let slow = SlowSampler::for_dashboard(setup, sampler.shown().subscribe());
    let slow = slow.run(sink.clone(), to_read, leave.clone());
    let runner = IntentRunner {
        operator,
        worker,
        demo: network.demo,
        reads,
        tables,
        interval,
        shown: sampler.shown(),
        watching,
        always_watch: network.watch,
    };
    let (mut gone, left) = (leave.clone(), leave.clone());
    let work = runner.run(intents, pauses);
    tokio::pin!(work);
    let fast = sampler.run(sink, intervals, leave);
    // Catch a sampler panic so that the runner still shuts down gracefully. The panic hook reports the panic and closes
    // the screen.
    let sample =
        AssertUnwindSafe(async { tokio::join!(fast, slow, steps, until_gone(guide, left)) }).catch_unwind();
    tokio::pin!(sample);
    // Sampling continues while the runner finishes its work.
    tokio::select! {
        () = &mut work => {}
        _ = async { tokio::join!(&mut sample, gone.wait_for(|gone| *gone)) } => work.await,
    }
}

async fn until_gone(work: impl Future<Output = ()>, mut leave: watch::Receiver<bool>) {
    tokio::select! {
        () = work => {}
        _ = leave.wait_for(|gone| *gone) => {}
    }
}

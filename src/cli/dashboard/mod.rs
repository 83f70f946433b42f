//! `pgwake` without a command: the dashboard. The screen runs on the main thread, network I/O on another thread.

mod intents;
pub(super) mod last_action;
pub(super) mod network;
pub(super) mod recorder;
mod table_guide;

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::{Arc, mpsc as std_mpsc};
use std::time::{Duration, Instant};

use clap::Args;
use tokio::sync::{mpsc, watch};

use super::handler::{JobHandler, configured_queues};
use super::options::settings;
use super::screen::event_loop::{self, Appearance, Pause, ScreenError, ScreenOptions};
use super::screen::source::{Live, Source};
use super::shell_line::words_of;
use super::signals::Signals;
use super::watch::Waits;
use super::worker_status::WorkerStatus;
use super::{Connect, Failure, Options, Outcome, history, runtime};
use crate::config;
use crate::diagnosis::FleetView;
use crate::model::MessageSink;
use crate::operations::operator_name;
use crate::sampler::{self, EventBuffer};
use crate::tui::state::{self, App};
use crate::worker;
use last_action::LastAction;
use network::{NETWORK_END, Network, Opened, ScreenEnds};

#[derive(Clone, Debug, Default, Args)]
pub struct DashboardArgs {
    /// Turn off every action that changes something.
    #[arg(long)]
    pub read_only: bool,
    /// Connection string for the LISTEN session, to bypass a pooler. Anything left out comes from the main connection.
    #[arg(long, value_name = "CONNINFO", conflicts_with_all = ["fleet", "each_database"])]
    pub listen: Option<String>,
    /// Time between samples [default: 1s].
    #[arg(long, value_name = "TIME")]
    pub interval: Option<String>,
    /// Handler of the embedded worker [default: as in the configuration file]. exec runs a command.
    #[arg(long, value_name = "HANDLER")]
    pub handler: Option<config::HandlerKind>,
    /// Command that the embedded worker runs for each job, as in a shell. The job fails if one part of the line does
    /// [default: as in the configuration file].
    #[arg(long, value_name = "COMMAND")]
    pub command: Option<String>,
    /// Queue for the embedded worker. Repeat it for several [default: as in the configuration file, or the one shown].
    #[arg(long, value_name = "QUEUE")]
    pub work_on: Vec<String>,
    #[command(flatten)]
    pub appearance: Appearance,
    /// Show the payload as soon as you open a job. Without this, you press a key to see it.
    #[arg(long)]
    pub show_payloads: bool,
    /// Don't start from the exporter's history.
    #[arg(long)]
    pub no_history: bool,
    /// Also write every event to this new file, as JSON lines without payloads.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["fleet", "each_database"])]
    pub record: Option<PathBuf>,
}

/// What a dashboard shows, and what it connects to.
pub(super) struct Prepared {
    pub setup: state::Setup,
    pub network: Network,
}

/// Makes sure that there is a terminal, and reads the settings.
pub(super) fn load_options(
    connect: &Connect,
    text: Option<String>,
    args: &DashboardArgs,
) -> Result<Options, Failure> {
    crate::tui::terminal::Guard::check().map_err(|e| Failure::usage(ScreenError::NoTerminal(e)))?;
    let mut options = Options { listen: args.listen.clone(), ..Options::load(connect, text)? };
    settings::set_option(options.settings_mut(), ("sampling", "interval"), args.interval.as_deref())?;
    Ok(options)
}

pub(super) fn run(connect: &Connect, text: Option<String>, args: &DashboardArgs) -> Outcome {
    let start = Instant::now();
    let options = Options { uses_history: !args.no_history, ..load_options(connect, text, args)? };
    let sampler = options.watch_setup()?;
    let Prepared { setup, network } = prepare(&options, args, sampler)?;
    let mut screen = settings::screen_options(&options.config, &args.appearance, start);
    screen.notes.extend(connect.uses_database_url.then(|| super::database_url::IS_USED.to_owned()));
    run_dashboard(setup, screen, network, Arc::default(), args.record.as_deref())
}

pub(super) fn prepare(
    options: &Options,
    args: &DashboardArgs,
    mut sampler: sampler::Setup,
) -> Result<Prepared, Failure> {
    let Options { connect, config: found, target, .. } = options;
    let read_only = if args.read_only { Some("--read-only".to_owned()) } else { options.why_read_only() };
    sampler.read_only.clone_from(&read_only);
    let command = words_of(args.command.as_deref().unwrap_or_default())
        .map_err(|why| Failure::usage(format!("--command: {why}")))?;
    if args.command.is_some() && command.is_empty() {
        return Err(Failure::usage("--command: is empty; give a program, as in --command './job --flag'"));
    }
    let (handler, why_none) = match JobHandler::find(args.handler, &command, None, &found.settings.handling)
    {
        Ok(handler) => (handler, None),
        // A misconfigured handler in the configuration file must not keep the dashboard from opening.
        Err(failure) if args.handler.is_none() && command.is_empty() => (None, Some(failure.line)),
        Err(failure) => return Err(failure),
    };
    let mut setup = state::Setup::new(sampler.conninfo.address());
    setup.read_only = read_only;
    setup.label = target.as_ref().map(|t| t.label.clone().unwrap_or_else(|| t.name.clone()));
    setup.bar = target.as_ref().and_then(|t| t.bar.clone());
    setup.show_payloads = args.show_payloads || found.settings.show_payloads;
    setup.thresholds = sampler.thresholds;
    setup.fallback_s = found.settings.worker.fallback.as_secs_f64();
    setup.asks_for_command = handler.is_none() && why_none.is_none() && setup.read_only.is_none();
    setup.worker = match &handler {
        Some(handler) => state::WorkerSetup::Available { handler: handler.name().to_owned() },
        None => {
            state::WorkerSetup::Unavailable { how: why_none.unwrap_or_else(|| how_to_configure(found)) }
        }
    };
    setup.runs = handler.as_ref().and_then(JobHandler::exec).map(worker::Exec::command_line);
    setup.worker_queues = match args.work_on.is_empty() {
        true => configured_queues(connect, &found.settings.handling),
        false => args.work_on.clone(),
    };
    setup.utc_offset_s = event_loop::utc_offset_s();
    let network = Network {
        sampler,
        handler,
        worker: found.settings.worker,
        demo: None,
        watch: args.record.is_some(),
        is_of_fleet: false,
        options: Some(options.clone()),
    };
    Ok(Prepared { setup, network })
}

fn how_to_configure(found: &settings::LoadedSettings) -> String {
    let file =
        found.path.as_ref().map_or("the configuration file".to_owned(), |path| path.display().to_string());
    format!(
        "To keep a command, start pgwake with --command './job --flag', or add these lines to {}:\n\n\
         [worker]\ncommand = [\"./job\", \"--flag\"]\n\n\
         For practice: start pgwake with --handler simulate or noop, on a queue marked as scratch.",
        crate::text::clean(&file)
    )
}

pub(super) fn run_dashboard(
    setup: state::Setup,
    options: ScreenOptions,
    network: Network,
    events: Arc<EventBuffer>,
    record: Option<&Path>,
) -> Outcome {
    // Install the panic hook before any other thread starts, so that no panic message is printed over the screen.
    let _warnings = super::output::HeldWarnings::begin();
    crate::tui::terminal::watch_panics();
    // If the first connection fails, the error is printed instead of a screen.
    show(setup, options, Opened::connect(network, Waits::WhileBusy, events)?, record, None).map(drop)
}

/// The table of the fleet that a dashboard was opened from.
pub(super) struct FleetTable<'a> {
    pub views: watch::Receiver<FleetView>,
    pub events: Arc<dyn MessageSink>,
    /// The actions of dashboards that went back to the table. They're reported when it closes.
    pub actions: &'a mut Vec<Arc<LastAction>>,
}

/// Shows a dashboard until it's closed, and returns its last state.
pub(super) fn show(
    mut setup: state::Setup,
    mut options: ScreenOptions,
    mut opened: Opened,
    record: Option<&Path>,
    fleet: Option<FleetTable<'_>>,
) -> Result<Box<App>, Failure> {
    setup.operator = operator_name();
    let (intents, received) = mpsc::channel(64);
    let (leave, left) = watch::channel(false);
    let (done, ended) = std_mpsc::channel::<()>();
    let worker = Arc::<WorkerStatus>::default();
    let (requests, pauses) = mpsc::unbounded_channel();
    options.pause = Some(Pause { requests, worker: worker.clone() });
    let events = opened.events.clone();
    // Create the file only after connecting: a trust prompt reruns the command, and the file must not exist then.
    let recorder =
        record.map(|path| recorder::start_recording(path, &setup, events.clone())).transpose()?;
    let last_action = Arc::<LastAction>::default();
    let views = fleet.as_ref().map(|fleet| fleet.views.clone());
    let screen = ScreenEnds {
        intents: received,
        leave: left,
        pauses,
        worker: worker.clone(),
        last_action: last_action.clone(),
    };
    let resumed = opened.resume(&setup, options.start, &mut options.notes);
    let ahead = if resumed.is_some() { history::SPAN } else { Duration::ZERO };
    network::thread("network").spawn(move || {
        opened.run(screen);
        let _ = done.send(());
    })?;
    let mut app = Box::new(resumed.unwrap_or_else(|| App::new(setup.clone())));
    let source = Source::Live(Box::new(Live {
        recorder,
        ahead,
        ..Live::new(setup, events, intents, options.start)
    }));
    // If the screen panics, the network thread must still shut down gracefully.
    let result = catch_unwind(AssertUnwindSafe(|| {
        Ok::<_, Failure>(runtime()?.block_on(event_loop::show_app(&mut app, source, options, views)))
    }));
    let table = if app.goes_back() { fleet } else { None };
    last_action.close(table.as_ref().map(|table| table.events.clone()));
    let _ = leave.send(true);
    if worker.is_running() {
        runtime()?.block_on(async {
            let mut signals = Signals::new()?;
            worker.wait_for_stop(worker.until_stopped(), &mut signals).await;
            Ok::<_, Failure>(())
        })?;
    }
    match table {
        // The table of a fleet doesn't wait for the network.
        Some(table) => table.actions.push(last_action),
        None => {
            let _ = ended.recv_timeout(NETWORK_END);
            last_action.report();
        }
    }
    if let Some(commands) = worker.commands.lock().as_ref() {
        commands.kill_all();
    }
    result.unwrap_or(Ok(Err(ScreenError::Panicked)))?.map_err(Failure::failed)?;
    Ok(app)
}

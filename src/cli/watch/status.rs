//! `pgwake status`: prints samples for pipes and cron.

use std::time::Duration;

use chrono::Utc;
use clap::Args;
use clap::builder::ArgPredicate;
use tokio::task::spawn_blocking;
use tokio::time::{sleep, timeout};

use super::look::Look;
use super::start::Waits;
use super::state::State;
use crate::cli::fleet::{self, FleetArgs, Purpose, Selection};
use crate::cli::signals::until_quit;
use crate::cli::{
    Connect, Failure, Options, Outcome, first_contact, print, print_to_reader, print_warnings,
};
use crate::diagnosis::{Level, Watch};
use crate::export;
use crate::export::report::{self, Report};
use crate::operations::{LocalAudit, operator_name};
use crate::text::parse_time;

/// How long a fleet's first output waits for its slowest member.
const FLEET_WITHIN: Duration = Duration::from_secs(60);

#[derive(Debug, Args)]
pub struct StatusArgs {
    /// Connection string or database name.
    pub conninfo: Option<String>,
    /// Print JSON: one object with an entry per queue.
    #[arg(long)]
    pub json: bool,
    /// Print a short report for a chat or a ticket: verdict, since when, figures, evidence, and what was done.
    #[arg(long, conflicts_with_all = ["json", "watch"])]
    pub markdown: bool,
    /// Print a sample every interval until interrupted.
    #[arg(long)]
    pub watch: bool,
    /// Time between samples with --watch. For a fleet, it's the time between outputs, and 10s unless given.
    #[arg(long, value_name = "TIME", value_parser = parse_time, default_value = "1s")]
    #[arg(
        default_value_if("fleet", ArgPredicate::IsPresent, "10s"),
        default_value_if("each_database", "true", "10s")
    )]
    pub interval: Duration,
    /// Don't start from the exporter's history.
    #[arg(long)]
    pub no_history: bool,
    #[command(flatten)]
    pub fleet: FleetArgs,
}

pub(in crate::cli) async fn run(connect: &Connect, args: StatusArgs) -> Outcome {
    let mut options = Options::load(connect, args.conninfo.clone())?;
    if args.fleet.is_given() {
        return print_fleet(&options, &args).await;
    }
    options.uses_history = !args.no_history;
    let sampling = &mut options.settings_mut().sampling;
    sampling.interval = args.interval;
    sampling.slow_interval = sampling.slow_interval.max(args.interval);
    let waits = if args.watch { Waits::WhileBusy } else { Waits::Never };
    let look = Box::pin(Look::for_status(&options, waits)).await?;
    print_warnings(look.other_names(connect).await.as_slice());
    if args.markdown {
        return Box::pin(print_report(&look)).await;
    }
    Box::pin(look.read_pasts(Level::Warn)).await;
    let first = text(&look.state.watch(), &args);
    if !print_to_reader(&first)? {
        return Ok(());
    }
    let sampler = &look.runner.sampler;
    if !args.json && first_contact::is_search(connect, &sampler.setup().profiles) {
        first_contact::mention_guess(connect, sampler.setup(), sampler.queues());
    }
    if args.watch { until_quit(keep_printing(look, &args)).await } else { Ok(()) }
}

async fn print_report(look: &Look) -> Outcome {
    look.read_pasts(Level::Ok).await;
    let sampler = &look.runner.sampler;
    let audited = sampler.read_audit().await;
    let watch = look.state.watch();
    let samples = watch.samples();
    let has_audit = audited.is_some();
    let mut done = audited.unwrap_or_default();
    done.extend(LocalAudit::new(sampler.setup().conninfo.address()).read_new());
    let report = report::of_samples(sampler.server(), &samples, &watch, &done);
    print(&Report { written_by: &operator_name(), has_audit, ..report }.markdown())
}

fn text(watch: &Watch, args: &StatusArgs) -> String {
    let Some(server) = &watch.server else { return String::new() };
    let samples = watch.samples();
    if !args.json {
        return format!("{}\n", export::status_text(server, &samples, watch).trim_end());
    }
    let value = export::status(server, &samples, watch);
    // One object per line is easier to parse.
    if args.watch { format!("{value}\n") } else { format!("{value:#}\n") }
}

async fn keep_printing(look: Look, args: &StatusArgs) -> Outcome {
    sleep(args.interval).await;
    tokio::select! {
        outcome = print_each_pass(&look.state, args) => outcome,
        () = look.runner.run_unsteered() => Ok(()),
    }
}

/// Also prints while samples are missing, so that the last output never stays a "healthy" from before an outage.
async fn print_each_pass(state: &State, args: &StatusArgs) -> Outcome {
    loop {
        let is_new = timeout(args.interval, state.sampled.notified()).await.is_ok();
        if !is_new && state.watch().is_up(state.mono()) {
            continue;
        }
        state.watch().pass_time(state.mono());
        let text = text(&state.watch(), args);
        if !print_aside(text).await? {
            return Ok(());
        }
    }
}

/// Prints on another thread, so that a slow reader holds up neither the listener nor a signal.
async fn print_aside(text: String) -> Result<bool, Failure> {
    spawn_blocking(move || print_to_reader(&text)).await?
}

/// Fails only if no queue at all could be read.
async fn print_fleet(options: &Options, args: &StatusArgs) -> Outcome {
    let selection = Selection::find(options, &args.fleet, Purpose::Status)?;
    let state = fleet::State::new(&selection);
    let print = async {
        state.settled(FLEET_WITHIN).await;
        while print_aside(fleet_text(&state, args)).await? && args.watch {
            sleep(args.interval).await;
        }
        Ok::<_, Failure>(())
    };
    until_quit(state.watch_while(&selection.setup, print)).await?;
    match state.view().queues {
        0 if !args.watch => Err(Failure::failed("no queue of the fleet could be read")),
        _ => Ok(()),
    }
}

fn fleet_text(state: &fleet::State, args: &StatusArgs) -> String {
    match (args.json, args.watch) {
        (true, true) => format!("{}\n", state.ask(export::fleet::json)),
        (true, false) => format!("{:#}\n", state.ask(export::fleet::json)),
        _ if args.markdown => export::fleet::markdown(&state.view(), Utc::now(), &operator_name()),
        _ => export::fleet::text(&state.view()),
    }
}

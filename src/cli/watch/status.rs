//! `pgwake status`: prints samples for pipes and cron.

use std::time::{Duration, Instant};

use chrono::Utc;
use clap::Args;
use clap::builder::ArgPredicate;
use tokio::time::sleep;

use super::watched::Watched;
use crate::cli::fleet::{FleetArgs, Purpose, Selection, State};
use crate::cli::{Connect, Failure, Options, Outcome, first_contact, print_to_reader};
use crate::export::report::{self, Report};
use crate::operations::operator_name;
use crate::text::parse_time;
use crate::{export, queue};

/// How often `--watch` counts the ready jobs by type, as the dashboard does.
const TYPES_EVERY: Duration = Duration::from_secs(3);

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
    #[command(flatten)]
    pub fleet: FleetArgs,
}

pub(in crate::cli) async fn run(connect: &Connect, args: StatusArgs) -> Outcome {
    if args.fleet.is_given() {
        return print_fleet(connect, args).await;
    }
    let mut setup = Options::load(connect, args.conninfo)?.watch_setup()?;
    setup.sampling.interval = args.interval;
    let backlog_interval = setup.sampling.slow_interval;
    let mut mentions_others = first_contact::is_search(connect, &setup.profiles) && !args.json;
    let (mut watched, mut slow) = match Box::pin(Watched::in_full(connect, setup.clone())).await {
        Ok(opened) => opened,
        Err(failure) => {
            first_contact::add_guesses(connect, &mut setup, failure).await?;
            Box::pin(Watched::in_full(connect, setup.clone())).await?
        }
    };
    Box::pin(watched.read_pasts(args.markdown)).await;
    if args.markdown {
        let audited = watched.sampler.read_audit().await;
        let (server, by) = (watched.sampler.server(), operator_name());
        let report = report::of_samples(server, &watched.samples, &watched.tracker, audited.as_deref());
        return print_to_reader(&Report { written_by: &by, ..report }.markdown()).map(drop);
    }
    let mut last_backlog = Instant::now();
    let mut last_types = last_backlog;
    loop {
        let (server, samples, tracker) = (watched.sampler.server(), &watched.samples, &watched.tracker);
        let text = if args.json {
            // With --watch, print one object per line, which is easier to parse.
            let value = export::status(server, samples, tracker);
            if args.watch { value.to_string() } else { format!("{value:#}") }
        } else {
            export::status_text(server, samples, tracker)
        };
        let is_read = print_to_reader(&format!("{}\n", text.trim_end()))?;
        if is_read && std::mem::take(&mut mentions_others) {
            let (open, skipped) = (watched.sampler.queues(), watched.sampler.skipped_tables());
            Box::pin(first_contact::mention_others(connect, &setup, open, &skipped)).await;
        }
        if !is_read || !args.watch {
            return Ok(());
        }
        let longest = watched.samples.iter().map(|s| Duration::from_millis(s.cost.effective_ms)).max();
        sleep(longest.map_or(args.interval, |needed| needed.max(args.interval))).await;
        watched.follow_queues().await?;
        watched.sample().await?;
        if last_backlog.elapsed() >= backlog_interval {
            // If this fails, the previous figures are kept with their timestamps.
            let backlogs = slow.pass().await.unwrap_or_default();
            backlogs.into_iter().for_each(|backlog| watched.tracker.set_backlog(backlog));
            last_backlog = Instant::now();
            last_types = last_backlog;
        } else if last_types.elapsed() >= TYPES_EVERY && watched.samples.len() <= queue::BATCH {
            let waiting = watched.sampler.read_waiting(&watched.samples).await;
            waiting.into_iter().for_each(|backlog| watched.tracker.set_ready(backlog));
            last_types = Instant::now();
        }
    }
}

/// Fails only if no queue at all could be read.
async fn print_fleet(connect: &Connect, args: StatusArgs) -> Outcome {
    let selection =
        Selection::find(&Options::load(connect, args.conninfo.clone())?, &args.fleet, Purpose::Status)?;
    let state = State::new(&selection);
    let print = async {
        state.settled(FLEET_WITHIN).await;
        while print_to_reader(&fleet_text(&state, &args))? && args.watch {
            sleep(args.interval).await;
        }
        Ok::<_, Failure>(())
    };
    state.watch_while(&selection.setup, print).await?;
    match state.view().queues {
        0 if !args.watch => Err(Failure::failed("no queue of the fleet could be read")),
        _ => Ok(()),
    }
}

fn fleet_text(state: &State, args: &StatusArgs) -> String {
    match (args.json, args.watch) {
        (true, true) => format!("{}\n", state.ask(export::fleet::json)),
        (true, false) => format!("{:#}\n", state.ask(export::fleet::json)),
        _ if args.markdown => export::fleet::markdown(&state.view(), Utc::now(), &operator_name()),
        _ => export::fleet::text(&state.view()),
    }
}

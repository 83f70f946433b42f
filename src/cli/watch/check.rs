//! `pgwake check`: prints one line for a monitoring system.

use std::time::{Duration, Instant};

use clap::Args;
use tokio::time::timeout;

use super::found_tables::{FoundTables, look_beside, patience};
use super::look::Look;
use super::start::prefer_table;
use super::state::State;
use crate::cli::fleet::{self, FleetArgs, Purpose, Selection};
use crate::cli::options::database_url;
use crate::cli::{Connect, Failure, Options, Outcome, first_contact, open_sampler, print, print_warnings};
use crate::config::Sampling;
use crate::diagnosis::check::{Ranges, check_listed, line, parse_range};
use crate::diagnosis::figures::{Figure, Unit};
use crate::diagnosis::views::found_tables::add_to_line;
use crate::diagnosis::{Level, Range, fleet::check as fleet_check};
use crate::model::describe_unlisted;
use crate::sampler::Depth;
use crate::text::parse_time;

#[derive(Debug, Args)]
pub struct CheckArgs {
    /// Connection string or database name.
    pub conninfo: Option<String>,
    /// Warn if this figure is outside its range, as in oldest_ready_job_age=60. Repeatable. Ranges: 10, 10:, ~:10, 10:20, @10:20.
    #[arg(long, short = 'W', value_name = "NAME=RANGE", value_parser = parse_range)]
    pub warning: Vec<(String, Range)>,
    /// Report CRITICAL if this figure is outside its range. Repeatable.
    #[arg(long, short = 'C', value_name = "NAME=RANGE", value_parser = parse_range)]
    pub critical: Vec<(String, Range)>,
    /// Report UNKNOWN if the server doesn't answer within this time.
    #[arg(long, short = 't', value_name = "TIME", value_parser = parse_time, default_value = "10s")]
    pub timeout: Duration,
    /// Don't start from the exporter's history.
    #[arg(long)]
    pub no_history: bool,
    #[command(flatten)]
    pub fleet: FleetArgs,
}

/// Share of the time after connecting that samples may use. The rest is for judging them.
const SHARE_FOR_RATES: f64 = 0.95;
/// Share of the time after which a history is no longer replayed.
const SHARE_FOR_HISTORY: f64 = 0.5;
/// Share of the time for reading a table by its pages.
const SHARE_FOR_PAGES: f64 = 0.25;

pub(in crate::cli) async fn run(connect: &Connect, args: CheckArgs) -> Outcome {
    let mut unlisted = 0;
    let checked = match args.fleet.is_given() {
        true => Ok(check_fleet(connect, &args).await),
        false => timeout(args.timeout, check_queues(connect, &args, &mut unlisted)).await,
    };
    let (level, text) = match checked {
        Ok(Ok(found)) => found,
        Ok(Err(failure)) => {
            let has_url = database_url::find(connect, args.conninfo.as_ref()).is_some();
            let failure = if has_url { database_url::mention(failure) } else { failure };
            (Level::Unknown, line(Level::Unknown, &failure.in_one_line()))
        }
        Err(_) => no_answer(&args, unlisted),
    };
    print(&format!("{text}\n"))?;
    match level.exit_code() {
        0 => Ok(()),
        code => Err(Failure::already_reported(code)),
    }
}

/// Sets `unlisted` as soon as it's known, because reading that many queues may run into the timeout.
async fn check_queues(
    connect: &Connect,
    args: &CheckArgs,
    unlisted: &mut u64,
) -> Result<(Level, String), Failure> {
    let began = Instant::now();
    let deadline = began.checked_add(args.timeout);
    let options =
        Options { uses_history: !args.no_history, ..Options::load(connect, args.conninfo.clone())? };
    let mut setup = options.watch_setup()?;
    raise_cap(&mut setup.sampling, args);
    setup.sampling.longest_sweep = Some(args.timeout.mul_f64(SHARE_FOR_PAGES));
    let sampler = match open_sampler(&setup).await {
        Ok(sampler) => prefer_table(sampler).await,
        Err(failure) => return Err(first_contact::explain(connect, failure).await),
    };
    print_warnings(&sampler.unopened());
    *unlisted = sampler.server().unlisted;
    let mut unread = sampler.server().describe_unread();
    let of_found = State::quiet(options.settings());
    let found = FoundTables::beside(&sampler, &options, of_found.clone());
    let state = State::quiet(options.settings());
    let replayed_by = began.checked_add(args.timeout.mul_f64(SHARE_FOR_HISTORY));
    let mut look = Look::resumed(&options, sampler, state, Depth::Findings, replayed_by).await;
    let rest = Box::pin(look.until_known(Depth::Findings, deadline));
    let left =
        || deadline.map_or(args.timeout, |deadline| deadline.saturating_duration_since(Instant::now()));
    let rest = timeout(left().mul_f64(SHARE_FOR_RATES), rest);
    let patience = patience(&setup, began.elapsed()).min(left() / 2);
    let is_complete =
        Box::pin(look_beside(rest, found.as_ref(), patience)).await.ok().transpose()?.is_some();
    unread.extend(timeout(left() / 2, look.other_names(connect)).await.ok().flatten());
    let ranges = Ranges { warning: args.warning.clone(), critical: args.critical.clone() };
    let watch = look.state.watch();
    let mut line = check_listed(&watch.samples(), unread, &watch, &ranges);
    // Hundreds of queues may leave no time to measure rates. A problem that was found counts all the same.
    if !is_complete && line.level <= Level::Unknown {
        return Ok(no_answer(args, *unlisted));
    }
    if let Some(found) = &found {
        add_to_line(&mut line, &of_found.watch(), |queue| found.advice(queue));
    }
    Ok((line.level, line.text()))
}

/// A member that hasn't answered in time is unknown. The others count all the same.
async fn check_fleet(connect: &Connect, args: &CheckArgs) -> Result<(Level, String), Failure> {
    let began = Instant::now();
    let mut selection =
        Selection::find(&Options::load(connect, args.conninfo.clone())?, &args.fleet, Purpose::Monitoring)?;
    raise_cap(&mut selection.setup.sampling, args);
    selection.setup.sampling.longest_sweep = Some(args.timeout.mul_f64(SHARE_FOR_PAGES));
    let state = fleet::State::new(&selection);
    let left = args.timeout.saturating_sub(began.elapsed()).mul_f64(SHARE_FOR_RATES);
    state.watch_while(&selection.setup, state.settled(left)).await;
    let ranges = Ranges { warning: args.warning.clone(), critical: args.critical.clone() };
    Ok(state.ask(|fleet, mono| fleet_check::check(fleet, &ranges, mono)))
}

/// Raises the cap on counts above every count threshold, or the threshold could never be exceeded.
fn raise_cap(sampling: &mut Sampling, args: &CheckArgs) {
    let ranges = args.warning.iter().chain(&args.critical);
    let counts = ranges.filter(|(name, _)| Figure::find(name).is_some_and(|f| f.unit == Unit::Count));
    for limit in counts.flat_map(|(_, range)| [range.start, range.end]).filter(|limit| limit.is_finite()) {
        sampling.cap = sampling.cap.max(limit.min(1e9) as i64 + 1);
    }
}

fn no_answer(args: &CheckArgs, unlisted: u64) -> (Level, String) {
    let cut = describe_unlisted(unlisted).map(|cut| format!(", {cut}")).unwrap_or_default();
    let why = format!("no answer within {} s{cut}", args.timeout.as_secs_f64());
    (Level::Unknown, line(Level::Unknown, &why))
}

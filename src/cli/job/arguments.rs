//! The options of the commands that change jobs, and the set of jobs that they choose.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use clap::builder::NonEmptyStringValueParser;

use crate::cli::{Failure, print_warnings};
use crate::model::jobs::search_terms::SearchTerms;
use crate::model::{ColumnValue, JobAction, JobMatch, JobState, Moment, Which};
use crate::operations::{ensure_few_enough, parse_ids, plain_id};
use crate::postgres::Session;
use crate::queue::server_now;
use crate::search::{TimeRange, parse_moment};
use crate::text::parse_long_time;

/// The options by which lists and actions choose jobs.
#[derive(Debug, Default, Args)]
pub struct Choice {
    /// Only jobs of this type.
    #[arg(long = "type", value_name = "TYPE")]
    pub job_type: Option<String>,
    /// Only jobs of this worker.
    #[arg(long, value_name = "NAME")]
    pub worker: Option<String>,
    /// Only jobs whose last error contains this text.
    #[arg(long, value_name = "TEXT", value_parser = NonEmptyStringValueParser::new())]
    pub error: Option<String>,
    /// Only jobs that failed because of this, as `pgwake job failures` prints it.
    #[arg(long, value_name = "TEXT", value_parser = NonEmptyStringValueParser::new())]
    pub cause: Option<String>,
    /// Only jobs with this state, this part of the type or error, or exactly this field=value in the payload.
    #[arg(long, value_name = "TEXT", value_parser = NonEmptyStringValueParser::new())]
    pub search: Option<String>,
    /// Only jobs whose row has this value in this column, as psql prints it. Give it again for another column.
    #[arg(long, value_name = "NAME=VALUE", value_parser = parse_column)]
    pub column: Vec<ColumnValue>,
    /// Only jobs that were added since then: 15m (ago), 03:14 (this machine's time), yesterday, or a date.
    #[arg(long, value_name = "WHEN", value_parser = parse_moment)]
    pub added_since: Option<Moment>,
    /// Only jobs that were added before then.
    #[arg(long, value_name = "WHEN", value_parser = parse_moment)]
    pub added_before: Option<Moment>,
    /// Only jobs that ended since then. For a job that waits for a retry, that's when it last failed.
    #[arg(long, value_name = "WHEN", value_parser = parse_moment)]
    pub ended_since: Option<Moment>,
    /// Only jobs that ended before then.
    #[arg(long, value_name = "WHEN", value_parser = parse_moment)]
    pub ended_before: Option<Moment>,
    /// Only jobs in this state: ready, scheduled, blocked, running, failed, cancelled or done.
    #[arg(long, value_name = "STATE", value_parser = parse_state)]
    pub state: Option<JobState>,
    /// Only jobs that have been due for this long. For release, and in a list of expired leases: whose lease expired this long ago.
    #[arg(long, value_name = "TIME", value_parser = parse_long_time)]
    pub older_than: Option<Duration>,
}

#[derive(Debug, Default, Args)]
pub struct OperationArgs {
    /// Ids of the jobs. "-" reads up to 100,000 from standard input, one on each line.
    #[arg(value_name = "ID", conflicts_with_all = ["all", "expired", "job_type", "worker", "error", "cause", "search", "column", "older_than", "state", "ended_since", "ended_before"])]
    pub ids: Vec<String>,
    /// All eligible jobs: failed (retry), waiting (give-up, postpone), scheduled (run-now), or with an expired lease (release).
    #[arg(long)]
    pub all: bool,
    /// Release all jobs whose lease has expired.
    #[arg(long)]
    pub expired: bool,
    #[command(flatten)]
    pub choice: Choice,
    /// Retry a few jobs first, watch them end, then retry the rest in batches. Stops if jobs fail again.
    #[arg(long, conflicts_with = "ids")]
    pub careful: bool,
    /// Also retry jobs that somebody cancelled or gave up. Without this, only ids on the command line retry them.
    #[arg(long, conflicts_with = "careful")]
    pub cancelled: bool,
    /// Also release leases that haven't expired, or whose limit is only assumed. That stops no worker, so the job may run twice.
    /// Or give up running jobs by their ids. Some libraries then ask the job to stop.
    #[arg(long)]
    pub live: bool,
    /// Also change jobs that are left alone because of a column or a release of their library that pgwake doesn't know.
    #[arg(long)]
    pub allow_unknown: bool,
    /// Print what would be done, and change nothing.
    #[arg(long)]
    pub dry_run: bool,
    /// Don't ask for confirmation. Warnings are still printed.
    #[arg(long)]
    pub yes: bool,
    /// Reason, for the audit log.
    #[arg(long, default_value = "from the command line")]
    pub reason: String,
    /// Whether the ids came from standard input, so that nobody may have seen them.
    #[arg(skip)]
    pub(super) are_ids_piped: bool,
}

#[derive(Debug, Args)]
#[command(group = clap::ArgGroup::new("delay").required(true).multiple(true))]
pub(super) struct PostponeArgs {
    /// Make the jobs due this long from now, such as 30m.
    #[arg(long, value_name = "TIME", value_parser = parse_long_time, group = "delay")]
    pub(super) by: Option<Duration>,
    /// Spread the jobs evenly over this time, such as 2h, so that they don't come back as a flood. It begins after --by.
    #[arg(long, value_name = "TIME", value_parser = parse_long_time, group = "delay")]
    pub(super) over: Option<Duration>,
    #[command(flatten)]
    pub(super) jobs: OperationArgs,
}

#[derive(Debug, Args)]
pub struct PauseArgs {
    /// Type of the jobs.
    #[arg(value_name = "TYPE", required_unless_present = "all", conflicts_with = "all", value_parser = NonEmptyStringValueParser::new())]
    pub job_type: Option<String>,
    /// The whole queue.
    #[arg(long)]
    pub all: bool,
    /// Print what would be done, and change nothing.
    #[arg(long)]
    pub dry_run: bool,
    /// Don't ask for confirmation.
    #[arg(long)]
    pub yes: bool,
}

#[derive(Debug, Args)]
pub(super) struct UndoArgs {
    /// The file that the give-up or the postponement printed.
    #[arg(value_name = "FILE")]
    pub(super) file: PathBuf,
    /// This is the give-up's database, although it has moved to another server, as by pg_upgrade.
    #[arg(long)]
    pub(super) same_database: bool,
    /// Print what would be done, and change nothing.
    #[arg(long)]
    pub(super) dry_run: bool,
    /// Don't ask for confirmation.
    #[arg(long)]
    pub(super) yes: bool,
    /// Reason, for the audit log. By default, it says what's undone.
    #[arg(long)]
    pub(super) reason: Option<String>,
}

impl Choice {
    pub(super) async fn warn_of_empty_ranges(&self, session: &Session) -> Result<(), Failure> {
        let only = self.jobs();
        if only.goes_by_time_added() || only.goes_by_time_ended() {
            for range in TimeRange::both_of(&only, server_now(session).await?) {
                print_warnings(range.warning().as_slice());
            }
        }
        Ok(())
    }

    pub(super) fn jobs(&self) -> JobMatch {
        JobMatch {
            job_type: self.job_type.clone(),
            type_title: self.job_type.clone().unwrap_or_default(),
            workers: self.worker.clone().map(|name| vec![name]),
            error: self.error.clone(),
            older_than_s: self.older_than.map(|time| time.as_secs_f64()),
            cause: self.cause.clone(),
            added_since: self.added_since,
            added_before: self.added_before,
            ended_since: self.ended_since,
            ended_before: self.ended_before,
            state: self.state,
            search: self.search.clone(),
            columns: self.column.clone(),
            ..JobMatch::default()
        }
    }
}

impl OperationArgs {
    /// Reads the ids from standard input, if they come from there.
    pub(super) fn complete_ids(&mut self, command: &str) -> Result<(), Failure> {
        self.are_ids_piped = self.ids == ["-"];
        self.ids = if self.are_ids_piped {
            read_ids().map_err(|why| Failure::usage(format!("{command}: standard input: {why}")))?
        } else {
            self.ids.iter().map(|id| plain_id(id).to_owned()).collect()
        };
        ensure_few_enough(&self.ids).map_err(|why| Failure::usage(format!("{command}: {why}")))
    }

    /// For a release, `--all` means the same as `--expired`.
    pub(super) fn wants_expired(&self) -> bool {
        self.expired || self.all
    }

    pub(super) fn which(&self, command: &str, action: JobAction) -> Result<Which, Failure> {
        let are_ids_typed = !self.ids.is_empty() && !self.are_ids_piped;
        let only = JobMatch {
            live: self.live && !(action == JobAction::Release && self.wants_expired()),
            careful: self.careful,
            cancelled: self.cancelled || are_ids_typed,
            ids: (!self.ids.is_empty()).then(|| self.ids.clone()),
            ..self.choice.jobs()
        };
        let spares_stopped = action == JobAction::Retry && !only.cancelled;
        match self.ids.as_slice() {
            [] => {}
            [id] if !only.goes_by_time_added() && !spares_stopped => return Ok(Which::Job(id.clone())),
            _ => return Ok(Which::Listed(only)),
        }
        for (is_given, option, fits) in [
            (self.careful, "--careful", JobAction::Retry),
            (self.cancelled, "--cancelled", JobAction::Retry),
            (self.expired, "--expired", JobAction::Release),
        ] {
            if is_given && action != fits {
                return Err(Failure::usage(format!("{command}: {option} works only with {}", fits.word())));
            }
        }
        if let Some(state) =
            only.state.filter(|state| !action.applies_to(Some(*state)) && !action.unblocks(Some(*state)))
        {
            let states: Vec<&str> = action.states().iter().map(|state| state.word()).collect();
            return Err(Failure::usage(format!(
                "{command}: this takes no {} jobs; give --state one of: {}",
                state.word(),
                states.join(", ")
            )));
        }
        let nothing = JobMatch {
            live: self.live,
            careful: self.careful,
            cancelled: self.cancelled,
            ..JobMatch::default()
        };
        if !self.all && !self.expired && only == nothing {
            let all = if action == JobAction::Release { "--expired" } else { "--all" };
            return Err(Failure::usage(format!(
                "{command}: give job ids, {all}, or a condition such as --worker NAME or --type TYPE"
            )));
        }
        let is_named = [&only.job_type, &only.cause, &only.search].iter().any(|name| name.is_some())
            || only.workers.is_some()
            || !only.columns.is_empty();
        if only.live && action == JobAction::Release && !is_named {
            return Err(Failure::usage(format!(
                "{command}: --live needs job ids, --worker NAME, --type TYPE or --expired"
            )));
        }
        Ok(Which::All(only))
    }
}

fn parse_column(text: &str) -> Result<ColumnValue, String> {
    let (name, value) = text.split_once('=').ok_or("give a column and its value, as in customer_id=42")?;
    Ok(ColumnValue { name: name.to_owned(), value: value.to_owned() })
}

fn parse_state(word: &str) -> Result<JobState, String> {
    match SearchTerms::parse(word) {
        SearchTerms { states, terms, .. } if states.len() == 1 && terms.is_empty() => Ok(states[0]),
        _ => Err(format!("give one of: {}", JobState::ALL.map(JobState::word).join(", "))),
    }
}

fn read_ids() -> Result<Vec<String>, String> {
    /// Enough for the most ids, each of the greatest length.
    const MAX_MIB: u64 = 128;
    let text = crate::config::read_all_text(std::io::stdin(), MAX_MIB).map_err(|e| e.to_string())?;
    let ids = parse_ids(&text)?;
    if ids.is_empty() { Err("it has no ids".to_owned()) } else { Ok(ids) }
}

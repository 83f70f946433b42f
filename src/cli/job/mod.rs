//! `pgwake job`: finds a job, explains why it doesn't run, and shows what happened to it. Its commands act on jobs.

mod arguments;
mod common;
mod failures;
mod find;
mod leases;
mod list;
pub(super) mod operation;
mod progress_line;
mod queue_of_jobs;
mod show;

use clap::{Args, Subcommand};

use super::guesses::about_command;
use super::watch::Look;
use super::{Connect, Failure, Options, Outcome, print};
use crate::export::types;
use crate::model::{JobAction, TypeCount};
use crate::operations::type_names::{ask_for_full_name, with_short_name};
use crate::text::did_you_mean;
use show::{Shown, show};

#[derive(Debug, Args)]
#[command(subcommand_negates_reqs = true)]
pub struct JobArgs {
    #[command(subcommand)]
    command: Option<JobCommand>,
    /// Id of a job, or a type: then the job of that type that has waited longest, or else its latest. For a list, the database.
    #[arg(value_name = "ID|TYPE")]
    pub job: Option<String>,
    /// List every type that the table remembers, with its last success, and the recurring jobs.
    #[arg(long, conflicts_with = "payload")]
    pub types: bool,
    /// Also print the start of the payload, and one job's error with its secrets.
    #[arg(long)]
    pub payload: bool,
    /// Print JSON: an array with an entry for each queue that has such a job. With --list, one for each job.
    #[arg(long)]
    pub json: bool,
    #[command(flatten)]
    listing: list::ListArgs,
}

const COMMANDS: &str = "pgwake help job lists the commands";

#[derive(Debug, Subcommand)]
#[allow(clippy::large_enum_variant, reason = "a process has one")]
enum JobCommand {
    /// List the leases.
    Leases(leases::LeasesArgs),
    /// Group failed jobs by cause: the exception and its message, without ids.
    Failures(failures::FailuresArgs),
    /// Release leases, so that other workers can claim the jobs.
    Release(operation::OperationArgs),
    /// Make failed or cancelled jobs ready again, due now.
    Retry(operation::OperationArgs),
    /// Take waiting jobs out of the queue: as cancelled, failed or archived, whichever the queue has.
    GiveUp(operation::OperationArgs),
    /// Make waiting jobs due later, such as a flood. They keep their order and their attempts.
    Postpone(arguments::PostponeArgs),
    /// Make scheduled jobs due now.
    RunNow(operation::OperationArgs),
    /// Keep workers from claiming jobs of a type, or of a whole queue.
    Pause(operation::PauseArgs),
    /// Let workers claim the jobs of a paused type or queue again.
    Resume(operation::PauseArgs),
    /// Put back the jobs of a give-up or a postponement as they were, unless they have changed since.
    Undo(arguments::UndoArgs),
}

async fn run_command(connect: &Connect, command: JobCommand) -> Outcome {
    match command {
        JobCommand::Leases(args) => leases::run(connect, args).await,
        JobCommand::Failures(args) => failures::run(connect, args).await,
        JobCommand::Release(args) => operation::run(connect, JobAction::Release, args).await,
        JobCommand::Retry(args) => operation::run(connect, JobAction::Retry, args).await,
        JobCommand::GiveUp(args) => operation::run(connect, JobAction::GiveUp, args).await,
        JobCommand::RunNow(args) => operation::run(connect, JobAction::RunNow, args).await,
        JobCommand::Postpone(args) => operation::postpone(connect, args).await,
        JobCommand::Pause(args) => operation::pause(connect, true, args).await,
        JobCommand::Resume(args) => operation::pause(connect, false, args).await,
        JobCommand::Undo(args) => operation::undo(connect, args).await,
    }
}

pub(super) async fn run(connect: &Connect, args: JobArgs) -> Outcome {
    let JobArgs { command, job, types, payload, json, listing } = args;
    if listing.has_options() && (types || command.is_some()) {
        return Err(Failure::usage(
            "job: options that choose jobs are for a list, or go after a command such as retry",
        ));
    }
    let list = |database| Box::pin(list::run(connect, database, &listing, payload, json));
    match (command, job) {
        (Some(command), None) => run_command(connect, command).await,
        (None, database) if types => list_types(connect, database, json).await,
        (None, word) if listing.has_options() => {
            list(word.filter(|word| listing.list || word != "list")).await
        }
        (None, Some(job)) => match show(connect, crate::operations::plain_id(&job), payload, json).await? {
            Shown::Job => Ok(()),
            Shown::Nothing { .. } if job == "list" => list(None).await,
            Shown::Nothing { .. } if job == "types" => list_types(connect, None, json).await,
            Shown::Nothing { why, types: None } => Err(Failure::failed(why)),
            Shown::Nothing { why, types: Some(types) } => {
                Err(Failure::failed(why + &suggest(crate::operations::plain_id(&job), types)))
            }
        },
        _ => Err(Failure::usage(format!(
            "job: give the id or type of a job, --find TEXT, or one command; {COMMANDS}"
        ))),
    }
}

async fn list_types(connect: &Connect, database: Option<String>, json: bool) -> Outcome {
    let options = Options::load(connect, database)?;
    let line = progress_line::ProgressLine::default();
    let show = |read, rows| {
        line.end();
        line.begin(read, rows);
    };
    let look = Box::pin(Look::with_whole_past(&options, show)).await;
    line.end();
    let look = look?;
    let watch = look.state.watch();
    if json { print(&format!("{:#}\n", types::json(&watch))) } else { print(&types::text(&watch)) }
}

/// What somebody may have meant by a word that's neither an id nor a type. It begins with "; ".
fn suggest(wanted: &str, types: Vec<TypeCount>) -> String {
    let commands = JobCommand::augment_subcommands(clap::Command::new("job"));
    let commands = commands.get_subcommands().map(clap::Command::get_name);
    let near = did_you_mean(wanted, types.iter().map(|of| of.job_type.as_str()).chain(commands));
    let full_types = with_short_name(wanted, types);
    if !full_types.is_empty() {
        format!("; {}", ask_for_full_name(&full_types))
    } else if !near.is_empty() {
        near
    } else if wanted.chars().all(char::is_alphabetic) {
        format!("; {}", about_command(wanted, &[]).unwrap_or_else(|| COMMANDS.to_owned()))
    } else {
        "; --find also looks in payloads and errors".to_owned()
    }
}

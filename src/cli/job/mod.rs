//! `pgwake job`: finds a job, explains why it doesn't run, and shows what happened to it. Its commands act on jobs.

mod arguments;
mod failures;
mod find;
mod leases;
mod list;
pub(super) mod operation;
mod progress_line;
mod queue_of_jobs;

use chrono::{DateTime, Utc};
use clap::{Args, Subcommand};
use serde_json::json;

use super::guesses::about_command;
use super::options::hints;
use super::watch::{Look, Waits};
use super::{Connect, Failure, Options, Outcome, print, print_warnings};
use crate::diagnosis::views::why_job_waits::{Why, explain, explain_unread, history};
use crate::export::types;
use crate::model::{Holder, JobAction, JobDetail, JobFacts, JobState, Trouble};
use crate::operations::type_names::{ask_for_full_name, is_short_for};
use crate::postgres::Error;
use crate::text::{bytes_count, clean, did_you_mean, job_name};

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
    /// Also print the start of the payload.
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
    /// Make scheduled jobs due now.
    RunNow(operation::OperationArgs),
    /// Keep workers from claiming jobs of a type, or of a whole queue.
    Pause(operation::PauseArgs),
    /// Let workers claim the jobs of a paused type or queue again.
    Resume(operation::PauseArgs),
    /// Put back the jobs of a give-up as they were, unless they have changed since.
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
            Shown::Nothing(_) if job == "list" => list(None).await,
            Shown::Nothing(_) if job == "types" => list_types(connect, None, json).await,
            Shown::Nothing(why) => Err(Failure::failed(why)),
        },
        _ => Err(Failure::usage(format!(
            "job: give the id or type of a job, --find TEXT, or one command; {COMMANDS}"
        ))),
    }
}

/// What to type next.
#[derive(Default)]
struct Fix {
    command: Option<String>,
    /// The risk of a command with `--live`.
    warning: Option<String>,
}

enum Shown {
    Job,
    Nothing(String),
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

async fn show(connect: &Connect, wanted: &str, with_payload: bool, json: bool) -> Result<Shown, Failure> {
    let Look { runner, state } =
        Box::pin(Look::in_full(&Options::load(connect, None)?, Waits::Never)).await?;
    let settings = runner.sampler.setup().conninfo.settings().to_vec();
    let mut slow = runner.slow;
    let watch = state.watch().clone();
    let samples = watch.samples();
    let (mut texts, mut values, mut unread) = (Vec::new(), Vec::new(), Vec::new());
    let mut lacks = String::new();
    for sample in &samples {
        let facts = watch.facts(sample);
        let assessment = watch.assessment(sample);
        let why_unread = |trouble: &Trouble| {
            // The queue's verdict can explain a wait, but no other error.
            let why = match trouble {
                Trouble::Locked | Trouble::TimedOut => {
                    explain_unread(&trouble.to_string(), &assessment.verdicts).text
                }
                _ => format!("it can't be read: {trouble}"),
            };
            format!("{}: {why}", sample.queue)
        };
        let detail = match slow.find_job(&sample.queue, wanted, with_payload).await {
            Ok(Some(detail)) => detail,
            Ok(None) => continue,
            Err(Error::NotApplicable(lack)) => {
                lacks += &format!("; {}: {lack}", sample.queue);
                continue;
            }
            Err(e) => {
                unread.push(why_unread(&e.trouble()));
                continue;
            }
        };
        let Some(job) = detail.found.value().cloned().flatten() else {
            unread.extend(detail.found.trouble().map(why_unread));
            continue;
        };
        let why = explain(&job, facts, &assessment.verdicts);
        let mut fix = Fix::default();
        if why.action == Some(JobAction::Release) {
            // If the zone can't be read, the release itself says so.
            let doubt = slow.lease_doubt(&sample.queue).await.unwrap_or_default();
            fix.warning = doubt.live_warning(&job, detail.taken_at);
        }
        let live = if fix.warning.is_some() { " --live" } else { "" };
        let options = hints::same_queue(connect, &settings, &sample.queue);
        fix.command = why.command(&job.row.id, &format!("{live}{options}"));
        values.push(as_json(&detail, &job, &why, &fix));
        texts.push(as_text(&detail, &job, &why, &fix));
    }
    if texts.is_empty() {
        let name = clean(wanted);
        let is_hidden = samples.iter().any(|s| s.evidence.row_security.current() == Some(&true));
        let hidden = if is_hidden { ", or row security hides it from this role" } else { "" };
        let backlogs = samples.iter().filter_map(|sample| watch.facts(sample).backlog);
        let lists = backlogs.flat_map(|b| [&b.ready, &b.scheduled, &b.running, &b.failed, &b.done]);
        let types = lists.filter_map(|list| list.value()).flat_map(|list| &list.types);
        let mut full_types =
            Vec::from_iter(types.clone().filter(|of| is_short_for(wanted, &of.job_type)).cloned());
        full_types.sort_by(|a, b| a.job_type.cmp(&b.job_type));
        full_types.dedup_by(|a, b| a.job_type == b.job_type);
        let commands = JobCommand::augment_subcommands(clap::Command::new("job"));
        let commands = commands.get_subcommands().map(clap::Command::get_name);
        let mut near = did_you_mean(wanted, types.map(|of_type| of_type.job_type.as_str()).chain(commands));
        if !full_types.is_empty() {
            near = format!("; {}", ask_for_full_name(&full_types));
        } else if near.is_empty() && wanted.chars().all(char::is_alphabetic) {
            near = format!("; {}", about_command(wanted, &[]).unwrap_or_else(|| COMMANDS.to_owned()));
        } else if near.is_empty() {
            near = "; --find also looks in payloads and errors".to_owned();
        }
        return Ok(Shown::Nothing(match unread.is_empty() {
            true if !lacks.is_empty() => format!(
                "no job has the id {name}, and none is known to have that type{hidden}{lacks}{near}"
            ),
            true => {
                format!("no job has the id or the type {name}; it may be done and deleted{hidden}{near}")
            }
            false => format!("can't look for job {name}: {}", unread.join("; ")),
        }));
    }
    print_warnings(&unread);
    print(&if json { format!("{:#}\n", json!(values)) } else { texts.concat() })?;
    Ok(Shown::Job)
}

/// Formats a job: first the reason for its state, then its history.
fn as_text(detail: &JobDetail, job: &JobFacts, why: &Why, fix: &Fix) -> String {
    let state = job.row.state.map_or(job.status.as_str(), |state| state.word());
    let (queue, name) = (&detail.queue, job_name(&job.row.id, &job.row.job_type));
    let said = why.beside_error(job);
    let mut text = format!("{queue}: {name}, {state}\n  {}\n", said.reason);
    if let Some(command) = &fix.command {
        text += &format!("  try: {command}\n");
        if let Some(warning) = &fix.warning {
            text += &format!("  {warning}\n");
        }
    }
    let clock = |at: DateTime<Utc>| at.format("%Y-%m-%d %H:%M:%SZ").to_string();
    for (name, value) in history(job, detail, clock) {
        text += &format!("  {name:<9} {value}\n");
    }
    if let Some(error) = said.error {
        text += &format!("  error\n    {}\n", error.replace('\n', "\n    "));
    }
    text + &match (&job.payload.text, job.payload.stored) {
        (Some(payload), _) => format!("  payload\n    {}\n", payload.replace('\n', "\n    ")),
        (None, Some(size)) => format!("  payload   {}, --payload prints it\n", bytes_count(size)),
        (None, None) => String::new(),
    }
}

fn as_json(detail: &JobDetail, job: &JobFacts, why: &Why, fix: &Fix) -> serde_json::Value {
    json!({
        "queue": detail.queue,
        "id": job.row.id,
        "type": job.row.job_type,
        "state": job.row.state.map(JobState::word),
        "cause": why.cause,
        "text": why.text,
        "fix": fix.command,
    "fix_warning": fix.warning,
        "waits_for": job.waits_for,
        "attempts": job.row.attempts,
        "max_attempts": job.row.max_attempts,
        "worker": job.ran_by().or(job.row.holder.as_ref().filter(|name| Holder::is_name(name))),
        "created": job.created,
        "due": job.run_at,
        "started": job.started,
        "waited_s": job.waited().map(|time| time.as_seconds_f64()),
        "ended": job.finished,
        "ran_s": job.ran().map(|time| time.as_seconds_f64()),
        "lease_expires": job.expires,
        "error": job.error,
        "error_headline": job.last_error(),
        "attempt_log": job.log.value().map(|log| &log.attempts),
        "attempt_log_is_cut": job.log.value().map(|log| log.more),
        "attempt_log_reason": job.log.trouble().filter(|_| !job.log.is_unread()).map(ToString::to_string),
        "payload": job.payload.text,
        "releases": detail.releases.value(),
    })
}

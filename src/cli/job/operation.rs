//! `pgwake job release`, `retry`, `give-up`, `postpone`, `undo`, `run-now`, `pause` and `resume`, with the dashboard's safeguards.

use std::io::{BufRead, IsTerminal, Write};
use std::path::Path;
use std::sync::{Arc, OnceLock};

use chrono::SecondsFormat;

use super::arguments::UndoArgs;
pub use super::arguments::{OperationArgs, PauseArgs};
use super::progress_line::ProgressLine;
use super::queue_of_jobs::{CHOOSE, find_queue_of_give_up, find_queue_with_jobs, queue_names};
use crate::cli::options::hints::{same_choice, same_queue};
use crate::cli::signals::QuitSignals;
use crate::cli::{
    Connect, Failure, Options, Outcome, open_queues_to_change, print, print_err, print_warnings,
};
use crate::model::{
    ActionEvent, Consent, Delay, Ended, JobAction, Message, MessageSink, Operation, Preview, Which,
};
use crate::operations::{Operator, UndoReader, add_live, audit_path, failed_preview};
use crate::postgres::{Purpose, Slots};
use crate::text::{clean, count, counted, quote_shell};

pub(in crate::cli) async fn run(connect: &Connect, action: JobAction, args: OperationArgs) -> Outcome {
    change_jobs(connect, action, args, Delay::default()).await
}

pub(super) async fn postpone(connect: &Connect, args: super::arguments::PostponeArgs) -> Outcome {
    let delay =
        Delay { by: args.by.unwrap_or_default(), over: args.over.unwrap_or_default(), spare_per_job: None };
    change_jobs(connect, JobAction::Postpone, args.jobs, delay).await
}

async fn change_jobs(
    connect: &Connect,
    action: JobAction,
    mut args: OperationArgs,
    delay: Delay,
) -> Outcome {
    let command = action.command();
    args.complete_ids(&command)?;
    let which = args.which(&command, action)?;
    let consent = Consent { allows_unknown: args.allow_unknown, ..Consent::default() };
    let operation = |queue: &str| Operation::Jobs {
        queue: queue.to_owned(),
        action,
        which: which.clone(),
        consent: consent.clone(),
        delay,
    };
    run_each(connect, action.word(), &args, Queues::With(&args.ids), operation).await
}

pub(in crate::cli) async fn pause(connect: &Connect, on: bool, args: PauseArgs) -> Outcome {
    let word = if on { "pause" } else { "resume" };
    let (types, job_type) = (Vec::from_iter(args.job_type.clone()), args.job_type.unwrap_or_default());
    let args = OperationArgs { dry_run: args.dry_run, yes: args.yes, ..OperationArgs::default() };
    run_each(connect, word, &args, Queues::With(&types), |queue| Operation::Pause {
        queue: queue.to_owned(),
        job_type: job_type.clone(),
        on,
    })
    .await
}

pub(super) async fn undo(connect: &Connect, args: UndoArgs) -> Outcome {
    let UndoArgs { file, same_database, dry_run, yes, reason } = args;
    let saved = match UndoReader::open(&file) {
        Err(_) if file.is_file() && file.extension().is_some_and(|extension| extension == "ids") => {
            return Err(Failure::usage(advice_for_ids(connect, &file)?));
        }
        saved => saved.map_err(Failure::usage)?,
    };
    let undone = if saved.header.action == JobAction::Postpone { "postponement" } else { "give-up" };
    let reason = reason.unwrap_or_else(|| format!("undo of a {undone}"));
    let args = OperationArgs { dry_run, yes, reason, ..OperationArgs::default() };
    let operation =
        |queue: &str| Operation::Undo { queue: queue.to_owned(), file: file.clone(), same_database };
    run_each(connect, "undo", &args, Queues::OfGiveUp(&saved), operation).await
}

fn advice_for_ids(connect: &Connect, file: &Path) -> Result<String, Failure> {
    let options = same_choice(connect, Options::load(connect, None)?.conninfo()?.settings());
    let file = clean(&file.display().to_string());
    Ok(format!(
        "{file} has only ids; to make those jobs due now, run: pgwake job retry - --cancelled --yes{options} < {}",
        quote_shell(&file)
    ))
}

/// The queues on which an operation runs.
#[derive(Clone, Copy)]
enum Queues<'a> {
    /// The one that has these ids or types. Without any, each queue in turn.
    With(&'a [String]),
    OfGiveUp(&'a UndoReader),
}

async fn run_each(
    connect: &Connect,
    word: &str,
    args: &OperationArgs,
    wanted: Queues<'_>,
    operation: impl Fn(&str) -> Operation,
) -> Outcome {
    let command = word.replace(' ', "-");
    if !args.yes && !args.dry_run && !std::io::stdin().is_terminal() {
        return Err(Failure::usage(format!(
            "{command}: can't ask for confirmation, because standard input isn't a terminal; add --yes or --dry-run"
        )));
    }
    let options = Options::load_writable(connect, None)?;
    let conninfo = options.conninfo()?;
    let slots = Slots::default();
    let session = slots.connect(&conninfo, Purpose::Operator).await?;
    let profiles = options.profiles()?;
    let (queues, jobs) = match wanted {
        Queues::With(jobs) => (open_queues_to_change(&conninfo, &session, &profiles).await?, jobs),
        Queues::OfGiveUp(saved) => {
            (vec![find_queue_of_give_up(&conninfo, &session, &profiles, saved).await?], &[][..])
        }
    };
    args.choice.warn_of_empty_ranges(&session).await?;
    let queues = match queues.as_slice() {
        several if several.len() > 1 && jobs.is_empty() && args.yes && !args.dry_run => {
            return Err(Failure::usage(format!(
                "{command}: this database has the queues {}; {CHOOSE}, or leave out --yes",
                queue_names(several)
            )));
        }
        several if several.len() > 1 && !jobs.is_empty() => {
            vec![find_queue_with_jobs(&command, &session, several, jobs).await?]
        }
        all => all.to_vec(),
    };
    let first_queue = queues.first().map(|queue| queue.name().to_owned()).unwrap_or_default();
    let output = Arc::new(Output { first_queue, ..Output::default() });
    let (connect, settings) = (connect.clone(), conninfo.settings().to_vec());
    let operator =
        Operator::new(conninfo, profiles, None, args.reason.clone(), audit_path(), output.clone())
            .sharing(slots)
            .continuing(session, queues.clone())
            .suggesting(move |queue| same_queue(&connect, &settings, queue));
    // Installing signal handlers disables the default exit for good, so every wait below must check `signals`.
    let word = if matches!(wanted, Queues::OfGiveUp(_)) { "restore" } else { word };
    let mut dialogue = Dialogue { operator, signals: QuitSignals::new()?, output: &output, word, args };
    let mut failures = Vec::new();
    for (done, queue) in queues.iter().enumerate() {
        // Prefix the queue name only if there are several queues.
        let place = if queues.len() > 1 { format!("{}: ", queue.name()) } else { String::new() };
        let operation = operation(queue.name());
        let about = match &operation {
            Operation::Jobs { which: Which::Job(id), .. } => format!("job {}: ", clean(id)),
            _ => place.clone(),
        };
        let acted = dialogue.act(&operation, &place).await;
        output.progress.end();
        match acted {
            Ok(()) => {}
            Err(Some(why)) => failures.push(format!("{about}{why}")),
            Err(None) => {
                print_warnings(&failures);
                match done {
                    0 => print_err("pgwake: stopped; nothing was changed"),
                    _ => {
                        print_err(format_args!("pgwake: {}", not_tried(queues.len() - done, queues.len())))
                    }
                }
                return Err(Failure::already_reported(130));
            }
        }
        if dialogue.operator.stopper().is_stopped() && done + 1 < queues.len() {
            failures.push(not_tried(queues.len() - done - 1, queues.len()));
            break;
        }
    }
    if failures.is_empty() { Ok(()) } else { Err(Failure::failed(failures.join("; "))) }
}

fn about_job(id: &str, why: &str) -> String {
    format!("job {}: {why}", clean(id))
}

fn not_tried(left: usize, all: usize) -> String {
    let tried = count((all - left) as u64);
    let left = counted(left as u64, "operation");
    format!("stopped; {left} not tried, after {tried} of {}", count(all as u64))
}

/// Prints what the operator reports while it works: progress, the jobs of a list, and trouble with the audit file.
#[derive(Default)]
struct Output {
    progress: ProgressLine,
    /// A list of ids has only this queue.
    first_queue: String,
    /// Why a job's line couldn't be printed.
    trouble: OnceLock<String>,
}

impl MessageSink for Output {
    fn emit(&self, event: Message) {
        match event {
            Message::Note(note) => {
                self.progress.end();
                print_err(format_args!("pgwake: {}", note.text));
            }
            Message::Action(ActionEvent::Progress(jobs)) => self.progress.show(jobs),
            Message::Action(ActionEvent::Step(text)) => print_err(format_args!("{text}")),
            Message::Action(ActionEvent::JobChanged(job)) => {
                if let Err(e) = print(&format!("{}: {}\n", self.first_queue, job.text)) {
                    self.trouble.get_or_init(|| e.line);
                }
            }
            _ => {}
        }
    }
}

impl Output {
    /// Fails with the jobs of a list that the preview refuses.
    fn refusals(&self, preview: &Preview) -> Step {
        let refused =
            preview.listed.iter().filter_map(|job| Some(about_job(&job.id, job.row.as_ref().err()?)));
        fail_with(refused.collect(), preview)
    }

    /// Fails with the jobs of a list that weren't changed.
    fn failures(&self, preview: &Preview, ended: &Ended, is_stopped: bool) -> Step {
        let unchanged = ended.each.iter().filter(|job| !job.ok);
        let mut all: Vec<String> = unchanged.map(|job| about_job(&job.id, &job.text)).collect();
        let left = preview.listed.len() - ended.each.len();
        if left > 0 {
            all.push(if is_stopped { not_tried(left, preview.listed.len()) } else { ended.text.clone() });
        }
        all.extend(self.trouble.get().map(|why| format!("{}; {why}", ended.text)));
        fail_with(all, preview)
    }
}

/// `Err(None)`: a quit signal has arrived before the operation started.
type Step = Result<(), Option<String>>;

fn fail_with(failures: Vec<String>, preview: &Preview) -> Step {
    /// More failures than this get a line each.
    const IN_ONE_LINE: usize = 10;
    if failures.len() > IN_ONE_LINE {
        for failure in &failures {
            print_err(format_args!("pgwake: {failure}"));
        }
        let left_out = preview.left_out.as_ref().map_or_else(String::new, |jobs| format!("; {jobs}"));
        return Err(Some(format!("not all jobs were changed; the lines above say why{left_out}")));
    }
    if failures.is_empty() { Ok(()) } else { Err(Some(failures.join("; "))) }
}

fn say(text: &str) -> Step {
    print(text).map_err(|e| Some(e.line))
}

/// Previews, confirms and runs operations.
struct Dialogue<'a> {
    operator: Operator,
    signals: QuitSignals,
    output: &'a Output,
    /// The verb.
    word: &'a str,
    args: &'a OperationArgs,
}

impl Dialogue<'_> {
    /// `place` begins a line with the queue's name, if there are several queues.
    async fn act(&mut self, operation: &Operation, place: &str) -> Step {
        let preview = tokio::select! {
            preview = self.operator.preview(operation) => preview.map_err(|e| failed_preview(operation, &e).refusal)?,
            _ = self.signals.next() => return Err(None),
        };
        let advice = preview.unknowns.held_back.as_ref().map(|_| preview.unknowns.advice.clone());
        match (self.act_on(preview, operation, place).await, advice) {
            (Err(Some(why)), Some(advice)) => Err(Some(format!("{why}; {advice}"))),
            (step, _) => step,
        }
    }

    async fn act_on(&mut self, preview: Preview, operation: &Operation, place: &str) -> Step {
        let args = self.args;
        if let Some(why) = &preview.refusal {
            self.output.refusals(&preview)?;
            if matches!(operation, Operation::Jobs { which: Which::Job(_), .. } | Operation::Undo { .. }) {
                return Err(Some(why.clone()));
            }
            // Unless a job was named, having nothing to do isn't a failure.
            let is_release = matches!(operation, Operation::Jobs { action: JobAction::Release, .. });
            let is_of_worker = is_release && args.choice.worker.is_some();
            let live = if is_of_worker && args.wants_expired() {
                "; for leases that haven't expired, use --live instead of --expired"
            } else if is_of_worker && !args.live {
                "; add --live for leases that haven't expired"
            } else {
                ""
            };
            if let Operation::Jobs { queue, action, .. } = operation
                && action.puts_aside()
                && args.yes
                && !args.dry_run
            {
                self.operator.save_empty_undo(queue, *action).await.map_err(|e| e.to_string())?;
            }
            if preview.hidden_jobs.is_some() || preview.unknowns.held_back.is_some() {
                return Err(Some(format!("{why}{live}")));
            }
            return say(&format!("{place}{why}{live}\n"));
        }
        if !preview.differences.is_empty() {
            return Err(Some(format!("can't {} yet: {}", self.word, preview.differences.join(". Also, "))));
        }
        if args.dry_run {
            say(&self.would_do(&preview, place))?;
            self.output.refusals(&preview)?;
            return preview.hidden_jobs.or(preview.unknowns.held_back).map_or(Ok(()), |why| Err(Some(why)));
        }
        if !args.yes {
            self.ask(&preview, place).await?;
        } else if let Operation::Jobs { action, which, .. } = operation
            && preview.takes_live_jobs
            && !args.live
        {
            return Err(Some(why_live_is_needed(&preview, *action, which)));
        } else {
            print_warnings(&preview.warnings);
        }
        self.carry_out(&preview).await
    }

    fn would_do(&self, preview: &Preview, place: &str) -> String {
        let mut text = String::new();
        if preview.listed.is_empty() {
            text = format!("{place}would {} {}\n", self.word, preview.target);
        }
        for job in preview.listed.iter().filter(|job| job.row.is_ok()) {
            text += &format!("would {} {}\n", self.word, job.target);
        }
        let effect = format!("{} {}", preview.effect, preview.details);
        format!("{text}{}\n{}{}", effect.trim_end(), examples(preview), warning_lines(preview))
    }

    async fn ask(&mut self, preview: &Preview, place: &str) -> Step {
        let what = preview.typed_confirmation.as_ref().map_or("yes", |(what, _)| what);
        let (word, target, effect) = (self.word, &preview.target, &preview.effect);
        let (warnings, examples) = (warning_lines(preview), examples(preview));
        let question =
            format!("{place}{word} {target}? {effect}\n{examples}{warnings}Type {what} to confirm: ");
        let asked = tokio::task::spawn_blocking(move || ask_line(&question));
        let given = tokio::select! {
            given = asked => given.map_err(|e| e.to_string())?.map_err(|e| e.line)?,
            _ = self.signals.next() => return Err(None),
        };
        let is_confirmed = if preview.typed_confirmation.is_some() {
            preview.is_confirmed_by(&given)
        } else {
            given == "yes"
        };
        if is_confirmed {
            Ok(())
        } else {
            Err(Some(format!("nothing was changed, because the answer wasn't {what}")))
        }
    }

    async fn carry_out(&mut self, preview: &Preview) -> Step {
        let is_list = !preview.listed.is_empty();
        // Each job of a list gets a line on standard output, but a person may not see that.
        if preview.jobs.len() > 1 && !self.args.careful && !(is_list && std::io::stdout().is_terminal()) {
            self.output.progress.begin(0, preview.jobs.len() as u64);
        }
        // Ctrl-C stops the operation after the current batch, so that we can still report what was done.
        let stopper = self.operator.stopper();
        let mut run = std::pin::pin!(self.operator.run(preview));
        let ended = loop {
            tokio::select! {
                ended = &mut run => break ended.map_err(|e| e.to_string())?,
                _ = self.signals.next() => stopper.stop_for_good(),
            }
        };
        self.output.progress.end();
        let commands = ended.commands();
        let result = if is_list {
            self.output.failures(preview, &ended, stopper.is_stopped())
        } else if ended.ok {
            print(&format!("{}: {}\n", ended.queue, ended.text))
                .map_err(|e| Some(format!("{}; {}", ended.text, e.line)))
        } else {
            Err(Some(ended.text))
        };
        for step in commands {
            print_err(format_args!("{}: {}", step.purpose, step.command));
        }
        result
    }
}

fn why_live_is_needed(preview: &Preview, action: JobAction, which: &Which) -> String {
    match preview.release.as_ref().and_then(|release| release.assumed_end.as_ref()) {
        // After a condition, --live alone would take more than these leases.
        Some(assumed_end) if which.goes_by_expiry() => format!(
            "{} left alone: a worker may still run such a job, and then it runs twice. {assumed_end} Or release anyway: {} --yes",
            preview.target, preview.command
        ),
        _ => format!("{} {}", preview.warnings.join(" "), add_live(action)),
    }
}

/// A line for each fact about the jobs of a filter or a list.
fn examples(preview: &Preview) -> String {
    let mut text = String::new();
    if matches!(preview.operation, Operation::Jobs { which: Which::All(_) | Which::Listed(_), .. }) {
        for (name, value) in preview.facts.iter().filter(|(name, _)| name != "queue") {
            text += &format!("  {name:<8} {value}\n");
        }
    }
    if let Some(burst) = preview.burst {
        let [since, before] =
            [burst.since, burst.before].map(|at| at.to_rfc3339_opts(SecondsFormat::Micros, true));
        text += &format!(
            "  burst    to take only those {}, add --added-since {since} --added-before {before}\n",
            count(burst.jobs)
        );
    }
    text
}

fn warning_lines(preview: &Preview) -> String {
    let mut text = String::new();
    for warning in &preview.warnings {
        text += &format!("warning: {warning}\n");
    }
    text
}

/// Asks a question at the terminal. Returns the answer without spaces around it.
pub(in crate::cli) fn ask_line(question: &str) -> Result<String, Failure> {
    let failed = |e: std::io::Error| Failure::failed(format!("can't use the terminal: {e}"));
    let mut err = std::io::stderr();
    err.write_all(question.as_bytes()).and_then(|()| err.flush()).map_err(failed)?;
    let mut line = String::new();
    std::io::stdin().lock().read_line(&mut line).map_err(failed)?;
    Ok(line.trim().to_owned())
}

//! `pgwake job release`, `retry`, `give-up`, `run-now`, `pause` and `resume`, with the dashboard's safeguards.

use std::io::{BufRead, IsTerminal, Write};
use std::sync::Arc;
use std::time::Duration;

use clap::Args;
use clap::builder::NonEmptyStringValueParser;

use super::progress_line::ProgressLine;
use super::same_ids::SameIds;
use crate::cli::signals::QuitSignals;
use crate::cli::{Connect, Failure, Options, Outcome, open_queues, print, print_err, print_warnings};
use crate::model::{ActionEvent, Event, JobAction, JobMatch, Operation, Which};
use crate::operations::{Operator, audit_path, failed_preview};
use crate::postgres::{Purpose, Session, Slots};
use crate::queue::{Queue, Reach};
use crate::text::{clean, count, counted, parse_long_time};

#[derive(Debug, Default, Args)]
pub struct OperationArgs {
    /// Ids of the jobs. "-" reads them from standard input.
    #[arg(value_name = "ID", conflicts_with_all = ["all", "expired", "job_type", "worker", "error", "cause", "older_than"])]
    pub ids: Vec<String>,
    /// All eligible jobs: failed (retry), waiting (give-up), scheduled (run-now), or with an expired lease (release).
    #[arg(long)]
    pub all: bool,
    /// Release all jobs whose lease has expired.
    #[arg(long)]
    pub expired: bool,
    /// Only jobs of this type.
    #[arg(long = "type", value_name = "TYPE")]
    pub job_type: Option<String>,
    /// Only jobs of this worker.
    #[arg(long, alias = "holder", value_name = "NAME")]
    pub worker: Option<String>,
    /// Only jobs whose last error contains this text.
    #[arg(long, value_name = "TEXT", value_parser = NonEmptyStringValueParser::new())]
    pub error: Option<String>,
    /// Only jobs that failed because of this, as `pgwake job failures` prints it.
    #[arg(long, value_name = "TEXT", value_parser = NonEmptyStringValueParser::new())]
    pub cause: Option<String>,
    /// Retry a few jobs first, watch them end, then retry the rest in batches. Stops if jobs fail again.
    #[arg(long, conflicts_with = "ids")]
    pub careful: bool,
    /// Also retry jobs that somebody cancelled or gave up. Without this, only their ids retry them.
    #[arg(long, conflicts_with = "careful")]
    pub cancelled: bool,
    /// Only jobs that have been due for this long. For release: whose lease expired this long ago.
    #[arg(long, value_name = "TIME", value_parser = parse_long_time)]
    pub older_than: Option<Duration>,
    /// Also release leases that haven't expired. If the worker is still alive, the jobs run twice.
    #[arg(long)]
    pub live: bool,
    /// Print what would be done, and change nothing.
    #[arg(long)]
    pub dry_run: bool,
    /// Don't ask for confirmation.
    #[arg(long)]
    pub yes: bool,
    /// Reason, for the audit log.
    #[arg(long, default_value = "from the command line")]
    pub reason: String,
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

impl OperationArgs {
    fn which(&self, command: &str, action: JobAction) -> Result<Vec<Which>, Failure> {
        if !self.ids.is_empty() {
            return Ok(self.ids.iter().cloned().map(Which::Job).collect());
        }
        let only = JobMatch {
            job_type: self.job_type.clone(),
            type_title: self.job_type.clone().unwrap_or_default(),
            workers: self.worker.clone().map(|name| vec![name]),
            error: self.error.clone(),
            older_than_s: self.older_than.map(|time| time.as_secs_f64()),
            live: self.live,
            cause: self.cause.clone(),
            careful: self.careful,
            cancelled: self.cancelled,
            ids: None,
        };
        for (is_given, option, fits) in [
            (self.careful, "--careful", JobAction::Retry),
            (self.cancelled, "--cancelled", JobAction::Retry),
            (self.expired, "--expired", JobAction::Release),
        ] {
            if is_given && action != fits {
                return Err(Failure::usage(format!("{command}: {option} works only with {}", fits.word())));
            }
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
        if self.live && action == JobAction::Release && only.workers.is_none() {
            return Err(Failure::usage(format!("{command}: --live needs job ids or --worker NAME")));
        }
        Ok(vec![Which::All(only)])
    }
}

pub(in crate::cli) async fn run(connect: &Connect, action: JobAction, mut args: OperationArgs) -> Outcome {
    let command = action.word().replace(' ', "-");
    if args.ids == ["-"] {
        args.ids = read_ids().map_err(|why| Failure::usage(format!("{command}: standard input: {why}")))?;
    }
    args.ids = args.ids.iter().map(|id| plain_id(id).to_owned()).collect();
    let which = args.which(&command, action)?;
    let operation = |queue: &str, which| Operation::Jobs { queue: queue.to_owned(), action, which };
    run_each(connect, action.word(), &args, &args.ids, |queue| {
        which.iter().cloned().map(|which| operation(queue, which)).collect()
    })
    .await
}

fn read_ids() -> Result<Vec<String>, String> {
    let text = crate::config::read_all_text(std::io::stdin()).map_err(|e| e.to_string())?;
    let ids: Vec<String> = text.split_whitespace().map(str::to_owned).collect();
    if ids.is_empty() { Err("it has no ids".to_owned()) } else { Ok(ids) }
}

/// People write `#12` for job 12.
pub(in crate::cli) fn plain_id(id: &str) -> &str {
    id.strip_prefix('#').filter(|number| number.parse::<u64>().is_ok()).unwrap_or(id)
}

pub(in crate::cli) async fn pause(connect: &Connect, on: bool, args: PauseArgs) -> Outcome {
    let word = if on { "pause" } else { "resume" };
    let (types, job_type) = (Vec::from_iter(args.job_type.clone()), args.job_type.unwrap_or_default());
    let args = OperationArgs { dry_run: args.dry_run, yes: args.yes, ..OperationArgs::default() };
    run_each(connect, word, &args, &types, |queue| {
        vec![Operation::Pause { queue: queue.to_owned(), job_type: job_type.clone(), on }]
    })
    .await
}

const CHOOSE: &str = "choose one with --queue, or with --profile for a library's queue";

/// Runs the operations on the queue that contains `jobs` (ids or types), or on each queue in turn if `jobs` is empty.
async fn run_each(
    connect: &Connect,
    word: &str,
    args: &OperationArgs,
    jobs: &[String],
    operations: impl Fn(&str) -> Vec<Operation>,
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
    let session = slots.connect(&conninfo, Purpose::Command).await?;
    let profiles = options.profiles()?;
    let queues = open_queues(&conninfo, &session, &profiles, Reach::Change).await?;
    let same_ids = Box::pin(SameIds::find(&session, &profiles, &queues, &args.ids)).await?;
    let queues = match queues.as_slice() {
        several if several.len() > 1 && jobs.is_empty() && args.yes && !args.dry_run => {
            return Err(Failure::usage(format!(
                "{command}: this database has the queues {}; {CHOOSE}, or leave out --yes",
                queue_names(several)
            )));
        }
        several if several.len() > 1 && !jobs.is_empty() => {
            let found = find_queue_with_jobs(&command, &session, several, jobs).await;
            vec![found.map_err(|failure| Failure { notes: same_ids.hints(), ..failure })?]
        }
        all => all.to_vec(),
    };
    // The operator returns results directly. This sink prints audit file warnings and progress.
    let progress = Arc::new(ProgressLine::default());
    let line = progress.clone();
    let is_list = args.ids.len() > 1;
    let sink = Arc::new(move |event| match event {
        Event::Note(note) => {
            line.end();
            print_err(format_args!("pgwake: {}", note.text));
        }
        Event::Action(ActionEvent::Progress(jobs)) if !is_list => line.show(jobs),
        Event::Action(ActionEvent::Step(text)) => print_err(format_args!("{text}")),
        _ => {}
    });
    let mut operator =
        Operator::new(conninfo, profiles, None, args.reason.clone(), audit_path(), sink).sharing(slots);
    // Installing signal handlers disables the default exit for good, so every wait below must check `signals`.
    let mut signals = QuitSignals::new()?;
    let mut failures = Vec::new();
    let mut all = Vec::new();
    for name in queues.iter().map(Queue::name) {
        all.extend(operations(name).into_iter().map(|operation| (name, operation)));
    }
    for ((queue, operation), left) in all.iter().zip((0..all.len()).rev()) {
        // Prefix the queue name only if there are several queues.
        let place = if queues.len() > 1 { format!("{queue}: ") } else { String::new() };
        let about = match operation {
            Operation::Jobs { which: Which::Job(id), .. } => format!("job {}: ", clean(id)),
            _ => place.clone(),
        };
        // Each job of a list gets a line on standard output, but a person may not see that.
        if is_list && args.yes && !std::io::stdout().is_terminal() {
            progress.begin((all.len() - left - 1) as u64, all.len() as u64);
        }
        let wording = Wording { word, place: &place, which: &same_ids.which_job(operation) };
        let acted = act(&mut operator, &mut signals, &progress, operation, wording, args).await;
        progress.end();
        match acted {
            Ok(()) => {}
            Err(Some(why)) => failures.push(format!("{about}{why}{}", wording.which)),
            Err(None) => {
                print_warnings(&failures);
                match left + 1 == all.len() {
                    true => print_err("pgwake: stopped; nothing was changed"),
                    false => print_err(format_args!("pgwake: {}", not_tried(left + 1, all.len()))),
                }
                return Err(Failure::already_reported(130));
            }
        }
        if operator.stopper().is_stopped() && left > 0 {
            failures.push(not_tried(left, all.len()));
            break;
        }
    }
    if failures.is_empty() { Ok(()) } else { Err(Failure::failed(failures.join("; "))) }
}

fn not_tried(left: usize, all: usize) -> String {
    let tried = count((all - left) as u64);
    let left = counted(left as u64, "operation");
    format!("stopped; {left} not tried, after {tried} of {}", count(all as u64))
}

#[derive(Clone, Copy)]
struct Wording<'a> {
    /// The verb.
    word: &'a str,
    /// Begins a line with the queue's name, if there are several queues.
    place: &'a str,
    /// See [`SameIds::which_job`].
    which: &'a str,
}

/// Previews, confirms and runs an operation. Returns `Err(None)` if a quit signal arrives before the operation starts.
async fn act(
    operator: &mut Operator,
    signals: &mut QuitSignals,
    progress: &ProgressLine,
    operation: &Operation,
    Wording { word, place, which }: Wording<'_>,
    args: &OperationArgs,
) -> Result<(), Option<String>> {
    let say = |text: String| print(&text).map_err(|e| Some(e.line));
    let preview = tokio::select! {
        preview = operator.preview(operation) => preview.map_err(|e| failed_preview(operation, &e).refusal)?,
        _ = signals.next() => return Err(None),
    };
    let warnings = preview.warnings.join(" ");
    match &preview.refusal {
        // Without explicit job ids, having nothing to do isn't a failure.
        Some(why) if args.ids.is_empty() => {
            let is_release = matches!(operation, Operation::Jobs { action: JobAction::Release, .. });
            let live = if is_release && args.worker.is_some() && !args.live {
                "; add --live for leases that haven't expired"
            } else {
                ""
            };
            return say(format!("{place}{why}{live}\n"));
        }
        Some(why) => return Err(Some(why.clone())),
        None => {}
    }
    if args.dry_run {
        return say(format!(
            "{place}would {word} {}{which}\n{} {warnings}\n",
            preview.target, preview.effect
        ));
    }
    if args.yes {
        if preview.typed_confirmation.is_some() && !args.live {
            return Err(Some(format!("{warnings} Add --live to release it anyway")));
        }
        print_warnings(&preview.differences);
    } else {
        let (what, answer) =
            preview.typed_confirmation.clone().unwrap_or_else(|| ("yes".to_owned(), "yes".to_owned()));
        let (target, effect) = (&preview.target, &preview.effect);
        let question =
            format!("{place}{word} {target}{which}? {effect} {warnings}\nType {what} to confirm: ");
        let asked = tokio::task::spawn_blocking(move || ask_line(&question));
        let given = tokio::select! {
            given = asked => given.map_err(|e| e.to_string())?.map_err(|e| e.line)?,
            _ = signals.next() => return Err(None),
        };
        if given != answer {
            return Err(Some("nothing was changed".to_owned()));
        }
    }
    // Ctrl-C stops the operation after the current batch, so that we can still report what was done.
    let stopper = operator.stopper();
    let is_counted = preview.jobs.len() > 1 && !args.careful;
    if is_counted {
        progress.begin(0, preview.jobs.len() as u64);
    }
    let mut run = std::pin::pin!(operator.run(&preview));
    let ended = loop {
        tokio::select! {
            ended = &mut run => break ended.map_err(|e| e.to_string())?,
            _ = signals.next() => stopper.stop_for_good(),
        }
    };
    progress.end();
    if !ended.ok {
        return Err(Some(ended.text));
    }
    print(&format!("{}: {}{which}\n", ended.queue, ended.text))
        .map_err(|e| Some(format!("{}; {}", ended.text, e.line)))
}

fn queue_names(queues: &[Queue]) -> String {
    const NAMED: usize = 10;
    let names: Vec<&str> = queues.iter().map(Queue::name).take(NAMED).collect();
    match queues.len() - names.len() {
        0 => names.join(" and "),
        more => format!("{} and {more} more", names.join(", ")),
    }
}

/// Finds the one queue that has all these jobs or types. Two queues can have different jobs with the same id, and then only a
/// person knows which one is meant.
async fn find_queue_with_jobs(
    command: &str,
    session: &Session,
    queues: &[Queue],
    ids: &[String],
) -> Result<Queue, Failure> {
    let mut chosen: Option<Queue> = None;
    for id in ids {
        let shown = clean(id);
        let (mut found, mut trouble) = (Vec::new(), None);
        for queue in queues {
            match queue.find_id(session, id).await {
                Ok(Some(_)) => found.push(queue.clone()),
                Ok(None) => {}
                Err(e) => trouble = Some(format!("job {shown}: {}", e.details())),
            }
        }
        let why = match (found.as_slice(), trouble) {
            ([], Some(trouble)) => return Err(Failure::failed(trouble)),
            ([], None) => {
                let names = queue_names(queues);
                return Err(match command {
                    "pause" | "resume" => Failure::usage(format!(
                        "{command}: the queues {names} have no jobs of type {shown} now; {CHOOSE}"
                    )),
                    _ => Failure::failed(format!("the queues {names} have no job {shown}")),
                });
            }
            ([queue], None) if chosen.as_ref().is_none_or(|c| c.name() == queue.name()) => {
                chosen = Some(queue.clone());
                continue;
            }
            ([queue], None) => format!("job {shown} is in queue {}, but the others aren't", queue.name()),
            (_, Some(trouble)) => trouble,
            (several, None) => format!("job {shown} is in the queues {}", queue_names(several)),
        };
        return Err(Failure::usage(format!("{command}: {why}; {CHOOSE}")));
    }
    chosen.ok_or_else(|| Failure::usage(format!("{command}: give job ids")))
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

//! `pgwake work`: a worker without a screen.

use std::sync::Arc;
use std::time::{Duration, Instant};

use clap::Args;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::sleep_until;

use super::handler::{JobHandler, configured_queues};
use super::logging::Writer;
use super::options::{hints, settings};
use super::signals::{Request, SAME_REQUEST, Signals};
use super::{Connect, Failure, Options, Outcome, print, print_err, unnamed_queue};
use crate::model::{Message, MessageSink};
use crate::postgres::Backoff;
use crate::queue::QueueError;
use crate::text::{count, counted, parse_time};
use crate::tui::terminal;
use crate::worker::{self, Brake, Ending, Policy, Refuses, Stop, Summary, WorkerError};
use crate::{config, export, sampler};

#[derive(Debug, Args)]
pub struct WorkArgs {
    /// Connection string or database name.
    pub conninfo: Option<String>,
    /// Connection string for the LISTEN session, to bypass a pooler. Anything left out comes from the main connection.
    #[arg(long, value_name = "CONNINFO")]
    pub listen: Option<String>,
    /// How to handle a job [default: as in the configuration file]. simulate and noop do no real work, so the queue must
    /// be marked as scratch.
    #[arg(long, value_name = "HANDLER")]
    pub handler: Option<config::HandlerKind>,
    /// With --handler exec: time limit for a command. After that it's stopped, and the attempt has failed
    /// [default: none; under a row lock 5m].
    #[arg(long, value_name = "TIME", value_parser = parse_time)]
    pub job_timeout: Option<Duration>,
    /// Program and arguments to run for each job.
    #[arg(last = true, value_name = "COMMAND")]
    pub command: Vec<std::ffi::OsString>,
    /// Claim only jobs of this type. Repeatable [default: all types].
    #[arg(long = "type", value_name = "TYPE")]
    pub types: Vec<String>,
    /// Exit when no job is due and this worker has none left. On your own table, also stop where the dashboard's w does.
    #[arg(long)]
    pub until_empty: bool,
    /// If the queue was idle, scan at once after a wake-up instead of waiting for --debounce.
    #[arg(long)]
    pub eager: bool,
    /// Jobs per claim [default: 10].
    #[arg(long, value_name = "N")]
    pub batch: Option<String>,
    /// Jobs to run at the same time [default: 10; on your own table 1, which keeps their order].
    #[arg(long, value_name = "N")]
    pub concurrency: Option<String>,
    /// Database sessions for claiming and finishing jobs. One is enough for all but the fastest queues [default: 1].
    #[arg(long, value_name = "N")]
    pub sessions: Option<String>,
    /// How long a lease lasts, 1s to 24h. It's renewed after a third of that [default: 2m].
    #[arg(long, value_name = "TIME")]
    pub lease: Option<String>,
    /// Scan for due jobs after this long without a wake-up, 1s to 1h [default: 30s; on your own table 1s, until
    /// one is heard].
    #[arg(long, value_name = "TIME")]
    pub fallback: Option<String>,
    /// Wait this long after a wake-up, so that one scan serves several of them, 100ms to 300ms [default: 200ms].
    #[arg(long, value_name = "TIME")]
    pub debounce: Option<String>,
    /// Jobs per 30 s before the worker checks the server's load, or "off" [default: 200].
    #[arg(long, value_name = "N|off")]
    pub budget: Option<String>,
    /// On shutdown: how long running jobs may take to finish [default: 10s].
    #[arg(long, value_name = "TIME")]
    pub grace: Option<String>,
    /// How long to keep done jobs: "forever", a time such as 7d, or 0 to delete each job when it's done. Failed jobs are
    /// always kept [default: forever].
    #[arg(long, value_name = "TIME|forever")]
    pub keep: Option<String>,
    /// Worker name on the leases. Every process needs its own [default: a unique name].
    #[arg(long)]
    pub name: Option<String>,
}

pub const ENVIRONMENT: &str = "\
Environment variables of the command:
  PGWAKE_QUEUE            name of the queue
  PGWAKE_JOB_ID           id of the job
  PGWAKE_JOB_TYPE         type of the job, or topic of the message
  PGWAKE_JOB_KEY          key of the message, if it has one
  PGWAKE_JOB_ROW_FILE     for your own table: a file with the whole row as JSON
  PGWAKE_ATTEMPT          number of this attempt, from 1
  PGWAKE_MAX_ATTEMPTS     number of failed attempts after which the job has failed
  PGWAKE_SCAN_REASON      scan that found the job: startup, notify, fallback or reconnect
  PGWAKE_IDEMPOTENCY_KEY  the same for every attempt of a job";

/// How often to repeat the second `Stop::stop`, which ends the grace period. Repeating is needed because two calls in
/// quick succession can count as one.
pub(super) const REPEAT_STOP: Duration = Duration::from_millis(250);
/// Exit code when the fate of a job is unknown, or `--until-empty` leaves due jobs.
const JOBS_LEFT: u8 = 3;
const MAY_BE_HIDDEN: &str = "due jobs may be left, because row security may hide them from this role; \
     if that's intended, set expect_hidden_jobs = true under [worker] in the configuration file";

pub(super) async fn run(connect: &Connect, args: WorkArgs) -> Outcome {
    let options = Options { listen: args.listen, ..Options::load_writable(connect, args.conninfo)? };
    let mut found = options.settings().clone();
    for (key, value) in [
        ("batch", &args.batch),
        ("concurrency", &args.concurrency),
        ("sessions", &args.sessions),
        ("lease", &args.lease),
        ("fallback", &args.fallback),
        ("debounce", &args.debounce),
        ("budget", &args.budget),
        ("grace", &args.grace),
        ("keep", &args.keep),
    ] {
        settings::set_option(&mut found, ("worker", key), value.as_deref())?;
    }
    let mut settings = config::WorkerSettings { eager: args.eager || found.worker.eager, ..found.worker };
    let prunes = settings.keep.is_some_and(|keep| !keep.is_zero());
    if !args.types.is_empty() {
        found.handling.types = args.types;
    }
    let handler = JobHandler::find(args.handler, &args.command, args.job_timeout, &found.handling)?;
    let Some(mut handler) = handler else {
        return Err(Failure::usage(
            "no handler for the jobs: give a command after --, as in: pgwake work --queue jobs -- ./job --flag, or set command in \
             [worker] of the configuration file, or use --handler",
        ));
    };
    let name = args.name.unwrap_or_else(worker::unique_name);
    if name.is_empty() || crate::text::clean(&name) != name {
        return Err(Failure::usage("--name: must be one line of plain text"));
    }
    if !unnamed_queue::has_name(&options) {
        return Err(unnamed_queue::refusal(&options).await);
    }
    let brake = if args.until_empty { Brake::Drain } else { Brake::Service };
    let refuses = if args.until_empty { Refuses::AllHarms } else { Refuses::CancelMarks };
    let jobs_at_once = args.concurrency.is_some().then_some(settings.concurrency);
    let policy =
        Policy { refuses, ..Policy::of_guest(brake, &found.handling, jobs_at_once, &mut settings) };
    let setup = worker::Setup {
        name,
        conninfo: options.conninfo()?,
        profiles: options.profiles()?,
        settings,
        until_empty: args.until_empty,
    };
    let writer = Writer::start();
    handler.log = Some(writer.clone());
    let queues = configured_queues(connect, &found.handling);
    let worker =
        Worker { setup, queues, policy, handler, sink: log_events(writer.clone()), writer: writer.clone() };
    let Ending { summary, trouble, failing_queue, may_miss_jobs } = worker.run().await?;
    let line = totals(&summary, prunes);
    writer.write(move || drop(print(&line)));
    writer.flush();
    let see_failures = |queue: &str| {
        let same_queue = hints::same_queue(connect, worker.setup.conninfo.settings(), queue);
        format!("to see the failures, and how to retry them: `pgwake job failures{same_queue}`")
    };
    if let Some(trouble) = trouble {
        let mut notes = Vec::new();
        if let WorkerError::UnfitQueue(queue, _) = &trouble
            && summary.failed > 0
        {
            notes.push(see_failures(queue));
        }
        return Err(Failure { notes, ..Failure::failed(trouble) });
    }
    let hidden = (may_miss_jobs && worker.setup.until_empty).then(|| MAY_BE_HIDDEN.to_owned());
    if let Some(why) = what_is_left(&summary, worker.setup.until_empty).or(hidden) {
        return Err(Failure { code: JOBS_LEFT, ..Failure::failed(why) });
    }
    match what_has_failed(&summary) {
        Some(why) if worker.setup.until_empty => {
            let notes = Vec::from_iter(failing_queue.as_deref().map(see_failures));
            Err(Failure { notes, ..Failure::failed(why) })
        }
        _ => Ok(()),
    }
}

/// A job that waits for another attempt is no failure of the drain, unless no job has succeeded.
fn what_has_failed(summary: &Summary) -> Option<String> {
    match summary.failed_for_good {
        0 if summary.failed == 0 || summary.done > 0 => None,
        0 => Some(format!(
            "{} failed, and no job was done",
            counted(summary.failed.unsigned_abs(), "attempt")
        )),
        1 => Some("1 job has failed for good".to_owned()),
        jobs => Some(format!("{} jobs have failed for good", count(jobs))),
    }
}

fn what_is_left(summary: &Summary, until_empty: bool) -> Option<String> {
    if summary.unknown > 0 {
        let jobs = counted(summary.unknown, "job");
        return Some(format!(
            "up to {jobs} may stay marked as running; `pgwake job leases` lists the running jobs"
        ));
    }
    Some(match summary.left {
        _ if !until_empty => return None,
        Some(0) if summary.left_running == 0 => return None,
        Some(0) => {
            format!("the table has {} as running that ran here", counted(summary.left_running, "job"))
        }
        Some(1) => "1 due job is left".to_owned(),
        Some(n) => format!("{} due jobs are left", count(n)),
        None => "due jobs may be left".to_owned(),
    })
}

fn log_events(writer: Writer) -> Arc<dyn MessageSink> {
    let log = Mutex::new(export::Log::default());
    Arc::new(move |event: Message| {
        if let Some(line) = log.lock().line(&event) {
            writer.log(line);
        }
    })
}

fn totals(summary: &Summary, prunes: bool) -> String {
    let mut line = format!(
        "done {}  failed {}  lost {}  given back {}",
        summary.done, summary.failed, summary.lost, summary.given_back
    );
    if summary.deferred > 0 {
        line += &format!("  postponed {}", summary.deferred);
    }
    if prunes {
        line += &format!("  deleted {}", summary.pruned);
    }
    if summary.unrecorded > 0 {
        line += &format!("  not recorded {}", summary.unrecorded);
    }
    if summary.left_running > 0 {
        line += &format!("  left running {}", summary.left_running);
    }
    if summary.unknown > 0 {
        line += &format!("  unknown {}", summary.unknown);
    }
    line + "\n"
}

struct Worker {
    setup: worker::Setup,
    /// Empty: all queues of the setup.
    queues: Vec<String>,
    policy: Policy,
    handler: JobHandler,
    sink: Arc<dyn MessageSink>,
    writer: Writer,
}

#[derive(Default)]
struct Requests {
    /// Time of the last quit signal, and the number of quit signals so far.
    quit: Option<(Instant, u32)>,
    /// When Ctrl-Z was pressed.
    suspend: Option<Instant>,
    /// Whether the shell has resumed the program before it could suspend itself.
    is_resumed: bool,
    /// When to stop waiting for running jobs.
    deadline: Option<Instant>,
}

impl Worker {
    async fn run(&self) -> Result<Ending, Failure> {
        let mut signals = Signals::new()?;
        let mut summary = Summary::default();
        let mut was_suspended = false;
        loop {
            let (result, requests) = self.run_until_signal(&mut signals, was_suspended).await;
            let ending = result.map_err(|error| match error {
                WorkerError::Queue(error) => Failure::of_opening(error, &self.setup.conninfo),
                other => other.into(),
            })?;
            summary.add(&ending.summary);
            if requests.suspend.is_none() || requests.quit.is_some() || ending.trouble.is_some() {
                return Ok(Ending { summary, ..ending });
            }
            self.writer.flush();
            if !requests.is_resumed {
                signals.suspend().await?;
            }
            was_suspended = true;
        }
    }

    async fn run_until_signal(
        &self,
        signals: &mut Signals,
        was_suspended: bool,
    ) -> (Result<Ending, WorkerError>, Requests) {
        let (stop, stopped) = Stop::new();
        let worker = self.run_with_retries(stopped, was_suspended);
        tokio::pin!(worker);
        let mut requests = Requests::default();
        loop {
            let deadline = requests.deadline.unwrap_or_else(Instant::now);
            tokio::select! {
                biased;
                result = &mut worker => return (result, requests),
                request = signals.next() => self.handle_request(&request, &mut requests, &stop),
                () = sleep_until(deadline.into()), if requests.deadline.is_some() => {
                    stop.stop();
                    requests.deadline = Some(Instant::now() + REPEAT_STOP);
                }
            }
        }
    }

    /// Runs the worker. After a suspension the server may be gone, so the worker then keeps trying to connect, as it does
    /// when it loses its connection.
    async fn run_with_retries(
        &self,
        mut stopped: watch::Receiver<bool>,
        was_suspended: bool,
    ) -> Result<Ending, WorkerError> {
        let scope = worker::Scope { names: &self.queues, policy: self.policy, ..worker::Scope::default() };
        let mut backoff = Backoff::default();
        loop {
            let (setup, handler, sink) = (self.setup.clone(), self.handler.clone(), self.sink.clone());
            let error =
                match worker::run_on(setup, scope, Arc::new(handler), None, sink, stopped.clone()).await {
                    Err(WorkerError::Pg(error) | WorkerError::Queue(QueueError::Pg(error)))
                        if was_suspended =>
                    {
                        error
                    }
                    result => return result,
                };
            if sampler::pause(&mut backoff, error.details(), self.sink.as_ref(), &mut stopped).await {
                return Ok(Ending::default());
            }
        }
    }

    /// The first signal stops the worker gracefully, the second ends the grace period, the third ends the program.
    fn handle_request(&self, request: &Request, requests: &mut Requests, stop: &Stop) {
        let now = Instant::now();
        match (request, requests.quit) {
            (Request::Quit(_), None) => {
                requests.quit = Some((now, 1));
                stop.stop();
            }
            // A closing terminal sends several SIGHUPs, so a repeat doesn't escalate the shutdown.
            (Request::Quit("SIGHUP"), _) => {}
            (Request::Quit(_), Some((last, _))) if now < last + SAME_REQUEST => {}
            (Request::Quit(_), Some((_, 1))) => {
                requests.quit = Some((now, 2));
                requests.deadline = Some(now);
            }
            (Request::Quit(_), _) => {
                if let Some(exec) = self.handler.exec() {
                    exec.kill_all();
                }
                std::process::exit(130);
            }
            (Request::Suspend, None) if requests.suspend.is_none() => match terminal::may_stop() {
                Ok(()) => {
                    requests.suspend = Some(now);
                    stop.stop();
                }
                Err(why) => {
                    self.writer.write(move || print_err(format_args!("pgwake: can't suspend: {why}")))
                }
            },
            (Request::Suspend, _) => {
                requests.is_resumed = false;
                if requests.suspend.is_some_and(|first| now >= first + SAME_REQUEST) {
                    requests.deadline = Some(now);
                }
            }
            (Request::Resume, _) => requests.is_resumed = requests.suspend.is_some(),
        }
    }
}

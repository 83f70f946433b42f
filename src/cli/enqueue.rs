//! `pgwake enqueue`: adds one job, or many from standard input with one wake-up per batch.

use std::io::{IsTerminal, Read};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use clap::Args;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, sleep_until};

use super::signals::QuitSignals;
use super::{Connect, Failure, Options, Outcome, open_queues_to_change, print, print_err};
use crate::postgres::{Error, Purpose, Session, sqlstate};
use crate::queue::{self, NewJob, Queue};
use crate::text::{decoded, parse_long_time, quote_shell};

#[derive(Debug, Args)]
pub struct EnqueueArgs {
    /// Type of the job, or topic of the message.
    #[arg(value_name = "TYPE")]
    pub job_type: String,
    /// Payload as JSON. "-" adds a job for each line of standard input, as the lines come.
    #[arg(value_name = "PAYLOAD", default_value = "{}")]
    pub payload: String,
    /// Key of the message, only for the outbox.
    #[arg(long)]
    pub key: Option<String>,
    /// Key that stays the same at every attempt, so that receivers can recognise a repeated job [default: random].
    #[arg(long, value_name = "KEY")]
    pub idempotency_key: Option<String>,
    /// Time until the job is due.
    #[arg(long = "in", value_name = "TIME", value_parser = parse_long_time)]
    pub after: Option<Duration>,
}

/// Maximum jobs per transaction. Each transaction sends one wake-up.
const BATCH: usize = 1000;
/// A batch is committed early once its payloads reach this size, so that it doesn't take too long on a slow link.
const BATCH_BYTES: usize = 1 << 20;
/// A line waits for others to fill its batch for at most this long.
const LONGEST_WAIT: Duration = Duration::from_millis(250);
/// One read of this size empties a pipe.
const PIPE_BYTES: usize = 64 << 10;
const MAX_PAYLOAD_MIB: usize = 128;

pub(super) async fn run(connect: &Connect, args: EnqueueArgs) -> Outcome {
    let options = Options::load_writable(connect, None)?;
    let conninfo = options.conninfo()?;
    let profiles = options.profiles()?;
    let from_stdin = args.payload == "-";
    if from_stdin && args.idempotency_key.is_some() {
        return Err(Failure::usage(
            "--idempotency-key: only works for a single job, not for standard input",
        ));
    }
    if !from_stdin {
        check_json(&args.payload).map_err(|e| Failure::usage(format!("PAYLOAD: {e}")))?;
    }
    let session = Session::connect(&conninfo, Purpose::Command).await?;
    let queue = choose_queue(connect, open_queues_to_change(&conninfo, &session, &profiles).await?)?;
    let name = queue.name();
    if args.key.is_some() && !queue.has_key() {
        return Err(Failure::usage(format!(
            "--key: queue {name} has no message key; choose another queue with --queue"
        )));
    }
    let run_at = match args.after.map(chrono::TimeDelta::from_std).transpose().map_err(Failure::usage)? {
        // The server's clock decides when the job is due.
        Some(after) => Some(queue::server_now(&session).await? + after),
        None => None,
    };
    let job = |payload: String| NewJob {
        job_type: args.job_type.clone(),
        payload,
        key: args.key.clone(),
        idempotency_key: args.idempotency_key.clone(),
        run_at,
    };
    if from_stdin {
        return Lines::new(&queue, &session, job).add_all().await;
    }
    let added = add(&queue, &session, &[job(args.payload.clone())]).await;
    let ids = added.map_err(|e| Failure::failed(format!("queue {name}: {e}; {}", e.outcome("added"))))?;
    // Scripts get the id alone.
    let id = ids.concat();
    let is_terminal = std::io::stdout().is_terminal();
    print(&if is_terminal { format!("job {id} added to {name}\n") } else { format!("{id}\n") })
}

/// Adds jobs. If the notification queue is full, no NOTIFY can commit, so this retries without a wake-up.
async fn add(queue: &Queue, session: &Session, jobs: &[NewJob]) -> Result<Vec<String>, Error> {
    match queue.enqueue(session, jobs).await {
        Err(e) if e.sqlstate() == Some(sqlstate::PROGRAM_LIMIT_EXCEEDED) => {
            let ids = queue.enqueue_quiet(session, jobs).await?;
            print_err(format_args!("pgwake: no wake-up was sent, because the notification queue is full"));
            Ok(ids)
        }
        added => added,
    }
}

/// Nothing asks before a job is added, so an application's table has to be named.
fn choose_queue(connect: &Connect, mut queues: Vec<Queue>) -> Result<Queue, Failure> {
    if let Some(library) = queues[0].library_name()
        && queues.iter().all(|queue| queue.library_name().is_some())
    {
        return Err(Failure::failed(format!(
            "can't add jobs to queue {}: use the client of {library} for that",
            queues[0].name()
        )));
    }
    queues.retain(|queue| queue.library_name().is_none());
    let is_own = |queue: &Queue| queue.profile().schema == "pgwake";
    if let Some(at) = queues.iter().position(|queue| is_own(queue) && queue.profile().table == "jobs") {
        return Ok(queues.swap_remove(at));
    }
    match queues.as_slice() {
        [only] if is_own(only) || connect.queue.is_some() || !only.profile().optional => Ok(only.clone()),
        all => Err(Failure::usage(format!(
            "enqueue: name the queue that gets the job, as in --queue {}",
            quote_shell(all[0].name())
        ))),
    }
}

/// Adds the lines of standard input in batches.
struct Lines<'a, F> {
    queue: &'a Queue,
    session: &'a Session,
    job: F,
    /// The start of a line whose end hasn't come yet.
    unfinished: Vec<u8>,
    read: u64,
    /// The lines whose jobs were added.
    saved: u64,
    added: usize,
    batch: Vec<NewJob>,
    batch_bytes: usize,
    /// When the batch is added, even if it isn't full.
    deadline: Instant,
}

impl<'a, F: Fn(String) -> NewJob> Lines<'a, F> {
    fn new(queue: &'a Queue, session: &'a Session, job: F) -> Self {
        let (unfinished, batch, deadline) = (Vec::new(), Vec::new(), Instant::now());
        Self {
            queue,
            session,
            job,
            unfinished,
            read: 0,
            saved: 0,
            added: 0,
            batch,
            batch_bytes: 0,
            deadline,
        }
    }

    async fn add_all(mut self) -> Outcome {
        let mut signals = QuitSignals::new()?;
        let is_stopped = Arc::new(AtomicBool::new(false));
        let mut chunks = read_input(is_stopped.clone());
        let mut exit_code = None;
        loop {
            let chunk = tokio::select! {
                biased;
                code = signals.next_exit_code(), if exit_code.is_none() => {
                    exit_code = Some(code);
                    is_stopped.store(true, Ordering::Relaxed);
                    continue;
                }
                () = sleep_until(self.deadline), if !self.batch.is_empty() => {
                    self.add_batch().await?;
                    continue;
                }
                chunk = chunks.recv() => chunk,
                () = sleep(LONGEST_WAIT), if exit_code.is_some() => None,
            };
            match chunk {
                Some(Ok(bytes)) => self.take(&bytes).await?,
                Some(Err(e)) => return self.reject_line(&e.to_string()).await,
                None => break,
            }
        }
        // After a signal, the rest of the last line may be missing.
        if exit_code.is_none() && !self.unfinished.is_empty() {
            self.end_line().await?;
        }
        self.add_batch().await?;
        print(&format!("{} jobs added\n", self.added))?;
        let Some(code) = exit_code else { return Ok(()) };
        let why =
            format!("stopped by a signal; nothing after line {} of standard input was added", self.read);
        Err(Failure { code, ..Failure::usage(why) })
    }

    async fn take(&mut self, bytes: &[u8]) -> Outcome {
        for part in bytes.split_inclusive(|byte| *byte == b'\n') {
            self.unfinished.extend_from_slice(part);
            if self.unfinished.len() > MAX_PAYLOAD_MIB << 20 {
                return self
                    .reject_line(&format!("a payload may have at most {MAX_PAYLOAD_MIB} MiB"))
                    .await;
            }
            if part.ends_with(b"\n") {
                self.end_line().await?;
            }
        }
        Ok(())
    }

    async fn end_line(&mut self) -> Outcome {
        let payload = match parse_line(&std::mem::take(&mut self.unfinished)) {
            Ok(payload) => payload,
            Err(why) => return self.reject_line(&why).await,
        };
        self.read += 1;
        let Some(payload) = payload else { return Ok(()) };
        if self.batch.is_empty() {
            self.deadline = Instant::now() + LONGEST_WAIT;
        }
        self.batch_bytes += payload.len();
        self.batch.push((self.job)(payload));
        if self.batch.len() == BATCH || self.batch_bytes >= BATCH_BYTES {
            self.add_batch().await?;
        }
        Ok(())
    }

    /// Adds the earlier lines first, so that the result doesn't depend on when the input paused.
    async fn reject_line(&mut self, why: &str) -> Outcome {
        self.add_batch().await?;
        Err(Failure::failed(format!(
            "standard input, line {}: {why}; {} jobs from earlier lines were added",
            self.read + 1,
            self.added
        )))
    }

    async fn add_batch(&mut self) -> Outcome {
        if self.batch.is_empty() {
            return Ok(());
        }
        let ids = add(self.queue, self.session, &self.batch).await.map_err(|e| {
            Failure::failed(format!(
                "queue {}, lines {} to {} of standard input: {e}; {}; {} jobs from earlier lines were added",
                self.queue.name(),
                self.saved + 1,
                self.read,
                e.outcome("added"),
                self.added
            ))
        })?;
        self.added += ids.len();
        self.saved = self.read;
        self.batch.clear();
        self.batch_bytes = 0;
        Ok(())
    }
}

/// Reads standard input on a thread. After a stop it empties the pipe once more, because a producer takes those lines
/// for delivered.
fn read_input(is_stopped: Arc<AtomicBool>) -> mpsc::Receiver<std::io::Result<Vec<u8>>> {
    let (sender, chunks) = mpsc::channel(1);
    std::thread::spawn(move || {
        let mut input = decoded(std::io::stdin());
        let mut buffer = vec![0; PIPE_BYTES];
        loop {
            let is_last = is_stopped.load(Ordering::Relaxed);
            let chunk = match input.read(&mut buffer) {
                Ok(0) => break,
                Err(e) if e.kind() == std::io::ErrorKind::Interrupted => continue,
                read => read.map(|bytes| buffer[..bytes].to_vec()),
            };
            if sender.blocking_send(chunk).is_err() || is_last {
                break;
            }
        }
    });
    chunks
}

/// `None` for an empty line.
fn parse_line(bytes: &[u8]) -> Result<Option<String>, String> {
    let line = str::from_utf8(bytes).map_err(|_| "this isn't UTF-8; save it as UTF-8")?;
    if line.trim().is_empty() {
        return Ok(None);
    }
    let payload = line.trim_end_matches(['\r', '\n']);
    check_json(payload)?;
    Ok(Some(payload.to_owned()))
}

fn check_json(text: &str) -> Result<(), String> {
    serde_json::from_str::<serde::de::IgnoredAny>(text).map(drop).map_err(|e| format!("not JSON: {e}"))
}

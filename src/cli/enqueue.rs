//! `pgwake enqueue`: adds one job, or many from standard input with one wake-up per batch.

use std::io::{BufRead, IsTerminal, Read};
use std::time::Duration;

use clap::Args;

use super::{Connect, Failure, Options, Outcome, open_queues_to_change, print, print_err};
use crate::postgres::{Error, Purpose, Session, sqlstate};
use crate::queue::{self, NewJob, Queue};
use crate::text::{decoded, parse_long_time};

#[derive(Debug, Args)]
pub struct EnqueueArgs {
    /// Type of the job, or topic of the message.
    #[arg(value_name = "TYPE")]
    pub job_type: String,
    /// Payload as JSON. "-" reads one payload per line from standard input.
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
const MAX_PAYLOAD_MIB: u64 = 128;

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
    let queue = choose_queue(open_queues_to_change(&conninfo, &session, &profiles).await?)?;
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
        return enqueue_lines(&queue, &session, job).await;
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

/// Chooses the first queue that doesn't belong to another library. Fails if there is none.
fn choose_queue(mut queues: Vec<Queue>) -> Result<Queue, Failure> {
    queues.sort_by_key(|queue| queue.profile().library.is_some());
    let queue = queues.remove(0);
    match queue.profile().library_name() {
        Some(library) => Err(Failure::failed(format!(
            "can't add jobs to queue {}: use the client of {library} for that",
            queue.name()
        ))),
        None => Ok(queue),
    }
}

async fn enqueue_lines(queue: &Queue, session: &Session, job: impl Fn(String) -> NewJob) -> Outcome {
    let mut lines = decoded(std::io::stdin());
    let (mut batch, mut added, mut number) = (Vec::with_capacity(BATCH), 0, 0_u64);
    let (mut first_of_batch, mut bytes) = (1_u64, 0);
    loop {
        let line = next_line(&mut lines).map_err(|e| {
            let number = number + 1;
            Failure::failed(format!("standard input, line {number}: {e}; {added} jobs were added"))
        })?;
        let end = line.is_none();
        number += u64::from(!end);
        if let Some(line) = line.filter(|line| !line.trim().is_empty()) {
            check_json(&line).map_err(|e| {
                Failure::failed(format!(
                    "standard input, line {number}: {e}; {added} jobs from earlier lines were added"
                ))
            })?;
            bytes += line.len();
            batch.push(job(line));
        }
        if batch.len() == BATCH || bytes >= BATCH_BYTES || (end && !batch.is_empty()) {
            let ids = add(queue, session, &batch).await.map_err(|e| {
                Failure::failed(format!(
                    "queue {}, lines {first_of_batch} to {number} of standard input: {e}; {}; {added} jobs from earlier \
                     lines were added",
                    queue.name(),
                    e.outcome("added")
                ))
            })?;
            added += ids.len();
            batch.clear();
            bytes = 0;
            first_of_batch = number + 1;
        }
        if end {
            return print(&format!("{added} jobs added\n"));
        }
    }
}

fn next_line(input: &mut impl BufRead) -> Result<Option<String>, String> {
    let mut bytes = Vec::new();
    let mut bounded = input.take((MAX_PAYLOAD_MIB << 20) + 1);
    match bounded.read_until(b'\n', &mut bytes).map_err(|e| e.to_string())? as u64 {
        0 => Ok(None),
        read if read > MAX_PAYLOAD_MIB << 20 => {
            Err(format!("a payload may have at most {MAX_PAYLOAD_MIB} MiB"))
        }
        _ => match str::from_utf8(&bytes) {
            Ok(line) => Ok(Some(line.trim_end_matches(['\r', '\n']).to_owned())),
            Err(_) => Err("this isn't UTF-8; save it as UTF-8".to_owned()),
        },
    }
}

fn check_json(text: &str) -> Result<(), String> {
    serde_json::from_str::<serde::de::IgnoredAny>(text).map(drop).map_err(|e| format!("not JSON: {e}"))
}

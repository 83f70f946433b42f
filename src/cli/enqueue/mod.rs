//! `pgwake enqueue`: adds one job, or many from standard input with one wake-up per batch.

mod destination;
mod input;
mod lines;

use std::io::IsTerminal;
use std::time::Duration;

use clap::Args;
use tokio::time::Instant;

use super::{Connect, Failure, Options, Outcome, print};
use crate::queue::NewJob;
use crate::text::parse_long_time;
use destination::Destination;
use input::check_json;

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
    /// Time until the job is due. For standard input, it counts from when a line is read.
    #[arg(long = "in", value_name = "TIME", value_parser = parse_long_time)]
    pub after: Option<Duration>,
}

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
    let delay = args.after.map(chrono::TimeDelta::from_std).transpose().map_err(Failure::usage)?;
    let mut destination = Destination::open(connect, &conninfo, &profiles).await?;
    let name = destination.queue.name().to_owned();
    if args.key.is_some() && !destination.queue.has_key() {
        return Err(Failure::usage(format!(
            "--key: queue {name} has no message key; choose another queue with --queue"
        )));
    }
    let mut job = NewJob {
        job_type: args.job_type,
        payload: args.payload,
        key: args.key,
        idempotency_key: args.idempotency_key,
        run_at: None,
    };
    if from_stdin {
        return Box::pin(lines::add_lines(destination, job, delay)).await;
    }
    if let Some(delay) = delay {
        let now = Instant::now();
        job.run_at = Some(destination.clock().await?.time_after(now, delay));
    }
    let added = destination.add(&[job]).await;
    let ids = added.map_err(|e| Failure::failed(format!("queue {name}: {e}; {}", e.outcome("added"))))?;
    // Scripts get the id alone.
    let id = ids.concat();
    let is_terminal = std::io::stdout().is_terminal();
    print(&if is_terminal { format!("job {id} added to {name}\n") } else { format!("{id}\n") })
}

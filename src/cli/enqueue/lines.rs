//! Adds a job for each line of standard input, in batches.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use chrono::TimeDelta;
use tokio::time::{Instant, sleep, sleep_until};

use super::destination::Destination;
use super::input::{Chunk, parse_line, read_input};
use crate::cli::signals::QuitSignals;
use crate::cli::{Failure, Outcome, print, print_err};
use crate::postgres::{Backoff, Error};
use crate::queue::NewJob;

/// Maximum jobs per transaction. Each transaction sends one wake-up.
const BATCH: usize = 20_000;
/// A batch is committed early once its payloads reach this size, so that it doesn't take too long on a slow link.
const BATCH_BYTES: usize = 1 << 20;
/// A line waits for others to fill its batch for at most this long.
const LONGEST_WAIT: Duration = Duration::from_millis(250);
/// How long the server may be away. Meanwhile, the pipe takes lines that are lost if the command ends.
const LONGEST_OUTAGE: Duration = Duration::from_secs(60);
const MAX_PAYLOAD_MIB: usize = 128;

struct Line {
    number: u64,
    payload: String,
    read_at: Instant,
}

struct Lines<'a> {
    destination: Destination<'a>,
    /// Each job is this one, with its own payload and due time.
    template: NewJob,
    delay: Option<TimeDelta>,
    signals: QuitSignals,
    /// Set by a signal.
    exit_code: Option<u8>,
    /// The start of a line whose end hasn't come yet.
    unfinished: Vec<u8>,
    last_read_at: Instant,
    read: u64,
    added: usize,
    batch: Vec<Line>,
    batch_bytes: usize,
    /// When the batch is added, even if it isn't full.
    deadline: Instant,
}

pub(super) async fn add_lines(
    destination: Destination<'_>,
    template: NewJob,
    delay: Option<TimeDelta>,
) -> Outcome {
    let lines = Lines {
        destination,
        template,
        delay,
        signals: QuitSignals::new()?,
        exit_code: None,
        unfinished: Vec::new(),
        last_read_at: Instant::now(),
        read: 0,
        added: 0,
        batch: Vec::new(),
        batch_bytes: 0,
        deadline: Instant::now(),
    };
    lines.add_all().await
}

impl Lines<'_> {
    async fn add_all(mut self) -> Outcome {
        let is_stopped = Arc::new(AtomicBool::new(false));
        let mut chunks = read_input(is_stopped.clone());
        loop {
            let chunk = tokio::select! {
                biased;
                code = self.signals.next_exit_code(), if self.exit_code.is_none() => {
                    self.exit_code = Some(code);
                    is_stopped.store(true, Ordering::Relaxed);
                    continue;
                }
                loss = self.destination.session.wait_ended(), if !(chunks.is_closed() && chunks.is_empty()) => {
                    self.reconnect(&Error::Statement(loss)).await?;
                    continue;
                }
                () = sleep_until(self.deadline), if !self.batch.is_empty() => {
                    self.add_batch().await?;
                    continue;
                }
                chunk = chunks.recv() => chunk,
                () = sleep(LONGEST_WAIT), if self.exit_code.is_some() => None,
            };
            match chunk {
                Some(Ok(chunk)) => self.take(&chunk).await?,
                Some(Err(e)) => return self.reject_line(&e.to_string()).await,
                None => break,
            }
        }
        // After a signal, the rest of the last line may be missing.
        if self.exit_code.is_none() && !self.unfinished.is_empty() {
            self.end_line().await?;
        }
        self.add_batch().await?;
        print(&format!("{} jobs added\n", self.added))?;
        let Some(code) = self.exit_code else { return Ok(()) };
        let why =
            format!("stopped by a signal; nothing after line {} of standard input was added", self.read);
        Err(Failure { code, ..Failure::usage(why) })
    }

    async fn take(&mut self, chunk: &Chunk) -> Outcome {
        self.last_read_at = chunk.read_at;
        for part in chunk.bytes.split_inclusive(|byte| *byte == b'\n') {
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
        self.batch.push(Line { number: self.read, payload, read_at: self.last_read_at });
        if self.batch.len() == BATCH || self.batch_bytes >= BATCH_BYTES {
            self.add_batch().await?;
        }
        Ok(())
    }

    /// Adds the earlier lines first, so that the result doesn't depend on when the input paused.
    async fn reject_line(&mut self, why: &str) -> Outcome {
        self.add_batch().await?;
        Err(self.bad_line(self.read + 1, why))
    }

    fn bad_line(&self, number: u64, why: &str) -> Failure {
        Failure::failed(format!(
            "standard input, line {number}: {why}; {} jobs from earlier lines were added",
            self.added
        ))
    }

    /// If the server refuses a line, halves of the batch are added until only that line is left.
    async fn add_batch(&mut self) -> Outcome {
        if self.batch.is_empty() {
            return Ok(());
        }
        let jobs = loop {
            match self.jobs_of_batch().await {
                Ok(jobs) => break jobs,
                Err(e) if e.is_session_lost() => self.reconnect(&e).await?,
                Err(e) => return Err(self.bad_line(self.batch[0].number, &e.to_string())),
            }
        };
        let (mut start, mut size) = (0, jobs.len());
        while start < jobs.len() {
            let end = jobs.len().min(start + size);
            let (first, last) = (self.batch[start].number, self.batch[end - 1].number);
            match self.destination.add(&jobs[start..end]).await {
                Ok(ids) => (self.added, start) = (self.added + ids.len(), end),
                Err(e) if may_be_about_a_line(&e) && first == last => {
                    return Err(self.bad_line(first, &e.to_string()));
                }
                Err(e) if may_be_about_a_line(&e) => size = (end - start).div_ceil(2),
                Err(e) => {
                    return Err(Failure::failed(format!(
                        "queue {}, lines {first} to {last} of standard input: {e}; {}; {} jobs from earlier lines were added",
                        self.destination.queue.name(),
                        e.outcome("added"),
                        self.added
                    )));
                }
            }
        }
        self.batch.clear();
        self.batch_bytes = 0;
        Ok(())
    }

    /// Takes the payloads out of the batch, unless it fails.
    async fn jobs_of_batch(&mut self) -> Result<Vec<NewJob>, Error> {
        self.destination.ensure_alive().await?;
        let clock = if self.delay.is_some() { Some(self.destination.clock().await?) } else { None };
        let mut jobs = Vec::new();
        for line in &mut self.batch {
            let run_at = clock.zip(self.delay).map(|(clock, delay)| clock.time_after(line.read_at, delay));
            jobs.push(NewJob {
                payload: std::mem::take(&mut line.payload),
                run_at,
                ..self.template.clone()
            });
        }
        Ok(jobs)
    }

    /// Takes no further line until there's a session again. After a signal, it tries only once.
    async fn reconnect(&mut self, loss: &Error) -> Outcome {
        print_err(format_args!("pgwake: the connection was lost: {loss}; connecting again"));
        let (began, mut backoff) = (Instant::now(), Backoff::default());
        let failure = loop {
            let Err(failure) = Box::pin(self.destination.reopen()).await else { return Ok(()) };
            if self.exit_code.is_some() || failure.wants_password || began.elapsed() >= LONGEST_OUTAGE {
                break failure;
            }
            tokio::select! {
                code = self.signals.next_exit_code() => self.exit_code = Some(code),
                () = sleep(backoff.next_pause()) => {}
            }
            if self.exit_code.is_some() {
                break failure;
            }
        };
        let saved = self.batch.first().map_or(self.read, |line| line.number - 1);
        let why = format!("{}; nothing after line {saved} of standard input was added", failure.line);
        Err(Failure { code: self.exit_code.unwrap_or(1), ..Failure::usage(why) })
    }
}

/// Class 54 has the limits that a payload may exceed, such as the depth of JSON.
fn may_be_about_a_line(error: &Error) -> bool {
    error.is_about_a_row() || error.sqlstate().is_some_and(|code| code.starts_with("54"))
}

//! A careful retry: a few jobs first, then more at a time, as long as they succeed.

use std::time::{Duration, Instant};

use tokio::time::sleep;

use super::Stopper;
use super::batches::{Batches, Tally, Writer};
use crate::model::{ActionEvent, Message, MessageSink, ShownJob};
use crate::postgres::{Error, Session};
use crate::queue::{Change, HistoryPoint, HistoryWatch, Queue};
use crate::text::{age, count};

/// Size of the first batch. Each later batch is [`GROWTH`] times as large, up to [`LARGEST`].
const FIRST: usize = 5;
const GROWTH: usize = 5;
const LARGEST: usize = 500;
/// The retry stops if more than one in this many jobs fails again. A single failure may be an everyday one.
const TOLERATED: u64 = 10;
const POLL: Duration = Duration::from_millis(500);
/// The retry stops if no job finishes for this long, which suggests that no worker is claiming the jobs.
const PATIENCE: Duration = Duration::from_secs(600);

/// For [`crate::model::Preview::facts`].
pub(super) fn fact() -> (String, String) {
    let text =
        format!("only {FIRST} at first; it stops by itself if more than 1 in {TOLERATED} fails again");
    ("batches".to_owned(), text)
}

#[derive(Default)]
struct Progress {
    of: u64,
    /// Jobs sent to the server so far, including skipped jobs.
    tried: u64,
    /// Jobs that had changed meanwhile, were locked, or couldn't be changed.
    skipped: u64,
    succeeded: u64,
    failed: u64,
    /// Jobs of the current batch that haven't ended.
    waiting: u64,
    /// Whether the session was lost while jobs were being changed.
    is_unsure: bool,
    /// Why the retry ended early.
    stopped: Option<String>,
    history: HistoryWatch,
}

pub(super) struct Retried {
    pub ok: bool,
    pub text: String,
    pub jobs: u64,
}

pub(super) async fn retry(
    session: &Session,
    queue: &Queue,
    change: Change<'_>,
    jobs: &[ShownJob],
    stopper: &Stopper,
    sink: &dyn MessageSink,
) -> Retried {
    let mut progress = Progress { of: jobs.len() as u64, ..Progress::default() };
    let (mut rest, mut size) = (jobs, FIRST);
    while !rest.is_empty() && progress.stopped.is_none() {
        let (batch, later) = rest.split_at(size.min(rest.len()));
        (rest, size) = (later, (size * GROWTH).min(LARGEST));
        if let Err(e) = progress.run(session, queue, change, batch, stopper, sink).await {
            progress.stopped = Some(format!("stopped by an error: {}", e.details()));
        }
    }
    let ok = progress.stopped.is_none() && progress.failed + progress.skipped == 0;
    Retried { ok, text: progress.text(), jobs: progress.tried - progress.skipped }
}

impl Progress {
    /// Retries a batch and polls its jobs until they finish.
    async fn run(
        &mut self,
        session: &Session,
        queue: &Queue,
        change: Change<'_>,
        batch: &[ShownJob],
        stopper: &Stopper,
        sink: &dyn MessageSink,
    ) -> Result<(), Error> {
        if self.stop_if_rewound(session, queue).await {
            return Ok(());
        }
        let retriable = queue.outcomes(session, batch).await?.failed;
        // Its own steps say how far it is.
        let batches = Batches { session, queue, stopper, sink: &|_: Message| () };
        let mut tally = Tally::default();
        batches.change(change, Writer::Plain, batch, &mut tally, |_, _| ()).await;
        self.tried += tally.handled;
        self.skipped += tally.handled.saturating_sub(tally.done);
        self.waiting = tally.done;
        if let Some(e) = tally.trouble {
            self.is_unsure = e.is_session_lost();
            return Err(e);
        }
        let (succeeded, failed) = (self.succeeded, self.failed);
        let (mut last, mut last_change) = (String::new(), Instant::now());
        while self.waiting > 0 || last.is_empty() {
            let ends = queue.outcomes(session, batch).await?;
            if self.stop_if_rewound(session, queue).await {
                return Ok(());
            }
            // Jobs that were skipped and stayed in the failed state didn't fail again.
            self.failed = failed + ends.failed.saturating_sub(retriable.saturating_sub(tally.done));
            self.waiting = ends.waiting;
            self.succeeded = succeeded + tally.done.saturating_sub(self.failed - failed + self.waiting);
            let text = self.text();
            if text != last {
                sink.emit(Message::Action(ActionEvent::Step(text.clone())));
                (last, last_change) = (text, Instant::now());
            }
            if stopper.is_stopped() {
                self.stopped = Some("stopped".to_owned());
                return Ok(());
            }
            if last_change.elapsed() > PATIENCE {
                let patience = age(PATIENCE.as_secs_f64());
                self.stopped = Some(format!("stopped, because no job has ended for {patience}"));
                return Ok(());
            }
            if self.do_too_many_fail() {
                break;
            }
            if self.waiting > 0 {
                sleep(POLL).await;
            }
        }
        if self.do_too_many_fail() {
            self.stopped = Some("stopped, because jobs failed again".to_owned());
        }
        Ok(())
    }

    fn do_too_many_fail(&self) -> bool {
        self.failed > 1 && self.failed * TOLERATED > self.succeeded + self.failed + self.waiting
    }

    /// Stops the retry if the jobs' ids may belong to other jobs by now. A job that's gone would count as a success.
    async fn stop_if_rewound(&mut self, session: &Session, queue: &Queue) -> bool {
        let queues = std::slice::from_ref(queue);
        let point = HistoryPoint::read(session, queues, self.history.asks_server()).await;
        if !self.history.update(point, queues).queues.is_empty() {
            self.stopped =
                Some("stopped, because the table was truncated, rewritten or replaced".to_owned());
        }
        self.stopped.is_some()
    }

    /// A summary such as `stopped, because jobs failed again: 5 of 42 jobs retried, 2 succeeded, 3 failed again`.
    fn text(&self) -> String {
        let why = self.stopped.as_ref().map_or_else(String::new, |why| format!("{why}: "));
        let retried = self.tried - self.skipped;
        let parts = [
            (self.succeeded, "succeeded"),
            (self.failed, "failed again"),
            (self.waiting, "not ended yet"),
            (self.skipped, "skipped, because they changed or were locked, or may not be changed"),
        ];
        let parts = parts.iter().filter(|(n, _)| *n > 0).map(|(n, what)| format!(", {} {what}", count(*n)));
        let parts: String = parts.collect();
        let unsure = if self.is_unsure { ", one more batch may have been committed" } else { "" };
        format!("{why}{} of {} jobs retried{parts}{unsure}", count(retried), count(self.of))
    }
}

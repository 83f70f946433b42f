//! Deletes done jobs that are older than the retention time.
//!
//! A pass walks the table in primary key order, a page at a time. It has its own session and never holds up the worker.
//! If ids grow over time, it ends at the first page in which no row is old enough. The next pass begins at the first
//! row that was kept, and so skips the index entries of deleted rows. Workers don't coordinate: each prunes on its own
//! schedule and deletes whatever the others have left.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{sleep_until, timeout};

use crate::model::{Message, MessageSink, WorkerEvent};
use crate::postgres::{Error, Purpose, Session, sqlstate};
use crate::queue::Queue;
use crate::worker::Setup;

const PAGE: usize = 1000;
/// The page size shrinks after a statement timeout, but not below this.
const SMALLEST_PAGE: usize = 50;
/// The pause after a page is this many times as long as the page took. So a pass uses a twentieth of the time at most.
const REST: u32 = 19;
const LONGEST_REST: Duration = Duration::from_secs(30);
/// One pass in this many begins at the head of the table, because a row with an old id may have been committed late.
const FROM_HEAD: u32 = 16;
/// The pause between two passes is a tenth of the retention time, within these limits.
const SHORTEST_PAUSE: Duration = Duration::from_secs(1);
const LONGEST_PAUSE: Duration = Duration::from_secs(600);
/// Replaces `LONGEST_PAUSE` if each pass has to read the whole table.
const LONGEST_PAUSE_WHOLE: Duration = Duration::from_secs(86_400);
/// The first pass begins at a random moment within this time, so that workers which start together spread out.
const FIRST_PASS: Duration = Duration::from_secs(10);
/// How long a stopping worker waits for the current page.
const STOP_TIMEOUT: Duration = Duration::from_millis(500);

/// Handle of the tasks that prune, one for each queue. Dropping it stops them at once.
pub(crate) struct Pruner {
    tasks: JoinSet<()>,
    stop: watch::Sender<bool>,
    deleted: Arc<AtomicU64>,
}

impl Pruner {
    /// Starts the tasks if jobs are kept for a limited time.
    pub(crate) fn start(setup: &Setup, queues: &[Queue], sink: &Arc<dyn MessageSink>) -> Self {
        let (stop, stopped) = watch::channel(false);
        let deleted: Arc<AtomicU64> = Arc::default();
        let mut tasks = JoinSet::new();
        if let Some(keep) = setup.settings.keep.filter(|keep| !keep.is_zero()) {
            // A worker that ends when the queue is empty may not live for long.
            let longest = if setup.until_empty { Duration::ZERO } else { FIRST_PASS.min(keep) };
            for queue in queues {
                let task = PruneTask {
                    setup: setup.clone(),
                    queue: queue.clone(),
                    keep,
                    sink: sink.clone(),
                    deleted: deleted.clone(),
                    stopped: stopped.clone(),
                    passes: 0,
                    cleared: None,
                    unreported: 0,
                    failure: None,
                };
                tasks.spawn(task.run(Instant::now() + longest.mul_f64(fastrand::f64())));
            }
        }
        Self { tasks, stop, deleted }
    }

    /// Stops after the current pages. Returns how many jobs were deleted.
    pub(crate) async fn stop(mut self) -> u64 {
        self.stop.send_replace(true);
        let _ = timeout(STOP_TIMEOUT, async { while self.tasks.join_next().await.is_some() {} }).await;
        self.deleted.load(Ordering::Relaxed)
    }
}

struct PruneTask {
    setup: Setup,
    queue: Queue,
    keep: Duration,
    sink: Arc<dyn MessageSink>,
    /// Jobs that the worker has deleted from all its queues.
    deleted: Arc<AtomicU64>,
    stopped: watch::Receiver<bool>,
    passes: u32,
    /// No row up to this id is left to delete.
    cleared: Option<String>,
    /// Deleted jobs that weren't reported yet.
    unreported: u64,
    /// The last failure that was reported, so that it's reported once.
    failure: Option<String>,
}

/// A retention time longer than any job's age, used to read a page without deleting anything.
const FOREVER: Duration = Duration::from_secs(100 * 365 * 86_400);

impl PruneTask {
    async fn run(mut self, first_pass: Instant) {
        let mut next_pass = first_pass;
        while !self.is_stopped_by(next_pass).await {
            let outcome = self.prune().await;
            self.report_deleted();
            match outcome {
                // Only a pass from the head proves that the failure is gone. Other passes may skip the refused rows.
                Ok(()) if self.passes.is_multiple_of(FROM_HEAD) => self.failure = None,
                Ok(()) => {}
                Err(error) => self.report_failure(&error),
            }
            self.passes = self.passes.wrapping_add(1);
            let pause = pause_between(self.keep, self.queue.ids_grow());
            next_pass = Instant::now() + pause.mul_f64(0.9 + 0.2 * fastrand::f64());
        }
    }

    /// Sleeps until `then`. Returns `true` at once if the worker stops.
    async fn is_stopped_by(&mut self, then: Instant) -> bool {
        tokio::select! {
            biased;
            _ = self.stopped.wait_for(|stop| *stop) => true,
            () = sleep_until(then.into()) => false,
        }
    }

    async fn prune(&mut self) -> Result<(), Error> {
        let session = Session::connect(&self.setup.conninfo, Purpose::Prune).await?;
        session.add_application_name(&self.setup.name).await?;
        let outcome = self.prune_pages(&session).await;
        session.close().await;
        outcome
    }

    async fn prune_pages(&mut self, session: &Session) -> Result<(), Error> {
        let from_head = self.passes.is_multiple_of(FROM_HEAD);
        let mut after = if from_head { None } else { self.cleared.clone() };
        let (mut size, mut largest) = (PAGE, PAGE);
        // Whether all rows so far were deleted.
        let mut clear = true;
        let mut outcome = Ok(());
        loop {
            let began = Instant::now();
            match self.queue.prune(session, self.keep, after.as_deref(), size).await {
                Ok(page) => {
                    self.deleted.fetch_add(page.gone, Ordering::Relaxed);
                    self.unreported += page.gone;
                    if let Some(cleared) = page.cleared.filter(|_| clear) {
                        self.cleared = Some(cleared);
                    }
                    clear &= page.gone == page.rows as u64;
                    if page.rows < size || (!page.early && self.queue.ids_grow()) {
                        return outcome;
                    }
                    after = page.last;
                    size = (size * 2).min(largest);
                }
                Err(e) if e.sqlstate() == Some(sqlstate::QUERY_CANCELED) && size > SMALLEST_PAGE => {
                    size = (size / 4).max(SMALLEST_PAGE);
                    largest = size;
                }
                // A row can't be deleted, perhaps due to a foreign key. Bisect to find it, then continue past it.
                Err(e) if e.is_about_a_row() && size > 1 => size /= 2,
                Err(e) if e.is_about_a_row() => {
                    if outcome.is_ok() {
                        self.report_failure(&e);
                        outcome = Err(e);
                    }
                    after = self.queue.prune(session, FOREVER, after.as_deref(), 1).await?.last;
                    if after.is_none() {
                        return outcome;
                    }
                    if clear {
                        self.cleared.clone_from(&after);
                    }
                }
                Err(e) => return Err(e),
            }
            // The first pass over a large table takes hours.
            if self.unreported >= 100_000 {
                self.report_deleted();
            }
            if self.is_stopped_by(Instant::now() + (began.elapsed() * REST).min(LONGEST_REST)).await {
                return Ok(());
            }
        }
    }

    fn report_deleted(&mut self) {
        let (queue, jobs) = (self.queue.name().to_owned(), std::mem::take(&mut self.unreported));
        if jobs > 0 {
            self.sink.emit(Message::Worker(WorkerEvent::Pruned { queue, jobs }));
        }
    }

    /// Reports a failure unless it's transient. The worker already reports lost connections, and a table lock is
    /// usually gone by the next pass.
    fn report_failure(&mut self, error: &Error) {
        let loss = error.details();
        log::warn!("could not delete old jobs of queue {}: {loss}", self.queue.name());
        let is_temporary = error.is_session_lost()
            || error.is_retryable()
            || error.sqlstate() == Some(sqlstate::LOCK_NOT_AVAILABLE);
        let text = loss.to_string();
        if is_temporary || self.failure.as_ref() == Some(&text) {
            return;
        }
        self.failure = Some(text);
        let queue = self.queue.name().to_owned();
        self.sink.emit(Message::Worker(WorkerEvent::PruneFailed { queue, loss }));
    }
}

fn pause_between(keep: Duration, ids_grow: bool) -> Duration {
    (keep / 10).clamp(SHORTEST_PAUSE, if ids_grow { LONGEST_PAUSE } else { LONGEST_PAUSE_WHOLE })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passes_are_a_tenth_of_the_retention_time_apart_within_limits() {
        let (second, day) = (Duration::from_secs(1), Duration::from_secs(86_400));
        for (keep, pause) in [(second, second), (second * 60, second * 6), (day * 7, LONGEST_PAUSE)] {
            assert_eq!(pause_between(keep, true), pause);
        }
        assert_eq!(pause_between(day * 7, false), day * 7 / 10, "reading the whole table is expensive");
        assert_eq!(pause_between(day * 3650, false), day);
    }
}

//! The settings of a worker, with their defaults.

use std::time::Duration;

/// Behaviour of a worker.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct WorkerSettings {
    /// Jobs per claim.
    pub batch: usize,
    /// Jobs that run at the same time.
    pub concurrency: usize,
    /// Database sessions for claiming and finishing jobs.
    pub sessions: usize,
    /// How long finished jobs stay in the table: `None` forever, zero deletes each job when it finishes (older ones
    /// stay). Failed jobs always stay.
    pub keep: Option<Duration>,
    /// Length of a lease. It's renewed after a third of that.
    pub lease: Duration,
    /// Look for jobs after this long without a wake-up. With 15 to 60 s, no job waits longer than a minute.
    pub fallback: Duration,
    /// Wait this long (100–300 ms) after the first wake-up, so that one scan covers several. Later wake-ups don't
    /// extend the wait.
    pub debounce: Duration,
    /// When the queue was idle, scan at once after a wake-up.
    pub eager: bool,
    /// Check the load of the database after this many jobs. `None`: never.
    pub budget: Option<u64>,
    /// If the load is high, the worker waits for the end of this period.
    pub budget_window: Duration,
    /// How long running jobs may take to finish when the worker stops.
    pub grace: Duration,
    /// How often the worker updates its row in `pgwake.workers`.
    pub heartbeat: Duration,
    /// Delay before the first retry. It doubles with each failure, plus jitter.
    pub backoff: Duration,
    /// Longest pause before a retry.
    pub backoff_max: Duration,
    /// An outbox message fails after this many expired leases, even if no failure was ever recorded.
    pub max_expiries: i64,
}

impl Default for WorkerSettings {
    fn default() -> Self {
        Self {
            batch: 10,
            concurrency: 10,
            sessions: 1,
            keep: None,
            lease: Duration::from_secs(120),
            fallback: Duration::from_secs(30),
            debounce: Duration::from_millis(200),
            eager: false,
            budget: Some(200),
            budget_window: Duration::from_secs(30),
            grace: Duration::from_secs(10),
            heartbeat: Duration::from_secs(5),
            backoff: Duration::from_secs(2),
            backoff_max: Duration::from_secs(3600),
            max_expiries: 10,
        }
    }
}

//! The status that workers report in `pgwake.workers`.

use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};

use crate::model::text_enum::text_enum;

text_enum! {
    word:
    /// Why a worker looks for jobs.
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
    #[serde(rename_all = "lowercase")]
    #[non_exhaustive]
    pub enum ScanReason {
        /// The worker has just started.
        #[default]
        Startup = "startup",
        /// A wake-up arrived.
        Notify = "notify",
        /// No wake-up arrived during the fallback interval.
        Fallback = "fallback",
        /// The worker listens again, and may have missed wake-ups.
        Reconnect = "reconnect",
    }
}

/// How a claim has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum ClaimOutcome {
    /// It got jobs.
    Got,
    /// No job was due.
    Empty,
    /// Other sessions have locked all due rows.
    Contended,
    /// The statement failed.
    Error,
}

/// Defines [`Counters`]. Each one is also a column of `pgwake.workers`.
macro_rules! counters {
    ($($(#[$about:meta])* $name:ident,)*) => {
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
        pub struct Counters { $($(#[$about])* pub $name: i64,)* }

        impl Counters {
            pub const NAMES: [&str; [$(stringify!($name)),*].len()] = [$(stringify!($name)),*];

            pub fn values(&self) -> [i64; Self::NAMES.len()] {
                [$(self.$name),*]
            }

            pub fn from_values([$($name),*]: [i64; Self::NAMES.len()]) -> Self {
                Self { $($name),* }
            }
        }
    };
}

counters! {
    found_startup,
    found_notify,
    found_fallback,
    found_reconnect,
    /// Part of `found_fallback`: scheduled jobs and retries, for which there is no wake-up.
    found_timed,
    claims_got,
    claims_empty,
    claims_contended,
    claims_error,
    jobs_done,
    jobs_failed,
    /// Jobs whose lease was lost before they were finished.
    jobs_lost,
    /// Attempts that postponed the job.
    #[serde(default)]
    jobs_deferred,
    wakeups,
}

impl Counters {
    pub fn found_mut(&mut self, reason: ScanReason) -> &mut i64 {
        match reason {
            ScanReason::Startup => &mut self.found_startup,
            ScanReason::Notify => &mut self.found_notify,
            ScanReason::Fallback => &mut self.found_fallback,
            ScanReason::Reconnect => &mut self.found_reconnect,
        }
    }

    pub fn found_by(mut self, reason: ScanReason) -> i64 {
        *self.found_mut(reason)
    }

    pub fn claim(&mut self, outcome: ClaimOutcome) {
        match outcome {
            ClaimOutcome::Got => self.claims_got += 1,
            ClaimOutcome::Empty => self.claims_empty += 1,
            ClaimOutcome::Contended => self.claims_contended += 1,
            ClaimOutcome::Error => self.claims_error += 1,
        }
    }

    /// Share of jobs that only the fallback scan found, although there should have been a wake-up.
    pub fn fallback_share(&self) -> Option<f64> {
        let missed = self.found_fallback - self.found_timed;
        let announced = self.found_notify + missed;
        (announced > 0).then(|| missed as f64 / announced as f64)
    }

    /// got ÷ (got + contended + error). Empty claims are normal and don't count.
    pub fn claim_success(&self) -> Option<f64> {
        let tried = self.claims_got + self.claims_contended + self.claims_error;
        (tried > 0).then(|| self.claims_got as f64 / tried as f64)
    }

    /// error ÷ (got + contended + error).
    pub fn claim_errors(&self) -> Option<f64> {
        let tried = self.claims_got + self.claims_contended + self.claims_error;
        (tried > 0).then(|| self.claims_error as f64 / tried as f64)
    }

    pub fn claims(&self) -> i64 {
        self.claims_got + self.claims_empty + self.claims_contended + self.claims_error
    }

    /// The increase since `earlier`. `None` if a counter went backwards, which means that the worker restarted.
    pub fn since(&self, earlier: &Self) -> Option<Self> {
        let (now, before) = (self.values(), earlier.values());
        let more = std::array::from_fn(|i| now[i].saturating_sub(before[i]));
        more.iter().all(|n| *n >= 0).then(|| Self::from_values(more))
    }

    pub fn plus(&self, other: &Self) -> Self {
        let (a, b) = (self.values(), other.values());
        Self::from_values(std::array::from_fn(|i| a[i] + b[i]))
    }
}

/// In milliseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Percentiles {
    pub p50: Option<f64>,
    pub p95: Option<f64>,
    pub p99: Option<f64>,
}

text_enum! {
    word:
    /// Whether a worker holds back, to spare the server.
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
    #[serde(rename_all = "snake_case")]
    #[non_exhaustive]
    pub enum BudgetState {
        /// The worker may claim more jobs in this period.
        #[default]
        Open = "open",
        /// The budget was used up, but was renewed immediately because the server's load was fine.
        Renewed = "renewed",
        /// The budget is used up and the server's load is high, so the worker waits for the next period.
        Waiting = "waiting",
    }
}

/// A row of `pgwake.workers`: one worker on one queue.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct WorkerRow {
    pub name: String,
    pub queue: String,
    pub host: String,
    pub pid: i32,
    pub version: String,
    pub started_at: DateTime<Utc>,
    /// Last heartbeat, by the server's clock.
    pub seen_at: DateTime<Utc>,
    pub counters: Counters,
    pub reconnects: i64,
    pub recovery: Percentiles,
    /// Time from a wake-up to the claim.
    pub wake_latency: Percentiles,
    /// Duration of the claim statement, excluding network time.
    pub claim: Percentiles,
    pub budget: BudgetState,
    /// Job types that the worker claims. Empty means all.
    pub types: Vec<String>,
    /// Backend pid of the worker's session, unless a pooler shares that backend.
    pub backend: Option<i32>,
    /// Seconds since the worker last tried to claim, according to its reports. `None` if unknown.
    pub idle_s: Option<f64>,
    /// Whether the worker's backend still exists. `None` if unknown.
    pub connected: Option<bool>,
}

impl WorkerRow {
    /// One more than this is read, to see whether the list is cut.
    pub(crate) const MOST_TYPES: usize = 1_000;

    pub(crate) fn are_types_cut(&self) -> bool {
        self.types.len() > Self::MOST_TYPES
    }

    pub(crate) fn may_claim(&self, job_type: &str) -> bool {
        self.types.is_empty() || self.are_types_cut() || self.types.iter().any(|own| own == job_type)
    }

    /// Whether this worker is another program that uses pgwake's SQL functions.
    pub fn uses_sql(&self) -> bool {
        self.version == "SQL"
    }

    /// Workers send a heartbeat every 5 s. They count as dead after missing three, or as soon as their session is gone.
    /// Workers that use the SQL functions report only when they call a function, and they poll every 30 s.
    pub fn is_alive(&self, server_now: DateTime<Utc>) -> bool {
        let longest = if self.uses_sql() { 60_000 } else { 15_000 };
        self.connected != Some(false) && (server_now - self.seen_at).num_milliseconds() <= longest
    }
}

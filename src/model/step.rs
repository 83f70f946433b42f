//! Single steps of workers and producers, fine enough to follow a wake-up from its commit to the finished job.

use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};

use super::ScanReason;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct TimedStep {
    /// By the server's clock.
    #[serde(with = "chrono::serde::ts_microseconds")]
    pub at: DateTime<Utc>,
    pub step: Step,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Step {
    /// A producer sent COMMIT. Only the demo's producers report this.
    Committed { jobs: u64, wakeups: u64 },
    /// Something else that a producer or a session of a lesson did.
    Did(String),
    /// So many wake-ups arrived.
    Heard(u64),
    /// Began to look for jobs.
    Looked(ScanReason),
    Claimed {
        jobs: u64,
        /// The first of them.
        id: String,
        job_type: String,
        ms: f64,
        reason: ScanReason,
        /// Time since the jobs were due. `None` for scheduled jobs and retries, which have no wake-up.
        waited_ms: Option<f64>,
    },
    /// Looked, and no job was left to claim.
    FoundNothing,
    Finished {
        jobs: u64,
        /// The job that the last [`Step::Claimed`] names, if it's one of them.
        id: Option<String>,
        /// `done`, `failed` or `later`.
        how: String,
        /// Jobs that the worker still has.
        left: u64,
    },
}

/// The source of a step, in the order of the screen.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Who {
    Producer,
    /// The LISTEN session of this dashboard.
    Dashboard,
    Worker(String),
}

/// New steps on one queue, oldest first.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Moments {
    pub queue: String,
    pub who: Who,
    pub moments: Vec<TimedStep>,
}

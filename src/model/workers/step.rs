//! Individual steps of workers and producers, detailed enough to trace a wake-up from commit to finished job.

use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};

use crate::model::ScanReason;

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
    /// Any other action by a producer or by one of a lesson's sessions.
    Did(String),
    /// This many wake-ups arrived.
    Heard(u64),
    /// The worker started a scan.
    Looked(ScanReason),
    Claimed {
        jobs: u64,
        /// Id of the first claimed job.
        id: String,
        job_type: String,
        ms: f64,
        reason: ScanReason,
        /// Time since the jobs were due. `None` for scheduled jobs and retries, which have no wake-up.
        waited_ms: Option<f64>,
    },
    /// The scan found no job to claim.
    FoundNothing,
    Finished {
        jobs: u64,
        /// The id from the last [`Step::Claimed`], if that job is among the finished ones.
        id: Option<String>,
        /// `done`, `failed` or `later`.
        how: String,
        /// Number of jobs that the worker still holds.
        left: u64,
    },
}

/// The source of a step. Variants are in display order.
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

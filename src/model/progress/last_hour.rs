//! What happened before pgwake looked: the last hour of a queue, rebuilt from its rows, and what people did to it.

use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};

use crate::model::{JobAction, Reading};

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct LastHour {
    pub queue: String,
    pub rebuilt: Reading<Rebuilt>,
    /// It comes in an event of its own, before the first sample.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reported: Option<ReportedPast>,
}

/// What workers would have reported before pgwake looked. No table records that, but the demo makes it up with its jobs.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ReportedPast {
    pub(crate) began: DateTime<Utc>,
    pub(crate) workers: Vec<String>,
    /// The oldest first.
    pub(crate) seconds: Vec<ReportedSecond>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct ReportedSecond {
    /// The leases of each worker.
    pub held: Vec<u16>,
    /// All of them got a job.
    pub has_claims: bool,
}

/// Times that are called `…_s` are seconds before the moment of the [`Reading`] that holds them.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Rebuilt {
    /// Newest first, and back to the first one in which anything happened.
    pub stretches: Vec<Stretch>,
    /// How far back the rows go that were read, if a row limit kept pgwake from reading the whole hour.
    pub cut_at_s: Option<f64>,
    /// Why finished jobs are missing, if they are.
    pub gap: Option<String>,
    /// Whether attempts may have failed that the stretches don't count.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub lacks_failures: bool,
    /// The same for this time only, because a job's row keeps just its last attempt.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub overwritten_s: Option<f64>,
    pub failing: Vec<FailingSince>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub types: Vec<TypeHour>,
}

/// The attempts of one type. `stretches` of the whole queue say which times are known.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct TypeHour {
    pub job_type: String,
    /// Newest first. Stretches without any are left out.
    pub ends: Vec<TypeStretch>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TypeStretch {
    /// The index of the stretch.
    pub at: usize,
    pub done: u64,
    pub failed: u64,
}

/// Jobs in `Stretch::SECONDS` seconds. `None`: the rows don't say.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stretch {
    pub arrived: Option<u64>,
    pub done: Option<u64>,
    /// Attempts, including those that are retried.
    pub failed: Option<u64>,
    /// At the end of the stretch.
    pub waiting: Option<u64>,
    /// The whole seconds for which the oldest of those had waited.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub oldest_s: Option<u64>,
    /// Jobs that ran at the end of the stretch, and have ended since.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub running: Option<u64>,
}

impl Stretch {
    pub(crate) const SECONDS: f64 = 5.0;
    pub(crate) const IN_AN_HOUR: usize = 720;
}

/// The moment from which more attempts failed than succeeded.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct FailingSince {
    /// `None`: all types together.
    pub job_type: Option<String>,
    pub since_s: f64,
    /// Whether the rows end there, so that it may have begun earlier.
    pub or_earlier: bool,
}

impl Rebuilt {
    pub(crate) fn length_s(&self) -> f64 {
        self.stretches.len() as f64 * Stretch::SECONDS
    }

    /// Whether attempts may have failed at that time that no stretch counts.
    pub(crate) fn may_lack_failures(&self, ago_s: f64) -> bool {
        self.lacks_failures || self.overwritten_s > Some(ago_s)
    }

    /// The sum of a figure. `None` if no stretch has it.
    pub(crate) fn total(&self, of: fn(&Stretch) -> Option<u64>) -> Option<u64> {
        self.stretches.iter().filter_map(of).reduce(|a, b| a + b)
    }

    /// When the jobs began to pile up that wait now. `None` if that was before the first stretch, or if few wait.
    pub(crate) fn backlog_since_s(&self) -> Option<f64> {
        let now = self.stretches.first()?.waiting?;
        let mut known = self.stretches.iter().map_while(|stretch| stretch.waiting);
        let calm = known.position(|waiting| waiting <= now / 100)?;
        (calm > 0).then_some(calm as f64 * Stretch::SECONDS)
    }
}

/// One transaction in pgwake's audit tables.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Audited {
    pub queue: String,
    pub at: DateTime<Utc>,
    pub action: JobAction,
    /// User and host of the person's pgwake.
    pub operator: String,
    pub reason: String,
    pub jobs: u64,
    /// Whether it may have changed more jobs than were read.
    pub more: bool,
    /// The id of one of the jobs.
    pub job: String,
    /// Whether it's from this machine's audit file, and not from the database.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_local: bool,
}

impl Audited {
    /// The reason that a dashboard gives for its actions.
    pub(crate) const FROM_DASHBOARD: &str = "from the dashboard";
}

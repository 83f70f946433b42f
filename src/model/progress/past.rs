//! What the table remembers: one record for each type, and the recurring jobs.

use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};

use crate::model::text_enum;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Past {
    /// By name.
    pub types: Vec<TypeRecord>,
    /// Whether more types have finished jobs than are kept.
    pub is_cut: bool,
    /// Whether some types weren't even looked at. Otherwise those with deaths are kept first.
    pub lacks_types: bool,
    pub reach: Reach,
    /// Whether pgwake is still going further back.
    pub is_reading: bool,
}

/// How far back the finished jobs were read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Reach {
    All,
    Since(DateTime<Utc>),
    /// Only some of the table's pages, which have no order in time.
    #[default]
    Some,
}

/// A *death* is a job that has failed for good. A job that somebody gave up is none.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct TypeRecord {
    pub job_type: String,
    /// As in [`crate::model::TypeCount`].
    pub key: String,
    pub named_queue: Option<String>,
    pub last_success: Option<DateTime<Utc>>,
    /// In place of a `last_success` that has no time: when that job became due.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub succeeded_after: Option<DateTime<Utc>>,
    pub last_death: Option<DateTime<Utc>>,
    /// In place of a `last_death` that has no time: when that job was created.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub died_after: Option<DateTime<Utc>>,
    /// When its newest finished job was added. If a log doesn't say, that job's end stands in.
    pub last_added: Option<DateTime<Utc>>,
    /// The same without such a stand-in.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_known_added: Option<DateTime<Utc>>,
    /// The deaths since the last success, as far back as a success would show.
    pub deaths_in_a_row: Option<Deaths>,
    /// The last hour, or as much of it as a success would show in. `since` is when deaths became that common.
    pub recent_deaths: Option<Deaths>,
    /// When the newest deaths began, if minutes of success came before them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dying_since: Option<DateTime<Utc>>,
    pub last_hour: EndedJobs,
    pub last_day: EndedJobs,
    /// Deaths for which the table has no time.
    pub undated_deaths: u64,
    /// The mean of the last runs that succeeded.
    pub run_s: Option<f64>,
    pub usual_run_s: Option<f64>,
    /// The median time from one job to the next.
    pub gap_s: Option<f64>,
    /// Whether nearly all gaps are that long.
    pub is_clockwork: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Deaths {
    pub jobs: u64,
    /// The jobs that succeeded beside them.
    pub successes: u64,
    pub since: DateTime<Utc>,
    /// Whether the table doesn't show that it was better before.
    pub or_earlier: bool,
    /// Whether a large share has died in minute after minute. The counts are then those since it began.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_heavy: bool,
}

/// The jobs that ended in a span of time. `None`: the table doesn't say.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct EndedJobs {
    pub successes: Option<u64>,
    pub deaths: Option<u64>,
    /// Whether a part of that time is beyond the reach, or may have been pruned.
    pub is_bound: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Recurring {
    pub name: String,
    pub job_type: Option<String>,
    /// As the library stores it.
    pub schedule: Option<String>,
    pub zone: Option<String>,
    /// It stands in for a schedule that can't be read.
    pub gap_s: Option<f64>,
    pub last_run: Option<DateTime<Utc>>,
    pub result: Option<RunResult>,
    /// The first due time after the last run. It may have passed.
    pub next_run: Option<DateTime<Utc>>,
    /// Whether that's by the library's word, and not by the usual gap.
    pub is_stated: bool,
    /// Whether the library has a row for it. If not, it's only known by its jobs.
    pub is_stored: bool,
    /// If a stated `next_run` lacks its zone or time of day: by how much a change of the clocks may put it off.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leeway_s: Option<f64>,
    /// Whether the library records its schedulers, and none is alive.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub lacks_scheduler: bool,
    /// Whether it has failed, and never runs again by itself.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_halted: bool,
    /// Whether an error has made the library stop creating its jobs, so that there's none to retry.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_switched_off: bool,
}

text_enum! {
    word:
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
    #[serde(rename_all = "snake_case")]
    pub enum RunResult {
        Waiting = "waiting",
        Running = "running",
        Succeeded = "succeeded",
        Failed = "failed",
    }
}

impl Deaths {
    /// Of all jobs that ended beside them.
    pub(crate) fn share(self) -> f64 {
        self.jobs as f64 / (self.jobs + self.successes) as f64
    }
}

impl Past {
    /// The types that are kept.
    pub(crate) const MOST_TYPES: usize = 200;

    pub(crate) fn of_type(&self, job_type: &str) -> Option<&TypeRecord> {
        self.types.iter().find(|of| of.job_type == job_type)
    }
}

impl Recurring {
    /// The recurring jobs that are read.
    pub(crate) const MOST: usize = 200;

    pub(crate) fn is_next_run_estimated(&self) -> bool {
        !self.is_stated || self.leeway_s.is_some()
    }
}

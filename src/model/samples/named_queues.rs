//! The parts of a table that have workers of their own.

use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};

use crate::model::Proof;
use crate::model::constants::WAITS_S;

/// What one worker serves: `workers_serve` in a profile. Each such part of a table is a *named queue*.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Served {
    /// Any worker may take any job. Names of queues, if there are some, only order or group the jobs.
    #[default]
    Table,
    Queue,
    Type,
}

impl Served {
    pub(crate) fn is_table(&self) -> bool {
        *self == Self::Table
    }

    /// The named queue of a job with this type and this queue in its row. Jobs without a queue share the empty name.
    pub(crate) fn name<'a>(self, job_type: &'a str, queue: Option<&'a str>) -> Option<&'a str> {
        match self {
            Self::Table => None,
            Self::Queue => Some(queue.unwrap_or("")),
            Self::Type => Some(job_type),
        }
    }
}

/// How work moves in one named queue that has waiting or running jobs.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct QueuePace {
    pub name: String,
    /// No job of this queue has succeeded after this time.
    pub last_work: DateTime<Utc>,
    pub proof: Proof,
    /// Whether the table would show a success that pgwake didn't see.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_recorded: bool,
    /// While its jobs are late without a break: when the first of them became due.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub late_since: Option<DateTime<Utc>>,
    /// If its oldest row is a leftover or was retried: since when another job is known to wait.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waits_since: Option<DateTime<Utc>>,
    /// Newer jobs of this queue have passed those that were due before this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub served_after: Option<DateTime<Utc>>,
    /// Whether jobs that have left no trace may have been its own, and so have passed its oldest. That ends once another queue is
    /// known to work, and this one's record or five idle minutes show that it doesn't.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_overtaken: bool,
    /// Jobs per second by which its backlog is worked off.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shrinks_by: Option<f64>,
    /// If not, the backlog may shrink more quickly than `shrinks_by` says.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_pace_known: bool,
    /// Of the last minutes, while it has a backlog.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rates: Option<InAndOut>,
    /// Whether its backlog has grown steadily in that time, although jobs got done.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_overloaded: bool,
}

/// Jobs per second.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct InAndOut {
    pub arrived: f64,
    pub done: f64,
}

impl QueuePace {
    pub(crate) fn has_passed(&self, due: DateTime<Utc>) -> bool {
        self.served_after.is_some_and(|at| (at - due).as_seconds_f64() > WAITS_S)
    }
}

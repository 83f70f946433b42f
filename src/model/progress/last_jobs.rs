//! How the last jobs ended. Times that are called `…_s` are seconds before the moment of the reading that holds them.

use std::collections::{BTreeMap, BTreeSet};

use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};

use crate::model::Quality;

/// A job counts once, also while it waits for a retry.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct LastJobs {
    pub all: FailedJobs,
    /// Only those with several failures.
    pub types: BTreeMap<String, FailedJobs>,
    /// The same for the named queues in which several types have failed.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub named_queues: BTreeMap<String, FailedJobs>,
    /// Whether the jobs that failed for good were read.
    pub has_failed_jobs: bool,
    /// How far back every failure is known. `None`: all were read.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reach_s: Option<f64>,
}

impl LastJobs {
    /// The quality of a count of the failures in the last `seconds`. Before those that were read, there may be more.
    pub(crate) fn quality_within(&self, seconds: f64) -> Quality {
        const SAME_TIME_S: f64 = 1.0;
        Quality::of_list(self.reach_s.is_some_and(|reach_s| reach_s <= seconds + SAME_TIME_S))
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct FailedJobs {
    pub last_failure_s: f64,
    /// The median time between two of the last 20 failed jobs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failure_gap_s: Option<f64>,
    /// The last 20 jobs, or the last minute's if those are more.
    pub recent: JobShare,
    /// At least 20 jobs, back to a failure that's 5 minutes older than the newest.
    pub lasting: Option<JobShare>,
    /// The jobs since the last success.
    pub in_a_row: JobShare,
    pub has_success: bool,
    /// In a table that keeps successes: the last hour's jobs that have failed for good, if none of their type is known to have succeeded.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub without_any_success: Option<JobShare>,
    /// Only for a type.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failing_again: Option<FailingAgain>,
    /// Whether the first job of `in_a_row` may have failed earlier, in an attempt whose time was overwritten.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub may_be_older: bool,
    /// Failed jobs whose share isn't known, because the successes of their time aren't.
    pub surge: Option<Surge>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct JobShare {
    pub jobs: u64,
    pub failed: u64,
    /// The oldest of those failures.
    pub since_s: f64,
}

/// Jobs that have each failed several times, all since the last known success of their type.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct FailingAgain {
    pub jobs: u64,
    pub since_s: f64,
    /// Whether a few more seconds may show a success.
    pub is_too_early: bool,
}

impl JobShare {
    pub(crate) fn reaches(self, share: f64, least_jobs: u64) -> bool {
        self.failed as f64 >= share * self.jobs.max(least_jobs) as f64
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Surge {
    /// When the newest failures began, if minutes without any lie between them and the others.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub relapse_s: Option<f64>,
    pub jobs: u64,
    pub since_s: f64,
    /// Whether jobs are known to have failed far more rarely before.
    pub is_unusual: bool,
    /// Whether it's unusual, of one type, and more than first attempts. Successes of other types then don't excuse it.
    pub stands_out: bool,
    /// The last failure at the surge's pace, if that's long ago.
    pub paused_s: Option<f64>,
    /// Its pace now: this many jobs have failed within `last_jobs_s`.
    pub last_jobs: u64,
    pub last_jobs_s: f64,
    /// About what share they have beside the jobs that were seen to go. `None` until the surge has been weighed.
    pub failed_share: Option<f64>,
    /// Whether pgwake hasn't watched for long enough to know that share.
    pub is_too_early: bool,
}

/// When each type last succeeded.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Successes {
    pub by_type: BTreeMap<String, DateTime<Utc>>,
    /// When a job of an unknown type last seemed to succeed. That's only a hint.
    pub untyped: Option<DateTime<Utc>>,
    /// The last time at which a job may have left the table unseen.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unwatched: Option<DateTime<Utc>>,
    /// Since when no success can have been missed.
    pub known_since: Option<DateTime<Utc>>,
    /// The types whose time is only that at which the job became due. It proves a later success, and isn't shown.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub undated: BTreeSet<String>,
}

impl Successes {
    /// The last success of each type, where its time is known.
    pub(crate) fn dated(&self) -> impl Iterator<Item = (&String, &DateTime<Utc>)> {
        self.by_type.iter().filter(|(name, _)| !self.undated.contains(*name))
    }

    pub(crate) fn time_of(&self, job_type: &str) -> Option<DateTime<Utc>> {
        if self.undated.contains(job_type) { None } else { self.by_type.get(job_type).copied() }
    }

    pub(crate) fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

//! What a sample has only for a history: whatever a reader needs to go on from there, and no earlier sample shows.

use std::collections::BTreeMap;

use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};

use crate::model::Turnover;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Trail {
    pub origin: Origin,
    /// `None` if the sample couldn't be compared with the one before.
    pub moves: Option<Moves>,
    /// Without the jobs that a person gave up.
    pub turnover: Option<Turnover>,
    /// The value of the ids' sequence, if the sample's counts can be compared with those of the next watcher.
    pub last_id: Option<i64>,
    /// The first jobs in line, the longest wait first.
    pub waiting: Vec<FollowedJob>,
    /// About the last id that has left the queue.
    pub last_id_gone: Option<i64>,
    pub retried: Option<RetriedJobs>,
    /// Since the sample before.
    pub releases: Vec<ReleasedJobs>,
    /// The successes on record since the read before, by type. The library may prune them.
    pub successes: BTreeMap<String, u64>,
    /// The newest failed jobs. Their rows have only the time of the last failure, or none.
    pub failures: Vec<SeenFailure>,
    pub total_failures: Vec<TotalFailure>,
    /// Jobs per second that became due lately and are still ready, by named queue.
    pub inflow: Option<BTreeMap<String, f64>>,
}

/// Which table a sample is of, and how that was read. A part that the server doesn't show is `None`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Origin {
    /// The system identifier.
    pub cluster: Option<i64>,
    pub timeline: Option<u32>,
    /// The position of the write-ahead log.
    pub flushed: Option<i64>,
    /// The oids of the database and of the table.
    pub table: Option<(i64, i64)>,
    /// Hashes of the profile, and of the SQL that it was turned into. A guess may have the SQL of a saved profile, and the SQL of one
    /// profile may depend on the rows of the moment.
    pub profile: u64,
    pub sql: u64,
}

impl Origin {
    /// Whether `later` is the same table, read in the same way. A restored copy has the same system identifier and oids, but its
    /// log has gone back. After a fail-over, it goes on.
    pub(crate) fn leads_to(&self, later: &Self) -> bool {
        let has_gone_back = self.flushed.zip(later.flushed).is_some_and(|(was, is)| is < was)
            || self.timeline.zip(later.timeline).is_some_and(|(was, is)| is < was);
        let is_other_cluster = self.cluster.zip(later.cluster).is_some_and(|(was, is)| is != was);
        let is_same_table = self.table.is_some() && self.table == later.table;
        let is_read_alike = self.profile == later.profile || self.sql == later.sql;
        is_same_table && is_read_alike && !is_other_cluster && !has_gone_back
    }
}

/// What has happened since the sample before.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Moves {
    pub left: LineDepartures,
    /// Whether a job has started, or was seen to end.
    pub has_moved: bool,
    /// Whether missing jobs may have been given up, or be in an unknown state.
    pub may_be_set_aside: bool,
    /// Whether more ids were used than there are new jobs.
    pub are_ids_gone: Option<bool>,
}

/// What has become of the followed jobs since the last pass.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct LineDepartures {
    /// One is done, or has begun one of its first attempts.
    pub worked: bool,
    pub succeeded: bool,
    pub restarted: bool,
    pub vanished: bool,
    /// Whether the very first job is among them.
    pub first_left: bool,
    /// Whether a job has started that became due together with the first.
    pub front_moved: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct FollowedJob {
    pub id: String,
    pub named_queue: String,
    /// As it was first seen.
    pub due: DateTime<Utc>,
    pub attempts: Option<i64>,
    /// Ids up to this one were gone before it was seen to wait.
    pub joined_after: Option<i64>,
    pub signs: Vec<LineSign>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum LineSign {
    DueTimeReplaced,
    Overtaken,
    PassedInQueue,
    LaterIdsGone,
    IdsOfOthers,
    FrontStood,
}

/// A person has put jobs back that kept their old due times.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct RetriedJobs {
    pub at: DateTime<Utc>,
    /// They're all jobs that are due before this time, except those that waited already.
    pub due_before: DateTime<Utc>,
    pub waited_already: Vec<String>,
    /// Those of them that are first in line.
    pub first: Vec<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct ReleasedJobs {
    pub began: DateTime<Utc>,
    pub ended: DateTime<Utc>,
    pub ids: Vec<String>,
    /// The same jobs, as the ends number them.
    pub numbers: Vec<i64>,
}

/// Watching has shown that all jobs fail: those of a type, of a named queue, or else of the table.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct TotalFailure {
    pub job_type: Option<String>,
    pub named_queue: Option<String>,
    pub by: FailureEvidence,
    pub since: DateTime<Utc>,
    /// Failed jobs per second when that was shown.
    pub rate: f64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FailureEvidence {
    Ids,
    SeenRuns,
    ReplacedRows,
}

/// Its times are milliseconds since 1970.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct SeenFailure {
    pub id: i64,
    pub attempts: i64,
    pub first_ms: i64,
    pub last_ms: Option<i64>,
    /// Whether it has kept its lease.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_still_held: bool,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_restart_and_a_fail_over_lead_on_and_a_copy_does_not() {
        let was = Origin {
            cluster: Some(1),
            timeline: Some(2),
            flushed: Some(500),
            table: Some((5, 7)),
            profile: 9,
            sql: 3,
        };
        let later = Origin { flushed: Some(900), ..was };
        let standby = Origin { timeline: None, flushed: None, ..was };
        for is in [was, later, Origin { timeline: Some(3), ..later }, standby] {
            assert!(was.leads_to(&is), "{is:?}");
        }
        for is in [
            Origin { cluster: Some(2), ..later },
            Origin { flushed: Some(400), ..was },
            Origin { flushed: Some(400), timeline: Some(3), ..was },
            Origin { timeline: Some(1), ..later },
            Origin { table: Some((6, 7)), ..later },
            Origin { table: Some((5, 8)), ..later },
            Origin { table: None, ..later },
            Origin { profile: 8, sql: 4, ..later },
        ] {
            assert!(!was.leads_to(&is), "{is:?}");
        }
    }
}

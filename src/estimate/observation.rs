//! What SQL returned for one queue in one pass. A read that has failed has no value here, and nothing is concluded yet.

use std::collections::HashMap;
use std::sync::Arc;

use chrono::{DateTime, Utc};

use super::claims::Calls;
use super::clients::ClientsRead;
use super::job_figures::JobFigures;
use super::past::PastRead;
use crate::model::{
    Cost, Evidence, JobState, Limited, MissedRead, NotifyLock, Reading, Session, Trouble, Unserved, Ways,
    WorkerRow,
};
use crate::queue::{Ends, FirstJob, FoundJob, PeriodicAnswers, RowChanges, StoredSchedule};

#[derive(Default)]
pub(crate) struct Observation {
    pub queue: String,
    pub pass: u64,
    /// By the server's clock.
    pub taken_at: DateTime<Utc>,
    /// Of the whole pass, which may have several batches of queues.
    pub cost: Cost,
    /// The server's time for this queue's batch. Its figures may be that much newer than `taken_at`.
    pub batch_ms: f64,
    pub ways: Ways,
    /// Only for a history, whose samples get a trail.
    pub origin: Option<crate::model::Origin>,
    pub table: TableTraits,
    /// Whether the table has gone back in time, or an action has just changed many of its jobs.
    pub is_rewound: bool,
    /// The time of the last sample before an outage, while workers may still be reconnecting.
    pub before_outage: Option<DateTime<Utc>>,

    pub jobs: JobFigures,
    /// The setting `leases`. `None` if nobody judges the list.
    pub most_leases: Option<u64>,
    pub inserts: Inserts,
    pub workers: Reading<Vec<WorkerRow>>,
    pub server: ServerFigures,
    /// All but the growth of the notification queue.
    pub evidence: Evidence,
    pub clients: Option<ClientsRead>,

    /// The counts decide which of the rest is read. Most of `periodic` is the same as in the pass before.
    pub periodic: PeriodicAnswers,
    pub first_jobs: Option<FirstJobs>,
    /// The claims that the last reads of `pg_stat_statements` have added. `None` on a standby.
    pub claims: Option<Result<Vec<Calls>, Trouble>>,
    /// If they were asked for in this pass. `Ok(None)`: the table says nothing about them.
    pub ends: Option<Result<Option<Ends>, Trouble>>,
    /// These two only if they were read in this pass.
    pub past: Option<Result<PastRead, Trouble>>,
    pub schedules: Option<Result<Limited<StoredSchedule>, Trouble>>,
    pub cancelled: CancelledJobs,
}

/// What the estimates must know about a table, beside its `Ways`.
#[derive(Default)]
pub(crate) struct TableTraits {
    /// Whether the jobs of states that the table lacks are counted among the ready ones.
    pub counts_unmarked: bool,
    /// Whether the ends may show when jobs succeeded. Only their answer says whether they do.
    pub may_date_successes: bool,
    /// Whether other queues take their ids from the same sequence.
    pub shares_ids: bool,
    /// The states that rows with an unknown word may belong to.
    pub doubtful_states: Vec<JobState>,
    /// Whether the table is in doubt until a row is known to have been deleted.
    pub may_keep_rows: bool,
}

pub(crate) struct Inserts {
    /// The last value of the ids' sequence, or with `Ways::arrivals_lag` the server's count of inserts.
    pub counter: Result<Option<i64>, Trouble>,
    /// `None` if they weren't read in this pass.
    pub row_changes: Option<RowChanges>,
    /// The transactions that hold the lock on the ids' sequence.
    pub open: Vec<String>,
}

impl Default for Inserts {
    fn default() -> Self {
        Self { counter: Err(Trouble::NotYet), row_changes: None, open: Vec::new() }
    }
}

#[derive(Clone, Default)]
pub(crate) struct ServerFigures {
    pub is_standby: bool,
    pub queue_usage: Reading<f64>,
    pub sessions: Reading<Vec<Session>>,
    pub notify_lock: Reading<NotifyLock>,
    pub connections: Reading<(i64, i64)>,
    /// The application and pid of other sessions.
    pub backends: Arc<[(String, i32)]>,
    pub has_all_backends: bool,
}

/// The last answer about jobs that waited in vain, if the sample before has asked for it.
#[derive(Default)]
pub(crate) struct CancelledJobs {
    pub found: Option<Unserved>,
    pub missed: Option<MissedRead>,
}

pub(crate) struct FirstJobs {
    /// The first ready jobs, by due time.
    pub jobs: Vec<FirstJob>,
    /// Whether they're the first very old jobs, and then the first of the others.
    pub skips_forgotten: bool,
    /// Whether the library has put off a ready job's due time, so that the oldest age is only a lower bound.
    pub has_put_off_job: bool,
    /// Those of the followed jobs that still exist. `None` if they can't be looked up.
    pub found: Option<HashMap<String, FoundJob>>,
}

impl Observation {
    /// Seconds since a person last gave up a job. Without an answer, such jobs count as work.
    pub(super) fn last_give_up_s(&self) -> Option<f64> {
        self.periodic.last_give_up_s.current().copied()
    }

    /// Whether a person has given up jobs in the time since the sample before.
    pub(super) fn has_give_up_within(&self, gap_s: f64) -> bool {
        /// A give-up may be committed this long after the time that it records.
        const COMMIT_S: f64 = 5.0;
        self.last_give_up_s().is_some_and(|ago_s| ago_s <= gap_s + COMMIT_S)
    }

    /// Why the jobs may be in other tables.
    pub(super) fn why_elsewhere(&self) -> Option<Trouble> {
        let elsewhere = &self.periodic.elsewhere;
        match elsewhere.current() {
            Some(why) => Some(Trouble::Skipped(why.clone())),
            None if elsewhere.is_unread() => None,
            None => elsewhere.trouble().cloned(),
        }
    }
}

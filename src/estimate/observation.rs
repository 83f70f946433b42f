//! What SQL returned for one queue. A pass reads in two rounds, because the counts decide what else is worth asking.

use std::collections::HashMap;

use super::claims::Calls;
use super::past::PastRead;
use crate::model::{Activity, Holder, JobState, LibraryWorker, Limited, Reading, Sample, Trouble, Ways};
use crate::queue::{Connected, Ends, FirstJob, FoundJob, Inflow, StoredSchedule};

/// The first round.
pub(crate) struct Counted<'a> {
    /// Only the figures that were read. It has no rates, and no holders.
    pub figures: Sample,
    /// The running jobs by holder. `None` if only their list is known.
    pub holders: Option<Vec<Holder>>,
    /// The last value of the ids' sequence, or with `arrivals_lag` the server's count of inserts.
    pub arrived: Result<Option<i64>, Trouble>,
    pub arrivals_lag: bool,
    /// Whether the jobs of states that the table lacks are counted among the ready ones.
    pub counts_unmarked: bool,
    /// Finished jobs per second, by the table's pages.
    pub surveyed_done: Option<Reading<f64>>,
    /// The application and pid of other sessions.
    pub backends: &'a [(String, i32)],
    pub has_all_backends: bool,
    pub is_standby: bool,
}

/// The second round.
#[derive(Default)]
pub(crate) struct Followed {
    pub ways: Ways,
    /// It's read less often, so this may be the same as last time.
    pub activity: Activity,
    pub library_workers: Reading<Vec<LibraryWorker>>,
    /// If the sessions were read in this pass.
    pub connected: Option<Connected>,
    pub first_jobs: Option<FirstJobs>,
    /// The read behind `activity.became_due`, if that's current.
    pub inflow: Option<Inflow>,
    /// The claims that the last reads of `pg_stat_statements` have added. `None` if claim success needs no estimate.
    pub claims: Option<Result<Vec<Calls>, Trouble>>,
    /// If they were asked for in this pass. `Ok(None)`: the table says nothing about them.
    pub ends: Option<Result<Option<Ends>, Trouble>>,
    /// Whether that read may show when jobs succeeded. Only its answer says whether it does.
    pub may_date_successes: bool,
    /// These two only if they were read in this pass.
    pub past: Option<Result<PastRead, Trouble>>,
    pub schedules: Option<Result<Limited<StoredSchedule>, Trouble>>,
    /// Seconds since a person last gave up a job. It's read only while jobs wait, and where no count shows that.
    pub last_give_up_s: Option<f64>,
    /// Whether other queues take their ids from the same sequence.
    pub shares_ids: bool,
    /// The states that rows with an unknown word may belong to.
    pub doubtful_states: Vec<JobState>,
    /// Why the jobs may be in other tables.
    pub elsewhere: Option<Trouble>,
    /// Whether the table is in doubt until a row is known to have been deleted.
    pub may_keep_rows: bool,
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

impl Followed {
    /// Whether a person has given up jobs in the time since the sample before.
    pub(super) fn has_give_up_within(&self, gap_s: f64) -> bool {
        /// A give-up may be committed this long after the time that it records.
        const COMMIT_S: f64 = 5.0;
        self.last_give_up_s.is_some_and(|ago_s| ago_s <= gap_s + COMMIT_S)
    }
}

//! What an application may do with its queue table, although no profile says so. A rule asks for these, and never who made the table.

use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Customs {
    /// So while it keeps any, a type without one has had none, and a gap in its newest ids was never a job.
    pub keeps_all_successes_or_none: bool,
    /// The oldest success of any type then says how far back those of each type go.
    pub deletes_types_alike: bool,
    /// A failure without a time counts from the creation of its job.
    pub dates_failures_by_creation: bool,
    /// A worker may write its error and keep the row, so that the lease is the delay before the retry.
    pub may_hold_failed_jobs: bool,
    /// A job that has failed may keep its place among the waiting ones.
    pub may_retry_in_line: bool,
    /// A reaper may hand a job out again before its run counts as long, and only a run counts as an attempt.
    pub may_restart_at_once: bool,
    /// A job that has failed stays in the table, even if no state says so.
    pub keeps_failures: bool,
    /// Waiting jobs may have null in the column of the due time.
    pub may_lack_due_times: bool,
    /// The claim probably takes a lease once it has ended.
    pub may_claim_expired_leases: bool,
    /// No wake-up may ever be sent.
    pub may_only_poll: bool,
}

impl Customs {
    /// Nothing is known about the code behind a hand-written table.
    pub const ALL: Self = Self {
        keeps_all_successes_or_none: true,
        deletes_types_alike: true,
        dates_failures_by_creation: true,
        may_hold_failed_jobs: true,
        may_retry_in_line: true,
        may_restart_at_once: true,
        keeps_failures: true,
        may_lack_due_times: true,
        may_claim_expired_leases: true,
        may_only_poll: true,
    };

    pub(crate) fn is_none(&self) -> bool {
        *self == Self::default()
    }
}

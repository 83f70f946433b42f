//! The leases of a table that doesn't mark running jobs: the locks on its rows.

use std::collections::BTreeMap;

use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};

use crate::model::{Holder, Lease, Reading};

/// Only the first due rows are checked, so all figures are lower bounds. These jobs also count as ready.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct RowLocks {
    pub held: Reading<u64>,
    /// Each begins with its transaction, and has no end.
    pub leases: Reading<Vec<Lease>>,
    pub holders: Reading<Vec<Holder>>,
    /// For each type that waits: when one of its jobs was last seen to leave.
    pub last_left: BTreeMap<String, DateTime<Utc>>,
    /// Whether a held job was seen in an earlier transaction, which then didn't get it done.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_taken_again: bool,
    /// The job that was last seen in several transactions. It may be done by now.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub retaken: Option<RetakenJob>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct RetakenJob {
    pub id: String,
    pub job_type: String,
    /// The transactions that were seen to hold it. Most are too short for that.
    pub times: u64,
    /// The start of the first of them.
    pub since: DateTime<Utc>,
    pub seen_at: DateTime<Utc>,
    /// When it became due, if the table says.
    pub due: Option<DateTime<Utc>>,
    /// Whether `times` counts leases in its row, and not row locks.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_lease: bool,
}

impl RowLocks {
    pub(crate) const LOWER_BOUND: &str = "Row locks are the leases here, and locked jobs still count as ready. \
        pgwake checks only the first due rows, so more may be held.";
}

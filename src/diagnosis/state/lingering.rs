//! What stays in the verdict for a while after it has stopped being true, so that it doesn't come and go.

use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(in crate::diagnosis) struct Lingering {
    pub dominant_type: Option<DominantType>,
    /// While the queue counts as falling behind.
    pub growth: Option<LastGrowth>,
}

/// The backlog when it last wasn't shrinking.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(in crate::diagnosis) struct LastGrowth {
    pub at: DateTime<Utc>,
    pub jobs: u64,
}

/// The type that holds most leases of a queue in which jobs are late.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(in crate::diagnosis) struct DominantType {
    pub job_type: String,
    pub named_queue: Option<String>,
    pub longest_s: f64,
    pub held: u64,
    /// The leases of the library's queue.
    pub of_all: u64,
    /// Whether other queues of the table have leases, too.
    pub is_part_of_table: bool,
    pub seen_at: DateTime<Utc>,
}

//! The optional sections in which a library's profile says where the evidence about its work is.

use serde::{Deserialize, Serialize};

/// Attempts that ended lately.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(in crate::queue) struct HistorySql {
    pub only_if: Option<String>,
    /// Selects the newest `$1` entries: job, queue, type, outcome (`succeeded`, `failed`, `retried`, or null for another
    /// kind of entry), end, due time, start, attempts and error.
    pub select: String,
    /// Whether a setting can make the library delete finished jobs, so that no success on record proves nothing.
    #[serde(default)]
    pub may_delete: bool,
    /// Whether the library keeps successes for a while, and failures for longer.
    #[serde(default)]
    pub prunes_successes_first: bool,
    /// Whether it also has the failed attempts of jobs that wait for a retry.
    #[serde(default)]
    pub has_retries: bool,
    /// Whether it has only the last success of each recurring job, and the failures since.
    #[serde(default)]
    pub only_last_runs: bool,
}

/// What the library stores about its recurring jobs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(in crate::queue) struct RecurringSql {
    pub only_if: Option<String>,
    /// Whether the library has a row for each schedule. If not, `select` finds them among the newest `$1` jobs.
    #[serde(default)]
    pub is_stored: bool,
    /// Whether `select` has only the schedules that have failed, and stay so until somebody retries them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub only_halted: bool,
    /// Whether a cron expression needs both its day of the month and its weekday. Usually either will do.
    #[serde(default)]
    pub needs_both_days: bool,
    /// Selects the columns name, queue, type, schedule, zone, last_run, has_failed, next_run, is_running and known_since.
    /// It may add last_result, last_end, last_job, has_scheduler and is_switched_off.
    pub select: String,
}

/// A place besides the payload that has arguments of a job.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(in crate::queue) struct ArgumentsSql {
    pub only_if: Option<String>,
    /// An expression over the job `t`.
    pub value: String,
    #[serde(default)]
    pub is_bytea: bool,
}

/// The attempts of one job.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(in crate::queue) struct JobLogSql {
    pub only_if: Option<String>,
    /// Selects the fields of [`PastAttempt`](crate::model::PastAttempt) for the job `t`, in their order.
    pub select: String,
}

/// The library's table of heartbeats.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(in crate::queue) struct WorkersSql {
    pub only_if: Option<String>,
    /// Selects the fields of [`LibraryWorker`](crate::model::LibraryWorker), in their order.
    pub select: String,
}

/// What waiting jobs wait for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(in crate::queue) struct BlockedSql {
    pub only_if: Option<String>,
    /// An expression over `t` that is the same for jobs that would wait for the same thing.
    pub key: String,
    /// Selects the fields of [`Obstacle`](crate::model::Obstacle) for `k.key`, or no row if nothing is in the way.
    pub holder: String,
    /// Selects what `k.key` stands for and the id of the waiting job that gets it next, if the others can't pass that job.
    pub first_in_line: Option<String>,
    /// Whether `run_now_blocked` would take the jobs behind `k.key`, if no job holds that.
    pub is_free: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(in crate::queue) struct SessionsSql {
    /// A regular expression for the statements that only a worker runs.
    pub worker: String,
}

/// A query that selects one column of text.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(in crate::queue) struct LookupSql {
    pub only_if: Option<String>,
    pub select: String,
    /// Used if `only_if` doesn't hold.
    pub otherwise: Option<Box<LookupSql>>,
}

/// The number that a library gives its schema.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(in crate::queue) struct SchemaVersionSql {
    pub only_if: Option<String>,
    /// Selects a number such as `50` or `1.13.1`, or null if this installation has none.
    pub select: String,
    /// The highest one that the actions were compared with. Further parts of the selected number don't count.
    pub newest: String,
}

/// How often idle workers look for jobs by default.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(in crate::queue) struct PollSql {
    pub seconds: u32,
    /// The condition for jobs that wait for a poll, if a wake-up starts all others.
    pub only_for: Option<String>,
}

//! The parts of the records that say why jobs wait. No harm depends on them.

use crate::model::{Flood, InAndOut, Quality, Slowed};

/// The ready jobs of the table, or of one named queue.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Pile {
    pub jobs: u64,
    pub quality: Quality,
    /// Of the wait of its oldest job.
    pub age_quality: Quality,
    /// Never those of another queue.
    pub rates: Option<InAndOut>,
    /// The jobs per second that are added to the table, as its figures show them. Some may become due later.
    pub added: Option<f64>,
    /// Whether work gets done, and jobs become due faster. `None` if the rates can't tell.
    pub grows: Option<bool>,
    /// Whether it will be gone within the hour.
    pub is_worked_off: bool,
    /// Such as `catching up, empty in ~4m`.
    pub direction: Option<String>,
    /// That of the table. Its type may be in another queue.
    pub flood: Option<Flood>,
}

/// What the jobs of one type have done lately. The times are seconds before the sample.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Runs {
    pub job_type: String,
    /// `None` if the table is one queue.
    pub named_queue: Option<String>,
    pub leases: u64,
    /// Of the listed leases: those of living workers, and those of them that are older than a moment.
    pub live: u64,
    pub old: u64,
    pub longest_s: f64,
    pub are_starts_known: bool,
    /// When the first of their jobs became due.
    pub due_s: Option<f64>,
    /// The leases that run far too long, and those that have expired or whose worker is gone.
    pub overrun: u64,
    pub abandoned: u64,
    /// A run began at this time, or later.
    pub started_s: Option<f64>,
    pub ended_s: Option<f64>,
    /// How long most runs take, outside an incident.
    pub usual_s: Option<f64>,
    pub slowed: Option<Slowed>,
    /// Set if all living workers say that they serve other jobs.
    pub why_unserved: Option<String>,
}

/// Jobs wait or run, and nothing has moved in the table for unusually long.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Stall {
    pub seconds: f64,
    pub kind: StallKind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StallKind {
    NoStart,
    NoEnd,
    /// Many jobs have started since the last one finished. No job needs to wait.
    PilingUp,
    /// Jobs run, and the table doesn't say since when.
    Undated,
}

/// What may keep any job of the table waiting.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Obstacles {
    pub session: Option<BlockingSession>,
    /// The type of a job that's claimed again and again, and never gets done.
    pub retaken_type: Option<String>,
    pub why_workers_are_gone: Option<String>,
    /// Whether each late job waits for a key, a lock or a limit, or can't be claimed.
    pub are_late_jobs_held_back: bool,
    pub has_overdue_jobs: bool,
    pub has_slow_claim: bool,
    /// The evidence that workers are there and idle, and leave the due jobs alone.
    pub why_workers_idle: Option<String>,
    /// Whether later jobs have passed the first one in line.
    pub is_first_overtaken: bool,
    /// Whether jobs run or keep starting, and none has finished for as long as one may wait.
    pub do_jobs_only_start: bool,
    pub stall: Option<Stall>,
    pub failed_first: Option<FirstFailures>,
}

/// No job succeeds, and the first ones in line have failed.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct FirstFailures {
    pub jobs: u64,
    pub quality: Quality,
    pub error: Option<String>,
    /// Whether one has failed just now. If not, nothing shows whether they're still tried.
    pub are_tried: bool,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct BlockingSession {
    /// `None` if it's unknown, or if the server itself is read-only.
    pub pid: Option<i32>,
}

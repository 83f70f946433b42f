//! What a queue's tables say about its last minutes: attempts that ended, and jobs that can't start or keep coming back.
//!
//! Times that are called `…_s` are seconds before the moment of the [`Reading`] that holds them.

use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};

use crate::model::samples::watched::{FailedFirst, Slowed, UnheardJob};
use crate::model::{LastJobs, Lease, OtherStates, Quality, Reading, Successes, Trouble};

/// Evidence that's read every few seconds. A part that a queue doesn't have stays unread.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Activity {
    #[serde(skip_serializing_if = "Reading::is_unread")]
    pub attempts: Reading<Attempts>,
    /// Unread while no job has failed.
    #[serde(skip_serializing_if = "Reading::is_unread")]
    pub last_jobs: Reading<LastJobs>,
    #[serde(skip_serializing_if = "Successes::is_empty")]
    pub successes: Successes,
    /// Unread where the table keeps no finished jobs, and in a fleet.
    #[serde(skip_serializing_if = "Reading::is_unread")]
    pub past: Reading<std::sync::Arc<crate::model::Past>>,
    #[serde(skip_serializing_if = "Reading::is_unread")]
    pub recurring: Reading<std::sync::Arc<[crate::model::Recurring]>>,
    #[serde(skip_serializing_if = "Reading::is_unread")]
    pub held_back: Reading<HeldBack>,
    #[serde(skip_serializing_if = "Reading::is_unread")]
    pub repeats: Reading<Repeats>,
    #[serde(skip_serializing_if = "Reading::is_unread")]
    pub overdue: Reading<Overdue>,
    /// Only while that goes on.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unserved: Option<crate::model::Unserved>,
    /// Whether the table has got a job within a day. It's read only if `check` or the exporter has found the table by itself.
    #[serde(skip)]
    pub gets_jobs: Option<bool>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub resumed: Vec<crate::model::Resumed>,
    /// Unread while no claim is slow.
    #[serde(skip_serializing_if = "Reading::is_unread")]
    pub slow_claims: Reading<SlowClaims>,
    #[serde(skip_serializing_if = "Reading::is_unread")]
    pub other_states: Reading<OtherStates>,
    /// The worker that the others have elected. `None`: there is none.
    #[serde(skip_serializing_if = "Reading::is_unread")]
    pub leader: Reading<Option<String>>,
    /// Seconds between two polls of a worker by default, if the ready jobs have to wait for one.
    #[serde(skip_serializing_if = "Reading::is_unread")]
    pub poll: Reading<f64>,
    /// Jobs per second that became due lately and are still ready. Read only while there's a backlog.
    #[serde(skip_serializing_if = "Reading::is_unread")]
    pub became_due: Reading<f64>,
    #[serde(skip_serializing_if = "Reading::is_unread")]
    pub own_priority: Reading<OwnPriority>,
    /// Unread unless most of a large backlog was added in one burst.
    #[serde(skip_serializing_if = "Reading::is_unread")]
    pub flood: Reading<crate::model::Flood>,
    /// Read only while jobs arrive, wait or run, and only where workers don't report to pgwake.
    #[serde(skip_serializing_if = "Reading::is_unread")]
    pub sessions: Reading<WorkerSessions>,
    /// `None` until the sample has been estimated.
    pub pace: Option<Pace>,
    /// By name. Empty unless the table is known to have several named queues.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub named_queues: Vec<crate::model::QueuePace>,
    /// The job that was seen to get most leases, although none of its runs had a result.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reclaimed: Option<crate::model::RetakenJob>,
    /// `None` if the age of the oldest ready job says it all.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub line: Option<Line>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failed_first: Option<FailedFirst>,
    /// The reads that gave no answer, other than those of the attempts and the schedules.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub missed: Vec<crate::model::MissedRead>,
    /// Whether more jobs run than the limit for leases allows to read.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub are_leases_cut: bool,
    /// Only in somebody else's table, and only while its counts are exact.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seen_ends: Option<SeenEnds>,
    /// `None` if the queue has no source for that rate.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub done_source: Option<crate::model::DoneSource>,
}

/// The jobs that came and went between two samples.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Turnover {
    pub(crate) seconds: f64,
    /// New rows, which may be retries.
    pub(crate) inserted: i64,
    /// New rows, less the growth of the jobs that were counted.
    pub(crate) gone: i64,
    /// The growth of the failed jobs. `None` if there are too many to count, so that new ones seem to be gone.
    pub(crate) failed: Option<i64>,
}

/// The jobs that left the table while pgwake watched, as successes. That's an upper bound, because a job that was deleted
/// or rolled back looks like one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct SeenEnds {
    pub watched_s: f64,
    pub last_minute: Tally,
    /// In all of `watched_s`.
    pub lately: Tally,
    /// Jobs that arrived in the last minute.
    pub arrived: u64,
}

impl Activity {
    /// Why the attempts are missing, if the server was asked and another try may succeed.
    pub(crate) fn why_attempts_missed(&self) -> Option<&Trouble> {
        self.attempts
            .trouble()
            .filter(|why| !why.is_unasked() && !matches!(why, Trouble::NotYet | Trouble::NoPrivilege))
    }

    /// The quality of the numbers in [`Outcomes::last_minute`].
    pub(crate) fn quality_of_last_minute(&self) -> Quality {
        const MINUTE_S: f64 = 60.0;
        let of_record = self.attempts.value().and_then(|attempts| attempts.reach_s);
        let of_failures = self.last_jobs.value().and_then(|last| last.reach_s);
        Quality::of_list([of_record, of_failures].into_iter().flatten().any(|reach_s| reach_s < MINUTE_S))
    }

    pub(crate) fn is_unread(&self) -> bool {
        *self == Self::default()
    }
}

/// Attempts that ended lately.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Attempts {
    /// Whether successes leave a trace. If not, failures are all that's known.
    pub has_successes: bool,
    /// Whether the library's rules or the ids show that none of them is deleted at once.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_all_successes: bool,
    /// Why successes weren't read, if the library records them.
    pub gap: Option<String>,
    /// Whether every attempt of that time was read. The newest rows by key miss old jobs that ended just now.
    pub is_whole: bool,
    /// Whether only the last runs of recurring jobs are on record.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub only_last_runs: bool,
    /// How far back the attempts go. `None`: all were read.
    pub reach_s: Option<f64>,
    pub all: Outcomes,
    /// Types with failures come first.
    pub types: Vec<TypeOutcomes>,
    pub last_start_s: Option<f64>,
    /// The longest time for which a job was due and none started. `None` if there are too few attempts to say.
    pub longest_pause_s: Option<f64>,
}

/// How the attempts of one type ended, or those of all types.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Outcomes {
    /// Within the span of a rate.
    pub just_now: Tally,
    /// A job counts once.
    pub last_minute: Tally,
    pub last_success_s: Option<f64>,
    pub last_failure_s: Option<f64>,
    /// The jobs that have succeeded since one last failed for good. Only for a type.
    pub successes_in_a_row: u64,
    /// Jobs that failed in the last five minutes, and after the last success.
    pub streak: u64,
    /// When the first of those failed.
    pub streak_s: Option<f64>,
    /// Jobs that wait for a retry.
    pub retrying: u64,
    /// Those of them that have failed more than once, and after the last success.
    pub retrying_again: u64,
    /// The most common error, on one line.
    pub error: Option<String>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tally {
    pub succeeded: u64,
    pub failed: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct TypeOutcomes {
    pub job_type: String,
    pub outcomes: Outcomes,
    /// Successes whose start and end are known. A failure may be a lease that expired or was released.
    pub runs: u64,
    pub longest_run_s: Option<f64>,
    /// The longest time from due to start, or to the end where the table has no start.
    pub longest_wait_s: Option<f64>,
}

/// Attempts per second by the table's own times.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct TableRates {
    pub done: f64,
    pub failed: f64,
    /// See [`Attempts::is_whole`].
    pub is_whole: bool,
}

impl Attempts {
    /// Rates are averages over this many seconds.
    pub(crate) const RATE_SPAN_S: f64 = 10.0;
    /// Failures that are older than this many seconds are history, unless their jobs wait for a retry.
    pub(crate) const LATELY_S: f64 = 300.0;

    /// At most this many types are read.
    pub(crate) const MAX_TYPES: i64 = 200;

    /// The seconds that [`Outcomes::just_now`] covers.
    pub(crate) fn rate_span_s(&self) -> f64 {
        self.reach_s.map_or(Self::RATE_SPAN_S, |reach| reach.min(Self::RATE_SPAN_S))
    }

    /// `None` if successes leave no trace, or if the rows that were read cover less than a second.
    pub(crate) fn rates(&self) -> Option<TableRates> {
        let span = self.rate_span_s();
        let Tally { succeeded, failed } = self.all.just_now;
        (self.has_successes && span >= 1.0).then(|| TableRates {
            done: succeeded as f64 / span,
            failed: failed as f64 / span,
            is_whole: self.is_whole,
        })
    }

    /// Failed attempts per second. `None` if the rows that were read cover less than a second.
    pub(crate) fn failure_rate(&self) -> Option<f64> {
        let span = self.rate_span_s();
        (span >= 1.0).then(|| self.all.just_now.failed as f64 / span)
    }

    /// The type with at least nine in ten of the last minute's failures.
    pub(crate) fn only_failing_type(&self) -> Option<&TypeOutcomes> {
        let failed = self.all.last_minute.failed.max(1);
        self.types.iter().find(|of| of.outcomes.last_minute.failed * 10 >= failed * 9)
    }

    pub(crate) fn of_type(&self, job_type: &str) -> Option<&TypeOutcomes> {
        self.types.iter().find(|of| of.job_type == job_type)
    }
}

impl Outcomes {
    pub(crate) fn last_end_s(&self) -> Option<f64> {
        self.last_success_s.into_iter().chain(self.last_failure_s).min_by(f64::total_cmp)
    }
}

/// The first waiting jobs, by what keeps them from starting.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct HeldBack {
    /// The longest wait comes first.
    pub blocked: Vec<Blocked>,
    pub unclaimable: Vec<Unclaimable>,
    /// How long the oldest ready job that could start has been due. `None`: all that were read are held back.
    pub oldest_free_s: Option<f64>,
    /// Whether more jobs wait than were read.
    pub more: bool,
}

/// Jobs that wait for the same thing.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Blocked {
    pub jobs: u64,
    /// Whether the library keeps them among its ready jobs.
    pub are_ready: bool,
    pub waited_s: f64,
    pub by: Obstacle,
}

/// What a blocked job waits for.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Obstacle {
    /// Such as `the lock crm`.
    pub what: String,
    /// The job that holds it.
    pub job: Option<String>,
    pub worker: Option<String>,
    /// When that job started.
    pub held_s: Option<f64>,
    /// Whether the tables prove that no live job will free it.
    pub is_stuck: bool,
    /// Whether that job hasn't started, and is only ahead in the line.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_waiting: bool,
    /// Set if that job isn't due yet.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub due_in_s: Option<f64>,
    /// Whether the library would let one more job have it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_free: bool,
}

impl Obstacle {
    /// Whether its job only waits for a worker. The line as a whole isn't blocked then.
    pub(crate) fn is_next_to_start(&self) -> bool {
        self.is_waiting && self.due_in_s.is_none()
    }

    /// In a large table, only the holder's worker may be known.
    pub(crate) fn is_held_by(&self, lease: &Lease) -> bool {
        match &self.job {
            Some(job) => *job == lease.id,
            None => self.worker.as_ref() == Some(&lease.holder),
        }
    }
}

/// Ready jobs that the library's claim passes over, for the same reason.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Unclaimable {
    pub jobs: u64,
    pub example: String,
    pub why: String,
}

/// Jobs that were started many times and are still there.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Repeats {
    /// Among the first jobs of each state.
    pub jobs: u64,
    /// The few with the most runs.
    pub worst: Vec<Repeater>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Repeater {
    pub id: String,
    pub job_type: String,
    pub attempts: u64,
    /// Runs that ended without a result.
    pub lost_runs: u64,
    /// Whether it fails with an error, and waits a good while between its attempts.
    pub backs_off: bool,
    /// Seconds since it was created.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub age_s: Option<f64>,
    /// The process that had the run before the current one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub previous_holder: Option<String>,
    pub error: Option<String>,
}

impl Repeater {
    /// A job with this many attempts comes back again and again.
    pub(crate) const ATTEMPTS: i64 = 10;
    /// So does a job that lost this many runs. One is normal after a crash or a deployment.
    pub(crate) const LOST_RUNS: i64 = 2;
}

/// Scheduled jobs whose time is past, in a library that needs a process to make them ready.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Overdue {
    pub jobs: u64,
    pub more: bool,
    pub longest_s: f64,
}

/// Sessions of this database that may be workers, by their last statement.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct WorkerSessions {
    /// They used the queue as a worker does, or they listen.
    pub workers: u64,
    /// They ran LISTEN on the queue's channel.
    pub listeners: u64,
    /// Their last statement is hidden from this role, or says nothing, as COMMIT does.
    pub unclear: u64,
    /// When one of them last began a worker's statement, unless that waits for a lock.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_active: Option<DateTime<Utc>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ended: Option<EndedSessions>,
    /// When one of them last began a statement that looks like a claim.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_claim: Option<DateTime<Utc>>,
    /// The start of the oldest session that may be a worker's. `None` if no worker has one, or if a start is hidden.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub first_started: Option<DateTime<Utc>>,
    /// The worker's session that has waited longest for a locked row.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub waiting_pid: Option<i32>,
    /// The start of the youngest listener.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_listener_started: Option<DateTime<Utc>>,
    /// When pgwake saw that the last of the workers' lasting sessions had ended.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub all_left_at: Option<DateTime<Utc>>,
}

/// Statements that claim this queue's jobs, and have been running for long.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct SlowClaims {
    pub sessions: u64,
    /// The session whose statement began first, and for how long that has run.
    pub pid: i32,
    pub seconds: f64,
}

impl SlowClaims {
    pub(crate) const AFTER_S: f64 = 20.0;
}

/// Lasting sessions that may have been a worker's, and that ended at about the same time as the last job.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EndedSessions {
    pub sessions: u64,
    /// Whether a session that may be a worker's has come at that time or since.
    pub has_successor: bool,
}

/// The first ready jobs. Each has waited since it was first seen to be due, even if its due time was replaced.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Line {
    /// Jobs that later ones of their named queue have overtaken, if they're few, and very old ones. The longest wait comes first.
    pub overtaken: Vec<OvertakenJob>,
    /// Whether there are more very old ones than were read.
    pub has_more: bool,
    /// How long the first of all other jobs has waited. `None`: no other is ready.
    pub others_s: Option<f64>,
    /// The named queue of that job.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub others_in: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct OvertakenJob {
    pub id: String,
    pub due: DateTime<Utc>,
}

impl Pace {
    /// When a job last succeeded, or may have.
    pub(crate) fn last_work(&self) -> Option<DateTime<Utc>> {
        self.only_restarts_since.or(self.last_progress)
    }
}

/// The type that has waited longest has a priority that no open job of another type has.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OwnPriority {
    pub job_type: String,
    pub priority: String,
    /// One of theirs.
    pub of_others: String,
}

/// How work moves, by the table's times and by what pgwake has seen since it started.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Pace {
    /// Since when every start and end of a job would have been noticed. `None`: the table has them all.
    pub known_since: Option<DateTime<Utc>>,
    /// When a job last started or ended.
    pub last_progress: Option<DateTime<Utc>>,
    /// Since when jobs have only started or failed, which proves no work. `None`: the last progress was work.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub only_restarts_since: Option<DateTime<Utc>>,
    /// What proves the last work, which was at `only_restarts_since` or else at `last_progress`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub proof: Option<crate::model::Proof>,
    /// While jobs are late without a break: when the first of them became due.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub late_since: Option<DateTime<Utc>>,
    /// Whether waiting jobs have vanished just now, and it's too early to tell work from a purge.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub may_move: bool,
    /// Whether ids or counters say that jobs get done. That's only a hint.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub seems_to_move: bool,
    /// Whether anything shows that a worker has ever served this queue.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub had_worker: bool,
    /// Whether far more jobs were added than are open. That's only a hint.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub lacks_jobs: bool,
    /// Whether later jobs have passed the first one in line, alone or with many others.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_first_overtaken: bool,
    /// Jobs per second by which the backlog has been worked off in the last minutes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub shrinks_by: Option<f64>,
    /// About this many waiting jobs have lately left the table without running.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dropped: Option<u64>,
    /// Since when that has happened again and again, while no job has succeeded.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leaving_since: Option<DateTime<Utc>>,
    /// The longest time for which a job was due and none started, if work moved often enough to say.
    pub longest_pause_s: Option<f64>,
    /// Leases that pgwake saw come and go, by type.
    pub runs: Vec<SeenRuns>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unheard_job: Option<UnheardJob>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct SeenRuns {
    pub job_type: String,
    pub runs: u64,
    pub longest_s: f64,
    pub last: DateTime<Utc>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub slowed: Option<Slowed>,
}

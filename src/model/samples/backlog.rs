//! Jobs by type and by cause, the size of the table, and single jobs.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::sync::LazyLock;

use chrono::{DateTime, TimeDelta, Utc};
use serde::{Deserialize, Serialize};

use crate::model::text_enum::text_enum;
use crate::model::{
    Counting, FailureTimes, Inconsistent, LockedRows, NotifyTrigger, Obstacle, Percentiles, Quality,
    Reading, Served, VacuumBlocker,
};

text_enum! {
    word:
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
    #[serde(rename_all = "lowercase")]
    pub enum JobState {
        Running = "running",
        Ready = "ready",
        Scheduled = "scheduled",
        Failed = "failed",
        Done = "done",
        /// Somebody stopped the job on purpose.
        Cancelled = "cancelled",
        /// The job waits for something other than time, such as another job or a free slot.
        Blocked = "blocked",
    }
}

impl JobState {
    /// The states whose jobs are counted.
    pub(crate) const OPEN_OR_FAILED: [Self; 6] =
        [Self::Ready, Self::Running, Self::Scheduled, Self::Blocked, Self::Failed, Self::Cancelled];
    /// The states whose jobs have an error, or may have one and be retried.
    pub(crate) const WITH_FAILURES: [Self; 4] = [Self::Failed, Self::Ready, Self::Scheduled, Self::Running];

    pub(crate) fn is_finished(self) -> bool {
        matches!(self, Self::Failed | Self::Done | Self::Cancelled)
    }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct TypeCount {
    /// Hash of the job type, computed by the server. It identifies the type even if `clean` changed the name.
    pub key: String,
    /// Type or topic, cleaned. If the table holds several queues: `queue/type`.
    pub job_type: String,
    /// The queue, if the table holds several.
    #[serde(rename = "queue")]
    pub named_queue: Option<String>,
    pub jobs: u64,
    /// Those of the failed jobs that a person gave up.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub given_up: u64,
    /// Those of the waiting or running jobs whose last attempt has failed.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub retrying: u64,
    /// Those of `retrying` that have had the profile's `attempt_limit`.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub at_limit: u64,
    /// Seconds since the oldest ready job became due.
    pub edge: Option<f64>,
    /// Only for finished jobs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub times: Option<JobTimes>,
    /// Whether `jobs` comes from a sample of the table, or from an earlier count.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_estimate: bool,
}

impl TypeCount {
    /// `None` if the table is judged as one queue.
    pub(crate) fn served_as(&self, served: Served) -> Option<&str> {
        served.name(&self.job_type, self.named_queue.as_deref())
    }
}

pub(in crate::model) fn is_zero(jobs: &u64) -> bool {
    *jobs == 0
}

/// How long finished jobs waited before they started, and how long they ran.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct JobTimes {
    pub wait: Percentiles,
    pub run: Percentiles,
}

/// Jobs of one state, counted by type.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ByType {
    /// Sorted by number of jobs, largest first.
    pub types: Vec<TypeCount>,
    pub seen: u64,
    /// Whether there are more rows than were read, so a count that isn't an estimate means "at least".
    pub more: bool,
    /// Whether no type is missing, even though there are `more` rows.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_all_types: bool,
    /// Whether the smallest groups were left out.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_cut: bool,
    /// The jobs of those groups by their named queues, without paused ones. Empty if that isn't known for all of them.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub left_out: BTreeMap<String, u64>,
}

impl ByType {
    /// Up to this many named queues stay apart in a list that's cut.
    pub(crate) const MOST_NAMED_QUEUES: usize = 200;

    /// Notes jobs whose types aren't listed.
    pub(crate) fn leave_out(&mut self, named_queue: Option<&str>, jobs: u64) {
        match named_queue {
            Some(name) if !self.lacks_named_queues() => {
                *self.left_out.entry(name.to_owned()).or_default() += jobs
            }
            _ => self.left_out.clear(),
        }
        self.is_cut = true;
    }

    /// Keeps the first types, and of each named queue the one that has waited longest.
    pub(crate) fn keep_first(&mut self, most: usize) {
        let mut longest: BTreeMap<&str, usize> = BTreeMap::new();
        for (place, of) in self.types.iter().enumerate() {
            let Some(name) = of.named_queue.as_deref().filter(|_| of.edge.is_some()) else { continue };
            if longest.len() < Self::MOST_NAMED_QUEUES || longest.contains_key(name) {
                let first = longest.entry(name).or_insert(place);
                if of.edge.partial_cmp(&self.types[*first].edge) == Some(Ordering::Greater) {
                    *first = place;
                }
            }
        }
        let kept = Vec::from_iter(longest.into_values());
        for (place, of) in std::mem::take(&mut self.types).into_iter().enumerate() {
            if place < most || kept.contains(&place) {
                self.types.push(of);
            } else {
                self.leave_out(of.named_queue.as_deref(), of.jobs);
            }
        }
    }

    /// Whether jobs were left out that may belong to any named queue.
    pub(crate) fn lacks_named_queues(&self) -> bool {
        self.is_cut && self.left_out.is_empty()
    }

    /// The jobs of a named queue that none of its listed types has. `None` if that isn't known.
    pub(crate) fn left_out_of(&self, served: Served, name: &str) -> Option<u64> {
        match served {
            Served::Queue if self.lacks_named_queues() => None,
            Served::Queue => Some(self.left_out.get(name).copied().unwrap_or(0)),
            Served::Table | Served::Type => Some(0),
        }
    }

    /// Whether a type that isn't listed may still have jobs.
    pub(crate) fn may_miss_types(&self) -> bool {
        self.is_cut || self.is_sampled()
    }

    /// Whether only some of the jobs were read for their types.
    pub(crate) fn is_sampled(&self) -> bool {
        self.more && !self.has_all_types
    }

    /// How exact the wait of each type's oldest job is.
    pub(crate) fn quality_of_ages(&self) -> Quality {
        Quality::of_list(self.is_sampled())
    }

    /// How exact the count of the type with this key is.
    pub(crate) fn quality_of(&self, key: &str) -> Quality {
        let is_estimate = self.types.iter().any(|of| of.is_estimate && of.key == key);
        Quality::of_group(is_estimate, self.more)
    }
}

/// Jobs that have failed or wait for a retry, and whose errors differ only in ids, numbers and quoted values.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Cause {
    /// The exception and its message on one line, with `*` for the parts that vary: `SMTP 421 * try again later`.
    pub cause: String,
    /// The whole error of the job that failed last, with line breaks. Left out of recordings, because it's large.
    #[serde(skip)]
    pub example: Option<String>,
    /// The id of that job.
    #[serde(default)]
    pub example_id: Option<String>,
    /// Jobs that have failed for good. The fields on types and times describe these, if there are any.
    pub jobs: u64,
    /// Jobs that wait for a retry.
    #[serde(default)]
    pub retrying: u64,
    /// When the last of those failed.
    #[serde(default)]
    pub last_retry: Option<DateTime<Utc>>,
    /// Unfinished rows in no state. The profile doesn't say whether they're tried again.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub left_behind: u64,
    /// Waiting jobs that have had the profile's `attempt_limit`, so that no retry will come.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub at_limit: u64,
    /// Number of job types.
    pub types: u64,
    /// The job type. If there are several, one example.
    pub job_type: String,
    /// When the first and the last of these jobs failed, if the table has a column for it.
    pub first: Option<DateTime<Utc>>,
    pub last: Option<DateTime<Utc>>,
    /// Whether jobs that weren't read may have failed before `first`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub began_earlier: bool,
    /// Whether `jobs` comes from a sample of the table, or from an earlier count.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_estimate: bool,
    /// Whether a person gave up all of these jobs, by `job.given_up` in the profile.
    #[serde(default)]
    pub given_up: bool,
    /// When the jobs of each type failed for good.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub times: Vec<FailureTimes>,
}

impl Cause {
    pub(crate) fn all_jobs(&self) -> u64 {
        self.jobs + self.retrying + self.left_behind + self.at_limit
    }

    /// When any job last had this error.
    pub(crate) fn newest(&self) -> Option<DateTime<Utc>> {
        self.last.max(self.last_retry)
    }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Causes {
    /// The largest come first, and those of jobs that were given up come last.
    pub causes: Vec<Cause>,
    /// Number of failed jobs that were read.
    pub seen: u64,
    /// Whether there are more failed jobs than were read.
    pub more: bool,
    /// All failed jobs. Unread unless jobs from all over the table were read, and not only the newest.
    #[serde(default, skip_serializing_if = "Reading::is_unread")]
    pub total: Reading<u64>,
    /// Whether the smallest groups were left out.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_cut: bool,
}

impl Causes {
    pub(crate) fn left_behind(&self) -> u64 {
        self.causes.iter().map(|cause| cause.left_behind).sum()
    }

    /// How exact the count of one of these causes is.
    pub(crate) fn quality_of(&self, cause: &Cause) -> Quality {
        Quality::of_group(cause.is_estimate, self.more)
    }
}

/// The groups that a sample's counts are the sums of.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct JobGroups {
    /// The states that the queue has. Of the done jobs, it has only the newest, with their times.
    pub by_type: BTreeMap<JobState, Reading<ByType>>,
    #[serde(skip_serializing_if = "Reading::is_unread")]
    pub causes: Reading<Causes>,
}

impl JobGroups {
    pub(crate) fn is_unread(&self) -> bool {
        self.by_type.is_empty()
    }

    /// Unread if the queue has no such state.
    pub fn jobs_in(&self, state: JobState) -> &Reading<ByType> {
        static UNREAD: LazyLock<Reading<ByType>> = LazyLock::new(Reading::default);
        self.by_type.get(&state).unwrap_or(&UNREAD)
    }

    pub fn ready(&self) -> &Reading<ByType> {
        self.jobs_in(JobState::Ready)
    }

    pub fn scheduled(&self) -> &Reading<ByType> {
        self.jobs_in(JobState::Scheduled)
    }

    pub fn running(&self) -> &Reading<ByType> {
        self.jobs_in(JobState::Running)
    }

    pub fn failed(&self) -> &Reading<ByType> {
        self.jobs_in(JobState::Failed)
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct TableFacts {
    /// Size including TOAST.
    pub table_bytes: u64,
    pub index_bytes: u64,
    /// Live rows, estimated by the server's statistics, if there are any.
    pub live: Option<u64>,
    pub dead: Option<u64>,
    pub vacuumed: Option<DateTime<Utc>>,
    pub autovacuumed: Option<DateTime<Utc>>,
    /// Autovacuums since the statistics were reset.
    pub autovacuums: Option<u64>,
    pub vacuuming: bool,
}

/// What the slow pass reads about a queue's table. No verdict depends on it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Backlog {
    pub queue: String,
    pub taken_at: DateTime<Utc>,
    pub table: Reading<TableFacts>,
    /// Everything that keeps the server from removing dead rows or old WAL, oldest first.
    #[serde(rename = "pins")]
    pub vacuum_blockers: Reading<Vec<VacuumBlocker>>,
    pub inconsistent: Reading<Inconsistent>,
    pub triggers: Reading<Vec<NotifyTrigger>>,
    pub pass_ms: f64,
    /// Time until the next pass.
    pub interval_ms: u64,
}

impl Backlog {
    pub fn empty(queue: impl Into<String>, taken_at: DateTime<Utc>) -> Self {
        Self { queue: queue.into(), taken_at, ..Self::default() }
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct JobRow {
    pub id: String,
    pub job_type: String,
    /// `None` for a status that the profile doesn't know.
    pub state: Option<JobState>,
    /// When the job is or was due, or when the lease of a running job expires. `None` for infinity.
    pub due: Option<DateTime<Utc>>,
    pub attempts: Option<i64>,
    pub max_attempts: Option<i64>,
    /// Leases that expired without a result, if attempts don't include them.
    pub expiries: Option<i64>,
    pub holder: Option<String>,
    /// The last error, in one line.
    pub error: Option<String>,
    #[serde(default, skip_serializing_if = "Counting::is_default")]
    pub counting: Counting,
    /// When it ended. For a job that waits for a retry, that's when it last failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ended: Option<DateTime<Utc>>,
    /// How long the last run of a finished job took, or how long a running job has run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ran_s: Option<f64>,
}

impl JobRow {
    /// Whether it waits, although it has had the profile's `attempt_limit`. A limit in its own row goes first.
    pub(crate) fn is_at_limit(&self, attempt_limit: Option<u32>) -> bool {
        matches!(self.state, Some(JobState::Ready | JobState::Scheduled))
            && self.max_attempts.is_none()
            && attempt_limit.is_some_and(|limit| self.attempts >= Some(limit.into()))
    }
}

/// The payload of a job. It's only read if someone asks for it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Payload {
    /// Size on disk, maybe compressed. It's known without reading the payload.
    pub stored: Option<u64>,
    /// Size of the text, in bytes.
    pub length: Option<u64>,
    /// Start of the text, cleaned. Never written to a recording.
    #[serde(skip)]
    pub text: Option<String>,
}

/// An earlier manual release of a job.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct PastRelease {
    pub at: DateTime<Utc>,
    pub operator: String,
    pub holder: String,
    pub was_expired: bool,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct JobFacts {
    pub row: JobRow,
    /// The state as the table spells it.
    pub status: String,
    pub key: Option<String>,
    pub created: Option<DateTime<Utc>>,
    /// Due time, whatever state the job is in. `None` for infinity.
    pub run_at: Option<DateTime<Utc>>,
    /// When the job's last attempt started.
    pub started: Option<DateTime<Utc>>,
    pub finished: Option<DateTime<Utc>>,
    pub expires: Option<DateTime<Utc>>,
    /// Last error, with line breaks.
    pub error: Option<String>,
    /// Only if `error` hides something. It's shown with the payload, and never written to a recording.
    #[serde(skip)]
    pub stored_error: Option<String>,
    /// The exception and its message, in one line.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub headline: Option<String>,
    /// The worker of the last attempt, if the job's row still names it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub worker: Option<String>,
    /// Never read if the queue keeps no attempts.
    #[serde(default, skip_serializing_if = "Reading::is_unread")]
    pub log: Reading<JobLog>,
    /// Only for ready jobs, and only if it could be read.
    pub place: Option<PlaceInLine>,
    /// What a blocked job waits for, if the profile says.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waits_for: Option<String>,
    /// What keeps a ready or blocked job from starting, if the profile says.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub held_back: Option<Hindrance>,
    /// What couldn't be read about the reason for its wait, and why.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unseen: Vec<String>,
    pub payload: Payload,
}

/// The attempts of one job that its row or the library's log still has.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct JobLog {
    /// Newest first.
    pub attempts: Vec<PastAttempt>,
    /// Whether there are older attempts than were read.
    pub more: bool,
    /// That of the newest attempt, as in [`JobFacts::stored_error`].
    #[serde(skip)]
    pub stored_error: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct PastAttempt {
    /// Its number, from 1.
    pub attempt: Option<i64>,
    /// The time that the library records: its end, or else its start.
    pub at: Option<DateTime<Utc>>,
    pub worker: Option<String>,
    /// The library's word for how it ended.
    pub outcome: Option<String>,
    /// The exception and its message, in one line.
    pub error: Option<String>,
}

/// Why one job can't start.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Hindrance {
    Blocked(Obstacle),
    /// No worker will ever claim it, for this reason.
    Unclaimable(String),
}

impl JobFacts {
    /// The worker that runs the job, or ran it last.
    pub(crate) fn ran_by(&self) -> Option<&String> {
        if self.row.state == Some(JobState::Running) {
            return self.row.holder.as_ref();
        }
        self.worker.as_ref().or_else(|| self.log.value()?.attempts.first()?.worker.as_ref())
    }

    /// The last error in one line. The log may have it where the job's row doesn't.
    pub(crate) fn last_error(&self) -> Option<&str> {
        let own = self.headline.as_deref().or_else(|| self.error.as_ref()?.lines().next());
        own.or_else(|| self.log.value()?.attempts.first()?.error.as_deref())
    }

    /// The last error with its secrets. `None` if nothing in it is hidden.
    pub(crate) fn unhidden_error(&self) -> Option<&str> {
        if self.error.is_some() {
            self.stored_error.as_deref()
        } else {
            self.log.value()?.stored_error.as_deref()
        }
    }

    /// The error of one of its attempts, unless the job's own error says the same.
    pub(crate) fn other_error_of<'a>(&self, attempt: Option<&'a str>) -> Option<&'a str> {
        attempt.filter(|error| self.error.as_ref().is_none_or(|own| !own.contains(error)))
    }

    /// Time from when the job was due until it started. `None` if it has been rescheduled since.
    pub fn waited(&self) -> Option<TimeDelta> {
        let (started, run_at) = (self.started?, self.run_at?);
        let since = self.created.map_or(run_at, |created| created.max(run_at));
        (started >= run_at).then(|| (started - since).max(TimeDelta::zero()))
    }

    /// Time from the start to the end of the last attempt.
    pub fn ran(&self) -> Option<TimeDelta> {
        self.waited()?;
        Some((self.finished? - self.started?).max(TimeDelta::zero()))
    }
}

/// Reasons why a ready job waits: locks on its row, and jobs that were due earlier.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct PlaceInLine {
    pub locked: LockedRows,
    /// Ready jobs that were due earlier.
    pub ahead: u64,
    /// Whether counting stopped at its limit, so that `ahead` is a lower bound.
    pub more: bool,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct JobDetail {
    pub queue: String,
    pub id: String,
    pub taken_at: DateTime<Utc>,
    /// The inner `None` means that the job no longer exists.
    pub found: Reading<Option<Box<JobFacts>>>,
    /// Newest first.
    pub releases: Reading<Vec<PastRelease>>,
}

impl JobDetail {
    pub fn payload(&self) -> Option<&Payload> {
        Some(&self.found.value()?.as_ref()?.payload)
    }

    pub fn set_payload(&mut self, payload: Payload) {
        self.found = self.found.map(|found| {
            let job = found.clone();
            job.map(|job| Box::new(JobFacts { payload, ..*job }))
        });
    }
}

//! Samples: everything that the sampler reads about a queue, roughly once a second.

use chrono::{DateTime, TimeDelta, Utc};
use serde::{Deserialize, Serialize};

use crate::model::{
    Activity, Attempts, LibraryWorker, RowLocker, RowLocks, Surveyed, TableRates, Trouble, Ways, bounds,
};
use crate::model::{
    Clients, Evidence, Holder, JobGroups, JobState, Lease, NotifyLock, Quality, Reading, Session, WorkerRow,
};

/// Jobs by state: the sums of [`Sample::groups`].
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Counts {
    pub ready: Reading<u64>,
    pub scheduled: Reading<u64>,
    /// All leases, including expired ones.
    pub running: Reading<u64>,
    /// Running jobs whose lease has expired.
    pub expired: Reading<u64>,
    pub failed: Reading<u64>,
    /// The failed jobs that a person gave up. `None` if such jobs don't stay among the failed ones.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub given_up: Option<Reading<u64>>,
    /// Due jobs that wait in a pause. They aren't among the ready ones. `None` if there are none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub paused: Option<Reading<u64>>,
    /// `None` if the queue has no such state.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cancelled: Option<Reading<u64>>,
    /// Jobs that wait for something other than time. `None` if the queue has no such state.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub blocked: Option<Reading<u64>>,
}

impl Counts {
    /// The jobs that are neither done nor failed, if they were all counted.
    pub(crate) fn open(&self) -> Option<i64> {
        let mut open = *self.ready.exact_value()?;
        let mut others = vec![&self.scheduled, &self.running];
        others.extend(&self.paused);
        others.extend(self.optional().map(|(_, count)| count));
        for count in others {
            if !matches!(count.trouble(), Some(Trouble::NotApplicable(_))) {
                open += count.exact_value()?;
            }
        }
        i64::try_from(open).ok()
    }

    /// Whether a costly state was counted for an earlier sample, so that jobs may have moved to or from it since.
    pub(crate) fn has_earlier(&self, now: DateTime<Utc>) -> bool {
        let mut all = JobState::ALL.into_iter().filter_map(|state| self.of(state));
        all.any(|count| count.exact_value().is_some() && count.at() < Some(now))
    }

    /// Whether a state that was counted before has timed out in this sample.
    pub(crate) fn has_just_timed_out(&self) -> bool {
        let mut all = JobState::ALL.into_iter().filter_map(|state| self.of(state));
        all.any(|count| count.value().is_some() && count.trouble() == Some(&Trouble::TimedOut))
    }

    /// `None` for done jobs, and for a state that the queue doesn't have.
    pub(crate) fn of(&self, state: JobState) -> Option<&Reading<u64>> {
        match state {
            JobState::Ready => Some(&self.ready),
            JobState::Scheduled => Some(&self.scheduled),
            JobState::Running => Some(&self.running),
            JobState::Failed => Some(&self.failed),
            JobState::Cancelled => self.cancelled.as_ref(),
            JobState::Blocked => self.blocked.as_ref(),
            JobState::Done => None,
        }
    }

    pub(crate) fn of_mut(&mut self, state: JobState) -> Option<&mut Reading<u64>> {
        match state {
            JobState::Ready => Some(&mut self.ready),
            JobState::Scheduled => Some(&mut self.scheduled),
            JobState::Running => Some(&mut self.running),
            JobState::Failed => Some(&mut self.failed),
            JobState::Cancelled => self.cancelled.as_mut(),
            JobState::Blocked => self.blocked.as_mut(),
            JobState::Done => None,
        }
    }

    /// The counts of the states that only some queues have, if this one has them.
    pub(crate) fn optional(&self) -> impl Iterator<Item = (JobState, &Reading<u64>)> {
        let all = [(JobState::Blocked, &self.blocked), (JobState::Cancelled, &self.cancelled)];
        all.into_iter().filter_map(|(state, count)| Some((state, count.as_ref()?)))
    }
}

/// Jobs per second since the previous sample.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Flow {
    pub arrived: Reading<f64>,
    pub done: Reading<f64>,
    pub failed: Reading<f64>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Vitals {
    /// Age of the oldest ready job in seconds. `None` if nothing is ready.
    pub oldest_ready: Reading<Option<f64>>,
    /// How full the server's notification queue is, 0 to 1.
    pub queue_usage: Reading<f64>,
    /// got ÷ (got + contended + error) of all workers in the last minute. `None` without claims.
    pub claim_success: Reading<Option<f64>>,
    /// error ÷ (got + contended + error) of all workers in the last minute. `None` without claims.
    pub claim_errors: Reading<Option<f64>>,
    /// The slowest worker's p99 duration of the claim statement.
    pub claim_p99_ms: Reading<Option<f64>>,
    /// Seconds from a lost connection until the first claims have returned, p95 of the slowest worker.
    pub recovery_p95: Reading<Option<f64>>,
    /// Reconnects of all workers since they started. If none reports, those that pgwake has seen.
    pub reconnects: Reading<i64>,
    /// Share of jobs in the last minute that only the fallback scan found, 0 to 1. `None` without jobs.
    pub fallback_share: Reading<Option<f64>>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Cost {
    /// How long the server worked on the sample. Waiting for the network or for locks doesn't count.
    pub pass_ms: f64,
    pub interval_ms: u64,
    /// Current interval. It's longer than `interval_ms` if samples would take more than 5 % of the time.
    pub effective_ms: u64,
}

impl Cost {
    /// Age in seconds at which a sample is stale: `stale_s`, or more if the interval is stretched.
    pub fn longest_pause_s(&self, stale_s: f64) -> f64 {
        stale_s.max(self.effective_ms as f64 / 1e3 * 2.5)
    }
}

/// A type that a person has paused, so that workers claim none of its jobs.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Pause {
    /// Empty: the whole queue.
    pub job_type: String,
    /// Whether `job_type` names a queue, in a table that holds several.
    #[serde(default)]
    pub is_queue: bool,
    /// Whether `job_type` names a type in each of the table's queues.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub in_every_queue: bool,
    pub since: DateTime<Utc>,
    /// Whether the library doesn't record when the pause began. `since` is then the time of the reading.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub began_earlier: bool,
    /// User and host.
    pub by: String,
    /// Whether only the library can end this pause.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_read_only: bool,
}

impl Pause {
    /// One more than this is read, to see whether the list is cut.
    pub(crate) const MOST: usize = 1_000;

    pub(crate) fn is_list_cut(pauses: usize) -> bool {
        pauses > Self::MOST
    }

    /// `, by ops@db-1`, or an empty string if the user is unknown.
    pub fn by_whom(&self) -> String {
        if self.by.is_empty() { String::new() } else { format!(", by {}", self.by) }
    }

    /// Seconds since the pause began, if that's known.
    pub(crate) fn lasted(&self, now: DateTime<Utc>) -> Option<f64> {
        (!self.began_earlier).then(|| (now - self.since).as_seconds_f64())
    }

    /// Whether this pause applies to `job_type`, which is `queue/type` if the table holds several queues.
    pub fn covers(&self, job_type: &str) -> bool {
        if self.in_every_queue {
            let queue = job_type.strip_suffix(&self.job_type);
            return queue.is_some_and(|queue| queue.is_empty() || queue.ends_with('/'));
        }
        let rest = job_type.strip_prefix(&self.job_type);
        self.job_type.is_empty()
            || rest.is_some_and(|rest| rest.is_empty() || self.is_queue && rest.starts_with('/'))
    }
}

/// The state of a queue at one moment. A value that a recording lacks is unknown.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Sample {
    pub queue: String,
    /// Sequence number of this sample.
    pub pass: u64,
    /// By the server's clock.
    pub taken_at: DateTime<Utc>,
    pub counts: Counts,
    #[serde(skip_serializing_if = "JobGroups::is_unread")]
    pub groups: JobGroups,
    /// Jobs of these types don't count as ready.
    pub pauses: Reading<Vec<Pause>>,
    /// Seconds until the next scheduled job is due. `None` if nothing is scheduled.
    pub next_scheduled: Reading<Option<f64>>,
    pub vitals: Vitals,
    pub flow: Flow,
    /// Earliest expiry first.
    pub leases: Reading<Vec<Lease>>,
    pub holders: Reading<Vec<Holder>>,
    /// `None` if the table marks its running jobs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub row_locks: Option<Box<RowLocks>>,
    /// Rows of `pgwake.workers` for this queue.
    pub workers: Reading<Vec<WorkerRow>>,
    pub sessions: Reading<Vec<Session>>,
    pub notify_lock: Reading<NotifyLock>,
    pub connections: Reading<(i64, i64)>,
    #[serde(skip_serializing_if = "Clients::is_unread")]
    pub clients: Clients,
    pub evidence: Evidence,
    pub cost: Cost,
    /// Never read if the library has no table of heartbeats.
    #[serde(skip_serializing_if = "Reading::is_unread")]
    pub library_workers: Reading<Vec<LibraryWorker>>,
    #[serde(skip_serializing_if = "Activity::is_unread")]
    pub activity: Activity,
    #[serde(skip_serializing_if = "Ways::is_default")]
    pub ways: Ways,
    /// `None` if every state was counted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub survey: Option<Surveyed>,
    /// Only from an exporter that keeps a history.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub trail: Option<Box<crate::model::Trail>>,
}

impl Sample {
    /// Seconds since a pause of this type or named queue has ended.
    pub(crate) fn resumed_s(&self, name: &str) -> Option<f64> {
        let resumed = self.activity.resumed.iter().find(|resumed| resumed.pause.covers(name))?;
        Some((self.taken_at - resumed.at).as_seconds_f64().max(0.0))
    }

    pub fn empty(queue: impl Into<String>, taken_at: DateTime<Utc>) -> Self {
        Self { queue: queue.into(), taken_at, ..Self::default() }
    }

    /// The time from which the waits of the ready types count.
    pub(crate) fn types_read_at(&self) -> DateTime<Utc> {
        self.groups.ready().at().unwrap_or(self.taken_at)
    }

    /// The rates by the table's own times, unless they're too old to say what happens now. While most attempts fail, even old
    /// ones beat a hint, which takes a failed job that's deleted for a finished one.
    pub(crate) fn table_rates(&self) -> Option<TableRates> {
        let attempts = self.activity.attempts.current()?;
        let age_s = (self.taken_at - self.activity.attempts.at()?).as_seconds_f64();
        let ended = attempts.all.just_now;
        attempts.rates().filter(|_| {
            age_s <= Attempts::RATE_SPAN_S || attempts.is_whole && ended.failed > ended.succeeded
        })
    }

    /// Failed attempts per second, by the history. Where successes leave no trace, a lack of failures proves nothing.
    pub(crate) fn failure_rate(&self) -> Option<f64> {
        let attempts = self.activity.attempts.current()?;
        attempts.failure_rate().filter(|rate| *rate > 0.0 || attempts.has_successes)
    }

    /// The age of the rate of done jobs, if its time is over.
    pub(crate) fn old_done_s(&self) -> Option<f64> {
        let seconds = (self.taken_at - self.flow.done.at()?).as_seconds_f64();
        (seconds > Attempts::RATE_SPAN_S).then_some(seconds)
    }

    /// Whether a type may have succeeded after its last known success. Watching misses the runs between two samples.
    pub(crate) fn may_miss_successes(&self) -> bool {
        let attempts = &self.activity.attempts;
        let is_recorded = attempts.current().is_some_and(|it| it.has_successes || it.only_last_runs);
        let is_fresh =
            attempts.at().is_some_and(|at| (self.taken_at - at).as_seconds_f64() <= Attempts::RATE_SPAN_S);
        !is_recorded || !is_fresh
    }

    /// The last success of each type, without those that are only a bound because a later one may have been missed. A success of
    /// the last minute is close enough.
    pub(crate) fn last_successes(&self) -> impl Iterator<Item = (&String, &DateTime<Utc>)> {
        const CLOSE_ENOUGH: TimeDelta = TimeDelta::seconds(60);
        let successes = &self.activity.successes;
        let attempts = self.activity.attempts.current();
        let has_last_runs = attempts.is_some_and(|all| all.only_last_runs);
        let is_recorded = attempts.is_some_and(|all| all.has_successes);
        successes.dated().filter(move |(_, at)| {
            // A job that was only seen to go, or that left unseen, may have been of any type.
            let last_of_any_type = successes.untyped.max(successes.unwatched);
            let may_be_untyped = !is_recorded && last_of_any_type > Some(**at + CLOSE_ENOUGH);
            let is_covered = successes.known_since.is_some_and(|since| since <= **at + CLOSE_ENOUGH);
            self.taken_at - **at <= CLOSE_ENOUGH || has_last_runs || is_covered && !may_be_untyped
        })
    }

    /// Whether the leases were read for an earlier sample, so that they show nothing new about their runs.
    pub(crate) fn has_earlier_leases(&self) -> bool {
        self.leases.is_current() && self.leases.at() < Some(self.taken_at)
    }

    /// The last moment at which the shown leases are known to be held.
    pub(crate) fn leases_held_at(&self) -> DateTime<Utc> {
        let is_earlier = self.row_locks.is_none() && self.has_earlier_leases();
        self.leases.at().filter(|_| is_earlier).unwrap_or(self.taken_at)
    }

    /// The leases that people see, which may be row locks. Those come and go unseen, so no estimate compares them.
    pub(crate) fn shown_leases(&self) -> &Reading<Vec<Lease>> {
        self.row_locks.as_ref().map_or(&self.leases, |locks| &locks.leases)
    }

    pub(crate) fn shown_holders(&self) -> &Reading<Vec<Holder>> {
        self.row_locks.as_ref().map_or(&self.holders, |locks| &locks.holders)
    }

    pub(crate) fn shown_running(&self) -> &Reading<u64> {
        self.row_locks.as_ref().map_or(&self.counts.running, |locks| &locks.held)
    }

    pub(crate) fn row_lockers(&self) -> impl Iterator<Item = &RowLocker> {
        self.evidence.locked_rows.current().into_iter().flat_map(|rows| &rows.by)
    }

    /// The transaction that holds this job by a row lock.
    pub(crate) fn locker_of(&self, id: &str) -> Option<&RowLocker> {
        self.row_lockers()
            .find(|locker| locker.held.iter().flat_map(|held| &held.jobs).any(|job| job.id == id))
    }

    pub(crate) fn are_sessions_cut(&self) -> bool {
        self.sessions.value().is_some_and(|all| all.len() >= bounds::SESSIONS)
    }

    /// The quality of a number of jobs that's taken from `leases`.
    pub(crate) fn quality_of_leases(&self) -> Quality {
        Quality::of_list(self.leases.is_bound() || self.activity.are_leases_cut || !self.has_all_leases())
    }

    /// Whether `leases` has every lease that `holders` sums up. Of thousands, a dashboard lists only some.
    pub(crate) fn has_all_leases(&self) -> bool {
        let held: u64 = self.holders.value().into_iter().flatten().map(|holder| holder.held).sum();
        self.leases.value().is_none_or(|leases| leases.len() as u64 >= held)
    }
}

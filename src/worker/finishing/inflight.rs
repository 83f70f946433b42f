//! Jobs that this worker has claimed and whose result isn't recorded yet.
//!
//! A fail-over or a restore hands ids out again, so a result belongs to one claim and never to an id. In a table without tokens, a worker
//! doesn't claim an id that it still holds.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant};

use foldhash::HashMap;
use tokio::task::{AbortHandle, Id};

use crate::queue::{Giveback, Job, Queue};
use crate::worker::row_lock::RowLock;
use crate::worker::running::handler::HandlerError;

/// Pause before a result that could not be recorded is sent again.
pub(crate) const RETRY_PAUSE: Duration = Duration::from_millis(250);

/// A job by queue index and id.
pub(crate) type Key = (usize, String);

#[derive(Debug)]
pub(crate) enum Stage {
    /// The job is waiting for a handler, or for its payload.
    Waiting,
    /// The job's payload is being fetched.
    Fetching(AbortHandle),
    Running(AbortHandle),
    /// The job's result isn't recorded yet.
    Ended(Result<(), HandlerError>),
}

impl Stage {
    pub(crate) fn is_unstarted(&self) -> bool {
        matches!(self, Self::Waiting | Self::Fetching(_))
    }

    /// The worker's last step, for the event of a lost lease.
    pub(crate) fn last_step(&self) -> &'static str {
        match self {
            Self::Ended(Ok(())) => "done",
            Self::Ended(Err(error)) if error.is_later() => "later",
            Self::Ended(Err(_)) => "failed",
            _ => "renew",
        }
    }

    fn is_run_by(&self, task: Id) -> bool {
        matches!(self, Self::Running(handler) if handler.id() == task)
    }

    pub(crate) fn has_ended(&self) -> bool {
        matches!(self, Self::Ended(_))
    }
}

#[derive(Debug)]
pub(crate) struct ClaimedJob {
    pub token: String,
    /// Attempt number, for the back-off.
    pub attempt: i64,
    /// After this one. `None` without a limit.
    pub attempts_left: Option<i64>,
    pub renew_at: Instant,
    /// When work on the job must stop, shortly before another worker can claim it.
    pub stop_at: Instant,
    pub stage: Stage,
    /// `None` once the handler has started.
    job: Option<Box<Job>>,
    /// The whole row, for a command.
    row: Option<String>,
    /// In a queue that locks rows, until the result is sent.
    lock: Option<Arc<RowLock>>,
    /// The statement that records the result is in flight.
    is_recording: bool,
    /// The server refused to record the result.
    is_refused: bool,
    /// The result was sent but no response arrived, so it may or may not have been recorded.
    pub unanswered: bool,
    /// The server's history has changed since the claim, so the job may have vanished.
    pub may_be_rewound: bool,
    /// Size of a payload that was fetched separately.
    fetched_bytes: usize,
    /// The token with which that fetch began. A renewal may have changed `token` since.
    fetched_with: Option<String>,
}

impl ClaimedJob {
    fn is_fetched_with(&self, token: &str) -> bool {
        self.fetched_with.as_deref() == Some(token)
    }

    /// When to next renew the lease or stop the job. A result is sent even after the lease has expired, because the
    /// token shows whether another worker has claimed the job.
    fn next_deadline(&self) -> Instant {
        match self.stage {
            // Wait for the result's response: it has a deadline, and it also shows whether the lease was still held.
            Stage::Ended(_) if self.is_recording => {
                self.renew_at.max(Instant::now() + Duration::from_millis(500))
            }
            Stage::Ended(_) if self.is_refused => self.stop_at,
            Stage::Ended(_) => self.renew_at,
            _ => self.renew_at.min(self.stop_at),
        }
    }
}

/// Time that a stopped command has between TERM and KILL. It's part of the lease, so that the command has ended before
/// another worker can get the job.
pub(crate) fn cleanup_time(lease: Duration) -> Duration {
    (lease / 4).min(Duration::from_secs(2))
}

/// How long work may continue after the lease was requested. Leaves a margin, because timers can fire late.
fn usable(lease: Duration) -> Duration {
    lease - cleanup_time(lease) * 5 / 4
}

/// How a queue's table departs from an ordinary lease.
#[derive(Clone, Copy, Debug, Default)]
struct Terms {
    has_heartbeat: bool,
    /// No lease ends. Nobody takes a job over, so a job that was stopped would stay running.
    is_endless: bool,
    /// The job's own task keeps its transaction alive.
    locks_rows: bool,
}

impl Terms {
    /// The application may take a job for dead long before a lease would end.
    const HEARTBEAT: Duration = Duration::from_secs(5);
    const NEVER: Duration = Duration::from_secs(365 * 86_400);

    fn renew_after(self, lease: Duration) -> Duration {
        if self.locks_rows {
            return Self::NEVER;
        }
        if self.has_heartbeat { Self::HEARTBEAT.min(lease / 3) } else { lease / 3 }
    }

    fn stop_after(self, lease: Duration) -> Duration {
        if self.is_endless || self.locks_rows { Self::NEVER } else { usable(lease) }
    }
}

#[derive(Debug, Default)]
pub(crate) struct InFlight {
    /// By queue index.
    terms: Vec<Terms>,
    jobs: HashMap<Key, ClaimedJob>,
    /// Jobs that wait for a handler, in the order of their claims.
    queue: VecDeque<Key>,
    /// Jobs whose payload must still be fetched.
    large: VecDeque<Key>,
    /// Jobs whose result is ready to be recorded. The oldest has been waiting since `ended_since`.
    ended: Vec<Key>,
    ended_since: Option<Instant>,
    /// Jobs whose result must be sent again. The oldest has been waiting since `retries_since`.
    retries: Vec<Key>,
    retries_since: Option<Instant>,
    /// No lease needs attention before this.
    leases_at: Option<Instant>,
    /// No job has to stop before this.
    pub(crate) first_stop: Option<Instant>,
}

/// How long this machine has been suspended since boot. Always zero except on Linux.
pub(crate) fn time_asleep() -> Duration {
    #[cfg(target_os = "linux")]
    {
        use rustix::time::{ClockId, clock_gettime};
        let [awake, all] =
            [ClockId::Monotonic, ClockId::Boottime].map(|clock| Duration::try_from(clock_gettime(clock)));
        all.unwrap_or_default().saturating_sub(awake.unwrap_or_default())
    }
    #[cfg(not(target_os = "linux"))]
    Duration::ZERO
}

impl InFlight {
    pub(crate) fn for_queues(queues: &[Queue]) -> Self {
        let terms = queues.iter().map(|queue| Terms {
            has_heartbeat: queue.has_heartbeat_column(),
            locks_rows: queue.locks_rows(),
            is_endless: !queue.has_lease(),
        });
        Self { terms: terms.collect(), ..Self::default() }
    }

    fn terms(&self, queue: usize) -> Terms {
        self.terms.get(queue).copied().unwrap_or_default()
    }

    /// Whether a job stays running unless this worker gives it back.
    pub(crate) fn has_endless_lease(&self) -> bool {
        self.jobs.keys().any(|key| self.terms(key.0).is_endless)
    }

    pub(super) fn set_token(&mut self, key: &Key, token: String) {
        if let Some(claimed) = self.jobs.get_mut(key) {
            claimed.token = token;
        }
    }

    pub(crate) fn set_row(&mut self, key: &Key, row: String) {
        if let Some(claimed) = self.jobs.get_mut(key) {
            claimed.row = Some(row);
        }
    }

    pub(crate) fn set_lock(&mut self, key: &Key, lock: Arc<RowLock>) {
        if let Some(claimed) = self.jobs.get_mut(key) {
            claimed.lock = Some(lock);
        }
    }

    /// The lock of the job that [`Self::start_next`] would start.
    pub(crate) fn next_lock(&self) -> Option<Arc<RowLock>> {
        let key = self.queue.front().filter(|key| self.terms(key.0).locks_rows)?;
        self.jobs.get(key)?.lock.clone()
    }

    /// Takes an ended job that still has its row lock, to record its result.
    pub(super) fn take_ended_lock(&mut self) -> Option<(Key, Arc<RowLock>)> {
        let has_lock = |key: &Key| {
            self.terms(key.0).locks_rows
                && self.jobs.get(key).is_some_and(|job| job.lock.is_some() && job.stage.has_ended())
        };
        let key = self.ended.remove(self.ended.iter().position(has_lock)?);
        if self.ended.is_empty() {
            self.ended_since = None;
        }
        let job = self.jobs.get_mut(&key)?;
        job.is_recording = true;
        Some((key, job.lock.take()?))
    }

    pub(crate) fn is_recording_under_lock(&self) -> bool {
        self.jobs.iter().any(|(key, job)| job.is_recording && self.terms(key.0).locks_rows)
    }

    pub(crate) fn len(&self) -> usize {
        self.jobs.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.jobs.is_empty()
    }

    /// Whether a payload must still be fetched.
    pub(crate) fn has_large(&self) -> bool {
        !self.large.is_empty()
    }

    pub(crate) fn waiting(&self) -> usize {
        self.queue.len()
    }

    pub(crate) fn get(&self, key: &Key) -> Option<&ClaimedJob> {
        self.jobs.get(key)
    }

    fn get_claim(&mut self, key: &Key, token: &str) -> Option<&mut ClaimedJob> {
        self.jobs.get_mut(key).filter(|job| job.token == token)
    }

    pub(crate) fn in_queue(&self, queue: usize) -> impl Iterator<Item = (&str, &ClaimedJob)> {
        self.jobs.iter().filter(move |((at, _), _)| *at == queue).map(|((_, id), job)| (id.as_str(), job))
    }

    /// Ids that a claim on this queue must skip. The results of these jobs are sent first, and only their tokens can show
    /// whether the rows are still the same jobs.
    ///
    /// Without unique tokens that's every job, because a new claim of the same id could get the same token. Otherwise it's
    /// the finished jobs whose lease may have expired, which would run again for no reason.
    pub(crate) fn ids_to_skip(&self, queue: usize, has_unique_tokens: bool, now: Instant) -> Vec<String> {
        let is_skipped =
            |job: &ClaimedJob| !has_unique_tokens || job.stage.has_ended() && job.stop_at <= now;
        self.in_queue(queue).filter(|(_, job)| is_skipped(job)).map(|(id, _)| id.to_owned()).collect()
    }

    /// Adds a job whose claim was sent at `sent`. Returns an earlier claim of the same id, whose handler is stopped and
    /// whose result is dropped: after a fail-over or a restore, it may have been another job.
    pub(crate) fn insert(
        &mut self,
        queue: usize,
        job: Job,
        sent: Instant,
        lease: Duration,
    ) -> Option<ClaimedJob> {
        let key = (queue, job.id.clone());
        let earlier = self.remove(&key);
        let terms = self.terms(queue);
        let claimed = ClaimedJob {
            token: job.token.clone(),
            attempt: job.attempt.unwrap_or(1),
            attempts_left: match (job.attempt, job.max_attempts) {
                (Some(attempt), Some(most @ 1..)) => Some(most.saturating_sub(attempt).max(0)),
                _ => None,
            },
            renew_at: sent + terms.renew_after(lease),
            stop_at: sent + terms.stop_after(lease),
            stage: Stage::Waiting,
            job: Some(Box::new(job)),
            row: None,
            lock: None,
            is_recording: false,
            is_refused: false,
            unanswered: false,
            may_be_rewound: false,
            fetched_bytes: 0,
            fetched_with: None,
        };
        let sooner = |at: Option<Instant>, new: Instant| Some(at.map_or(new, |at| at.min(new)));
        self.leases_at = sooner(self.leases_at, claimed.renew_at);
        self.first_stop = sooner(self.first_stop, claimed.stop_at);
        self.jobs.insert(key.clone(), claimed);
        self.enqueue(key);
        earlier
    }

    /// Marks a queue's jobs after its history has changed, and has their leases checked at once.
    pub(crate) fn set_rewound(&mut self, queue: usize, now: Instant) {
        for (_, job) in self.jobs.iter_mut().filter(|((at, _), _)| *at == queue) {
            job.may_be_rewound = true;
            if matches!(job.stage, Stage::Running(_)) {
                job.renew_at = job.renew_at.min(now);
            }
        }
        self.update_deadlines();
    }

    fn enqueue(&mut self, key: Key) {
        let Some(ClaimedJob { job: Some(job), .. }) = self.jobs.get(&key) else { return };
        if job.is_payload_missing { &mut self.large } else { &mut self.queue }.push_back(key);
    }

    /// Starts fetching the next payload, unless a fetch is in flight or fetched payloads already use `most` bytes.
    pub(crate) fn fetch_next(&mut self, most: usize, start: impl FnOnce(Key, String) -> AbortHandle) {
        let in_memory = |job: &&ClaimedJob| matches!(job.stage, Stage::Waiting | Stage::Running(_));
        let bytes = self.jobs.values().filter(in_memory).map(|job| job.fetched_bytes).sum::<usize>();
        if bytes >= most || self.jobs.values().any(|job| matches!(job.stage, Stage::Fetching(_))) {
            return;
        }
        let Some(key) = self.large.pop_front() else { return };
        if let Some(claimed) = self.jobs.get_mut(&key) {
            claimed.fetched_with = Some(claimed.token.clone());
            claimed.stage = Stage::Fetching(start(key, claimed.token.clone()));
        }
    }

    /// Stores a fetched payload and queues the job for a handler.
    pub(crate) fn set_payload(&mut self, key: Key, token: &str, payload: String) {
        let Some(claimed) = self.jobs.get_mut(&key).filter(|job| job.is_fetched_with(token)) else {
            return;
        };
        let Some(job) = &mut claimed.job else { return };
        claimed.fetched_bytes = payload.len() + claimed.row.as_ref().map_or(0, String::len);
        claimed.stage = Stage::Waiting;
        (job.payload, job.is_payload_missing) = (payload, false);
        self.enqueue(key);
    }

    /// Passes the next waiting job and its row to `start`. Returns whether there was one.
    pub(crate) fn start_next(
        &mut self,
        start: impl FnOnce(Key, Job, Option<String>) -> AbortHandle,
    ) -> bool {
        let Some(key) = self.queue.pop_front() else { return false };
        if let Some(claimed) = self.jobs.get_mut(&key)
            && let Some(job) = claimed.job.take()
        {
            claimed.stage = Stage::Running(start(key, *job, claimed.row.take()));
        }
        true
    }

    pub(super) fn find_by_task(&self, task: Id) -> Option<Key> {
        self.jobs.iter().find(|(_, job)| job.stage.is_run_by(task)).map(|(key, _)| key.clone())
    }

    /// Removes a job and stops its handler.
    pub(crate) fn remove(&mut self, key: &Key) -> Option<ClaimedJob> {
        let claimed = self.jobs.remove(key)?;
        match &claimed.stage {
            Stage::Running(task) | Stage::Fetching(task) => task.abort(),
            Stage::Waiting => {
                let is_large = claimed.job.as_ref().is_some_and(|job| job.is_payload_missing);
                let list = if is_large { &mut self.large } else { &mut self.queue };
                list.retain(|waiting| waiting != key);
            }
            Stage::Ended(_) => {}
        }
        Some(claimed)
    }

    /// Removes a job unless it was claimed again under another token.
    pub(super) fn remove_claim(&mut self, key: &Key, token: &str) -> Option<ClaimedJob> {
        self.get_claim(key, token)?;
        self.remove(key)
    }

    /// Stores the result of the handler that ran as `task`. Drops it if that handler was stopped meanwhile, because the
    /// key may stand for a later claim by now.
    pub(super) fn set_handled(
        &mut self,
        key: Key,
        task: Id,
        result: Result<(), HandlerError>,
        now: Instant,
    ) {
        if self.jobs.get(&key).is_some_and(|job| job.stage.is_run_by(task)) {
            self.set_ended(key, result, now);
        }
    }

    /// Whether a payload is being fetched for this claim.
    pub(crate) fn is_fetching(&self, key: &Key, token: &str) -> bool {
        self.jobs
            .get(key)
            .is_some_and(|job| job.is_fetched_with(token) && matches!(job.stage, Stage::Fetching(_)))
    }

    /// Ends a job whose handler can't start.
    pub(crate) fn set_failed(&mut self, key: Key, error: HandlerError, now: Instant) {
        self.set_ended(key, Err(error), now);
    }

    fn set_ended(&mut self, key: Key, result: Result<(), HandlerError>, now: Instant) {
        if let Some(claimed) = self.jobs.get_mut(&key) {
            claimed.stage = Stage::Ended(result);
            self.ended.push(key);
            self.ended_since.get_or_insert(now);
        }
    }

    /// How many results are waiting to be recorded, and since when. Includes results that are due for a retry.
    pub(super) fn results_to_record(&mut self, now: Instant) -> Option<(usize, Instant)> {
        if let Some(since) = self.retries_since.take_if(|since| *since + RETRY_PAUSE <= now) {
            self.ended.append(&mut self.retries);
            self.ended_since.get_or_insert(since);
        }
        self.ended_since.filter(|_| !self.ended.is_empty()).map(|since| (self.ended.len(), since))
    }

    pub(super) fn next_retry(&self) -> Option<Instant> {
        self.retries_since.map(|since| since + RETRY_PAUSE)
    }

    pub(super) fn ended_since(&self) -> Option<Instant> {
        self.ended_since
    }

    /// Takes up to `most` ended jobs, to record their results.
    pub(super) fn take_ended(&mut self, most: usize) -> Vec<Key> {
        let rest = self.ended.split_off(most.min(self.ended.len()));
        let mut taken = std::mem::replace(&mut self.ended, rest);
        if self.ended.is_empty() {
            self.ended_since = None;
        }
        taken.retain(|key| {
            let ended = self.jobs.get_mut(key).filter(|job| job.stage.has_ended());
            ended.is_some_and(|job| !std::mem::replace(&mut job.is_recording, true))
        });
        taken
    }

    /// Queues a result that couldn't be recorded. All such results are sent again together after a pause.
    pub(super) fn record_again(&mut self, key: Key, token: &str, is_unanswered: bool) {
        let Some(claimed) = self.get_claim(&key, token).filter(|job| job.is_recording) else { return };
        claimed.is_recording = false;
        claimed.unanswered |= is_unanswered;
        self.retries.push(key);
        self.retries_since.get_or_insert_with(Instant::now);
    }

    /// Moves deadlines earlier after the machine was suspended: leases kept running, but [`Instant`] stood still.
    pub(super) fn add_sleep(&mut self, slept: Duration) {
        for job in self.jobs.values_mut() {
            let earlier = |at: Instant| at.checked_sub(slept).unwrap_or_else(Instant::now);
            (job.renew_at, job.stop_at) = (earlier(job.renew_at), earlier(job.stop_at));
        }
        self.update_deadlines();
    }

    pub(super) fn leases_due(&self, now: Instant) -> bool {
        self.leases_at.is_some_and(|at| at <= now)
    }

    /// Jobs that have waited a third of their lease for a handler, except jobs whose payload was fetched separately.
    pub(super) fn waiting_long(&self, queue: usize, now: Instant) -> impl Iterator<Item = Giveback> {
        let waits = move |job: &ClaimedJob| {
            matches!(job.stage, Stage::Waiting) && job.renew_at <= now && job.fetched_bytes == 0
        };
        let waiting = self.in_queue(queue).filter(move |(_, job)| waits(job));
        waiting.map(|(id, job)| Giveback { id: id.to_owned(), token: job.token.clone(), started: false })
    }

    pub(crate) fn next_lease(&self) -> Option<Instant> {
        self.leases_at.filter(|_| !self.jobs.is_empty())
    }

    pub(crate) fn update_deadlines(&mut self) {
        let at_work = self.jobs.values().filter(|job| !job.stage.has_ended());
        self.first_stop = at_work.map(|job| job.stop_at).min();
        self.leases_at = self.jobs.values().map(ClaimedJob::next_deadline).min();
    }

    /// Ids and tokens of the jobs whose lease should be renewed. A job whose result is being recorded is left out,
    /// because its lease would look lost.
    pub(super) fn renewable(&self, queue: usize, now: Instant) -> Vec<(String, String)> {
        self.in_queue(queue)
            .filter(|(_, job)| job.renew_at <= now && !job.is_recording && !job.is_refused)
            .map(|(id, job)| (id.to_owned(), job.token.clone()))
            .collect()
    }

    /// Unfinished jobs, and jobs whose result was refused, if their lease has expired by this machine's clock.
    pub(super) fn overdue(&mut self, now: Instant) -> Vec<Key> {
        if !self.leases_due(now) && self.first_stop.is_none_or(|at| at > now) {
            return Vec::new();
        }
        self.update_deadlines();
        let is_over = |job: &ClaimedJob| job.stop_at <= now && (!job.stage.has_ended() || job.is_refused);
        self.jobs.iter().filter(|(_, job)| is_over(job)).map(|(key, _)| key.clone()).collect()
    }

    /// Extends a job's deadlines after a renewal. `sent` is when the renewal statement was sent.
    pub(super) fn set_renewed(&mut self, key: &Key, sent: Instant, lease: Duration) {
        let terms = self.terms(key.0);
        if let Some(claimed) = self.jobs.get_mut(key) {
            claimed.renew_at = sent + terms.renew_after(lease);
            claimed.stop_at = sent + terms.stop_after(lease);
        }
    }

    /// Schedules a failed renewal to be retried in one second.
    pub(super) fn renew_again(&mut self, key: &Key) {
        if let Some(claimed) = self.jobs.get_mut(key) {
            claimed.renew_at = Instant::now() + Duration::from_secs(1);
        }
    }

    /// Lets a job's lease expire because the server refuses its result. Otherwise such jobs would use up the worker's
    /// capacity. Returns `false` if renewal had already stopped.
    pub(super) fn stop_renewing(&mut self, key: &Key, token: &str) -> bool {
        let Some(job) = self.get_claim(key, token) else { return false };
        !std::mem::replace(&mut job.is_refused, true)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_is_killed_before_its_lease_ends() {
        for lease in [1, 3, 8, 120, 86_400].map(Duration::from_secs) {
            let stop = Terms::default().stop_after(lease);
            assert!(Terms::default().renew_after(lease) < stop, "{lease:?}");
            assert!(stop + cleanup_time(lease) < lease, "{lease:?}");
        }
    }
}

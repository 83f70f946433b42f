//! Records the results of jobs, many at a time.

use std::collections::{BTreeMap, HashSet};
use std::time::{Duration, Instant};

use tokio::task::{Id, JoinError};

use super::inflight::{ClaimedJob, Key, Stage};
use super::results::{JobResults, Kind, retry_delay};
use crate::model::{ErrorDetails, Trouble, WorkerEvent};
use crate::postgres::Error;
use crate::queue::{self, Failure, Finished};
use crate::text::error::hide_secrets;
use crate::worker::changes::table_changes::HOPELESS_AFTER;
use crate::worker::row_lock::Interruption;
use crate::worker::run::{HandlerResult, Run};
use crate::worker::running::handler::HandlerError;
use crate::worker::served_queue::ServedQueue;
use crate::worker::sessions::{Outcome, SessionId};

/// How long a result may wait to be batched with other results.
const FLUSH: Duration = Duration::from_millis(2);
/// How long a result may wait while claims come back full.
const FLUSH_WITH_BACKLOG: Duration = Duration::from_millis(10);
/// While claims come back full, the results of this many claims share one statement and one commit.
const CLAIMS_PER_RECORD: usize = 4;
/// Gathering more results than this saves next to nothing.
const PLENTY: usize = 200;
/// Maximum number of results that are recorded together.
const MOST: usize = 1000;

impl Run {
    /// Collects the results of all handlers that have finished, starting with `first`, to record them together.
    pub(crate) fn handlers_ended(&mut self, first: Result<(Id, HandlerResult), JoinError>) {
        self.handler_ended(first);
        while let Some(next) = self.tasks.try_join_next_with_id() {
            self.handler_ended(next);
        }
    }

    fn handler_ended(&mut self, joined: Result<(Id, HandlerResult), JoinError>) {
        let now = Instant::now();
        match joined {
            Ok((task, ended)) => {
                self.pace.record(ended.took);
                let result = match ended.result {
                    Ok(result) => result.map_err(|error| error.without_secrets(&self.passwords)),
                    Err(why) => return self.interrupted(&ended.key, why),
                };
                if let Err(error) = &result {
                    self.note_for_trial(error);
                    if error.stops_worker() {
                        let (at, id) = &ended.key;
                        let error = hide_secrets(&error.to_string());
                        self.stop_with_error(
                            *at,
                            &format!("each retry might do the work of job {id} again: {error}"),
                        );
                    }
                }
                self.count_run(&ended.key, &ended.job_type, &result);
                if result.as_ref().is_err_and(HandlerError::is_unknown_type) {
                    self.skip_type(ended.key.0, ended.job_type, now);
                }
                self.inflight.set_handled(ended.key, task, result, now);
            }
            Err(error) if error.is_cancelled() => {}
            Err(error) => {
                let task = error.id();
                let Some(key) = self.inflight.find_by_task(task) else { return };
                let text = error.try_into_panic().map_or("unknown".to_owned(), |panic| panic_text(&*panic));
                let error = HandlerError::new(format!("the handler panicked: {text}"))
                    .without_secrets(&self.passwords);
                self.inflight.set_handled(key, task, Err(error), now);
            }
        }
    }

    fn interrupted(&mut self, key @ (at, id): &Key, why: Interruption) {
        match why {
            Interruption::LockLost(error) => {
                self.warn(
                    *at,
                    format!("job {id} was stopped, because it lost its row lock: {}", error.details()),
                );
                self.stop_lost(*at, id, "renew");
            }
            Interruption::WaitsForOwnLock(session) => {
                let why = format!(
                    "the command of job {id} updates its own row: {session} waited for the lock that the worker holds. \
                     That update may still go through. Remove it from the command, because the worker writes the result"
                );
                self.stop_without_result(key, &why);
            }
            Interruption::KeptUpdateWaiting(session) => {
                let why = format!(
                    "job {id} reached its time limit while {session} waited to update its row. That update may still go \
                     through. If it's the command's, remove it from the command, because the worker writes the result"
                );
                self.stop_without_result(key, &why);
            }
        }
    }

    /// Frees the job's row, and leaves it as it was.
    fn stop_without_result(&mut self, key: &Key, why: &str) {
        self.inflight.remove(key);
        self.note_for_trial(&why);
        self.stop_with_error(key.0, why);
    }

    /// Each goes into the transaction that has locked its row. If that fails, it's sent again like any other result.
    fn record_under_locks(&mut self) {
        while let Some((key, lock)) = self.inflight.take_ended_lock() {
            let Some((at, results)) = self.results_of(vec![key]).pop() else { continue };
            let queue = self.served[at].queue.clone();
            self.sessions.answers.add(SessionId::default(), async move {
                let outcome =
                    results.record(&queue, lock.session()).await.inspect_err(|error| lock.note(error));
                Outcome::Recorded(at, results, outcome)
            });
        }
    }

    /// Records results when there are enough for a statement, when the oldest has waited long enough, or when no
    /// further result is about to come.
    pub(crate) fn record_results(&mut self, now: Instant) {
        self.record_under_locks();
        while let Some((n, since)) = self.inflight.results_to_record(now) {
            let has_backlog = self.has_backlog();
            let is_idle = !has_backlog && self.tasks.is_empty() && self.inflight.waiting() == 0;
            let batch = self.setup.settings.batch;
            let enough = if has_backlog { batch.max(PLENTY.min(CLAIMS_PER_RECORD * batch)) } else { batch };
            if n < enough && !is_idle && now < since + self.flush_after() {
                return;
            }
            if !self.send_results() {
                return;
            }
        }
    }

    fn has_backlog(&self) -> bool {
        !self.is_stopping() && self.served.iter().any(ServedQueue::has_backlog)
    }

    fn flush_after(&self) -> Duration {
        if self.has_backlog() { FLUSH_WITH_BACKLOG } else { FLUSH }
    }

    pub(crate) fn next_record(&self) -> Option<Instant> {
        let first = self
            .inflight
            .ended_since()
            .filter(|_| self.sessions.free_to_record().is_some())
            .map(|at| at + self.flush_after());
        first.into_iter().chain(self.inflight.next_retry()).min()
    }

    fn send_results(&mut self) -> bool {
        let Some((id, session)) = self.sessions.free_to_record() else { return false };
        let keys = self.inflight.take_ended(MOST);
        for (at, results) in self.results_of(keys) {
            let (queue, session) = (self.served[at].queue.clone(), session.clone());
            self.sessions.slots[id.slot].recording += 1;
            self.sessions.answers.add(id, async move {
                let outcome = results.record(&queue, &session).await;
                if results.has_due_jobs() && outcome.is_ok() {
                    let _ = queue.wake(&session).await;
                }
                Outcome::Recorded(at, results, outcome)
            });
        }
        true
    }

    /// The results of ended jobs, in batches by queue and kind.
    fn results_of(&self, mut keys: Vec<Key>) -> Vec<(usize, JobResults)> {
        // Sort by id, so that rows on the same page are written consecutively.
        keys.sort_by(|a, b| queue::compare_ids(&a.1, &b.1));
        let mut batches: BTreeMap<(usize, Kind), Vec<Failure>> = BTreeMap::new();
        for key in keys {
            let Some(job) = self.inflight.get(&key) else { continue };
            let Stage::Ended(result) = &job.stage else { continue };
            let kind = match result {
                Ok(()) if self.served[key.0].deletes_done => Kind::Deleted,
                Ok(()) => Kind::Done,
                Err(error) if error.is_later() => Kind::Deferred,
                Err(_) => Kind::Failed,
            };
            let (error, delay) = match result {
                Ok(()) => (String::new(), Duration::ZERO),
                Err(error) => (error.to_string(), self.delay_after(error, &key, job)),
            };
            let token = job.token.clone();
            batches.entry((key.0, kind)).or_default().push(Failure { id: key.1, token, error, delay });
        }
        batches.into_iter().map(|((at, kind), all)| (at, JobResults { kind, all })).collect()
    }

    fn delay_after(&self, error: &HandlerError, key: &Key, job: &ClaimedJob) -> Duration {
        // In order, all other jobs would wait for a retry that never comes.
        let served = &self.served[key.0];
        let is_left_alone = served.queue.keeps_order() && served.skipped.contains(&key.1);
        if error.is_unknown_type()
            || is_left_alone
            || !error.is_later() && self.is_skipped_after(key.0, job)
        {
            return Duration::ZERO;
        }
        // The table's attempt counter doesn't include deferrals.
        let attempt = if error.is_later() { i64::from(self.deferrals.count(key)) + 1 } else { job.attempt };
        let s = &self.setup.settings;
        retry_delay(s.backoff, s.backoff_max, attempt, fastrand::f64())
    }

    /// Whether the job is never claimed again if this attempt fails, although its row still waits.
    fn is_skipped_after(&self, at: usize, job: &ClaimedJob) -> bool {
        job.attempts_left == Some(0) && self.served[at].queue.skips_jobs_at_limit()
    }

    pub(crate) fn results_recorded(&mut self, at: usize, results: &JobResults, finished: &Finished) {
        let counters = &mut self.served[at].stats.counters;
        let n = finished.recorded.len() as i64;
        match results.kind {
            Kind::Done | Kind::Deleted => counters.jobs_done += n,
            Kind::Failed => counters.jobs_failed += n,
            Kind::Deferred => {
                let gave_up = finished.gave_up.len() as i64;
                counters.jobs_deferred += n - gave_up;
                counters.jobs_failed += gave_up;
            }
        }
        let mut at_limit = Vec::new();
        if results.kind == Kind::Failed {
            if let Some(failure) = results.all.iter().find(|job| finished.recorded.contains(&job.id)) {
                self.check_failure(at, failure);
            }
            at_limit.clone_from(&finished.recorded);
            at_limit.retain(|id| {
                self.inflight.get(&(at, id.clone())).is_some_and(|job| self.is_skipped_after(at, job))
            });
            self.name_jobs_at_limit(at, &at_limit);
        }
        self.add_to_tally(at, results, finished, &at_limit);
        if matches!(results.kind, Kind::Failed | Kind::Deferred) {
            for Failure { id, error, .. } in &results.all {
                if finished.gave_up.contains(id) || at_limit.contains(id) {
                    self.served[at].failed_for_good += 1;
                    self.check_try_failed_for_good(at, id, error);
                }
            }
        }
        self.served[at].results_fail_since = None;
        // A retry may be due before the next fallback scan.
        if matches!(results.kind, Kind::Failed | Kind::Deferred) && self.served[at].scan.is_none() {
            self.served[at].scan_by(Instant::now() + self.setup.settings.backoff);
        }
        // Claims have passed over the other rows with these ids.
        if self.served[at].queue.may_repeat_ids() {
            self.served[at].scan_by(Instant::now());
        }
        let lost: HashSet<&str> = finished.lost.iter().map(String::as_str).collect();
        let mut again: HashSet<&str> = finished.busy.iter().map(String::as_str).collect();
        for (id, why) in &finished.refused {
            if results.kind == Kind::Deleted {
                // It's marked as done instead.
                self.stop_deleting(at, why.clone());
                again.insert(id);
            } else if self.served[at].queue.profile().is_hand_written() {
                self.result_refused(at, id, why);
            } else {
                self.keep_refused_result(at, results, id, why);
                again.insert(id);
            }
        }
        for Failure { id, token, .. } in &results.all {
            let key = (at, id.clone());
            if again.contains(id.as_str()) {
                self.inflight.record_again(key, token, false);
                continue;
            }
            if let Some(job) =
                self.inflight.remove_claim(&key, token).filter(|_| lost.contains(id.as_str()))
            {
                self.report_lost(at, id, &job, results.word());
            }
            if results.kind == Kind::Deferred {
                self.deferrals.add(key);
            } else {
                self.deferrals.forget(&key);
            }
        }
        let left = self.inflight.in_queue(at).count() as u64;
        self.served[at].moments.finished(Instant::now(), &finished.recorded, results.word(), left);
    }

    /// The job isn't given back, because it would run again at once. And the next ones would end the same way.
    fn result_refused(&mut self, at: usize, id: &str, why: &ErrorDetails) {
        self.unfinished.note_refused(id);
        self.stop_with_error(at, &format!("the table refused a result: {why}"));
    }

    /// A service on pgwake's own queue goes on. The reason may go away, so the result is tried until the lease ends.
    fn keep_refused_result(&mut self, at: usize, results: &JobResults, id: &str, why: &ErrorDetails) {
        let Some(result) = results.all.iter().find(|result| result.id == id) else { return };
        if self.inflight.stop_renewing(&(at, id.to_owned()), &result.token) {
            self.warn(
                at,
                format!("can't record the result of job {id}: {why}; trying until its lease ends"),
            );
        }
    }

    fn stop_deleting(&mut self, at: usize, loss: ErrorDetails) {
        let served = &mut self.served[at];
        if std::mem::take(&mut served.deletes_done) {
            let queue = served.queue.name().to_owned();
            self.emit(WorkerEvent::PruneFailed { queue, loss });
        }
    }

    /// Keeps results that couldn't be recorded, and sends them again with the same tokens.
    pub(crate) fn recording_failed(
        &mut self,
        session: SessionId,
        at: usize,
        results: &JobResults,
        error: &Error,
    ) {
        if error.is_session_lost() {
            self.sessions.lost(session, error);
        } else if results.kind == Kind::Deleted && (error.is_about_a_row() || error.is_lasting()) {
            // A foreign key may refer to the row, or the role may have lost its grant. A job must not run again just
            // because it can't be deleted, so this queue's done jobs are kept from now on.
            self.stop_deleting(at, error.details());
        } else {
            if error.trouble() != Trouble::NoPrivilege {
                self.suspect_change(at);
            }
            let is_hopeless = error.is_lasting()
                && self.served[at].queue.profile().is_hand_written()
                && error.trouble() != Trouble::NoPrivilege
                && self.served[at].results_fail_since.get_or_insert_with(Instant::now).elapsed()
                    > HOPELESS_AFTER;
            if is_hopeless {
                for Failure { id, token, .. } in &results.all {
                    self.result_refused(at, id, &error.details());
                    self.inflight.remove_claim(&(at, id.clone()), token);
                }
                return;
            }
            self.warn(at, format!("can't record the results of jobs: {}; trying again", error.details()));
        }
        for Failure { id, token, .. } in &results.all {
            self.inflight.record_again((at, id.clone()), token, error.is_session_lost());
        }
    }
}

fn panic_text(panic: &(dyn std::any::Any + Send)) -> String {
    let text = panic.downcast_ref::<&str>().copied();
    text.or_else(|| panic.downcast_ref::<String>().map(String::as_str)).unwrap_or("no message").to_owned()
}

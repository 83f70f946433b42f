//! Renews the leases of claimed jobs, and reports those that get lost.

use std::time::{Duration, Instant};

use tokio::time::timeout;

use super::inflight::{ClaimedJob, Stage, time_asleep};
use super::unfinished::{self, LostJob};
use crate::model::{JobState, WorkerEvent};
use crate::postgres::{Error, Session};
use crate::queue::{Giveback, Queue};
use crate::worker::Summary;
use crate::worker::reporting::stats::Pace;
use crate::worker::run::Run;

/// How long the worker looks for its lost jobs when it ends.
pub(in crate::worker) const LOOKUP_TIME: Duration = Duration::from_secs(5);

impl Run {
    /// Names and counts the lost jobs that are still running and that no other worker has taken.
    pub(crate) async fn check_lost_jobs(&self, summary: &mut Summary) {
        let mut unchecked = self.unfinished.lost().len() as u64;
        let mut running = Vec::new();
        let look = async {
            let Some((_, session)) = self.sessions.any() else { return };
            for job in self.unfinished.lost() {
                let queue = &self.served[job.queue].queue;
                let Ok(is_running) = is_left_running(queue, &session, job, &self.setup.name).await else {
                    continue;
                };
                unchecked -= 1;
                if is_running {
                    running.push(job.id.clone());
                }
            }
        };
        let _ = timeout(LOOKUP_TIME, look).await;
        // A service may have lost them weeks ago.
        if self.setup.until_empty {
            summary.unknown += unchecked;
        }
        if !running.is_empty() {
            let text = format!(
                "{} ran here, but the table still says running; look before you release",
                unfinished::name(&running)
            );
            self.note(true, text);
        }
        summary.left_running += running.len() as u64;
    }

    /// Renews each lease after a third of its length, or gives the job back if it hasn't started. Stops jobs whose
    /// lease is lost.
    pub(crate) async fn renew_leases(&mut self, now: Instant) {
        if !self.inflight.leases_due(now) {
            return;
        }
        self.give_back_waiting(now).await;
        for at in 0..self.served.len() {
            let due = self.inflight.renewable(at, now);
            if due.is_empty() {
                continue;
            }
            let sent = Instant::now();
            let lease = self.setup.settings.lease;
            let live = self.sessions.any();
            let outcome = match &live {
                Some((_, session)) => self.served[at].queue.renew(session, &due, lease).await,
                None => Err(Error::Deadline(Duration::ZERO)),
            };
            match outcome {
                Ok(renewed) => {
                    for (id, token) in renewed.new_tokens {
                        self.inflight.set_token(&(at, id), token);
                    }
                    for id in renewed.recorded {
                        self.inflight.set_renewed(&(at, id), sent, lease);
                    }
                    // Keep finished jobs: their result still counts if the token matches.
                    let has_ended = |id: &String| {
                        self.inflight.get(&(at, id.clone())).is_some_and(|job| job.stage.has_ended())
                    };
                    let (ended, lost): (Vec<_>, Vec<_>) = renewed.lost.into_iter().partition(has_ended);
                    for id in lost {
                        self.stop_lost(at, &id, "renew");
                    }
                    let skipped = renewed.refused.into_iter().map(|(id, _)| id);
                    for id in renewed.busy.into_iter().chain(skipped).chain(ended) {
                        self.inflight.renew_again(&(at, id));
                    }
                }
                Err(error) => {
                    if let Some((id, _)) = live
                        && error.needs_new_session()
                    {
                        self.sessions.lost(id, &error);
                    }
                    for (id, _) in due {
                        self.inflight.renew_again(&(at, id));
                    }
                }
            }
        }
        self.inflight.update_deadlines();
    }

    /// Gives back jobs that have waited for a third of their lease: the handlers are slower than expected, and another worker
    /// may be free. Skips tables without a token column, where giving a job back would cost it an attempt.
    async fn give_back_waiting(&mut self, now: Instant) {
        let Some((_, session)) = self.sessions.any() else { return };
        for at in 0..self.served.len() {
            let waiting: Vec<Giveback> = self.inflight.waiting_long(at, now).collect();
            let queue = self.served[at].queue.clone();
            if waiting.is_empty() || !queue.has_token_column() {
                continue;
            }
            let Ok(given) = queue.give_back(&session, &waiting).await else { continue };
            for id in given.recorded.into_iter().chain(given.lost) {
                self.inflight.remove(&(at, id));
            }
            let _ = queue.wake(&session).await;
            self.served[at].scan_by(now);
            self.pace = Pace::default();
        }
    }

    /// Stops jobs whose lease has run out by this machine's clock.
    pub(crate) fn stop_overdue(&mut self) {
        let slept = time_asleep().saturating_sub(self.asleep);
        if slept > Duration::from_millis(100) {
            self.asleep += slept;
            self.inflight.add_sleep(slept);
            // Claims in flight were sent before the machine slept, so their leases may have expired, too.
            self.sessions.drop_all();
            self.undo_claims();
        }
        let overdue = self.inflight.overdue(Instant::now());
        for key @ (at, id) in &overdue {
            if self.inflight.get(key).is_some_and(|job| job.stage.has_ended()) {
                self.unfinished.note_expired_result();
            }
            self.stop_lost(*at, id, "renew");
        }
        if !overdue.is_empty() {
            self.inflight.update_deadlines();
        }
    }

    /// Stops a job whose lease is lost. `what` names the step that failed, such as "renew".
    pub(crate) fn stop_lost(&mut self, at: usize, id: &str, what: &str) {
        if let Some(job) = self.inflight.remove(&(at, id.to_owned())) {
            self.report_lost(at, id, &job, what);
        }
    }

    /// Counts and reports a lost lease. No other worker can take the job before the lease expires. So if the lease is
    /// gone earlier and a result was sent without a response, that result must have been recorded, unless the server's
    /// history has changed.
    pub(crate) fn report_lost(&mut self, at: usize, id: &str, job: &ClaimedJob, what: &str) {
        self.history.check_soon();
        let served = &mut self.served[at];
        // Claims may have skipped this id.
        served.scan_by(Instant::now());
        let counters = &mut served.stats.counters;
        if let Stage::Ended(result) = &job.stage
            && job.unanswered
            && !job.may_be_rewound
            && Instant::now() < job.stop_at
        {
            match result {
                Ok(()) => counters.jobs_done += 1,
                Err(error) if error.is_later() => counters.jobs_deferred += 1,
                Err(_) => counters.jobs_failed += 1,
            }
            return;
        }
        counters.jobs_lost += 1;
        if !job.stage.is_unstarted() {
            self.unfinished.note_lost(LostJob {
                queue: at,
                id: id.to_owned(),
                token: job.token.clone(),
                attempt: job.attempt,
            });
        }
        let (queue, id) = (served.queue.name().to_owned(), crate::text::clean(id));
        self.emit(WorkerEvent::Lost { queue, id, what: what.to_owned(), unanswered: job.unanswered });
    }
}

/// Whether the job's row says running, and shows no later claim than that of `worker`.
async fn is_left_running(
    queue: &Queue,
    session: &Session,
    job: &LostJob,
    worker: &str,
) -> Result<bool, Error> {
    let Some(found) = queue.job(session, &job.id, false).await? else { return Ok(false) };
    let row = found.row;
    if row.state != Some(JobState::Running) {
        return Ok(false);
    }
    if queue.has_claim(session, &job.id, &job.token).await? {
        return Ok(true);
    }
    if row.attempts.is_some_and(|attempts| attempts > job.attempt) {
        return Ok(false);
    }
    Ok(match row.holder {
        // A short column has the end of the name.
        Some(holder) if !holder.is_empty() => worker.ends_with(&holder),
        _ => !queue.has_claim_tokens(),
    })
}

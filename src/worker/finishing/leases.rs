//! Renews the leases of claimed jobs, and undoes claims whose response was lost.

use std::time::{Duration, Instant};

use tokio::time::{sleep, timeout};

use super::inflight::{ClaimedJob, Stage, time_asleep};
use super::unfinished::{self, LostJob};
use crate::model::{JobState, WorkerEvent};
use crate::postgres::{Error, Session};
use crate::queue::{Giveback, LostClaim, Queue};
use crate::worker::Setup;
use crate::worker::reporting::stats::Pace;
use crate::worker::run::Run;
use crate::worker::sessions::{Outcome, SentClaim, SessionId};

/// Pauses between two attempts to undo a claim that PostgreSQL may still commit.
const FIRST_PAUSE: Duration = Duration::from_millis(20);
const LONGEST_PAUSE: Duration = Duration::from_secs(3);
/// How long the worker looks for its lost jobs when it ends.
const LOOKUP_TIME: Duration = Duration::from_secs(5);

impl Run {
    /// Names the lost jobs that are still running and that no other worker has taken, and returns how many they are.
    pub(crate) async fn name_jobs_left_running(&mut self) -> u64 {
        let Some((_, session)) = self.sessions.any() else { return 0 };
        let mut running = Vec::new();
        let look = async {
            for job in self.unfinished.lost() {
                let queue = &self.served[job.queue].queue;
                if is_left_running(queue, &session, job, &self.setup.name).await.unwrap_or(false) {
                    running.push(job.id.clone());
                }
            }
        };
        let _ = timeout(LOOKUP_TIME, look).await;
        if !running.is_empty() {
            let text = format!(
                "{} ran here, but the table still says running; look before you release",
                unfinished::name(&running)
            );
            self.note(true, text);
        }
        running.len() as u64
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
            if waiting.is_empty() || queue.profile().columns.lease_token.is_none() {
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

    pub(crate) fn has_open_claims(&self) -> bool {
        self.served.iter().any(|s| !s.claims.is_empty() || s.undoing > 0)
    }

    pub(crate) fn undo_claims(&mut self) {
        let open: Vec<_> = self.served.iter_mut().flat_map(|s| std::mem::take(&mut s.claims)).collect();
        for sent in open {
            self.undo_claim(sent);
        }
    }

    /// Abandons a claim's response, and gives back the jobs that the claim took or may still take.
    pub(crate) fn undo_claim(&mut self, sent: SentClaim) {
        let at = sent.queue;
        // Its lock ends with its connection, or when its answer is dropped.
        if self.served[at].queue.locks_rows() {
            return;
        }
        self.served[at].undoing += 1;
        let lost = LostClaim {
            request: sent.request,
            sent: sent.sent_at,
            pid: sent.pid,
            held: self.inflight.in_queue(at).map(|(id, job)| (id.to_owned(), job.token.clone())).collect(),
        };
        let (setup, queue) = (self.setup.clone(), self.served[at].queue.clone());
        self.sessions.answers.add(SessionId::default(), async move {
            let jobs = undo(&setup, &queue, &lost).await;
            Outcome::ClaimUndone(at, jobs)
        });
    }

    pub(crate) fn claim_undone(&mut self, at: usize, jobs: u64) {
        let served = &mut self.served[at];
        served.undoing -= 1;
        if jobs > 0 {
            served.scan_by(Instant::now());
            let jobs = crate::text::counted(jobs, "job");
            self.warn(at, format!("the answer to a claim got lost; {jobs} given back"));
        } else if !served.queue.finds_lost_claims() {
            self.warn(
                at,
                "the answer to a claim got lost; if it took jobs, they stay running and need a release",
            );
        }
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

/// Retries until the claim is known to hold no jobs, or its leases have expired. Returns how many jobs were given back.
async fn undo(setup: &Setup, queue: &Queue, lost: &LostClaim) -> u64 {
    let mut session = None;
    let mut pause = FIRST_PAUSE;
    while lost.sent.elapsed() < lost.request.lease {
        if session.is_none() {
            session = crate::worker::connect(setup, &[]).await.ok();
        }
        if let Some(live) = &session {
            match queue.undo_claim(live, lost).await {
                Ok((jobs, true)) => {
                    if jobs > 0 {
                        let _ = queue.wake(live).await;
                    }
                    return jobs;
                }
                Ok((_, false)) => {}
                Err(error) => {
                    log::debug!("could not undo a lost claim, trying again: {}", error.details());
                    session = session.filter(|_| !error.is_session_lost());
                }
            }
        }
        sleep(pause).await;
        pause = (2 * pause).min(LONGEST_PAUSE);
    }
    0
}

//! Undoes claims whose response was lost, and keeps count of those whose jobs can't be found.

use std::time::{Duration, Instant};

use tokio::time::{sleep, timeout};

use super::leases::LOOKUP_TIME;
use super::unfinished::DoubtfulClaim;
use crate::queue::{LostClaim, Queue};
use crate::text::counted;
use crate::worker::run::Run;
use crate::worker::sessions::{Outcome, SentClaim, SessionId, UndoneClaim};
use crate::worker::{MOST_COUNTED, Setup};

/// Pauses between two attempts to undo a claim that PostgreSQL may still commit.
const FIRST_PAUSE: Duration = Duration::from_millis(20);
const LONGEST_PAUSE: Duration = Duration::from_secs(3);

impl Run {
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
        let token = sent.request.token.clone();
        self.unfinished.doubtful_claims.push(DoubtfulClaim {
            queue: at,
            token: Some(token.clone()),
            most_jobs: sent.request.limit as u64,
            sent_at: sent.sent_at,
        });
        let lost = LostClaim {
            request: sent.request,
            sent: sent.sent_at,
            pid: sent.pid,
            held: self.inflight.in_queue(at).map(|(id, job)| (id.to_owned(), job.token.clone())).collect(),
        };
        let (setup, queue) = (self.setup.clone(), self.served[at].queue.clone());
        self.sessions.answers.add(SessionId::default(), async move {
            let given_back = undo(&setup, &queue, &lost).await;
            Outcome::ClaimUndone(UndoneClaim { queue: at, token, given_back })
        });
    }

    pub(crate) fn claim_undone(&mut self, UndoneClaim { queue: at, token, given_back }: UndoneClaim) {
        let served = &mut self.served[at];
        served.undoing -= 1;
        let Some(jobs) = given_back.filter(|_| served.queue.finds_lost_claims()) else {
            let end =
                if served.queue.has_lease() { "until their leases end" } else { "and need a release" };
            return self.warn(
                at,
                format!("the answer to a claim got lost; if it took jobs, they stay running {end}"),
            );
        };
        self.unfinished.doubtful_claims.retain(|claim| claim.token.as_ref() != Some(&token));
        if jobs > 0 {
            served.scan_by(Instant::now());
            self.warn(at, format!("the answer to a claim got lost; {} given back", counted(jobs, "job")));
        }
    }

    /// After a change of history, the server may have any of this worker's claims without its result.
    pub(crate) fn doubt_results(&mut self, at: usize, now: Instant) {
        let served = &self.served[at];
        let counters = &served.stats.counters;
        let results = counters.jobs_done + counters.jobs_failed + counters.jobs_deferred;
        if !served.queue.locks_rows() {
            let most_jobs = results.unsigned_abs();
            self.unfinished.doubtful_claims.push(DoubtfulClaim {
                queue: at,
                token: None,
                most_jobs,
                sent_at: now,
            });
        }
    }

    /// How many jobs doubtful claims may still hold at the worker's end. A lease that ends counts only for a drain, and only
    /// until then: the next worker takes such a job.
    pub(crate) async fn count_jobs_of_lost_claims(&self) -> u64 {
        let mut all = 0;
        for (at, served) in self.served.iter().enumerate() {
            let mut most_jobs = 0;
            let mut how = "without having run";
            for claim in self.unfinished.doubtful_claims.iter().filter(|claim| claim.queue == at) {
                let has_lease_left =
                    self.setup.until_empty && claim.sent_at.elapsed() < self.setup.settings.lease;
                if has_lease_left || !served.queue.has_lease() {
                    most_jobs += claim.most_jobs;
                    if claim.token.is_none() {
                        how = "because the server has lost results; look before you release";
                    }
                }
            }
            if most_jobs == 0 {
                continue;
            }
            // A claim that is still being undone may commit later.
            let running = if served.undoing == 0 { self.count_running(&served.queue).await } else { None };
            let jobs = running.map_or(most_jobs, |running| running.min(most_jobs));
            if jobs > 0 {
                self.warn(at, format!("up to {} may be marked as running {how}", counted(jobs, "job")));
            }
            all += jobs;
        }
        all
    }

    async fn count_running(&self, queue: &Queue) -> Option<u64> {
        let (_, session) = self.sessions.any()?;
        let counts = timeout(LOOKUP_TIME, queue.counts(&session, MOST_COUNTED)).await.ok()?.ok()?;
        counts.running.map(|(jobs, _)| jobs)
    }
}

/// Retries until the claim is known to hold no jobs, and returns how many were given back. `None` once its leases have expired.
async fn undo(setup: &Setup, queue: &Queue, lost: &LostClaim) -> Option<u64> {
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
                    return Some(jobs);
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
    None
}

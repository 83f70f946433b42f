//! Results of jobs that one statement records together, and the delay before a job is tried again.

use std::collections::{HashMap, HashSet};
use std::time::Duration;

use super::inflight::Key;
use crate::postgres::{Error, Session};
use crate::queue::{Failure, Finished, Queue};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Kind {
    Done,
    /// Done, and deleted at once because no history is kept.
    Deleted,
    Failed,
    /// The attempt doesn't count.
    Deferred,
}

pub(crate) struct JobResults {
    pub kind: Kind,
    /// Done jobs have neither an error nor a delay.
    pub all: Vec<Failure>,
}

impl JobResults {
    /// Records the results, skipping rows that PostgreSQL refuses, so that one bad row doesn't hold up the others.
    /// Fails if an error isn't specific to a row and nothing is recorded yet, or if done jobs can't be deleted.
    pub(crate) async fn record(&self, queue: &Queue, session: &Session) -> Result<Finished, Error> {
        let claims: Vec<_> =
            self.all.iter().map(|result| (result.id.clone(), result.token.clone())).collect();
        let mut all = Finished::default();
        let mut parts = Vec::from([(0, self.all.len())]);
        let mut tried_again = HashSet::new();
        while let Some((start, end)) = parts.pop() {
            let outcome = match self.kind {
                Kind::Done => queue.done(session, &claims[start..end]).await,
                Kind::Deleted => queue.remove_done(session, &claims[start..end]).await,
                Kind::Failed => queue.failed(session, &self.all[start..end]).await,
                Kind::Deferred => queue.defer(session, &self.all[start..end]).await,
            };
            match outcome {
                Ok(mut finished) => {
                    // A statement also passes over a row that somebody has changed just then.
                    finished.refused.retain(|(id, why)| {
                        let is_skipped = why.sqlstate.as_deref() == Some(Finished::SKIPPED);
                        let Some(at) = claims.iter().position(|claim| claim.0 == *id) else { return true };
                        let tries_again = is_skipped && tried_again.insert(at);
                        if tries_again {
                            parts.push((at, at + 1));
                        }
                        !tries_again
                    });
                    all = all.and(finished);
                }
                // Don't bisect a failed delete: the caller then keeps all of this queue's done jobs.
                Err(e) if self.kind == Kind::Deleted || !queue.is_refusal(session, &e).await => {
                    if all == Finished::default() {
                        return Err(e);
                    }
                    // Some parts are recorded already. The rest is tried again.
                    for (start, end) in parts.into_iter().chain([(start, end)]) {
                        all.busy.extend(claims[start..end].iter().map(|(id, _)| id.clone()));
                    }
                    return Ok(all);
                }
                Err(e) if end - start < 2 => all.refused.push((claims[start].0.clone(), e.details())),
                Err(_) => {
                    let middle = start + (end - start) / 2;
                    parts.extend([(middle, end), (start, middle)]);
                }
            }
        }
        Ok(all)
    }

    /// Whether some of the jobs are due again at once, for other workers.
    pub(super) fn has_due_jobs(&self) -> bool {
        self.kind == Kind::Deferred && self.all.iter().any(|result| result.delay.is_zero())
    }

    /// The word for events and log lines.
    pub(crate) fn word(&self) -> &'static str {
        match self.kind {
            Kind::Done | Kind::Deleted => "done",
            Kind::Failed => "failed",
            Kind::Deferred => "later",
        }
    }
}

/// Maximum number of jobs in `Deferrals`, which then uses a few hundred kilobytes.
const MOST_DEFERRED: usize = 10_000;

/// Consecutive deferrals of each job, so that its retry delay can grow.
///
/// The table doesn't count deferrals as attempts, so each worker counts them in memory. Losing a count only shortens
/// some delays.
#[derive(Debug, Default)]
pub(crate) struct Deferrals(HashMap<Key, u32>);

impl Deferrals {
    pub(crate) fn count(&self, key: &Key) -> u32 {
        self.0.get(key).copied().unwrap_or(0)
    }

    pub(crate) fn add(&mut self, key: Key) {
        if self.0.len() >= MOST_DEFERRED && !self.0.contains_key(&key) {
            self.0.clear();
        }
        let count = self.0.entry(key).or_default();
        *count = count.saturating_add(1);
    }

    pub(crate) fn forget_queue(&mut self, queue: usize) {
        self.0.retain(|(at, _), _| *at != queue);
    }

    pub(super) fn forget(&mut self, key: &Key) {
        self.0.remove(key);
    }
}

/// Delay after failed attempt number `attempt`. Doubles up to `longest`, `jitter` (0 to 1) adds up to 50%. Never zero.
pub(super) fn retry_delay(shortest: Duration, longest: Duration, attempt: i64, jitter: f64) -> Duration {
    let doublings = u32::try_from(attempt.saturating_sub(1).clamp(0, 30)).unwrap_or(0);
    let delay =
        shortest.max(Duration::from_millis(1)).saturating_mul(2_u32.saturating_pow(doublings)).min(longest);
    delay.mul_f64(1.0 + 0.5 * jitter)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn deferrals_are_counted_until_the_job_ends_and_their_number_is_limited() {
        let mut deferrals = Deferrals::default();
        let key = (0, "7".to_owned());
        for count in 0..3 {
            assert_eq!(deferrals.count(&key), count);
            deferrals.add(key.clone());
        }
        deferrals.forget(&key);
        assert_eq!(deferrals.count(&key), 0);
        for id in 0..3 * MOST_DEFERRED {
            deferrals.add((0, id.to_string()));
            assert!(deferrals.0.len() <= MOST_DEFERRED);
        }
    }

    #[test]
    fn the_retry_delay_doubles_and_is_never_shorter_than_configured() {
        let (shortest, longest) = (Duration::from_secs(2), Duration::from_secs(3600));
        for (attempt, least) in [(0, 2), (1, 2), (2, 4), (3, 8), (4, 16), (20, 3600), (i64::MAX, 3600)] {
            let least = Duration::from_secs(least);
            assert_eq!(retry_delay(shortest, longest, attempt, 0.0), least, "{attempt}");
            assert_eq!(retry_delay(shortest, longest, attempt, 1.0), least.mul_f64(1.5));
        }
        assert!(retry_delay(Duration::ZERO, longest, 1, 0.0) > Duration::ZERO);
    }
}

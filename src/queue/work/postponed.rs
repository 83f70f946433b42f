//! Back-off for tables that can't store it, because their due time is the time of creation. The worker remembers which
//! jobs must wait, and its claims skip them. Other workers don't know, so each of them may try such a job once per delay.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use crate::queue::NextDue;

/// Maximum number of jobs to remember. Every claim sends their ids.
const MOST: usize = 1_000;
/// If a job can't be remembered, no job is claimed for its delay, or at most for this long.
const LONGEST_REST: Duration = Duration::from_secs(5);
/// Longer delays are cut, so that adding one to the clock can't overflow.
const LONGEST_DELAY: Duration = Duration::from_secs(365 * 86_400);

#[derive(Debug, Default)]
pub(in crate::queue) struct Postponed(Mutex<Waits>);

#[derive(Debug, Default)]
struct Waits {
    jobs: HashMap<String, Instant>,
    rest_until: Option<Instant>,
}

impl Postponed {
    pub(in crate::queue) fn add(&self, id: &str, delay: Duration, now: Instant) {
        let mut waits = self.0.lock();
        if waits.jobs.len() >= MOST {
            waits.jobs.retain(|_, until| *until > now);
        }
        if waits.jobs.len() < MOST || waits.jobs.contains_key(id) {
            waits.jobs.insert(id.to_owned(), now + delay.min(LONGEST_DELAY));
        } else {
            waits.rest_until = waits.rest_until.max(Some(now + delay.min(LONGEST_REST)));
        }
    }

    pub(super) fn forget(&self, id: &str) {
        self.0.lock().jobs.remove(id);
    }

    pub(super) fn forget_all(&self) {
        *self.0.lock() = Waits::default();
    }

    /// The jobs that must still wait.
    pub(super) fn ids(&self, now: Instant) -> Vec<String> {
        let waits = self.0.lock();
        waits.jobs.iter().filter(|(_, until)| **until > now).map(|(id, _)| id.clone()).collect()
    }

    /// Whether a job has waited long enough. It has kept its old due time, so only a claim from the head finds it.
    pub(super) fn has_due_job(&self, now: Instant) -> bool {
        self.0.lock().jobs.values().any(|until| *until <= now)
    }

    /// Forgets the jobs that had waited long enough by then.
    pub(super) fn forget_due(&self, then: Instant) {
        self.0.lock().jobs.retain(|_, until| *until > then);
    }

    /// How long it takes until no job has to wait any more.
    pub(super) fn longest_wait(&self, now: Instant) -> Option<Duration> {
        self.0.lock().jobs.values().max()?.checked_duration_since(now)
    }

    /// How long no job at all may be claimed.
    pub(super) fn rest(&self, now: Instant) -> Option<Duration> {
        self.0.lock().rest_until.filter(|until| *until > now).map(|until| until - now)
    }

    /// Combines the table's answer with the waits.
    pub(super) fn next_due(&self, in_table: NextDue, now: Instant) -> NextDue {
        if let Some(rest) = self.rest(now) {
            return NextDue::In(rest);
        }
        let first = self.0.lock().jobs.values().min().map(|until| until.saturating_duration_since(now));
        match (in_table, first) {
            (NextDue::In(pause), Some(first)) => NextDue::In(pause.min(first)),
            (NextDue::Nothing, Some(first)) => NextDue::In(first),
            (in_table, _) => in_table,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn a_job_is_skipped_until_its_delay_ends_and_then_asks_for_a_claim() {
        let (postponed, now) = (Postponed::default(), Instant::now());
        postponed.add("7", SECOND, now);
        assert_eq!(postponed.ids(now), ["7"]);
        assert_eq!(postponed.next_due(NextDue::In(SECOND * 9), now), NextDue::In(SECOND));
        let later = now + SECOND * 2;
        assert!(postponed.ids(later).is_empty());
        assert_eq!(postponed.next_due(NextDue::Nothing, later), NextDue::In(Duration::ZERO));
        assert!(postponed.has_due_job(later) && !postponed.has_due_job(now));
        postponed.forget_due(later);
        assert_eq!(postponed.next_due(NextDue::Nothing, later), NextDue::Nothing);
    }

    #[test]
    fn the_queue_rests_if_too_many_jobs_wait() {
        let (postponed, now) = (Postponed::default(), Instant::now());
        (0..MOST).for_each(|id| postponed.add(&id.to_string(), Duration::MAX, now));
        assert_eq!(postponed.rest(now), None);
        postponed.add("one more", Duration::MAX, now);
        assert_eq!(postponed.next_due(NextDue::DueNow, now), NextDue::In(LONGEST_REST));
        assert_eq!(postponed.rest(now + LONGEST_REST), None);
    }
}

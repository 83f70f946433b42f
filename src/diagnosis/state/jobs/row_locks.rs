//! Tells the row locks of workers from those that are in the way.

use crate::diagnosis::state::facts::Facts;
use crate::model::constants::{JUST_NOW_S, SAME_AGE_S, STOPPED_AFTER_S};
use crate::model::{RetakenJob, RowLocker, Session, Trouble};

/// A session that others wait for, and that waits for nobody.
#[derive(Clone, Copy)]
pub(in crate::diagnosis) struct AwaitedSession<'a> {
    pub session: &'a Session,
    pub waiters: u64,
}

impl<'a> Facts<'a> {
    /// Whether this lock may be a worker's lease, as it is where a table has no running state.
    pub(in crate::diagnosis) fn may_be_lease(&self, locker: &RowLocker) -> bool {
        let holds_by_lock = self.sample.row_locks.is_some()
            || matches!(self.sample.counts.running.trouble(), Some(Trouble::NotApplicable(_)));
        let is_stranger = self.sample.ways.only_drain_locks_rows && locker.held.is_none();
        holds_by_lock && !is_stranger && locker.prepared.is_none()
    }

    /// How long a worker may keep the lock on a job of this type, or on one of any.
    fn lock_limit_of(&self, job_type: Option<&str>) -> f64 {
        let own = self.sample.ways.limit(job_type, |limits| limits.longest_run_s);
        own.unwrap_or(STOPPED_AFTER_S.max(self.wait_limit(job_type)))
    }

    /// The longest of a limit for its jobs. If their types weren't read, they may be of any type that waits.
    fn longest_limit(&self, locker: &RowLocker, limit_of: impl Fn(Option<&str>) -> f64) -> f64 {
        let mut limits = Vec::new();
        match &locker.held {
            Some(held) => limits.extend(held.jobs.iter().map(|job| limit_of(Some(&job.job_type)))),
            None => limits.extend(self.ready_types().map(|of| limit_of(Some(&of.job_type)))),
        }
        limits.into_iter().max_by(f64::total_cmp).unwrap_or(limit_of(None))
    }

    fn lock_limit(&self, locker: &RowLocker) -> f64 {
        self.longest_limit(locker, |job_type| self.lock_limit_of(job_type))
    }

    /// Whether it holds a job that was late when it began, and no job has ended within the limit of its lock. A relay that
    /// times out and rolls back always has a young transaction.
    fn is_late_without_work(&self, locker: &RowLocker) -> bool {
        let Some(waited_s) = locker.held.as_ref().and_then(|held| held.waited_s) else { return false };
        let wait_limit_s = self.longest_limit(locker, |job_type| self.wait_limit(job_type));
        let was_late = waited_s - locker.seconds.unwrap_or(0.0) > wait_limit_s;
        was_late && self.quiet_s().is_none_or(|quiet_s| quiet_s > self.lock_limit(locker))
    }

    /// Whether this may be a worker whose job still has time. If its age is hidden, the oldest job's stands in.
    pub(in crate::diagnosis) fn is_in_time(&self, locker: &RowLocker) -> bool {
        let oldest_s = self.sample.vitals.oldest_ready.current().copied().flatten();
        let held_s = locker.seconds.or(oldest_s).unwrap_or(0.0);
        self.may_be_lease(locker) && held_s <= self.lock_limit(locker)
    }

    /// The ready jobs that only look so, because workers hold them. None count once a holder has overrun or failed.
    pub(in crate::diagnosis) fn rows_at_work(&self) -> u64 {
        let Some(locks) = &self.sample.row_locks else { return 0 };
        let mut holders = self.sample.row_lockers().filter(|locker| locker.rows > 0);
        if locks.is_taken_again || !holders.all(|locker| self.is_in_time(locker)) {
            return 0;
        }
        self.sample
            .row_lockers()
            .filter(|locker| !self.is_late_without_work(locker))
            .map(|locker| locker.rows)
            .sum()
    }

    /// The job that a worker locks or claims again and again without getting it done. A few quick retries don't count.
    pub(in crate::diagnosis) fn retaken_job(&self) -> Option<&'a RetakenJob> {
        let locked = self.sample.row_locks.as_ref().and_then(|locks| locks.retaken.as_ref());
        let job = locked.or(self.sample.activity.reclaimed.as_ref())?;
        let unseen_s = self.ago_s(job.seen_at);
        let oldest_s = self.sample.vitals.oldest_ready.current().copied().flatten();
        let still_waits = job.has_lease
            || oldest_s.is_some_and(|it| job.due.is_none_or(|due| self.ago_s(due) <= it + SAME_AGE_S));
        // A worker may pause between two tries.
        let usual_gap_s = (job.seen_at - job.since).as_seconds_f64() / job.times as f64;
        let goes_on = unseen_s <= (JUST_NOW_S * 2.0).max(usual_gap_s * 4.0);
        let is_lasting = job.times >= 3 && self.ago_s(job.since) >= JUST_NOW_S;
        (is_lasting && still_waits && goes_on).then_some(job)
    }

    /// The longest wait of a job that isn't among the [`Facts::rows_at_work`]. `None` if none is, or that wait is unknown.
    pub(super) fn oldest_beside_held_rows(&self) -> Option<f64> {
        let held = self.rows_at_work();
        if held == 0 {
            return None;
        }
        let mut free_s = self.sample.row_lockers().find_map(|locker| locker.held.as_ref()?.free_waited_s);
        for locker in self.sample.row_lockers().filter(|locker| self.is_late_without_work(locker)) {
            let waited_s = locker.held.as_ref().and_then(|held| held.waited_s);
            if waited_s > free_s {
                free_s = waited_s;
            }
        }
        let are_all_held = self.sample.counts.ready.exact_value().is_some_and(|ready| *ready <= held);
        free_s.or(are_all_held.then_some(0.0))
    }

    /// The session that keeps workers waiting. Whoever waits for the locker of a due job is taken for a worker.
    pub(in crate::diagnosis) fn awaited_session(&self) -> Option<AwaitedSession<'a>> {
        let sessions = self.sample.sessions.current()?;
        let stands = self.quiet_s().is_none_or(|quiet_s| quiet_s > self.shortest_patience(None));
        let worker = self.worker_sessions().and_then(|all| all.waiting_pid).filter(|_| stands);
        for waiter in sessions {
            let Some(blocker) = first_blocker(sessions, waiter) else { continue };
            let locker = self.sample.row_lockers().find(|locker| locker.pid == Some(blocker.pid));
            let is_claim = blocker.transaction_age.is_some_and(|age| age < RowLocker::LONGEST_CLAIM_S);
            if is_claim || locker.is_none() && worker != Some(waiter.pid) {
                continue;
            }
            let waits_for_it =
                |other: &&Session| first_blocker(sessions, other).is_some_and(|it| it.pid == blocker.pid);
            let waiters = sessions.iter().filter(waits_for_it).count() as u64;
            return Some(AwaitedSession { session: blocker, waiters });
        }
        None
    }
}

/// The head of the line in which this session waits. `None` if it doesn't wait, or in a deadlock.
fn first_blocker<'a>(sessions: &'a [Session], waiter: &Session) -> Option<&'a Session> {
    let mut wait = waiter.lock.as_ref()?;
    for _ in sessions {
        let blocker = sessions.iter().find(|session| wait.by.contains(&session.pid))?;
        match &blocker.lock {
            Some(next) => wait = next,
            None => return Some(blocker),
        }
    }
    None
}

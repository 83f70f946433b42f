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
    /// The ready jobs that only look so, because workers hold them. None count once a holder has overrun or failed.
    pub(in crate::diagnosis) fn rows_at_work(&self) -> u64 {
        let Some(locks) = &self.sample.row_locks else { return 0 };
        let mut holders = self.sample.row_lockers().filter(|locker| locker.rows > 0);
        if locks.is_taken_again || !holders.all(|locker| is_in_time(*self, locker)) {
            return 0;
        }
        self.sample
            .row_lockers()
            .filter(|locker| !is_late_without_work(*self, locker))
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

/// Whether this lock may be a worker's lease, as it is where a table has no running state.
pub(in crate::diagnosis) fn may_be_lease(facts: Facts<'_>, locker: &RowLocker) -> bool {
    let holds_by_lock = facts.sample.row_locks.is_some()
        || matches!(facts.sample.counts.running.trouble(), Some(Trouble::NotApplicable(_)));
    let is_stranger = facts.sample.ways.only_drain_locks_rows && locker.held.is_none();
    holds_by_lock && !is_stranger && locker.prepared.is_none()
}

/// How long a worker may keep the lock on a job of this type, or on one of any.
fn lock_limit_of(facts: Facts<'_>, job_type: Option<&str>) -> f64 {
    let own = facts.sample.ways.limit(job_type, |limits| limits.longest_run_s);
    own.unwrap_or(STOPPED_AFTER_S.max(facts.wait_limit(job_type)))
}

/// The longest of a limit for its jobs. If their types weren't read, they may be of any type that waits.
fn longest_limit(facts: Facts<'_>, locker: &RowLocker, limit_of: impl Fn(Option<&str>) -> f64) -> f64 {
    let mut limits = Vec::new();
    match &locker.held {
        Some(held) => limits.extend(held.jobs.iter().map(|job| limit_of(Some(&job.job_type)))),
        None => limits.extend(facts.ready_types().map(|of| limit_of(Some(&of.job_type)))),
    }
    limits.into_iter().max_by(f64::total_cmp).unwrap_or(limit_of(None))
}

fn lock_limit(facts: Facts<'_>, locker: &RowLocker) -> f64 {
    longest_limit(facts, locker, |job_type| lock_limit_of(facts, job_type))
}

/// Whether it holds a job that was late when it began, and no job has ended within the limit of its lock. A relay that
/// times out and rolls back always has a young transaction.
fn is_late_without_work(facts: Facts<'_>, locker: &RowLocker) -> bool {
    let Some(waited_s) = locker.held.as_ref().and_then(|held| held.waited_s) else { return false };
    let wait_limit_s = longest_limit(facts, locker, |job_type| facts.wait_limit(job_type));
    let was_late = waited_s - locker.seconds.unwrap_or(0.0) > wait_limit_s;
    was_late && facts.quiet_s().is_none_or(|quiet_s| quiet_s > lock_limit(facts, locker))
}

/// Whether this may be a worker whose job still has time. If its age is hidden, the oldest job's stands in.
pub(in crate::diagnosis) fn is_in_time(facts: Facts<'_>, locker: &RowLocker) -> bool {
    let oldest_s = facts.sample.vitals.oldest_ready.current().copied().flatten();
    let held_s = locker.seconds.or(oldest_s).unwrap_or(0.0);
    may_be_lease(facts, locker) && held_s <= lock_limit(facts, locker)
}

/// The longest wait of a job that isn't among the [`Facts::rows_at_work`]. `None` if none is, or that wait is unknown.
pub(super) fn oldest_beside_held_rows(facts: Facts<'_>) -> Option<f64> {
    let held = facts.rows_at_work();
    if held == 0 {
        return None;
    }
    let mut free_s = facts.sample.row_lockers().find_map(|locker| locker.held.as_ref()?.free_waited_s);
    for locker in facts.sample.row_lockers().filter(|locker| is_late_without_work(facts, locker)) {
        let waited_s = locker.held.as_ref().and_then(|held| held.waited_s);
        if waited_s > free_s {
            free_s = waited_s;
        }
    }
    let are_all_held = facts.sample.counts.ready.exact_value().is_some_and(|ready| *ready <= held);
    free_s.or(are_all_held.then_some(0.0))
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

/// A row lock that's a lease is normal for as long as a run may take. But once other jobs are late, and none has finished for as
/// long, the holder of the oldest lock hangs, however few rows it has.
pub(in crate::diagnosis) fn hung_relay(facts: Facts<'_>) -> Option<&RowLocker> {
    let late = &facts.waits().latest;
    if !late.is_late() || facts.quiet_s().is_some_and(|quiet_s| quiet_s <= late.limit_s) {
        return None;
    }
    let holds_jobs =
        |locker: &&RowLocker| locker.rows > 0 && may_be_lease(facts, locker) && !locker.is_own_job();
    let held_s = |locker: &RowLocker| locker.seconds.unwrap_or(0.0);
    let oldest =
        facts.sample.row_lockers().filter(holds_jobs).max_by(|a, b| held_s(a).total_cmp(&held_s(b)))?;
    (held_s(oldest) > late.limit_s).then_some(oldest)
}

//! Does a relay hang on the rows that it holds?
//!
//! Where row locks are the leases, a lock is normal for as long as a run may take. But once other jobs are late, and none has
//! finished for as long, the holder of the oldest lock is the cause, however few rows it has.
//!
//! Example: a relay locked its batch of two messages 90 s ago, and 300 others wait. It's named now, and pages after five minutes.

use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::jobs::row_locks::may_be_lease;
use crate::model::RowLocker;

pub(in crate::diagnosis) fn hung_relay(facts: Facts<'_>) -> Option<&RowLocker> {
    let limit_s = facts.waits().latest.limit_s;
    if !facts.waits().latest.is_late() || facts.quiet_s().is_some_and(|quiet_s| quiet_s <= limit_s) {
        return None;
    }
    let holds_jobs =
        |locker: &&RowLocker| locker.rows > 0 && may_be_lease(facts, locker) && !locker.is_own_job();
    let held_s = |locker: &RowLocker| locker.seconds.unwrap_or(0.0);
    let oldest =
        facts.sample.row_lockers().filter(holds_jobs).max_by(|a, b| held_s(a).total_cmp(&held_s(b)))?;
    (held_s(oldest) > limit_s).then_some(oldest)
}

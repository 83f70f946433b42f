//! A lock on the table holds up living workers: they send no heartbeat, renew no lease and finish no job.
//!
//! So a limit that passes during the lock proves nothing, until it has passed once more after the lock.
//!
//! Example: a worker is dead after 30 s without a heartbeat. A migration locks the table for nine minutes. The worker is dead only if
//! it's still silent 30 s after the migration.

use chrono::{DateTime, TimeDelta, Utc};

use crate::model::Sample;

/// The graphs go back this far.
const KEPT_FOR: TimeDelta = TimeDelta::hours(1);

/// The time for which the table was locked without a break.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct LockSpan {
    /// `None` for a prepared transaction.
    pub pid: Option<i32>,
    pub from: DateTime<Utc>,
    /// The last sample that had the lock.
    pub until: DateTime<Utc>,
}

impl LockSpan {
    /// The lock of this sample, or else the one from `before`.
    pub(super) fn last(before: Option<Self>, sample: &Sample) -> Option<Self> {
        let now = sample.taken_at;
        let known = before.filter(|lock| lock.until <= now && now - lock.until < KEPT_FOR);
        let mut locks = sample.evidence.table_locks.current().into_iter().flatten();
        let Some(lock) = locks.find(|lock| lock.lasts()) else { return known };
        let lasted = TimeDelta::try_milliseconds((lock.seconds? * 1e3) as i64)?;
        let mut from = now.checked_sub_signed(lasted)?;
        if let Some(known) = known.filter(|known| known.until >= from) {
            from = from.min(known.from);
        }
        Some(Self { pid: lock.pid, from, until: now })
    }

    /// Whether the lock goes on, or has been gone for at most `limit_s`.
    pub(super) fn is_within(self, limit_s: f64, now: DateTime<Utc>) -> bool {
        (now - self.until).as_seconds_f64() <= limit_s
    }
}

//! A lock on the table holds up living workers: they send no heartbeat, renew no lease and finish no job.
//!
//! So a limit that passes during the lock proves nothing, until it has passed once more after the lock.
//!
//! Example: a worker is dead after 30 s without a heartbeat. A migration locks the table for nine minutes. The worker is dead only if
//! it's still silent 30 s after the migration.

use chrono::{DateTime, TimeDelta, Utc};

use crate::model::constants::{FACT_IS_OVER_S, JUST_NOW_S};
use crate::model::{Sample, Trouble};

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

/// The samples in a row in which the table was locked, by whichever session.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct LockStreak {
    pub from: DateTime<Utc>,
    until: DateTime<Utc>,
    /// Whether the sample just before had no lock.
    pub is_start_seen: bool,
}

impl LockStreak {
    /// `before_at` is the time of the sample that `before` comes from. A gap of a moment between two holders is no break.
    pub(super) fn next(before: Option<Self>, before_at: DateTime<Utc>, sample: &Sample) -> Option<Self> {
        let now = sample.taken_at;
        let known = before.filter(|streak| streak.until <= now);
        let is_locked = sample.counts.ready.trouble() == Some(&Trouble::Locked)
            || sample.evidence.table_locks.current().is_some_and(|locks| !locks.is_empty());
        if !is_locked {
            return known.filter(|streak| (now - streak.until).as_seconds_f64() <= FACT_IS_OVER_S);
        }
        let pause_s = (now - before_at).as_seconds_f64();
        let is_start_seen = pause_s > 0.0 && pause_s <= sample.cost.longest_pause_s(JUST_NOW_S);
        Some(Self { until: now, ..known.unwrap_or(Self { from: now, until: now, is_start_seen }) })
    }
}

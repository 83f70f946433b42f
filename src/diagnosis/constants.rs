//! The times and counts that decide a level, each with its reason. Names that end in `_S` are seconds.

use chrono::TimeDelta;

// Harm

/// A queue without work for this long has stopped. A deploy or a restart takes less.
pub(crate) const STOPPED_AFTER_S: f64 = 300.0;
/// A job is very late at this many times its limit. `check` has the same factor between its two ranges.
pub(crate) const VERY_LATE: f64 = 10.0;
/// A backlog that's gone within this time needs nobody to get up.
pub(crate) const WORKED_OFF_WITHIN_S: f64 = 3600.0;
/// Up to this many overtaken jobs are leftovers. More of them are a type that starves.
pub(crate) const MOST_LEFTOVERS: usize = 10;
/// Nobody waits for a job or a lease of this age any more.
pub(crate) const FORGOTTEN_AFTER: TimeDelta = TimeDelta::days(7);

// Progress

/// A job that has been due for longer waits. A free worker that's woken, or that polls often, takes it sooner.
pub(crate) const WAITS_S: f64 = 3.0;
/// What happened within this time still describes the present.
pub(crate) const JUST_NOW_S: f64 = 10.0;
/// This many missing ids are more than a few rollbacks or a restart of the server use up.
pub(crate) const MISSING_IDS: i64 = 50;
/// A later attempt than this may be part of a crash loop. The second is normal after a deploy.
pub(crate) const FRESH_ATTEMPTS: i64 = 2;
/// Waiting jobs that vanish in three samples with at most this time between them weren't purged at one go.
pub(crate) const VANISH_WITHIN_S: f64 = 60.0;
/// Longer gaps count, too, if they differ by at most this factor: a timer may start the workers.
pub(crate) const SAME_RHYTHM: f64 = 2.0;

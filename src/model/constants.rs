//! The times and counts that decide a level, each with its reason. Names that end in `_S` are seconds.

use chrono::TimeDelta;

// Harm

/// Fewer jobs of one type are no flood.
pub(crate) const FLOOD_JOBS: u64 = 1_000;
/// A queue without work for this long has stopped. A deploy or a restart takes less.
pub(crate) const STOPPED_AFTER_S: f64 = 300.0;
/// A locked table pages after this time. Nobody can help with a migration that's over sooner.
pub(crate) const LOCK_PAGES_AFTER_S: f64 = 60.0;
/// A job is very late at this many times its limit. `check` has the same factor between its two ranges.
pub(crate) const VERY_LATE: f64 = 10.0;
/// A backlog that's gone within this time needs nobody to get up.
pub(crate) const WORKED_OFF_WITHIN_S: f64 = 3600.0;
/// If this many jobs are stuck, work is owed although none waits.
pub(crate) const MANY_STUCK: usize = 20;
/// Up to this many overtaken jobs are leftovers. More of them are a type that starves.
pub(crate) const MOST_LEFTOVERS: usize = 10;
/// This many later jobs that have ended, or missing ids for each late job, show that they were overtaken.
/// If rollbacks took them, the next job still pages.
pub(crate) const OVERTAKING_IDS: i64 = 5;
/// Nobody waits for a job or a lease of this age any more.
pub(crate) const FORGOTTEN_AFTER: TimeDelta = TimeDelta::days(7);
/// An older read of the waiting jobs by type says nothing about a named queue.
pub(crate) const TYPES_ARE_OLD_S: f64 = 60.0;

// Progress

/// A job that has been due for longer waits. A free worker that's woken, or that polls often, takes it sooner.
pub(crate) const WAITS_S: f64 = 3.0;
/// What happened within this time still describes the present.
pub(crate) const JUST_NOW_S: f64 = 10.0;
/// This many missing ids are more than a few rollbacks or a restart of the server use up.
pub(crate) const MISSING_IDS: i64 = 50;
/// From this many missing ids a second, jobs probably get done. Fewer may be inserts that aren't committed yet.
pub(crate) const HINTED_RATE: f64 = 0.5;
/// A later attempt than this may be part of a crash loop. The second is normal after a deploy.
pub(crate) const FRESH_ATTEMPTS: i64 = 2;
/// Waiting jobs that vanish in three samples with at most this time between them weren't purged at one go.
pub(crate) const VANISH_WITHIN_S: f64 = 60.0;
/// Longer gaps count, too, if they differ by at most this factor: a timer may start the workers.
pub(crate) const SAME_RHYTHM: f64 = 2.0;

// Waiting jobs

/// Shares of the limit for the oldest ready job. With the default of 60 s they are 10, 15 and 36 s.
/// No wait shorter than this is a problem, however quick the queue usually is.
pub(crate) const SHORTEST_WAIT: f64 = 1.0 / 6.0;
/// The same for the time that a job runs.
pub(crate) const SHORTEST_RUN: f64 = 0.25;
/// Without a past to compare with, workers may poll this rarely.
pub(crate) const UNKNOWN_WAIT: f64 = 0.6;
/// Seconds that a poll may come late.
pub(crate) const POLL_SLACK_S: f64 = 5.0;
/// Seconds that a library may take to pass a key on.
pub(crate) const HANDOVER_S: f64 = 5.0;
/// A job type counts as skipped if it has waited this many times as long as any type that gets done.
pub(crate) const SKIPPED_TYPE: f64 = 10.0;
/// Tolerance for comparing two measurements of the same job's age, in seconds.
pub(crate) const SAME_AGE_S: f64 = 1.0;
/// A statement or a heartbeat this long after work stopped wasn't just the end of the last job.
pub(crate) const AFTER_THE_STOP_S: f64 = 4.0;

// Backlogs

/// The backlog must grow by this share of the jobs that end, and by [`GROWTH_JOBS`] within the span of a rate.
pub(crate) const GROWTH_SHARE: f64 = 0.1;
pub(crate) const GROWTH_JOBS: f64 = 5.0;
/// Fewer ready jobs are no backlog, whatever the rates say.
pub(crate) const SMALLEST_BACKLOG: u64 = 10;
/// This many ready jobs are a backlog, however young they are.
pub(crate) const LARGE_BACKLOG: u64 = 100;
/// If no job has started or ended for this many seconds, the problem is another one.
pub(crate) const MOVES_WITHIN_S: f64 = 6.0;
/// Arrival and completion rates that differ by less than this share count as equal.
pub(crate) const RATE_NOISE: f64 = 0.05;

// Workers and wake-ups

/// A worker whose last heartbeat is older than this many seconds can't account for recently finished jobs.
pub(crate) const RECENT_REPORT_S: f64 = 20.0;
/// A worker's statement shows for this long that it lives. An idle one may only send a heartbeat each minute.
pub(crate) const ACTIVE_FOR_S: f64 = 120.0;
/// Seconds that a worker may take to start a job without anything being wrong.
pub(crate) const PICK_UP_S: f64 = 2.0;
/// Every worker scans once per fallback interval. The heartbeat that shows the scan may lag by this many seconds.
pub(crate) const REPORT_S: f64 = 10.0;
/// Shorter limit on a job's wait, in seconds, for when pgwake's own listener receives no wake-ups either.
pub(crate) const NOT_ANNOUNCED: f64 = 0.5;
/// In a library's queue, the wait must be this long, too, because many of their workers also poll every few seconds.
pub(crate) const NOT_POLLED_S: f64 = 6.0;
/// Without a past to compare with, it must be this many times the library's default poll, and at least [`JUST_NOW_S`].
pub(crate) const FAR_BEYOND_POLL: f64 = 3.0;
/// A job that has waited for less may still be claimed at once.
pub(crate) const AT_ONCE_S: f64 = 0.5;
/// This many jobs in a row don't come just before a poll by chance.
pub(crate) const PROMPT_JOBS: u32 = 3;

// Runs

/// The usual run time of a type is known after this many runs on record, or [`SEEN_RUNS`] that pgwake saw itself.
pub(crate) const RECORDED_RUNS: u64 = 5;
pub(crate) const SEEN_RUNS: u64 = 3;
/// A job is far too long if it has run this many times as long as any before it.
pub(crate) const FAR_LONGER: f64 = 5.0;
/// A job whose type has no past is long after this many seconds, if other jobs end and its worker may be dead.
pub(crate) const BESIDE_OTHERS_S: f64 = 900.0;
/// Any other job whose type has no past is long after this many seconds.
pub(crate) const WITHOUT_PAST_S: f64 = 3600.0;

// Failures

/// The share of failures is taken among at least this many jobs, so that everyday failures don't reach it by chance.
pub(crate) const LAST_JOBS: u64 = 20;
/// From this share, jobs fail. One customer's bad endpoint stays below it.
pub(crate) const FAILING_SHARE: f64 = 0.6;
/// The same where successes are only seen to go, which overstates them.
pub(crate) const PROBABLE_SHARE: f64 = 0.5;
/// From this share, for as long as [`STOPPED_AFTER_S`], work has as good as stopped.
pub(crate) const BROKEN_SHARE: f64 = 0.9;
/// An alert ends this far below its share. Among 20 jobs, chance moves a share that much.
pub(crate) const SHARE_MARGIN: f64 = 0.2;
/// After this time without a failure, nobody needs to get up any more, however rare the jobs are.
pub(crate) const BROKEN_IS_OVER_S: f64 = 3600.0;
/// After this time without a failure, the warning ends, too. The type may no longer be in use.
pub(crate) const FAILURES_ARE_OLD_S: f64 = 86_400.0;
/// Fewer failed jobs in a row than this may be a coincidence.
pub(crate) const FEW_FAILED: u64 = 5;
/// The same where it isn't known whether successes lie between them.
pub(crate) const MANY_FAILED: u64 = 10;
/// Ten failures hardly ever come this many times as quickly as usual by chance.
pub(crate) const FAR_QUICKER: f64 = 10.0;
/// Seconds without a success before failures count. One bad batch fails at once, and the next one succeeds.
pub(crate) const FAILS_FOR_S: f64 = 5.0;
/// Seconds of watching that show whether anything moves at all.
pub(crate) const MOVES_SHOW_S: f64 = 1.0;
/// This many running jobs need evidence that others succeed. In some libraries, a job that failed keeps its lease.
pub(crate) const MANY_HELD: u64 = 10;

// What the table remembers

/// A type whose last jobs have died this often in a row is no longer unlucky.
pub(crate) const DEATHS_IN_A_ROW: u64 = 3;
/// From this share of the last hour's ends, and from [`LAST_JOBS`], deaths are a steady loss.
pub(crate) const LOSS_SHARE: f64 = 0.2;
/// A scheduler may add its job this late. pg-boss takes up to a minute.
pub(crate) const SCHEDULER_LATE_S: f64 = 120.0;
/// A type that came like clockwork is absent after this many turns. A nightly job misses two on a weekend.
pub(crate) const MISSED_TURNS: f64 = 3.0;
/// Runs that take this many times as long as usual explain a backlog.
pub(crate) const SLOWER: f64 = 3.0;

// Alerts

/// Seconds that a yes-or-no condition must stay clear before its alert ends.
pub(crate) const FACT_IS_OVER_S: f64 = 3.0;
/// Seconds that a `ConfirmedFact` has already held by the time of its first verdict.
pub(crate) const CONFIRMED_FOR_S: f64 = 2.0;
/// A type in the slots stays blamed, and a growing backlog keeps its warning, for this long after the evidence has gone.
pub(crate) const LINGERS_S: f64 = 30.0;
/// A firing alert can only end when its value is below this share of the limit.
pub(crate) const MARGIN: f64 = 0.9;

/// A worker or a job is silent once its second heartbeat is well overdue.
pub(crate) const MISSED_BEATS: f64 = 2.5;

/// The cells that a line of the verdict has in a terminal of 80 columns.
pub(crate) const SENTENCE_CELLS: usize = 76;

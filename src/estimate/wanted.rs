//! What a sample asks of the next pass.

use chrono::{DateTime, Utc};

use super::clients::ClientsWanted;
use super::last_figures::LastFigures;
use crate::model::constants::{JUST_NOW_S, STOPPED_AFTER_S};
use crate::model::{LockedRows, Sample};

/// Seconds after which a due job is checked for a row lock. A healthy worker claims it sooner.
const LOCK_CHECK_AFTER_S: f64 = 1.0;
const LONGEST_LULL_S: f64 = 86_400.0;

/// How often the leases are read between two samples.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum GlimpsePace {
    /// About once a second, which catches the most runs with a number of reads.
    Spread,
    /// As often as the budget allows, because a running job needs its usual time now.
    Dense,
}

#[derive(Default)]
pub(crate) struct Wanted {
    /// The leases between two samples, which show the runs that leave no row.
    pub glimpses: Option<GlimpsePace>,
    /// Exact sums of the failed jobs, because a type's deaths may raise a warning.
    pub deaths: bool,
    /// Whether the first due rows are locked.
    pub row_locks: bool,
    /// The sessions that had locked these rows.
    pub locked_rows: Option<LockedRows>,
    /// The idle holders of advisory locks, because no job starts.
    pub idle_lock_holders: bool,
    /// All sessions, to match them with workers and leases.
    pub backends: bool,
    /// Each of thousands of leases, because findings need those of a dead worker.
    pub all_leases: bool,
    /// The rows in unknown states as soon as rows leave the counts, before they're taken for finished jobs.
    pub other_states: bool,
    /// The jobs that were cancelled in this time.
    pub cancelled_in: Option<Lull>,
    /// Jobs per second, for the reads whose size or pace depends on that.
    pub arrival_rate: Option<f64>,
    pub clients: ClientsWanted,
}

/// A time without work that would be a page if a job had waited for all of it.
#[derive(Clone, Copy)]
pub(crate) struct Lull {
    began: Option<DateTime<Utc>>,
    known_since: Option<DateTime<Utc>>,
}

impl Lull {
    pub(super) fn of(sample: &Sample) -> Option<Self> {
        let pace = sample.activity.pace.as_ref()?;
        let last_resume = sample.activity.resumed.first().map(|resumed| resumed.at);
        let began = pace.only_restarts_since.or(pace.last_progress).max(last_resume);
        let lull = Self { began, known_since: pace.known_since };
        // The cancelled jobs may have been paused.
        let has_pauses = sample.pauses.value().is_some_and(|all| !all.is_empty());
        (lull.seconds(sample.taken_at) > STOPPED_AFTER_S && !has_pauses).then_some(lull)
    }

    pub(crate) fn seconds(self, now: DateTime<Utc>) -> f64 {
        seconds_since(self.began, now)
    }

    /// For how long a success would have been seen.
    pub(crate) fn known_s(self, now: DateTime<Utc>) -> f64 {
        seconds_since(self.known_since, now)
    }
}

fn seconds_since(then: Option<DateTime<Utc>>, now: DateTime<Utc>) -> f64 {
    then.map_or(LONGEST_LULL_S, |then| (now - then).as_seconds_f64().min(LONGEST_LULL_S))
}

/// Whether due jobs wait, so that row locks may be the reason.
pub(super) fn may_wait_for_locks(read: &LastFigures) -> bool {
    let oldest = read.vitals.oldest_ready.current().copied().flatten();
    let has_expired = read.counts.expired.current().is_some_and(|jobs| *jobs > 0);
    has_expired || oldest.is_some_and(|seconds| seconds >= LOCK_CHECK_AFTER_S)
}

/// Whether a job has waited for some seconds, and none has started meanwhile.
pub(super) fn stands_still(sample: &Sample) -> bool {
    let waited_s = sample.vitals.oldest_ready.current().copied().flatten().unwrap_or(0.0);
    let last_progress = sample.activity.pace.as_ref().and_then(|pace| pace.last_progress);
    waited_s >= JUST_NOW_S
        && last_progress.is_none_or(|at| (sample.taken_at - at).as_seconds_f64() >= JUST_NOW_S)
}

//! The counts of one pass, and the difference between two.

use chrono::{DateTime, TimeDelta, Utc};

use crate::model::{Counts, JobState, Quality, Reading, Trouble, Turnover};

/// The rate of finished jobs is averaged over this period, because the counts aren't all read at the same instant.
pub(super) const DONE_WINDOW: TimeDelta = TimeDelta::seconds(5);

/// The figures of one pass. A sum is `None` unless its counts are exact.
#[derive(Clone, Debug, PartialEq)]
pub(in crate::estimate) struct JobCounts {
    pub at: DateTime<Utc>,
    pub arrived: Result<Option<i64>, Trouble>,
    /// The open transactions that have taken ids.
    pub inserters: Vec<String>,
    /// Jobs that are neither done nor failed.
    rest: Option<i64>,
    failed: Option<i64>,
    /// Whether the failed jobs were counted in an earlier pass.
    is_failed_old: bool,
    /// Whether the table can't tell some state, whose jobs are then in neither sum.
    pub lacks_state: bool,
    /// Why a count that's exact at this size couldn't be read.
    pub failure: Option<Trouble>,
}

impl JobCounts {
    pub(in crate::estimate) fn new(
        at: DateTime<Utc>,
        arrived: Result<Option<i64>, Trouble>,
        counts: &Counts,
    ) -> Self {
        let mut states = JobState::ALL.into_iter().filter_map(|state| counts.of(state));
        let is_counted = states.clone().all(|count| count.quality() == Quality::Exact);
        let failure = if is_counted { states.clone().find_map(Reading::failure).cloned() } else { None };
        Self {
            at,
            arrived,
            inserters: Vec::new(),
            lacks_state: states.any(is_lacking),
            failure,
            rest: counts.open(),
            failed: exact(&counts.failed),
            is_failed_old: counts.failed.exact_value().is_some() && counts.failed.at() < Some(at),
        }
    }

    /// Jobs in all states but done.
    pub(super) fn left(&self) -> Option<i64> {
        if self.lacks_state {
            return None;
        }
        Some(self.rest? + self.failed?)
    }

    /// The ids whose jobs are done, or can't be seen.
    pub(super) fn missing_ids(&self) -> Option<i64> {
        Some(self.arrived.clone().ok()?.unwrap_or(0) - self.left()?)
    }

    /// Of the states that were counted in both passes.
    pub(super) fn growth_since(&self, then: &Self) -> Option<i64> {
        let of_all = self.left()? - then.left()?;
        Some(if self.is_failed_old || then.is_failed_old { self.rest? - then.rest? } else { of_all })
    }

    /// Why this table's ids give no rate of done jobs, however well its reads work.
    pub(super) fn lack_of_ids(&self) -> Option<Trouble> {
        if let Err(why) = &self.arrived
            && !why.is_failure()
        {
            return Some(why.clone());
        }
        let is_uncounted = self.lacks_state || self.left().is_none() && self.failure.is_none();
        is_uncounted.then(|| {
            Trouble::NotApplicable("not all counts are exact, and no worker is reporting".to_owned())
        })
    }

    pub(super) fn seconds_since(&self, then: &Self) -> f64 {
        (self.at - then.at).as_seconds_f64()
    }

    pub(super) fn inserted_since(&self, then: &Self) -> Result<i64, Trouble> {
        let is = self.arrived.clone()?.unwrap_or(0);
        let was = then.arrived.clone().map_err(|_| needs_second_sample())?.unwrap_or(0);
        if self.at <= then.at {
            return Err(needs_second_sample());
        }
        if is < was {
            return Err(Trouble::NotApplicable("counter reset".to_owned()));
        }
        Ok(is - was)
    }

    pub(super) fn turnover_since(&self, then: &Self) -> Option<Turnover> {
        // Jobs that have joined an unread state would seem to be gone.
        if self.failure.is_some() || then.failure.is_some() {
            return None;
        }
        let inserted = self.inserted_since(then).ok()?;
        let failed = self.failed.zip(then.failed).map(|(is, was)| is - was);
        let growth = self.rest? - then.rest? + failed.unwrap_or(0);
        Some(Turnover { seconds: self.seconds_since(then), inserted, gone: inserted - growth, failed })
    }

    /// `None` unless all states were counted both times.
    pub(super) fn finished_since(&self, then: &Self) -> Option<i64> {
        self.left().and(then.left())?;
        Some(self.turnover_since(then)?.gone)
    }
}

fn is_lacking(count: &Reading<u64>) -> bool {
    matches!(count.trouble(), Some(Trouble::NotApplicable(_)))
}

fn exact(count: &Reading<u64>) -> Option<i64> {
    if is_lacking(count) {
        return Some(0);
    }
    i64::try_from(*count.exact_value()?).ok()
}

pub(super) fn needs_second_sample() -> Trouble {
    Trouble::NotApplicable("needs a second sample".to_owned())
}

#[cfg(test)]
pub(super) fn counts(second: i64, arrived: i64, ready: Option<i64>) -> JobCounts {
    JobCounts {
        at: DateTime::UNIX_EPOCH + TimeDelta::seconds(second),
        arrived: Ok(Some(arrived)),
        inserters: Vec::new(),
        rest: ready,
        failed: Some(0),
        is_failed_old: false,
        lacks_state: false,
        failure: None,
    }
}

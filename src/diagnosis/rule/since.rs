//! The start of a problem, and the clues by which a finding dates it.
//!
//! A standstill begins no earlier than the last success, even if the backlog is older. Most tables keep only the time of a
//! job's last attempt. A start that comes from such a time, or from the first job that failed for good, says "or earlier".
//! On Jobs and in `pgwake job failures`, an error has the start of its problem, unless older jobs have had it, too.

use chrono::{DateTime, TimeDelta, Utc};

use super::culprit::Culprit;
use crate::diagnosis::state::facts::Facts;
use crate::model::{Reading, Rebuilt};

/// The start of a problem, by the server's clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Since {
    pub at: DateTime<Utc>,
    /// Whether nothing is known about the time before, so that it may have begun earlier.
    pub or_earlier: bool,
}

impl Since {
    pub(in crate::diagnosis) fn before(at: DateTime<Utc>, seconds: f64) -> Option<Self> {
        let at = at.checked_sub_signed(TimeDelta::try_milliseconds((seconds * 1e3) as i64)?)?;
        Some(Self { at, or_earlier: false })
    }

    pub(in crate::diagnosis) fn at(at: DateTime<Utc>) -> Self {
        Self { at, or_earlier: false }
    }

    /// `since 03:07 (5m02s)`, or `since 03:07 or earlier`. `clock` is the start as a time of day.
    pub(crate) fn describe(&self, clock: &str, now: DateTime<Utc>) -> String {
        if self.or_earlier {
            return format!("since {clock} or earlier");
        }
        let lasted = crate::text::age((now - self.at).as_seconds_f64().floor());
        format!("since {clock} ({})", lasted.replace(".0s", "s"))
    }
}

/// What a finding that is bad now can date its start by.
#[derive(Clone, Copy)]
pub(in crate::diagnosis) struct Clues<'a> {
    pub facts: Facts<'a>,
    /// The rows that the finding has blamed.
    pub culprits: &'a [Culprit],
    /// The past as rebuilt from the table, unless the problem began after that was read.
    pub past: Option<&'a Reading<Rebuilt>>,
    /// Whether the problem was there when pgwake began to watch.
    pub was_there: bool,
}

impl Clues<'_> {
    /// This many seconds before the sample.
    pub(in crate::diagnosis) fn ago(&self, seconds: f64) -> Option<Since> {
        Since::before(self.facts.sample.taken_at, seconds)
    }

    /// Like [`Clues::ago`], but not before the last start or end of a job.
    pub(in crate::diagnosis) fn quiet_for(&self, seconds: Option<f64>) -> Option<Since> {
        self.ago([seconds, self.facts.quiet_s()].into_iter().flatten().min_by(f64::total_cmp)?)
    }

    /// Seconds that the oldest ready job has waited, if there is one.
    pub(in crate::diagnosis) fn waited_s(&self) -> Option<f64> {
        Some(self.facts.waits().longest_s).filter(|oldest| *oldest > 0.0)
    }

    /// When the last job started or ended, or else when the first of the waiting ones became due.
    pub(in crate::diagnosis) fn standstill_start(&self) -> Option<Since> {
        self.quiet_for(Some(self.facts.waits().longest_free_s))
    }

    /// When jobs began to pile up. If work went on, the backlog may be far older than its oldest job.
    pub(in crate::diagnosis) fn backlog_start(&self) -> Option<Since> {
        let rebuilt =
            self.past.and_then(|past| Since::before(past.at()?, past.value()?.backlog_since_s()?));
        if rebuilt.is_some() {
            return rebuilt;
        }
        let waited_s = self.waited_s()?;
        let did_work_go_on = self.facts.quiet_s().is_some_and(|quiet_s| quiet_s < waited_s / 2.0);
        Some(Since { or_earlier: self.was_there && did_work_go_on, ..self.ago(waited_s)? })
    }

    pub(in crate::diagnosis) fn first_expiry(&self) -> Option<DateTime<Utc>> {
        self.facts.expired_leases().filter_map(|lease| lease.expires).min()
    }
}

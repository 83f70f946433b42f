//! What the sampler knows about a table that it reads by pages, because it's too large to count or lacks an index.

use std::collections::BTreeMap;

use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};

use crate::model::JobState;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Surveyed {
    /// Every page has been read since then. `None` while some are unread.
    pub swept_since: Option<DateTime<Utc>>,
    /// Whether the number or the age of the ready jobs comes from the pages.
    pub has_waiting: bool,
    /// Why no index gives the age, and which one would.
    pub why_age: Option<String>,
    /// For each state whose count comes from the pages, the jobs that an index has counted just now.
    pub counted: BTreeMap<JobState, u64>,
    /// When jobs were last seen to finish.
    pub last_finish: Option<DateTime<Utc>>,
    /// When the server last counted a change of any row. Jobs may have finished then without pgwake seeing it.
    pub last_change: Option<DateTime<Utc>>,
}

impl Surveyed {
    /// A sweep that has taken up to this many seconds is as good as a count.
    const COUNT_S: f64 = 10.0;

    /// Seconds since the sweep began, if that's too long ago to call it a count.
    pub(crate) fn slow_sweep_s(&self, now: DateTime<Utc>) -> Option<f64> {
        let seconds = (now - self.swept_since?).as_seconds_f64();
        (seconds > Self::COUNT_S).then_some(seconds)
    }

    pub(crate) fn is_count(&self, now: DateTime<Utc>) -> bool {
        self.swept_since.is_some() && self.slow_sweep_s(now).is_none()
    }
}

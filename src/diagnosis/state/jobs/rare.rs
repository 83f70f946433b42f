//! Queues that have too few jobs for a rate per second.

use chrono::{DateTime, Utc};

use crate::model::constants::SMALLEST_BACKLOG;
use crate::model::{Quality, Sample};

const MOST_IN_AN_HOUR: u64 = 60;

pub(crate) struct RareJobs {
    in_last_hour: u64,
    is_bound: bool,
    pub last_success: DateTime<Utc>,
}

impl RareJobs {
    /// `None` unless the table remembers the last hour, it had only a few successes, and none of its jobs has failed in the last minute.
    pub(crate) fn of(sample: &Sample) -> Option<Self> {
        let activity = &sample.activity;
        let (mut in_last_hour, mut is_bound, mut last) = (0, false, None);
        for record in &activity.past.value()?.types {
            in_last_hour += record.last_hour.successes?;
            is_bound |= record.last_hour.is_bound;
            last = last.max(activity.successes.time_of(&record.job_type)).max(record.last_success);
        }
        // The table's past is read seldom, and a queue may have just begun to work.
        let lately = activity.attempts.value()?.all.last_minute;
        let has_backlog = sample.counts.ready.value() >= Some(&SMALLEST_BACKLOG);
        let is_busy =
            sample.flow.done.current().is_some_and(|rate| *rate > if has_backlog { 0.0 } else { 1.0 });
        let is_quiet = lately.failed == 0 && lately.succeeded <= 3 && !is_busy;
        let jobs = Self { in_last_hour, is_bound, last_success: last? };
        ((1..=MOST_IN_AN_HOUR).contains(&in_last_hour) && is_quiet).then_some(jobs)
    }

    /// `5/h`.
    pub(crate) fn rate(&self) -> String {
        format!("{}/h", Quality::of_list(self.is_bound).count(self.in_last_hour))
    }
}

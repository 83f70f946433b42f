//! Finds out whether a table still gets jobs. An application may have abandoned a table that looks like a queue.

use chrono::{DateTime, TimeDelta, Utc};

use super::site::Site;
use crate::estimate::Observation;
use crate::queue::Queue;
use crate::sampler::pacer::{Periodic, Read};

const RECENT: TimeDelta = TimeDelta::days(1);

#[derive(Default)]
pub(super) struct NewestJobReader {
    has_recent_row: Periodic<bool>,
    /// The latest time at which the samples show a new job. A table may not date its rows, or be too large for the read.
    seen_at: Option<DateTime<Utc>>,
    ready_before: Option<u64>,
}

impl NewestJobReader {
    /// Whether the table has got a job within a day.
    pub(super) async fn is_recent(&mut self, site: Site<'_>, queue: &Queue, counted: &Observation) -> bool {
        let now = counted.taken_at;
        let ready = counted.jobs.counts.ready.exact_value().copied();
        if std::mem::replace(&mut self.ready_before, ready).is_some_and(|before| ready > Some(before)) {
            self.seen_at = Some(now);
        }
        let oldest_s = counted.jobs.oldest.exact_value().copied().flatten();
        if self.seen_at.is_some_and(|at| now - at <= RECENT)
            || oldest_s.is_some_and(|s| s <= RECENT.as_seconds_f64())
        {
            return true;
        }
        if self.has_recent_row.is_due() {
            let read = queue.has_job_within(site.session, RECENT.as_seconds_f64());
            _ = self.has_recent_row.run(site.pacer, Read::NewestJob, Box::pin(read)).await;
        }
        self.has_recent_row.value() == Some(&true)
    }
}

//! Reads the first waiting jobs in each pass, and what has become of those of the pass before.

use std::collections::HashMap;
use std::time::Duration;

use chrono::{DateTime, TimeDelta, Utc};
use tokio::join;

use crate::estimate::FirstJobs;
use crate::model::Sample;
use crate::model::constants::{FORGOTTEN_AFTER, MOST_LEFTOVERS};
use crate::postgres::Session;
use crate::queue::{FirstInLine, Queue};

/// One more than may be leftovers, so that the first job behind them is known.
const LIMIT: i64 = MOST_LEFTOVERS as i64 + 1;
/// A table that has grown may need an index.
const PLAN_EVERY: TimeDelta = TimeDelta::minutes(1);

#[derive(Default)]
pub(super) struct FirstJobsReader {
    /// Whether the ids have an index. `None` until that's needed.
    can_find: Option<bool>,
    planned_at: DateTime<Utc>,
    took: Duration,
}

impl FirstJobsReader {
    pub(super) fn begin_pass(&mut self) {
        self.took = Duration::ZERO;
    }

    /// The server's time for finding the first jobs in this pass.
    pub(super) fn took(&self) -> Duration {
        self.took
    }

    /// `None` if the jobs can't be followed in this pass. The figures of the first round report why a table can't be read.
    pub(super) async fn read(
        &mut self,
        session: &Session,
        queue: &Queue,
        sample: &Sample,
        ids: &[String],
    ) -> Option<FirstJobs> {
        // Any number of paused jobs may come first.
        if sample.pauses.value().is_some_and(|all| !all.is_empty()) {
            return None;
        }
        if !ids.is_empty() && (sample.taken_at - self.planned_at).abs() > PLAN_EVERY {
            self.can_find = Some(Box::pin(queue.can_find_jobs(session)).await.ok()?);
            self.planned_at = sample.taken_at;
        }
        let find = async {
            match self.can_find {
                Some(true) => queue.find_jobs(session, ids).await.ok(),
                Some(false) => None,
                None => Some(HashMap::new()),
            }
        };
        let (first, found) = join!(read_first(session, queue, sample), find);
        let First { line, skips_forgotten } = first?;
        self.took = line.took;
        Some(FirstJobs { jobs: line.jobs, skips_forgotten, found })
    }
}

#[derive(Default)]
struct First {
    line: FirstInLine,
    skips_forgotten: bool,
}

async fn read_first(session: &Session, queue: &Queue, sample: &Sample) -> Option<First> {
    let oldest_s = match queue.lacks_due_times() {
        // No index is known to give them, so they're read only where a count is affordable.
        true => (*sample.counts.ready.exact_value()? > 0).then_some(0.0),
        false => *sample.vitals.oldest_ready.exact_value()?,
    };
    let Some(oldest_s) = oldest_s else { return Some(First::default()) };
    let from = sample.taken_at.checked_sub_signed(TimeDelta::try_seconds((oldest_s + 2.0) as i64)?)?;
    let mut line = queue.first_in_line(session, from, LIMIT).await.ok()??;
    let week_ago = sample.taken_at - FORGOTTEN_AFTER;
    let can_skip = queue.is_ordered_by_due() || sample.counts.ready.exact_value().is_some();
    let skips_forgotten = can_skip && line.jobs.len() > MOST_LEFTOVERS && line.jobs[0].due < week_ago;
    if skips_forgotten {
        let newer = queue.first_in_line(session, week_ago, LIMIT).await.ok()??;
        line.jobs.retain(|job| job.due < week_ago);
        line.jobs.extend(newer.jobs);
        line.took += newer.took;
    }
    Some(First { line, skips_forgotten })
}

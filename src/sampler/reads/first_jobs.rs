//! Reads the first waiting jobs in each pass, and what has become of those of the pass before.

use std::collections::HashMap;
use std::time::Duration;

use chrono::TimeDelta;
use tokio::join;

use crate::estimate::{FirstJobs, Observation};
use crate::model::constants::{FORGOTTEN_AFTER, MOST_LEFTOVERS};
use crate::model::{MissedRead, Subject};
use crate::postgres::{Error, Session};
use crate::queue::{FirstInLine, FoundJob, Queue};
use crate::sampler::pacer::{Periodic, SmallRead};

/// One more than may be leftovers, so that the first job behind them is known.
const LIMIT: i64 = MOST_LEFTOVERS as i64 + 1;

#[derive(Default)]
pub(super) struct FirstJobsReader {
    /// Whether the ids have an index. It's asked once that's needed.
    can_find: Periodic<bool>,
    first: Periodic<Option<FirstJobs>>,
    followed: Periodic<Option<HashMap<String, FoundJob>>>,
    took: Duration,
}

impl FirstJobsReader {
    pub(super) fn begin_pass(&mut self) {
        self.took = Duration::ZERO;
        self.first.set_aside();
        self.followed.set_aside();
    }

    /// The server's time for finding the first jobs in this pass.
    pub(super) fn took(&self) -> Duration {
        self.took
    }

    pub(super) fn missed(&self) -> Option<MissedRead> {
        self.first.missed(Subject::FirstJobs).or_else(|| self.followed.missed(Subject::FirstJobs))
    }

    /// `None` if the jobs can't be followed in this pass.
    pub(super) async fn read(
        &mut self,
        session: &Session,
        queue: &Queue,
        read: &Observation,
        ids: &[String],
    ) -> Option<FirstJobs> {
        // Any number of paused jobs may come first.
        if read.jobs.pauses.value().is_some_and(|all| !all.is_empty()) {
            return None;
        }
        let answer = self.follow(session, queue, read, ids).await;
        self.first.keep(answer).map_or(None, Option::take)
    }

    async fn follow(
        &mut self,
        session: &Session,
        queue: &Queue,
        read: &Observation,
        ids: &[String],
    ) -> Result<Option<FirstJobs>, Error> {
        if !ids.is_empty() && self.can_find.is_due() {
            self.can_find.run_small(SmallRead::LookupPlan, Box::pin(queue.can_find_jobs(session))).await?;
        }
        let find = async {
            match self.can_find.value() {
                Some(true) => queue.find_jobs(session, ids).await.map(Some),
                Some(false) => Ok(None),
                None => Ok(Some(HashMap::new())),
            }
        };
        let (first, found) = join!(read_first(session, queue, read), find);
        // Without an answer, the line alone shows what has moved.
        let found = self.followed.keep(found).map_or(None, Option::take);
        let Some(First { line, skips_forgotten }) = first? else { return Ok(None) };
        self.took = line.took;
        Ok(Some(FirstJobs {
            jobs: line.jobs,
            skips_forgotten,
            has_put_off_job: line.has_put_off_job,
            found,
        }))
    }
}

#[derive(Default)]
struct First {
    line: FirstInLine,
    skips_forgotten: bool,
}

async fn read_first(session: &Session, queue: &Queue, read: &Observation) -> Result<Option<First>, Error> {
    let oldest_s = match queue.lacks_due_times() {
        // No index is known to give them, so they're read only where a count is affordable.
        true => read.jobs.counts.ready.exact_value().map(|jobs| (*jobs > 0).then_some(0.0)),
        false => read.jobs.oldest.exact_value().copied(),
    };
    let Some(oldest_s) = oldest_s else { return Ok(None) };
    let Some(oldest_s) = oldest_s else { return Ok(Some(First::default())) };
    let waited = TimeDelta::try_seconds((oldest_s + 2.0) as i64);
    let Some(from) = waited.and_then(|waited| read.taken_at.checked_sub_signed(waited)) else {
        return Ok(None);
    };
    let Some(mut line) = queue.first_in_line(session, from, LIMIT).await? else { return Ok(None) };
    let week_ago = read.taken_at - FORGOTTEN_AFTER;
    let can_skip = queue.is_ordered_by_due() || read.jobs.counts.ready.exact_value().is_some();
    let skips_forgotten = can_skip && line.jobs.len() > MOST_LEFTOVERS && line.jobs[0].due < week_ago;
    if skips_forgotten {
        let Some(newer) = queue.first_in_line(session, week_ago, LIMIT).await? else { return Ok(None) };
        line.jobs.retain(|job| job.due < week_ago);
        line.jobs.extend(newer.jobs);
        line.took += newer.took;
    }
    Ok(Some(First { line, skips_forgotten }))
}

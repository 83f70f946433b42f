//! Decides when the last jobs of each type are read, and how far back.

use std::time::Duration;

use tokio::time::Instant;

use crate::diagnosis::constants::FEW_FAILED;
use crate::estimate::may_show_more;
use crate::model::{Attempts, Limits, Sample};
use crate::postgres::{Error, Session};
use crate::queue::{ActivityPlan, EndedJobs, JobResult, Queue};

/// Rows of the record of attempts. Each further read happens only if the one before leaves a question open.
const DEPTHS: [i64; 3] = [1_000, 6_000, 30_000];
/// The pause that a row earns. It costs the server about a thousandth of that.
const PAUSE_PER_ROW: Duration = Duration::from_millis(3);
/// While few jobs fail, so that the counts change slowly.
const CALM_PAUSE: Duration = Duration::from_secs(30);

#[derive(Default)]
pub(super) struct LastJobsReader {
    read_at: Option<Instant>,
    rows: i64,
    had_many_failures: bool,
    /// When a further read last ran out of time.
    gave_up_at: Option<Instant>,
}

/// What the sampler has just read.
#[derive(Clone, Copy)]
pub(super) struct Known<'a> {
    pub sample: &'a Sample,
    pub attempts: Option<&'a Attempts>,
    pub limits: &'a [Limits],
}

impl Known<'_> {
    fn expectations(&self) -> impl Iterator<Item = &Limits> {
        self.limits
            .iter()
            .filter(|own| own.expect_every_s.is_some() && own.is_for_queue(&self.sample.queue))
    }

    fn may_have_failures(&self) -> bool {
        let failed = &self.sample.counts.failed;
        failed.current() > Some(&0)
            || self
                .attempts
                .is_some_and(|attempts| attempts.all.last_failure_s.is_some() || attempts.all.retrying > 0)
    }

    fn has_many_failures(&self) -> bool {
        let Some(attempts) = self.attempts else { return false };
        let mut each = attempts.types.iter().map(|of| &of.outcomes).chain([&attempts.all]);
        each.any(|of| {
            of.streak >= FEW_FAILED || of.last_minute.failed >= FEW_FAILED.max(of.last_minute.succeeded / 2)
        })
    }

    fn lacks_expected_success(&self, read: &EndedJobs) -> bool {
        self.expectations().any(|own| {
            let mut ends =
                read.types.iter().filter(|of| own.covers(Some(&of.job_type))).flat_map(|of| &of.ends);
            read.reach_s < own.expect_every_s && !ends.any(|end| end.result == JobResult::Succeeded)
        })
    }
}

impl LastJobsReader {
    /// The table can't be read now. Returns whether that outdates an earlier read.
    pub(super) fn interrupt(&mut self) -> bool {
        self.read_at.take().is_some()
    }

    pub(super) fn is_due(&mut self, known: Known<'_>) -> bool {
        let has_many = known.has_many_failures();
        let mut pause = PAUSE_PER_ROW * (self.rows - DEPTHS[0]).max(0) as u32;
        if !std::mem::replace(&mut self.had_many_failures, has_many)
            && !has_many
            && known.may_have_failures()
        {
            pause = pause.max(CALM_PAUSE);
        }
        self.read_at.is_none_or(|at| at.elapsed() >= pause)
    }

    /// `None` if there's nothing to read.
    pub(super) async fn read(
        &mut self,
        session: &Session,
        queue: &Queue,
        plan: &ActivityPlan,
        known: Known<'_>,
    ) -> Result<Option<EndedJobs>, Error> {
        self.read_at = None;
        if !known.may_have_failures() && known.expectations().next().is_none() {
            return Ok(None);
        }
        let Some(mut read) = queue.last_jobs(session, plan, DEPTHS[0]).await? else { return Ok(None) };
        self.rows = read.rows;
        let mut depths = &DEPTHS[1..];
        if self.gave_up_at.is_some_and(|at| at.elapsed() < CALM_PAUSE * 20) {
            depths = &depths[..1];
        }
        for depth in depths {
            if !read.keeps_successes || !(may_show_more(&read) || known.lacks_expected_success(&read)) {
                break;
            }
            match queue.last_jobs(session, plan, *depth).await {
                Ok(further) => read = further.unwrap_or(read),
                Err(e) if e.is_session_lost() => return Err(e),
                Err(_) => {
                    self.gave_up_at = Some(Instant::now());
                    self.rows = DEPTHS[2];
                    break;
                }
            }
            self.rows = read.rows;
        }
        self.read_at = Some(Instant::now());
        Ok(Some(read))
    }
}

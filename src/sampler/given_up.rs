//! Asks whether a person has given up jobs, if the answer may change a rate or a level.

use std::time::Duration;

use tokio::time::Instant;

use crate::estimate::GivenUp;
use crate::model::constants::WAITS_S;
use crate::model::{JobState, Sample};
use crate::postgres::Session;
use crate::queue::Queue;

/// An estimated count changes in every pass.
const PAUSE: Duration = Duration::from_secs(30);
/// A give-up may be committed this long after the time that it records.
const COMMIT_S: f64 = 5.0;

#[derive(Default)]
pub(super) struct GivenUpReader {
    /// The count of failed jobs at the last read.
    failed: u64,
    read_for_leftovers_at: Option<Instant>,
    are_newest_failed: bool,
    last_pass: Option<Instant>,
}

/// What the earlier passes have found.
#[derive(Clone, Copy)]
pub(super) struct Before {
    /// Recorded in the last seconds.
    pub failures: u64,
    pub has_leftovers: bool,
}

impl GivenUpReader {
    /// Without an answer, the jobs count as failures, or as work.
    pub(super) async fn read(
        &mut self,
        session: &Session,
        queue: &Queue,
        sample: &Sample,
        before: Before,
    ) -> GivenUp {
        let failed = sample.counts.failed.current().copied().unwrap_or(0);
        let counted_growth = sample.activity.turnover.and_then(|turnover| turnover.failed);
        let growth = counted_growth.unwrap_or(0);
        let usual_growth = before.failures as i64;
        let has_rested = self.read_for_leftovers_at.is_none_or(|at| at.elapsed() >= PAUSE);

        let mut just_now = 0;
        if growth > usual_growth && queue.ways().is_foreign {
            just_now = queue.newest_given_up(session, growth).await.unwrap_or(0);
            self.are_newest_failed = just_now > 0;
            self.failed = failed;
        } else if sample.counts.failed.exact_value() == Some(&0) || growth > 0 && usual_growth > 0 {
            self.are_newest_failed = false;
        } else if before.has_leftovers && has_rested && failed > 0 && failed != self.failed {
            self.are_newest_failed = queue.newest_given_up(session, failed as i64).await.unwrap_or(0) > 0;
            self.failed = failed;
            self.read_for_leftovers_at = Some(Instant::now());
        }
        let mut given_up = GivenUp {
            just_now,
            are_newest_failed: self.are_newest_failed,
            explain_departures: just_now > 0,
            explain_gaps: false,
        };

        let pause_s = self.last_pass.replace(Instant::now()).map_or(0.0, |at| at.elapsed().as_secs_f64());
        let has_failed_state = queue.has_state(JobState::Failed);
        let does_growth_show_them = has_failed_state && counted_growth.is_some();
        if !does_growth_show_them
            && let Some(&Some(oldest_s)) = sample.vitals.oldest_ready.current()
            && oldest_s >= WAITS_S
            && let Ok(Some(ago_s)) = queue.last_give_up_s(session).await
        {
            given_up.explain_departures |= ago_s <= pause_s + COMMIT_S;
            given_up.explain_gaps = ago_s < oldest_s && !has_failed_state;
        }
        given_up
    }
}

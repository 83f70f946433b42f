//! Have a few jobs of one type each failed several times, while none of that type has succeeded?
//!
//! They're too few for a share or a surge, and back-off keeps them from being late. Jobs that leave the table unseen may be
//! successes of this type, though. That's ruled out if only other types are seen to run for a minute, or if the failed jobs
//! came like clockwork.
//!
//! Example: a sweep is added each minute, and the last eight wait for their fifth attempt. That's a warning, however many mails succeed.

use chrono::{DateTime, Utc};

use super::History;
use super::jobs::LASTING_ATTEMPTS;
use super::seen_successes::SeenSuccesses;
use crate::estimate::times::seconds_between;
use crate::model::constants::{DEATHS_IN_A_ROW, FAILURES_ARE_OLD_S};
use crate::model::{FailedJobs, FailingAgain, LastJobs, Sample};
use crate::queue::{End, EndsOfType};

/// The next job may still succeed after one bad batch.
const LASTS_S: f64 = 60.0;
/// A type with few jobs, or short ones, may not be seen to run in a shorter time.
const SUCCESS_SHOWS_S: f64 = 60.0;
/// No scheduler adds its jobs more often.
const SHORTEST_TURN_S: f64 = 5.0;
/// Two turns of a scheduler differ by less than this factor.
const SAME_TURN: f64 = 1.25;

impl History {
    /// `last` was read at `read_at`.
    pub(super) fn add_failing_again(
        &self,
        last: &mut LastJobs,
        read_at: DateTime<Utc>,
        sample: &Sample,
        seen: &SeenSuccesses,
    ) {
        // The worker of the first jobs in line may have died since they failed.
        if sample.activity.failed_first.is_some() {
            return;
        }
        for of in self.ends.types.iter().filter(|of| !of.is_of_other_types()) {
            // A run that isn't known to have failed may be a success.
            let seen_run = seen.runs_of(&of.job_type).map(|run| run.at).max();
            let success = sample.activity.successes.by_type.get(&of.job_type).copied().max(seen_run);
            let success_s = success.map_or(f64::INFINITY, |at| seconds_between(at, read_at));
            let Some(again) = self.failing_again(of, success_s, sample) else { continue };
            let last_failure_s = self.last_retry_s(of);
            let new = FailedJobs { last_failure_s, ..FailedJobs::default() };
            last.types.entry(of.job_type.clone()).or_insert(new).failing_again = Some(again);
        }
    }

    fn last_retry_s(&self, of: &EndsOfType) -> f64 {
        let times = of.retried.iter().filter_map(|end| end.at.or(end.due));
        times.map(|at| self.ago_s(at)).fold(f64::INFINITY, f64::min)
    }

    fn failing_again(&self, of: &EndsOfType, success_s: f64, sample: &Sample) -> Option<FailingAgain> {
        let first_failure_s = |end: &End| Some(self.ago_s(end.due.or(end.first_failed).or(end.at)?));
        let repeated = of.retried.iter().filter(|end| end.attempts >= LASTING_ATTEMPTS);
        let mut ages =
            Vec::from_iter(repeated.filter_map(first_failure_s).filter(|ago_s| *ago_s < success_s));
        ages.sort_by(f64::total_cmp);
        let since_s = *ages.last()?;
        if (ages.len() as u64) < DEATHS_IN_A_ROW
            || since_s < LASTS_S
            || self.last_retry_s(of) >= FAILURES_ARE_OLD_S
        {
            return None;
        }
        let activity = &sample.activity;
        let is_recorded = activity.attempts.current().is_some_and(|attempts| attempts.has_successes);
        let mut is_too_early = false;
        if !is_recorded && !is_clockwork(&ages) {
            let mut seen_types = activity.pace.iter().flat_map(|pace| &pace.runs);
            if activity.successes.untyped.is_some() && seen_types.all(|runs| runs.job_type == of.job_type) {
                return None;
            }
            is_too_early = activity.seen_ends.is_some_and(|seen| seen.watched_s < SUCCESS_SHOWS_S);
        }
        Some(FailingAgain { jobs: ages.len() as u64, since_s, is_too_early })
    }
}

fn is_clockwork(ages: &[f64]) -> bool {
    let gaps = || ages.windows(2).map(|pair| pair[1] - pair[0]);
    let shortest_s = gaps().fold(f64::INFINITY, f64::min);
    shortest_s >= SHORTEST_TURN_S && gaps().all(|gap_s| gap_s < shortest_s * SAME_TURN)
}

//! When did the failures of the last hour begin? Where they lead the successes by the most, going back in time.

use super::{History, time};
use crate::estimate::relapse::{Ended, HEALTHY_FOR_S, start_of_relapse};
use crate::model::constants::{FEW_FAILED, JUST_NOW_S, LAST_JOBS};
use crate::model::{FailingSince, Stretch, Tally};
use crate::queue::{End, EndsOfType};

pub(super) const HOUR_S: f64 = Stretch::IN_AN_HOUR as f64 * Stretch::SECONDS;
/// Where successes leave no trace, failures belong together if they're at most this many seconds apart.
const TOGETHER_S: f64 = 120.0;
/// The beginning of their failures is found for this many types.
const FAILING_TYPES: usize = 5;
/// The job with this rank by age stands for the retried jobs, so that one or two old stragglers don't.
const RANK: usize = 3;

impl History {
    /// For the queue, and for the types that failed last.
    pub(super) fn failing(&self, reach_s: f64, done_reach_s: Option<f64>) -> Vec<FailingSince> {
        let all = &self.ends.types;
        let mut found = Vec::from_iter(self.failing_since(all, reach_s, done_reach_s));
        // The read has the types that failed last first.
        for of in all.iter().take(FAILING_TYPES) {
            if let Some(since) = self.failing_since(std::slice::from_ref(of), reach_s, done_reach_s) {
                found.push(FailingSince { job_type: Some(of.job_type.clone()), ..since });
            }
        }
        found.sort_by(|a, b| a.job_type.cmp(&b.job_type));
        found
    }

    /// Goes back in time to where failures lead successes by the most.
    fn failing_since(
        &self,
        types: &[EndsOfType],
        reach_s: f64,
        done_reach_s: Option<f64>,
    ) -> Option<FailingSince> {
        let mut ends: Vec<&End> = types.iter().flat_map(|of| self.dated_ends(of)).collect();
        ends.sort_by(|a, b| time(b).total_cmp(&time(a)));
        let relapse = start_of_relapse(ends.iter().map(|end| {
            let failed = u64::from(end.has_failed());
            Ended { at: time(end), jobs: Tally { failed, succeeded: 1 - failed } }
        }));
        if let Some(start) = relapse {
            ends.retain(|end| !end.has_failed() || time(end) > start - HEALTHY_FOR_S);
        }
        let (mut lead, mut best, mut since_s) = (0, 0, None::<f64>);
        let mut is_first_attempt = true;
        let known_s = match done_reach_s {
            Some(seconds) if seconds >= HOUR_S => self.oldest_success_s().unwrap_or(0.0).max(HOUR_S),
            seconds => seconds.unwrap_or(reach_s),
        };
        for end in &ends {
            let ago_s = self.ago_s(time(end));
            let is_apart = since_s.is_some_and(|since_s| ago_s - since_s > TOGETHER_S);
            // Only failures that reach the edge of the hour are followed beyond it.
            let is_over = ago_s > HOUR_S && (since_s.is_none() || best - lead >= LAST_JOBS as i64);
            if ago_s > known_s || is_over || done_reach_s.is_none() && is_apart {
                break;
            }
            lead += if end.has_failed() { 1 } else { -1 };
            if lead > best {
                (best, since_s) = (lead, Some(ago_s));
                is_first_attempt = self.is_first_attempt(end);
            }
        }
        let since_s = since_s?;
        let successes = ends.iter().filter(|end| !end.has_failed());
        // If some jobs succeed anyway, a few successes at the end of the rows don't show that it was better before.
        let do_some_succeed = successes.clone().any(|end| self.ago_s(time(end)) < since_s);
        let may_be_chance = do_some_succeed && best - lead < FEW_FAILED as i64;
        let success_s = successes.map(|end| self.ago_s(time(end))).find(|ago_s| *ago_s >= since_s);
        // A row keeps only the time of its last attempt. The first one wasn't before the job was created.
        let mut retried: Vec<f64> = Vec::new();
        for end in types.iter().flat_map(|of| &of.retried).filter(|end| end.attempts >= 2) {
            retried.extend(end.due.map(|created| self.ago_s(created)));
        }
        retried.sort_by(|a, b| b.total_cmp(a));
        let tried_s = retried.get(RANK - 1).or(retried.last()).copied().unwrap_or(0.0);
        let began_s = tried_s.min(success_s.unwrap_or(f64::INFINITY)).max(since_s);
        let is_overwritten =
            !is_first_attempt && success_s.is_none_or(|ago_s| ago_s - began_s > JUST_NOW_S);
        Some(FailingSince {
            job_type: None,
            since_s: began_s,
            or_earlier: may_be_chance
                || is_overwritten
                || success_s.is_none() && since_s + TOGETHER_S >= reach_s,
        })
    }
}

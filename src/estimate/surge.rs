//! Finds failures that come far more quickly than before, where the share of failed jobs isn't known.

use crate::diagnosis::constants::{
    FAR_QUICKER, FEW_FAILED, MANY_FAILED, OVER_AFTER_S, PRUNED_AFTER_S, QUICK_FAILURES_S, SURGE_IS_OLD_S,
};
use crate::model::Surge;
use crate::queue::FailedIds;

/// What all types have in common.
#[derive(Clone, Copy)]
pub(super) struct Past {
    pub oldest_failure_s: f64,
    pub is_cut: bool,
    pub ids: Option<FailedIds>,
}

impl Past {
    /// For how long failures are known. The ids before the first failed job are jobs that didn't fail.
    fn known_s(self) -> f64 {
        match self.ids {
            Some(ids) if !self.is_cut && self.oldest_failure_s < SURGE_IS_OLD_S => {
                self.oldest_failure_s * (ids.last / (ids.last - ids.first + 1.0)).max(1.0)
            }
            _ => self.oldest_failure_s,
        }
    }

    /// `ages` are those of the failed jobs, newest first. Only those after the last success can be part of a surge.
    pub(super) fn unusual(self, ages: &[f64], last_success_s: f64) -> Option<Surge> {
        let mut best = None;
        let mut best_factor = FAR_QUICKER;
        for jobs in MANY_FAILED as usize..=ages.partition_point(|age| *age < last_success_s) {
            let span_s = ages[jobs - 1].max(1.0);
            let past_s = (span_s * FAR_QUICKER).min(self.known_s() - span_s);
            let before = ages[jobs..].partition_point(|age| *age <= span_s + past_s);
            let factor = jobs as f64 / span_s * past_s / (before + 1) as f64;
            if factor >= best_factor {
                best_factor = factor;
                best = Some(jobs);
            }
        }
        Some(Surge { is_unusual: true, ..describe(&ages[..best?]) })
    }

    /// Failures that have no past to be compared with count if they're quick, and few ids lie between them.
    pub(super) fn without_past(self, ages: &[f64], last_success_s: f64) -> Option<Surge> {
        let ages = &ages[..ages.partition_point(|age| *age < last_success_s.min(QUICK_FAILURES_S))];
        let are_scattered =
            self.ids.is_some_and(|ids| ids.last - ids.first >= ids.count * FEW_FAILED as f64);
        let has_past = !self.is_cut && self.oldest_failure_s > PRUNED_AFTER_S;
        (ages.len() as u64 >= MANY_FAILED && !are_scattered && !has_past).then(|| describe(ages))
    }
}

fn describe(ages: &[f64]) -> Surge {
    // The first and the last failures may be everyday ones.
    let middle = &ages[ages.len() / 4..ages.len() * 3 / 4];
    let gap_s = (middle[middle.len() - 1] - middle[0]) / (middle.len() - 1) as f64;
    let longest_gap_s = middle.windows(2).map(|pair| pair[1] - pair[0]).fold(0.0, f64::max);
    let pause_s = (gap_s * FAR_QUICKER).max(longest_gap_s * 2.0).max(OVER_AFTER_S);
    // A few more failures don't bring a surge back.
    let fifth_s = ages[FEW_FAILED as usize - 1];
    let paused_s =
        if fifth_s > pause_s * 3.0 { Some(fifth_s) } else { (ages[0] > pause_s).then_some(ages[0]) };
    Surge { jobs: ages.len() as u64, since_s: ages[ages.len() - 1], paused_s, ..Surge::default() }
}

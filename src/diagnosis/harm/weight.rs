//! How much the failures in a record weigh. Only the last step is a harm.

use crate::diagnosis::records::record::WorkRecord;
use crate::model::constants::{
    BROKEN_IS_OVER_S, BROKEN_SHARE, DEATHS_IN_A_ROW, FAILING_SHARE, FAILS_FOR_S, FAR_QUICKER, FEW_FAILED,
    LAST_JOBS, LOSS_SHARE, MARGIN, PROBABLE_SHARE, SHARE_MARGIN, STOPPED_AFTER_S,
};

/// How much failures weigh. An alert that fires keeps firing one step below its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Weight {
    NearlyFailing,
    /// Enough to show, and too few or too young for an alarm.
    Suspicious,
    Failing,
    NearlyBroken,
    Broken,
}

impl WorkRecord {
    /// Whether this share of the jobs has failed for minutes, and that hasn't ended.
    pub(super) fn keeps_failing(&self, share: f64) -> bool {
        let goes_on = self.failed_share >= Some(FAILING_SHARE) && self.is_last_failure_recent();
        self.lasting_failed_share >= Some(share) && goes_on && !self.is_paused
    }

    /// Failures are over after ten of their usual gaps, or with the end of a pause.
    fn is_last_failure_recent(&self) -> bool {
        let pause_s = self.failure_gap_s.map_or(BROKEN_IS_OVER_S, |gap_s| gap_s * FAR_QUICKER);
        let pause_s = pause_s.clamp(STOPPED_AFTER_S, BROKEN_IS_OVER_S);
        self.last_failure_s.is_some_and(|seconds| seconds <= pause_s.min(self.resumed_s.unwrap_or(pause_s)))
    }

    fn keeps_dying(&self) -> bool {
        let do_all_die = self.deaths_in_a_row.is_some_and(|jobs| jobs >= DEATHS_IN_A_ROW);
        let is_steady_loss = self.death_share_of_hour.is_some_and(|share| share >= LOSS_SHARE);
        let has_never_succeeded = self.deaths_without_success >= LAST_JOBS && self.is_last_failure_recent();
        (do_all_die || is_steady_loss || has_never_succeeded || self.jobs_failing_again > 0)
            && !self.is_paused
    }

    /// Whether so many jobs fail that it's a warning, and it's unknown how many succeed beside them.
    pub(crate) fn may_all_fail(&self) -> bool {
        let are_many = self.probable_failed_share >= Some(PROBABLE_SHARE);
        are_many && self.failed_share.is_none() && !self.is_paused
    }

    /// `None` if no more jobs fail than on any day.
    pub(crate) fn weight_of_failures(&self) -> Option<Weight> {
        let has_share = |margin: f64| {
            self.failed_share >= Some(FAILING_SHARE - margin)
                || self.probable_failed_share >= Some(PROBABLE_SHARE - margin)
        };
        let fail_in_a_row = |seconds: f64| {
            self.failed_in_a_row >= Some(FEW_FAILED) && self.failed_in_a_row_s > Some(seconds)
        };
        if self.keeps_failing(BROKEN_SHARE) {
            Some(Weight::Broken)
        } else if self.keeps_failing(BROKEN_SHARE - SHARE_MARGIN) {
            Some(Weight::NearlyBroken)
        } else if has_share(0.0) || fail_in_a_row(STOPPED_AFTER_S) || self.keeps_dying() {
            Some(Weight::Failing)
        } else if fail_in_a_row(FAILS_FOR_S) {
            Some(Weight::Suspicious)
        } else {
            let is_nearly_a_loss =
                self.death_share_of_hour.is_some_and(|share| share >= LOSS_SHARE * MARGIN);
            (has_share(SHARE_MARGIN) || (is_nearly_a_loss && !self.is_paused))
                .then_some(Weight::NearlyFailing)
        }
    }
}

//! Whether the failures of the first jobs in line may be why no job succeeds.

use crate::diagnosis::state::facts::Facts;
use crate::model::constants::STOPPED_AFTER_S;
use crate::model::{FailedFirst, Proof};

impl Facts<'_> {
    /// `None` if jobs succeed, or if the first ones are known to be no longer tried.
    pub(in crate::diagnosis) fn failed_first(&self) -> Option<FailedFirst> {
        let failed = self.sample.activity.failed_first?;
        let pace = self.sample.activity.pace.as_ref()?;
        let is_success =
            !matches!(pace.proof, None | Some(Proof::NewJobFailed | Proof::StartSeen | Proof::NotRuledOut));
        let do_jobs_succeed =
            is_success && pace.last_work().is_some_and(|at| self.ago_s(at) <= self.wait_limit(None));
        let is_left_alone =
            !self.are_tried(failed) && (failed.is_dated || failed.watched_s > STOPPED_AFTER_S);
        (!do_jobs_succeed && !is_left_alone).then_some(failed)
    }

    pub(in crate::diagnosis) fn are_tried(&self, failed: FailedFirst) -> bool {
        failed.failed_within_s.is_some_and(|seconds| seconds <= self.wait_limit(None))
    }
}

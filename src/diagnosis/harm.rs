//! Whether the jobs are worth a page: a function of one record for the queue and one for each type. It knows no causes,
//! and no sources.

use serde::Serialize;

use super::constants::{
    BROKEN_IS_OVER_S, BROKEN_SHARE, FAILING_SHARE, FAR_QUICKER, STOPPED_AFTER_S, VERY_LATE,
    WORKED_OFF_WITHIN_S,
};

/// Times are seconds before the sample. Paused jobs and leftovers are in none of these figures.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub(crate) struct WorkState {
    /// `None` for the whole queue.
    #[serde(rename = "type")]
    pub job_type: Option<String>,
    /// The wait of the oldest ready job. For the queue, it's the wait that's furthest beyond its own limit.
    #[serde(rename = "oldest_due_seconds")]
    pub oldest_due_s: Option<f64>,
    #[serde(rename = "wait_limit_seconds")]
    pub wait_limit_s: f64,
    /// When the backlog will be gone, if it shrinks.
    #[serde(rename = "worked_off_in_seconds")]
    pub worked_off_in_s: Option<f64>,
    /// For this long, some job has been due, or many have run far too long.
    #[serde(rename = "owed_for_seconds")]
    pub owed_for_s: Option<f64>,
    /// For the queue, other proof of work stands in where successes can't be read.
    #[serde(rename = "last_success_seconds")]
    pub last_success_s: Option<f64>,
    /// Whether a job runs whose type takes many minutes, and it has neither overrun nor been abandoned.
    pub has_usual_long_run: bool,
    /// Of the last jobs. `None` if few jobs failed, or if the successes of their time aren't known.
    pub failed_share: Option<f64>,
    /// The same, if those failures are spread over minutes.
    pub lasting_failed_share: Option<f64>,
    #[serde(rename = "last_failure_seconds")]
    pub last_failure_s: Option<f64>,
    /// The median time between two of the last failures.
    #[serde(rename = "failure_gap_seconds")]
    pub failure_gap_s: Option<f64>,
    pub is_paused: bool,
}

impl WorkState {
    /// Seconds for which work has been owed, and no job has succeeded.
    pub(crate) fn without_success_s(&self) -> f64 {
        let owed_s = self.owed_for_s.unwrap_or(0.0);
        self.last_success_s.map_or(owed_s, |seconds| seconds.min(owed_s))
    }

    pub(crate) fn is_stopped(&self) -> bool {
        self.without_success_s() > STOPPED_AFTER_S.max(self.wait_limit_s) && !self.has_usual_long_run
    }

    pub(crate) fn is_very_late(&self) -> bool {
        self.stays_later_than(self.wait_limit_s * VERY_LATE)
    }

    /// Whether a job has waited for longer than this, and nothing says that its wait will end soon.
    pub(crate) fn stays_later_than(&self, seconds: f64) -> bool {
        let is_worked_off = self.worked_off_in_s.is_some_and(|seconds| seconds <= WORKED_OFF_WITHIN_S);
        self.oldest_due_s > Some(seconds) && !is_worked_off && !self.has_usual_long_run
    }

    pub(crate) fn is_broken(&self) -> bool {
        self.keeps_failing(BROKEN_SHARE)
    }

    /// Whether this share of the jobs has failed for minutes, and that hasn't ended.
    pub(crate) fn keeps_failing(&self, share: f64) -> bool {
        let pause_s = self.failure_gap_s.map_or(BROKEN_IS_OVER_S, |gap_s| gap_s * FAR_QUICKER);
        let pause_s = pause_s.clamp(STOPPED_AFTER_S, BROKEN_IS_OVER_S);
        let goes_on = self.failed_share >= Some(FAILING_SHARE)
            && self.last_failure_s.is_some_and(|seconds| seconds <= pause_s);
        self.lasting_failed_share >= Some(share) && goes_on && !self.is_paused
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn waiting(seconds: f64) -> WorkState {
        WorkState {
            oldest_due_s: Some(seconds),
            owed_for_s: Some(seconds),
            wait_limit_s: 60.0,
            ..WorkState::default()
        }
    }

    #[test]
    fn work_has_stopped_after_five_minutes_without_a_success_or_after_a_longer_limit() {
        assert!(!waiting(299.0).is_stopped());
        assert!(waiting(301.0).is_stopped());
        assert!(!WorkState { last_success_s: Some(299.0), ..waiting(500.0) }.is_stopped());
        assert!(!WorkState { wait_limit_s: 900.0, ..waiting(899.0) }.is_stopped());
        assert!(!WorkState { owed_for_s: None, last_success_s: Some(9e4), ..waiting(0.0) }.is_stopped());
    }

    #[test]
    fn a_job_is_very_late_unless_the_backlog_ends_within_an_hour() {
        assert!(!waiting(599.0).is_very_late());
        assert!(WorkState { worked_off_in_s: Some(3_700.0), ..waiting(601.0) }.is_very_late());
        assert!(!WorkState { worked_off_in_s: Some(3_500.0), ..waiting(601.0) }.is_very_late());
    }

    #[test]
    fn a_usual_long_run_excuses_both() {
        let excused = WorkState { has_usual_long_run: true, ..waiting(2_000.0) };
        assert!(!excused.is_stopped() && !excused.is_very_late());
    }

    #[test]
    fn broken_ends_after_ten_gaps_but_between_five_minutes_and_an_hour() {
        for (gap_s, ends_s) in [(1.0, 300.0), (60.0, 600.0), (1_000.0, 3_600.0)] {
            let failed = |ago_s: f64| WorkState {
                failed_share: Some(1.0),
                lasting_failed_share: Some(0.9),
                failure_gap_s: Some(gap_s),
                last_failure_s: Some(ago_s),
                ..WorkState::default()
            };
            assert!(failed(ends_s - 1.0).is_broken(), "{gap_s}");
            assert!(!failed(ends_s + 1.0).is_broken(), "{gap_s}");
            assert!(!WorkState { lasting_failed_share: Some(0.89), ..failed(1.0) }.is_broken());
            assert!(!WorkState { is_paused: true, ..failed(1.0) }.is_broken());
        }
    }
}

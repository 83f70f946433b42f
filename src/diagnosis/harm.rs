//! Whether the jobs are worth a page: a function of one record for the queue and one for each type. It knows no causes,
//! and no sources.
//!
//! * Work has *stopped*: it has been owed for 5 minutes, and for longer than a job may wait, and no job has succeeded meanwhile.
//! * A job is *very late*: it has waited ten times as long as it may. A backlog that will be gone within an hour is excused.
//! * The jobs are *broken*: nearly all have failed for minutes, and that goes on.
//!
//! A running job whose type usually takes minutes excuses the first two.

use serde::Serialize;

use crate::model::constants::{
    BROKEN_IS_OVER_S, BROKEN_SHARE, DEATHS_IN_A_ROW, FAILING_SHARE, FAILS_FOR_S, FAR_QUICKER, FEW_FAILED,
    LOSS_SHARE, MARGIN, PROBABLE_SHARE, SHARE_MARGIN, STOPPED_AFTER_S, VERY_LATE, WAITS_S,
    WORKED_OFF_WITHIN_S,
};
use crate::model::{Proof, text_enum};

/// The record of the queue, and those of its types that have ready jobs, failures or a usual long run.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub(crate) struct Work {
    pub queue: WorkState,
    pub types: Vec<WorkState>,
}

/// Each of these is worth a page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Harm {
    Stopped,
    VeryLate,
    Broken,
}

text_enum! {
    describe:
    /// Why work is owed. The text goes before "for 5m".
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
    #[serde(rename_all = "kebab-case")]
    pub enum Owed {
        DueJob = "a job has been due",
        /// The front of the line also moves if each job that starts is lost.
        LateJobs = "jobs have been late without a break",
        OverdueJob = "a scheduled job has been overdue",
        CancelledJobs = "jobs that were then cancelled have been due",
        ExpiredLease = "an expired lease has waited for a worker",
        StuckJobs = "many jobs have been stuck",
        RestartedJobs = "jobs have been stuck again and again",
    }
}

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

impl Work {
    pub(crate) fn has(&self, harm: Harm) -> bool {
        let queue = &self.queue;
        match harm {
            Harm::Stopped => {
                queue.without_success_s() > STOPPED_AFTER_S.max(queue.wait_limit_s)
                    && !queue.has_usual_long_run
            }
            Harm::VeryLate => queue.stays_later_than(queue.wait_limit_s * VERY_LATE),
            Harm::Broken => self.records().any(|work| work.keeps_failing(BROKEN_SHARE)),
        }
    }

    pub(crate) fn records(&self) -> impl Iterator<Item = &WorkState> {
        std::iter::once(&self.queue).chain(&self.types)
    }
}

/// Times are seconds before the sample. Paused jobs and leftovers are in none of the queue's figures.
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
    /// `None` if nothing is owed.
    pub owed_because: Option<Owed>,
    /// For the queue, other proof of work stands in where successes can't be read.
    #[serde(rename = "last_success_seconds")]
    pub last_success_s: Option<f64>,
    /// What shows that success. `estimate::proof` chooses it.
    #[serde(rename = "last_success_proof")]
    pub proof: Option<Proof>,
    /// Whether a job runs whose type takes many minutes, and it has neither overrun nor been abandoned.
    pub has_usual_long_run: bool,
    /// Of the last jobs. `None` if few jobs failed, or if the successes of their time aren't known.
    pub failed_share: Option<f64>,
    /// The same, if those failures are spread over minutes.
    pub lasting_failed_share: Option<f64>,
    /// The jobs that have failed since the last success, and since when.
    pub failed_in_a_row: Option<u64>,
    #[serde(rename = "failed_in_a_row_seconds")]
    pub failed_in_a_row_s: Option<f64>,
    /// Where successes aren't recorded: the share of ten or more failed jobs, beside the jobs that were seen to go.
    pub probable_failed_share: Option<f64>,
    #[serde(rename = "last_failure_seconds")]
    pub last_failure_s: Option<f64>,
    /// The median time between two of the last failures.
    #[serde(rename = "failure_gap_seconds")]
    pub failure_gap_s: Option<f64>,
    /// Of a type, from all that the table remembers: the jobs that have failed for good since its last success, and the
    /// share of the last hour's if that loss goes on. The queue has the share of the types that don't warn by themselves.
    /// They only warn.
    pub deaths_in_a_row: Option<u64>,
    pub death_share_of_hour: Option<f64>,
    pub is_paused: bool,
    /// Since a pause of these jobs has ended. Failures and waits from before that don't page.
    #[serde(rename = "resumed_seconds")]
    pub resumed_s: Option<f64>,
}

impl WorkState {
    /// Keeps the source by which work has been owed longest.
    pub(crate) fn owe(&mut self, source: Owed, seconds: Option<f64>) {
        if let Some(seconds) = seconds
            && self.owed_for_s.is_none_or(|known_s| seconds > known_s)
        {
            // Two sources may date the same job a moment apart.
            if seconds > 0.0
                && (self.owed_because.is_none()
                    || self.owed_for_s.is_some_and(|known_s| seconds > known_s + WAITS_S))
            {
                self.owed_because = Some(source);
            }
            self.owed_for_s = Some(seconds);
        }
    }

    /// Seconds for which work has been owed, and no job has succeeded.
    pub(crate) fn without_success_s(&self) -> f64 {
        let owed_s = self.owed_for_s.unwrap_or(0.0);
        self.last_success_s.map_or(owed_s, |seconds| seconds.min(owed_s))
    }

    /// Whether a job has waited for longer than this, and nothing says that its wait will end soon.
    pub(crate) fn stays_later_than(&self, seconds: f64) -> bool {
        let is_worked_off = self.worked_off_in_s.is_some_and(|seconds| seconds <= WORKED_OFF_WITHIN_S);
        self.oldest_due_s > Some(seconds) && !is_worked_off && !self.has_usual_long_run
    }

    /// Whether this share of the jobs has failed for minutes, and that hasn't ended.
    fn keeps_failing(&self, share: f64) -> bool {
        let pause_s = self.failure_gap_s.map_or(BROKEN_IS_OVER_S, |gap_s| gap_s * FAR_QUICKER);
        let pause_s = pause_s.clamp(STOPPED_AFTER_S, BROKEN_IS_OVER_S);
        let goes_on = self.failed_share >= Some(FAILING_SHARE)
            && self
                .last_failure_s
                .is_some_and(|seconds| seconds <= pause_s.min(self.resumed_s.unwrap_or(pause_s)));
        self.lasting_failed_share >= Some(share) && goes_on && !self.is_paused
    }

    pub(crate) fn keeps_dying(&self) -> bool {
        let do_all_die = self.deaths_in_a_row.is_some_and(|jobs| jobs >= DEATHS_IN_A_ROW);
        let is_steady_loss = self.death_share_of_hour.is_some_and(|share| share >= LOSS_SHARE);
        (do_all_die || is_steady_loss) && !self.is_paused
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

#[cfg(test)]
mod tests {
    use super::*;

    impl WorkState {
        fn has(self, harm: Harm) -> bool {
            Work { queue: self, types: Vec::new() }.has(harm)
        }
    }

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
        assert!(!waiting(299.0).has(Harm::Stopped));
        assert!(waiting(301.0).has(Harm::Stopped));
        assert!(!WorkState { last_success_s: Some(299.0), ..waiting(500.0) }.has(Harm::Stopped));
        assert!(!WorkState { wait_limit_s: 900.0, ..waiting(899.0) }.has(Harm::Stopped));
        assert!(
            !WorkState { owed_for_s: None, last_success_s: Some(9e4), ..waiting(0.0) }.has(Harm::Stopped)
        );
    }

    #[test]
    fn a_job_is_very_late_unless_the_backlog_ends_within_an_hour() {
        assert!(!waiting(599.0).has(Harm::VeryLate));
        assert!(WorkState { worked_off_in_s: Some(3_700.0), ..waiting(601.0) }.has(Harm::VeryLate));
        assert!(!WorkState { worked_off_in_s: Some(3_500.0), ..waiting(601.0) }.has(Harm::VeryLate));
    }

    #[test]
    fn a_usual_long_run_excuses_both() {
        for harm in [Harm::Stopped, Harm::VeryLate] {
            assert!(!WorkState { has_usual_long_run: true, ..waiting(2_000.0) }.has(harm));
        }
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
            assert!(failed(ends_s - 1.0).has(Harm::Broken), "{gap_s}");
            assert!(!failed(ends_s + 1.0).has(Harm::Broken), "{gap_s}");
            assert!(!WorkState { lasting_failed_share: Some(0.89), ..failed(1.0) }.has(Harm::Broken));
            assert!(!WorkState { is_paused: true, ..failed(1.0) }.has(Harm::Broken));
        }
    }
}

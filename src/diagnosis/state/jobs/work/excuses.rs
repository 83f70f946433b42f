//! Why a time without a known success may be harmless. A report that usually takes an hour has run for 20 minutes, or the table
//! deletes its done jobs.

use std::collections::BTreeSet;

use crate::diagnosis::leases::standing::{LeaseJudge, Standing};
use crate::diagnosis::state::facts::Facts;
use crate::model::Lease;
use crate::model::constants::{JUST_NOW_S, STOPPED_AFTER_S};

impl<'a> Facts<'a> {
    pub(super) fn types_with_usual_long_runs(&self) -> BTreeSet<&'a str> {
        let mut judge = LeaseJudge::new(*self);
        let mut types = BTreeSet::new();
        let mut usual: Option<(&str, f64)> = None;
        for lease in self.leases() {
            let job_type = lease.job_type.as_str();
            if usual.is_none_or(|(known, _)| known != job_type) {
                // The new run time of a type that has slowed down is no excuse.
                let longest_s = self.seen_slowdown(job_type).map(|slowed| slowed.usual_s);
                usual = Some((job_type, longest_s.or(self.flow_of(job_type).longest_run_s).unwrap_or(0.0)));
            }
            let held_s = lease.known_run_s(self.sample.taken_at).unwrap_or(0.0);
            let allowed_s = self.allowed_run_s(lease, held_s).or(usual.map(|(_, seconds)| seconds));
            if allowed_s > Some(held_s.max(STOPPED_AFTER_S))
                && matches!(judge.standing(lease), Standing::Normal)
            {
                types.insert(job_type);
            }
        }
        if self.rows_at_work() > 0 {
            for lease in self.sample.shown_leases().current().into_iter().flatten() {
                let held_s = self.held_s(lease).unwrap_or(0.0);
                if self.allowed_run_s(lease, held_s) > Some(held_s.max(STOPPED_AFTER_S)) {
                    types.insert(&lease.job_type);
                }
            }
        }
        types
    }

    /// The user's `longest_run`. If it's set for the whole queue, it doesn't show that a job which has just begun will be long.
    fn allowed_run_s(&self, lease: &Lease, held_s: f64) -> Option<f64> {
        let limit = self.run_limit(&lease.job_type);
        let of_queue = self.sample.ways.limit(None, |limits| limits.longest_run_s);
        limit.filter(|_| limit != of_queue || held_s > JUST_NOW_S)
    }

    /// Why it's too early to say that no work is done.
    pub(in crate::diagnosis) fn why_work_may_go_on(&self) -> Option<&'static str> {
        let Some(pace) = &self.sample.activity.pace else { return Some("starts of jobs weren't followed") };
        if pace.may_move {
            return Some("jobs have vanished, by work or by a purge");
        }
        let now = self.sample.taken_at;
        for lease in self.leases() {
            let is_undated = lease.since.is_none() && !lease.run.is_start_seen && !lease.is_expired(now);
            if is_undated && pace.known_since.is_some() && lease.known_run_s(now) < Some(STOPPED_AFTER_S) {
                return Some("a job runs, and the table doesn't say since when");
            }
        }
        let last_change = self.sample.survey.as_ref().and_then(|survey| survey.last_change);
        let has_changed = last_change
            .is_some_and(|at| Some(at) == pace.known_since && (now - at).as_seconds_f64() < JUST_NOW_S);
        has_changed.then_some("rows change on pages that weren't read")
    }

    /// Whether only watching can show work, or how quickly the backlog shrinks.
    pub(in crate::diagnosis) fn may_show_work(&self) -> bool {
        let is_unrecorded =
            self.sample.activity.pace.as_ref().is_some_and(|pace| pace.known_since.is_some());
        is_unrecorded || self.work().queue.without_success_s() < JUST_NOW_S
    }
}

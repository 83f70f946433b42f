//! What decides whether waiting jobs are worth a page: since when no work was done, and what excuses that.

use super::facts::Facts;
use crate::diagnosis::constants::{JUST_NOW_S, STOPPED_AFTER_S};
use crate::diagnosis::leases::standing::{LeaseJudge, Standing};

impl Facts<'_> {
    /// Whether a job has waited for longer than its limit. Until then, a suspicion about waiting jobs is pending.
    pub(in crate::diagnosis) fn is_any_late(&self) -> bool {
        let late = self.lateness();
        late.seconds > late.limit_s
    }

    /// Seconds for which a job has been due, and no work was recorded or seen.
    pub(in crate::diagnosis) fn without_work_s(&self) -> f64 {
        let waited_s = self.lateness().seconds;
        let last = self
            .sample
            .activity
            .pace
            .as_ref()
            .and_then(|pace| pace.only_restarts_since.or(pace.last_progress));
        last.map_or(waited_s, |at| (self.sample.taken_at - at).as_seconds_f64().min(waited_s))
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
        is_unrecorded || self.without_work_s() < JUST_NOW_S
    }

    /// Whether the workers are busy with jobs that are known to take many minutes, and none has overrun.
    pub(in crate::diagnosis) fn waits_behind_usual_runs(&self) -> bool {
        let mut judge = LeaseJudge::new(*self);
        let mut has_long_run = false;
        for lease in self.leases() {
            if !matches!(judge.standing(lease), Standing::Normal) {
                continue;
            }
            let held_s = lease.known_run_s(self.sample.taken_at).unwrap_or(0.0);
            let by_past = self.flow_of(&lease.job_type).longest_run_s.map_or(0.0, |seconds| seconds * 2.0);
            // A limit for the whole queue says nothing about a job that has only just begun.
            let by_limit =
                if held_s > JUST_NOW_S { self.run_limit(&lease.job_type).unwrap_or(0.0) } else { 0.0 };
            if by_past.max(by_limit) <= held_s.max(STOPPED_AFTER_S) {
                return false;
            }
            has_long_run = true;
        }
        has_long_run
    }
}

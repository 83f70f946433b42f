//! Whether work may go on unseen. If a table deletes its done jobs, one sample can't show that none is done.

use crate::diagnosis::state::facts::Facts;
use crate::model::constants::{JUST_NOW_S, STOPPED_AFTER_S};

impl Facts<'_> {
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

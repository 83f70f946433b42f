//! For how long due jobs have waited. A job that became due an hour ago, and whose pause ended 10 s ago, has waited for 10 s.

use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::limits::Lateness;
use crate::model::constants::{FORGOTTEN_AFTER, FRESH_ATTEMPTS, MOST_LEFTOVERS, STOPPED_AFTER_S};

impl<'a> Facts<'a> {
    /// Whether a job has waited for longer than its limit. Until then, a suspicion about waiting jobs is pending.
    pub(in crate::diagnosis) fn is_any_late(&self) -> bool {
        let late = self.lateness();
        late.seconds > late.limit_s
    }

    /// The longest that a job has been due which was late when it started yet again. In a crash loop, a job leaves the line
    /// with each start, and comes back.
    pub(in crate::diagnosis) fn late_restart_s(&self) -> Option<f64> {
        let mut longest_s: Option<f64> = None;
        for lease in self.leases() {
            let (Some(due), Some(since)) = (lease.run.due, lease.since) else { continue };
            let is_restarted = lease.attempts.is_some_and(|attempts| attempts > FRESH_ATTEMPTS);
            let was_late = (since - due).as_seconds_f64() > self.wait_limit(Some(&lease.job_type));
            // An older run shows no loop.
            let is_new = self.seconds_since(since) < STOPPED_AFTER_S;
            if is_restarted && was_late && is_new {
                longest_s = Some(self.seconds_since(due).max(longest_s.unwrap_or(0.0)));
            }
        }
        longest_s
    }

    pub(super) fn resumed_s(&self, job_type: &str) -> Option<f64> {
        let resumed = self.sample.activity.resumed.iter().find(|resumed| resumed.pause.covers(job_type))?;
        Some(self.seconds_since(resumed.at))
    }

    /// The longest wait, if each counts from the end of its type's pause. `None` if no job is older than that.
    pub(super) fn longest_wait_since_resume_s(&self) -> Option<f64> {
        if let Some(seconds) = self.resumed_s("") {
            return Some(seconds);
        }
        let mut longest_s = 0.0_f64;
        let mut was_any_paused = false;
        for of in self.ready_types() {
            let waited_s = of.edge.unwrap_or(0.0);
            let resumed_s = self.resumed_s(&of.job_type).unwrap_or(f64::INFINITY);
            was_any_paused |= resumed_s < waited_s;
            longest_s = longest_s.max(waited_s.min(resumed_s));
        }
        was_any_paused.then_some(longest_s)
    }

    /// The wait of scheduled jobs that are past their time, if they're later than any ready job, and can't be leftovers.
    pub(super) fn overdue_lateness(&self) -> Option<Lateness<'a>> {
        let overdue = self.sample.activity.overdue.current()?;
        let late =
            Lateness { seconds: overdue.longest_s, limit_s: self.longest_wait_limit(), job_type: None };
        let ready = self.lateness();
        let are_awaited =
            overdue.jobs > MOST_LEFTOVERS as u64 && late.seconds < FORGOTTEN_AFTER.as_seconds_f64();
        // Behind an older backlog, they couldn't have started anyway.
        let are_first = late.seconds > ready.seconds && late.share() > ready.share().max(1.0);
        (are_awaited && are_first).then_some(late)
    }
}

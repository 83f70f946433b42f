//! Tells the rows that nobody waits for from the rest. They're no evidence for any other finding.

use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::jobs::row_locks::oldest_beside_held_rows;
use crate::model::constants::{FORGOTTEN_AFTER, WAITS_S};
use crate::model::{Lease, OvertakenJob};

impl<'a> Facts<'a> {
    /// The late jobs that later work has overtaken, longest wait first.
    pub(in crate::diagnosis) fn leftover_jobs(&self) -> &'a [OvertakenJob] {
        let Some(line) = &self.sample.activity.line else { return &[] };
        let has_reason = are_jobs_held_back(*self);
        let is_leftover = |job: &&OvertakenJob| {
            is_late(*self, job)
                && self.sample.locker_of(&job.id).is_none()
                && (!has_reason || self.sample.taken_at - job.due > FORGOTTEN_AFTER)
        };
        &line.overtaken[..line.overtaken.iter().take_while(is_leftover).count()]
    }

    /// Whether every time in the lease's row is older than a week.
    pub(in crate::diagnosis) fn is_forgotten(&self, lease: &Lease) -> bool {
        let newest = lease.since.max(lease.expires).max(lease.run.heartbeat_at);
        newest.is_some_and(|at| self.sample.taken_at - at > FORGOTTEN_AFTER)
    }

    pub(in crate::diagnosis) fn forgotten_leases(&self) -> Vec<&'a Lease> {
        self.leases().iter().filter(|lease| self.is_forgotten(lease)).collect()
    }

    /// Whether all ready jobs are leftovers.
    pub(in crate::diagnosis) fn has_only_leftovers(&self) -> bool {
        !self.leftover_jobs().is_empty() && first_in_line_s(*self) <= 0.0
    }
}

/// The age of the first ready job that's no leftover, and whose row no worker holds. The waits of the records start from it.
pub(in crate::diagnosis) fn first_in_line_s(facts: Facts<'_>) -> f64 {
    let oldest_s = oldest_beside_leftovers(facts);
    oldest_beside_held_rows(facts).map_or(oldest_s, |seconds| seconds.clamp(0.0, oldest_s.max(0.0)))
}

fn oldest_beside_leftovers(facts: Facts<'_>) -> f64 {
    let Some(line) = &facts.sample.activity.line else {
        return facts.sample.vitals.oldest_ready.current().copied().flatten().unwrap_or(0.0);
    };
    let next = line.overtaken.get(facts.leftover_jobs().len());
    next.map(|job| waited_s(facts, job)).or(line.others_s).unwrap_or(0.0)
}

/// Jobs behind a lock or a key are no leftovers. They have a finding of their own, and a locked row may be running.
pub(in crate::diagnosis) fn are_jobs_held_back(facts: Facts<'_>) -> bool {
    let held = facts.sample.activity.held_back.current();
    held.is_some_and(|held| held.blocked.iter().any(|group| group.are_ready))
        || facts.own_row_locks() > 0
        || facts.sample.evidence.locked_rows.current().is_some_and(|rows| rows.stuck_by().is_some())
}

fn waited_s(facts: Facts<'_>, job: &OvertakenJob) -> f64 {
    (facts.sample.taken_at - job.due).as_seconds_f64()
}

/// Its type isn't read. It may be any that has a job of this age.
fn is_late(facts: Facts<'_>, job: &OvertakenJob) -> bool {
    let waited_s = waited_s(facts, job);
    if !facts.has_type_limits() {
        return waited_s > facts.wait_limit(None);
    }
    if facts.sample.groups.is_unread() {
        return false;
    }
    let then_s = (facts.sample.types_read_at() - job.due).as_seconds_f64();
    let mut types = facts.ready_types().filter(|of| of.edge >= Some(then_s - WAITS_S));
    then_s > WAITS_S && types.all(|of| waited_s > facts.wait_limit(Some(&of.job_type)))
}

//! Whether stuck jobs are the reason for a harm. One is if it holds the key that all late jobs wait for.

use crate::diagnosis::harm::Harm;
use crate::diagnosis::rule::culprit::Culprit;
use crate::diagnosis::state::facts::Facts;
use crate::model::Lease;
use crate::model::constants::MANY_STUCK;

impl Facts<'_> {
    /// Whether these abandoned jobs are why work is owed. Their workers are gone, so they fill no worker's place. But
    /// while other jobs succeed, they may fill a limit of their type that the library counts in the table.
    pub(in crate::diagnosis) fn is_owed_for(&self, abandoned: &[&Lease]) -> bool {
        let is_nothing_else_owed = self.work().has(Harm::Stopped) && !self.is_any_late();
        let queue = &self.work().queue;
        let do_others_succeed = queue.last_success_s.is_some_and(|seconds| seconds <= queue.wait_limit_s);
        let fill_limit_of_type =
            self.is_any_late() && do_others_succeed && self.are_all_of_latest_type(abandoned);
        is_nothing_else_owed || fill_limit_of_type || self.hold_what_others_need(abandoned)
    }

    /// Whether these long runs are why work is owed. They may fill all places that the latest type has, but only of a worker
    /// that's still there.
    pub(in crate::diagnosis) fn is_held_up_by(&self, long: &[&Lease]) -> bool {
        let are_many = long.len() >= MANY_STUCK;
        let is_nothing_else_owed = are_many && self.work().has(Harm::Stopped) && !self.is_any_late();
        let is_worker_there = self.has_active_worker() || self.unusual_pause(self.oldest_free()).is_none();
        let fill_all_places = self.is_any_late() && is_worker_there && self.are_all_of_latest_type(long);
        is_nothing_else_owed || fill_all_places || self.hold_what_others_need(long)
    }

    /// Whether they're all that runs of the type whose jobs wait longest.
    fn are_all_of_latest_type(&self, stuck: &[&Lease]) -> bool {
        let name = match self.latest_type() {
            Some(Culprit::Type(name)) => name,
            _ => String::new(),
        };
        let of_type = |lease: &Lease| name.is_empty() || lease.job_type == name;
        let running = self.leases().iter().filter(|lease| of_type(lease)).count();
        running > 0 && stuck.iter().filter(|lease| of_type(lease)).count() == running
    }

    /// Whether one of them has a lock, a key or a place under a limit, and all late jobs wait for such a thing.
    fn hold_what_others_need(&self, stuck: &[&Lease]) -> bool {
        let Some(held) = self.sample.activity.held_back.current() else { return false };
        let is_holder = |id: &String| stuck.iter().any(|lease| lease.id == *id);
        let are_in_the_way = held.blocked.iter().any(|group| group.by.job.as_ref().is_some_and(is_holder));
        are_in_the_way && self.is_any_late() && self.oldest_free() <= self.lateness().limit_s
    }
}

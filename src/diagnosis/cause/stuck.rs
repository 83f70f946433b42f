//! Are a few stuck jobs the reason why others wait, although they don't hold most leases?
//!
//! They are if nothing else is owed, if they're all that runs of the latest type, or if they hold the key that all late jobs wait for.
//! `worst` is the cause of the worst named queue.

use super::answer::Cause;
use crate::diagnosis::harm::Harm;
use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::jobs::standstill::unusual_pause;
use crate::model::Lease;
use crate::model::constants::MANY_STUCK;

/// Whether these abandoned jobs are why work is owed. Their workers are gone, so they fill no worker's place. But
/// while other jobs succeed, they may fill a limit of their type that the library counts in the table.
pub(in crate::diagnosis) fn is_owed_for(
    facts: Facts<'_>,
    worst: Option<&Cause>,
    abandoned: &[&Lease],
) -> bool {
    let is_nothing_else_owed = facts.harms().has(Harm::Stopped) && !facts.waits().latest.is_late();
    let queue = &facts.records().table;
    let do_others_succeed = queue.last_success_s.is_some_and(|seconds| seconds <= queue.wait_limit_s);
    let fill_limit_of_type = facts.waits().latest.is_late()
        && do_others_succeed
        && are_all_of_latest_type(facts, worst, abandoned);
    is_nothing_else_owed || fill_limit_of_type || hold_what_others_need(facts, abandoned)
}

/// Whether these long runs are why work is owed. They may fill all places that the latest type has, but only of a worker
/// that's still there.
pub(in crate::diagnosis) fn is_held_up_by(
    facts: Facts<'_>,
    worst: Option<&Cause>,
    long: &[&Lease],
) -> bool {
    let are_many = long.len() >= MANY_STUCK;
    let is_nothing_else_owed =
        are_many && facts.harms().has(Harm::Stopped) && !facts.waits().latest.is_late();
    let is_worker_there =
        facts.has_active_worker() || unusual_pause(facts, facts.waits().longest_free_s).is_none();
    let fill_all_places =
        facts.waits().latest.is_late() && is_worker_there && are_all_of_latest_type(facts, worst, long);
    is_nothing_else_owed || fill_all_places || hold_what_others_need(facts, long)
}

/// Whether they're all that runs of the type whose jobs wait longest.
fn are_all_of_latest_type(facts: Facts<'_>, worst: Option<&Cause>, stuck: &[&Lease]) -> bool {
    let name = worst.and_then(Cause::first_type).unwrap_or_default();
    let of_type = |lease: &Lease| name.is_empty() || lease.job_type == name;
    let running = facts.leases().iter().filter(|lease| of_type(lease)).count();
    running > 0 && stuck.iter().filter(|lease| of_type(lease)).count() == running
}

/// Whether one of them has a lock, a key or a place under a limit, and all late jobs wait for such a thing.
fn hold_what_others_need(facts: Facts<'_>, stuck: &[&Lease]) -> bool {
    let Some(held) = facts.sample.activity.held_back.current() else { return false };
    let is_holder = |id: &String| stuck.iter().any(|lease| lease.id == *id);
    let are_in_the_way = held.blocked.iter().any(|group| group.by.job.as_ref().is_some_and(is_holder));
    are_in_the_way
        && facts.waits().latest.is_late()
        && facts.waits().longest_free_s <= facts.waits().latest.limit_s
}

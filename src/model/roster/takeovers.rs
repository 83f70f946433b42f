//! Follows the jobs whose holders have gone, until another worker has taken them over.
//!
//! Such a takeover says nothing about the length of the lease. A job that outlives a second holder may be killing them.

use std::collections::HashSet;

use chrono::TimeDelta;

use super::events::{RosterChange, RosterEvent};
use super::list::{Orphan, Roster};
use super::status::WorkerEvidence;
use crate::model::{Holder, Lease, Sample};

/// An expired lease may leave the list long before its job starts again.
const KEPT_FOR: TimeDelta = TimeDelta::hours(1);
const MOST: usize = 1_000;

impl Roster {
    /// Whether this run is the job's first takeover, and the holder before it had gone.
    pub(crate) fn is_inherited(&self, lease: &Lease) -> bool {
        let heir = self.orphans.get(&lease.id).and_then(|orphan| orphan.heir.as_ref());
        !lease.run.is_taken_over_again && heir.is_some_and(|heir| heir.is_same_run(lease))
    }

    pub(super) fn follow_takeovers(&mut self, before: &Self, sample: &Sample) {
        let now = sample.taken_at;
        let mut orphans = before.orphans.clone();
        orphans.retain(|_, orphan| now - orphan.seen_at < KEPT_FOR);
        let mut told = HashSet::new();
        for lease in sample.leases.current().into_iter().flatten() {
            match orphans.get_mut(&lease.id) {
                Some(orphan) if !orphan.lease.is_same_run(lease) => {
                    orphan.seen_at = now;
                    if orphan.heir.is_some() {
                        continue;
                    }
                    orphan.heir = Some(lease.clone());
                    let holder = &orphan.lease.holder;
                    let worker = if Holder::is_name(holder) { holder.clone() } else { String::new() };
                    if lease.run.taken_over_after_s.is_some() && told.insert(worker.clone()) {
                        self.events.push(RosterEvent { change: RosterChange::TakenOver, worker, at: now });
                    }
                }
                _ if !self.has_holder_gone(lease) => drop(orphans.remove(&lease.id)),
                Some(orphan) => orphan.seen_at = now,
                None => {
                    if orphans.len() < MOST {
                        orphans.insert(
                            lease.id.clone(),
                            Orphan { lease: lease.clone(), heir: None, seen_at: now },
                        );
                    }
                }
            }
        }
        self.orphans = orphans;
    }

    /// A worker that has only missed its heartbeats may still run the job.
    fn has_holder_gone(&self, lease: &Lease) -> bool {
        use WorkerEvidence::*;
        match self.of_lease(lease).evidence {
            Dead(death) => death.is_proven(),
            SignedOff | SessionEnded | AllSessionsEnded | SomeSessionEnded | OthersRestarted
            | HasSuccessor => true,
            Heartbeat | Claim | MissedHeartbeats | BehindLock | Unread | Nothing => false,
        }
    }
}

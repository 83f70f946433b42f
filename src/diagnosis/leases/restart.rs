//! A release gives a job to another worker, and frees no slot of one that lives. Only a restart does.

use std::collections::BTreeSet;

use crate::diagnosis::state::facts::Facts;
use crate::model::{Holder, Lease, WorkerEvidence};
use crate::text::counted;

/// `restart worker 3`, if a fresh heartbeat stands behind each of these leases, and no job waits for a key of theirs.
pub(in crate::diagnosis) fn restart_advice(facts: Facts<'_>, leases: &[&Lease]) -> Option<String> {
    let roster = facts.roster();
    let blocked = facts.sample.activity.held_back.current().map_or(&[][..], |held| &held.blocked);
    let mut names = BTreeSet::new();
    for lease in leases {
        let is_alive = roster.of_lease(lease).evidence == WorkerEvidence::Heartbeat
            && !lease.has_lapsed(facts.sample.taken_at);
        if !is_alive || blocked.iter().any(|group| group.by.is_held_by(lease)) {
            return None;
        }
        names.insert(lease.holder.as_str());
    }
    Some(match Vec::from_iter(names)[..] {
        [] => return None,
        [first, ..] if !Holder::is_name(first) => "restart the worker that runs it".to_owned(),
        [only] => format!("restart {only}"),
        [first, second] => format!("restart {first} and {second}"),
        [first, ref others @ ..] => {
            format!("restart {first} and {}", counted(others.len() as u64, "other"))
        }
    })
}

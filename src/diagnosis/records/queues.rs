//! Sorts the ready types into their named queues.

use std::collections::BTreeMap;

use crate::diagnosis::state::facts::Facts;
use crate::model::constants::TYPES_ARE_OLD_S;
use crate::model::{QueuePace, Served, TypeCount};

pub(super) struct Queues<'a> {
    pub served: Served,
    /// Why `all` is empty, although the table has named queues.
    pub why_unread: Option<String>,
    /// Those with waiting, running or failing jobs. A table that is one queue has the empty name.
    pub all: BTreeMap<&'a str, Waiting<'a>>,
}

/// The types that wait in one named queue, or in a table that is one queue.
#[derive(Default)]
pub(super) struct Waiting<'a> {
    pub types: Vec<&'a TypeCount>,
    /// The ready jobs of types that are too many to list. `None` if they weren't counted.
    pub left_out: Option<u64>,
    pub pace: Option<&'a QueuePace>,
    /// Of its record.
    pub place: Option<usize>,
}

impl Waiting<'_> {
    pub(super) fn jobs(&self) -> u64 {
        self.types.iter().map(|of| of.jobs).sum::<u64>() + self.left_out.unwrap_or(0)
    }
}

impl<'a> Queues<'a> {
    pub(super) fn find(facts: Facts<'a>) -> Self {
        let served = facts.sample.ways.workers_serve;
        let mut all: BTreeMap<&str, Waiting<'_>> = BTreeMap::new();
        let read_at = facts.sample.groups.ready().current().and(facts.sample.groups.ready().at());
        if !served.is_table() && read_at.is_none_or(|at| facts.ago_s(at) > TYPES_ARE_OLD_S) {
            let why_unread = Some("the waiting jobs of each named queue weren't read lately".to_owned());
            return Self { served: Served::Table, why_unread, all };
        }
        for of in facts.ready_types() {
            all.entry(of.served_as(served).unwrap_or("")).or_default().types.push(of);
        }
        if let Some(ready) = facts.sample.groups.ready().current() {
            for (name, queue) in &mut all {
                queue.left_out = ready.left_out_of(served, name);
            }
        }
        if served.is_table() {
            return Self { served, why_unread: None, all };
        }
        let activity = &facts.sample.activity;
        let running = facts.leases().iter().map(|lease| lease.served_as(served).unwrap_or(""));
        let failing = activity.last_jobs.current().into_iter().flat_map(|last| last.named_queues.keys());
        for name in running.chain(failing.map(String::as_str)) {
            all.entry(name).or_default();
        }
        for pace in &activity.named_queues {
            if let Some(queue) = all.get_mut(pace.name.as_str()) {
                queue.pace = Some(pace);
            }
        }
        for (place, queue) in all.values_mut().enumerate() {
            queue.place = Some(place);
        }
        Self { served, why_unread: None, all }
    }
}

//! Describes which queues have come, gone or been renamed.

use crate::model::{Note, QueueFacts, Server};
use crate::text::counted;

/// Changes that get a note of their own. Dropping a schema may remove hundreds of queues.
const MAX_NOTES: usize = 10;

pub(in crate::sampler) fn describe_changes(before: &[QueueFacts], server: &Server) -> Vec<Note> {
    let after = &server.queues;
    let is_unread = |old: &QueueFacts| server.unread.iter().any(|queue| queue.name == old.name);
    let has_name = |all: &[QueueFacts], queue: &QueueFacts| all.iter().any(|q| q.name == queue.name);
    let mut added: Vec<&QueueFacts> = after.iter().filter(|new| !has_name(before, new)).collect();
    let mut notes = Vec::new();
    for old in before.iter().filter(|old| !has_name(after, old) && !is_unread(old)) {
        added.retain(|new| new.relation != old.relation);
        notes.push(match after.iter().find(|new| new.relation == old.relation) {
            Some(new) => Note { warn: false, text: format!("{} is now called {}", old.name, new.name) },
            None => {
                let text =
                    format!("{}: the table is gone; {} was dropped or renamed", old.name, old.relation);
                Note { warn: true, text }
            }
        });
    }
    let found = |new: &&QueueFacts| format!("{}: found a new queue in {}", new.name, new.relation);
    notes.extend(added.iter().map(|new| Note { warn: false, text: found(new) }));
    if notes.len() > MAX_NOTES {
        let rest = notes.split_off(MAX_NOTES);
        let text = format!("{} came or went", counted(rest.len() as u64, "more queue"));
        notes.push(Note { warn: rest.iter().any(|note| note.warn), text });
    }
    notes
}

//! Compares two searches: says whether the queues must be opened again, and which have come, gone or been renamed.

use super::known::Known;
use crate::model::{Note, QueueFacts, Server};
use crate::queue::{Queue, Revision};
use crate::text::counted;

const QUEUES_CHANGED: &str = "the list of queues has changed";
pub(super) const TIMES_CHANGED: &str = "the rows show how the table keeps its times";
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

/// What the rows show may differ from one search to the next. So while the catalog stays the same, only news count.
pub(super) fn find_change(known: &Known, found: &Known, is_catalog_new: bool) -> Option<&'static str> {
    let Known { queues, skipped, server, .. } = known;
    if found.queues.len() != queues.len()
        || found.skipped != *skipped
        || found.server.unlisted != server.unlisted
    {
        return Some(QUEUES_CHANGED);
    }
    for now in &found.queues {
        let Some(before) = queues.iter().find(|queue| queue.name() == now.name()) else {
            return Some(QUEUES_CHANGED);
        };
        if !now.missing_figures().has_same_indexes(before.missing_figures()) {
            return Some("the indexes have changed");
        }
        if now.missing_figures().knows_more_than(before.missing_figures()) {
            return Some(TIMES_CHANGED);
        }
        if before.may_keep_rows() && !now.may_keep_rows() {
            return Some("a guessed table's rows get deleted, so it counts as a queue");
        }
        if before.lacks_channel() && !now.lacks_channel()
            || now.channels().any(|channel| before.channels().all(|known| known != channel))
        {
            return Some("found a new wake-up channel");
        }
        if before.possible_channels().is_empty() && !now.possible_channels().is_empty() {
            return Some("found a channel that may be a queue's");
        }
        if is_catalog_new && !now.missing_figures().is_unchecked() && !now.has_statements_of(before) {
            return Some("a queue's table or its grants have changed");
        }
    }
    None
}

/// A table that was only named is also guessed again whenever it's opened, as after a change of the catalog.
pub(super) fn describe_new_guesses(before: &[Queue], after: &[Queue]) -> Vec<Note> {
    let mut notes = Vec::new();
    for new in after {
        if let Some(old) = before.iter().find(|old| old.name() == new.name())
            && let Some(news) = Revision::news_between(old.profile(), new.profile())
        {
            notes.push(guessed_again(new, &news));
        }
    }
    notes
}

pub(super) fn guessed_again(queue: &Queue, news: &str) -> Note {
    Note { warn: false, text: format!("{}: guessed again from new rows: {news}", queue.name()) }
}

//! When did a named queue other than this one last get work done?

use chrono::{DateTime, Utc};

struct Work {
    named_queue: String,
    at: DateTime<Utc>,
}

/// The newest work, and the newest of any other queue than that.
#[derive(Default)]
pub(super) struct WorkOfOthers {
    newest: Vec<Work>,
}

impl WorkOfOthers {
    pub(super) fn note(&mut self, named_queue: &str, at: DateTime<Utc>) {
        if let Some(known) = self.newest.iter_mut().find(|known| known.named_queue == named_queue) {
            known.at = known.at.max(at);
        } else if self.newest.get(1).is_none_or(|second| second.at < at) {
            self.newest.truncate(1);
            self.newest.push(Work { named_queue: named_queue.to_owned(), at });
        }
        self.newest.sort_by_key(|work| std::cmp::Reverse(work.at));
    }

    pub(super) fn beside(&self, named_queue: &str) -> Option<DateTime<Utc>> {
        Some(self.newest.iter().find(|work| work.named_queue != named_queue)?.at)
    }
}

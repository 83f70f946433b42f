//! What does the table remember of each type, beyond the last minutes?
//!
//! A rare job that has died three times, or a nightly one that's missing, is lost among the newest thousand ends.
//!
//! 1. The sampler goes back through the finished jobs once. `ledger` keeps their sums, by type and time.
//! 2. Each later read of the ends adds the new ones.
//! 3. `record` makes one record of each type's sums, and `schedules` the list of recurring jobs.
//! 4. `last_successes` adds the successes that only watching shows, because the library deletes them.
//!
//! The examples of this folder are in `tests`.

mod last_successes;
mod ledger;
mod record;
mod schedules;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use chrono::{DateTime, Utc};

use self::last_successes::LastSuccesses;
use self::ledger::Ledger;
use self::schedules::Schedules;
use crate::model::constants::{DEATHS_IN_A_ROW, LAST_JOBS};
use crate::model::{Deaths, Limited, Past, Reach, Reading, Sample, Trouble};
use crate::queue::{Ends, PastPart, StoredSchedule};

/// What one pass has read of the finished jobs.
pub(crate) struct PastRead {
    /// The jobs that had ended by then. It's the same for all passes of a round.
    pub until: DateTime<Utc>,
    pub parts: Vec<PastPart>,
    pub reach: Reach,
    /// Whether the round is over.
    pub is_over: bool,
    pub has_successes: bool,
}

#[derive(Default)]
pub(super) struct Remembered {
    shown: Option<Ledger>,
    /// A later round, which replaces the shown one when it's over.
    next: Option<Ledger>,
    past: Reading<Arc<Past>>,
    is_outdated: bool,
    schedules: Schedules,
    successes: LastSuccesses,
}

impl Remembered {
    pub(super) fn add_past(&mut self, read: Result<PastRead, Trouble>) {
        let read = match read {
            Ok(read) => read,
            Err(why) if self.shown.is_none() => return self.past = Reading::unknown(why),
            Err(_) => return,
        };
        let is_shown = self.shown.as_ref().is_none_or(|ledger| ledger.until == read.until);
        let place = if is_shown { &mut self.shown } else { &mut self.next };
        place.take_if(|ledger| ledger.until != read.until);
        let is_over = read.is_over;
        place.get_or_insert_with(|| Ledger::new(read.until)).add_past(read);
        if is_over && !is_shown {
            self.shown = self.next.take();
        }
        self.is_outdated = true;
    }

    pub(super) fn add_ends(&mut self, ends: &Ends) {
        for ledger in self.shown.iter_mut().chain(&mut self.next) {
            ledger.add_ends(ends);
            self.is_outdated = true;
        }
    }

    pub(super) fn add_schedules(
        &mut self,
        read: Result<Limited<StoredSchedule>, Trouble>,
        now: DateTime<Utc>,
    ) {
        self.schedules.add(read, now);
        self.is_outdated = true;
    }

    pub(super) fn do_deaths_count(&self) -> bool {
        let is_many = |deaths: Option<Deaths>, most: u64| {
            deaths.is_some_and(|it| it.jobs >= most && it.jobs * 4 >= it.successes)
        };
        let mut types = self.past.current().into_iter().flat_map(|past| &past.types);
        types.any(|of| is_many(of.deaths_in_a_row, DEATHS_IN_A_ROW) || is_many(of.recent_deaths, LAST_JOBS))
    }

    /// `gone` is the number of jobs that left the table without a failure in this pass, if that's known.
    pub(super) fn complete(
        &mut self,
        sample: &mut Sample,
        oldest_success_s: Option<f64>,
        gone: Option<f64>,
    ) {
        let now = sample.taken_at;
        let has_news = std::mem::take(&mut self.is_outdated);
        if let Some(ledger) = self.shown.as_ref().filter(|_| has_news) {
            let has_all = sample.activity.attempts.current().is_some_and(|it| it.has_all_successes);
            self.past = Reading::exact(Arc::new(ledger.past(now, has_all)), now);
        }
        sample.activity.past = self.past.clone();
        let shows_successes_since = self.shown.as_ref().and_then(Ledger::shows_successes_since);
        if let Some(past) = self.past.current().filter(|_| has_news) {
            self.successes.add_past(sample, past, shows_successes_since);
        }
        sample.activity.successes = self.successes.update(sample, oldest_success_s, gone);
        if has_news {
            self.schedules.update(sample, shows_successes_since);
        }
        sample.activity.recurring = self.schedules.list.clone();
    }
}

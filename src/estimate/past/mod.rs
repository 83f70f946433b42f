//! What does the table remember of each type, beyond the last minutes?
//!
//! A rare job that has died three times, or a nightly one that's missing, is lost among the newest thousand ends.
//!
//! 1. The sampler goes back through the finished jobs, now and then. `ledger` keeps their sums, by type and time.
//! 2. In between, each read of the ends replaces what it covers.
//! 3. `record` makes one record of each type's sums, and `schedules` the list of recurring jobs.
//! 4. `last_successes` settles each type's last success, also where only watching shows it.
//!
//! The examples of this folder are in `tests`.
//!
//! `turns` says when a schedule is due. What follows from records and schedules is never more than a warning.

mod last_successes;
mod ledger;
mod period;
mod record;
mod schedules;
#[cfg(test)]
mod tests;
mod timeline;
mod turns;
mod words;

use std::sync::Arc;

use chrono::{DateTime, Utc};

use self::last_successes::LastSuccesses;
use self::ledger::Ledger;
use self::schedules::Schedules;
use crate::model::constants::{DEATHS_IN_A_ROW, LAST_JOBS, LOSS_SHARE};
use crate::model::{Limited, Past, Reach, Reading, Sample, Tally, Trouble, Turnover};
use crate::queue::{Ends, PastPart, StoredSchedule};

/// What one pass has read of the finished jobs.
#[derive(Default)]
pub(crate) struct PastRead {
    /// The jobs that had ended by then. It's the same for all passes of a round.
    pub until: DateTime<Utc>,
    pub parts: Vec<PastPart>,
    pub reach: Reach,
    /// Whether the round is over.
    pub is_over: bool,
    pub has_successes: bool,
    /// Whether they're from a log, which keeps a death when its job is retried.
    pub is_of_log: bool,
    /// Whether the round before read the rows in the same way, so that its successes still hold.
    pub is_recount: bool,
    /// Whether more than [`Past::MOST_TYPES`] get a record.
    pub keeps_all_types: bool,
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
        if self.shown.is_none() {
            self.shown = Some(Ledger::new(read.until, None));
        } else if !is_shown && self.next.as_ref().is_none_or(|ledger| ledger.until != read.until) {
            let earlier = if read.is_recount { self.shown.clone() } else { None };
            self.next = Some(Ledger::new(read.until, earlier));
        }
        let is_over = read.is_over;
        if is_over && !is_shown && !read.is_recount {
            self.successes = LastSuccesses::default();
        }
        if let Some(ledger) = if is_shown { &mut self.shown } else { &mut self.next } {
            ledger.add_past(read);
        }
        if is_over && !is_shown {
            self.shown = self.next.take();
        }
        self.is_outdated = true;
    }

    pub(super) fn add_ends(&mut self, ends: &Ends, failed_jobs: Option<u64>) {
        for ledger in self.shown.iter_mut().chain(&mut self.next) {
            ledger.add_ends(ends, failed_jobs);
            self.is_outdated = true;
        }
    }

    pub(super) fn resume(&mut self, sample: &Sample) {
        self.successes.resume(sample);
    }

    pub(super) fn note_release(&mut self, at: Option<DateTime<Utc>>) {
        self.successes.released_at = at;
    }

    /// `turnover` is what the counts of this pass say about the jobs that left.
    pub(super) fn note_turnover(&mut self, sample: &Sample, turnover: Option<Turnover>) {
        // A new row that the server hasn't counted yet hides one that left.
        let is_uncounted = turnover.is_none_or(|it| it.seconds <= 0.0) || sample.ways.arrivals_lag;
        if is_uncounted || sample.activity.attempts.missed().is_some() {
            self.successes.note_blind_pass(sample.taken_at);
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

    /// Whether deaths are at least half way to a warning.
    pub(super) fn do_deaths_count(&self) -> bool {
        let are_many = |deaths: u64, successes: u64| {
            deaths * 2 >= LAST_JOBS && deaths as f64 * 2.0 >= (deaths + successes) as f64 * LOSS_SHARE
        };
        let mut all = Tally::default();
        for of in self.past.current().into_iter().flat_map(|past| &past.types) {
            let Some(successes) = of.last_hour.successes else { continue };
            let deaths = of.last_hour.deaths.unwrap_or(0);
            if are_many(deaths, successes) {
                return true;
            }
            all.failed += deaths;
            all.succeeded += successes;
        }
        let types = self.past.current().into_iter().flat_map(|past| &past.types);
        are_many(all.failed, all.succeeded)
            || types.filter_map(|of| of.deaths_in_a_row).any(|row| row.jobs >= DEATHS_IN_A_ROW)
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
        let shows_successes_since = self.shown.as_ref().and_then(Ledger::shows_successes_since);
        let mut new_past = None;
        if has_news && let Some(ledger) = &self.shown {
            let has_all = sample.ways.customs.keeps_all_successes_or_none
                || sample.activity.attempts.current().is_some_and(|it| it.has_all_successes);
            let past = new_past.insert(ledger.past(now, has_all));
            self.successes.add_past(sample, past, shows_successes_since);
        }
        sample.activity.successes = self.successes.update(sample, oldest_success_s, gone);
        self.successes.fill_attempts(&mut sample.activity.attempts);
        if let Some(mut past) = new_past {
            self.successes.fill_records(&mut past);
            self.past = Reading::exact(Arc::new(past), now);
        }
        sample.activity.past = self.past.clone();
        if has_news {
            self.schedules.update(sample, shows_successes_since);
        }
        sample.activity.recurring = self.schedules.list.clone();
    }
}

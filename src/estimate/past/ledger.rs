//! The sums of the finished jobs, by type and time.
//!
//! 1. A round of slices has the jobs that ended up to one moment, and reads of the ends those after it.
//! 2. The last hour has a sum for each minute, and the time before it one for each hour.
//! 3. If a read of the ends doesn't reach back to the one before, the counts that cover that time are lower bounds.
//!
//! Example: a round finds 60 successes of the last hour. Two overlapping reads of the ends both have the same 5 later ones. The
//! day has 65.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use chrono::{DateTime, Utc};

use super::PastRead;
use super::record::{Knowledge, TypeEnds};
use crate::estimate::times::{epoch_s, from_epoch_s, latest};
use crate::model::{Deaths, Limited, Past, Reach, TypeRecord};
use crate::queue::{End, EndSums, Ends, EndsOfType, Times};

/// The types that are summed up. Only [`Past::MOST_TYPES`] of them get a record.
const MOST_SUMMED_TYPES: usize = 2_000;

pub(super) struct Ledger {
    pub until: DateTime<Utc>,
    /// By the type's key.
    types: BTreeMap<String, TypeEnds>,
    is_cut: bool,
    reach: Reach,
    is_reading: bool,
    has_successes: bool,
    lacks_deaths: bool,
    oldest_success: Option<f64>,
    /// Later successes and deaths aren't counted yet.
    successes_until: f64,
    deaths_until: f64,
    /// Some ends before this time were missed.
    missed_until: f64,
    /// Some ends before this time were read, but a limit kept them out of the sums.
    uncounted_until: f64,
}

impl Ledger {
    pub(super) fn new(until: DateTime<Utc>) -> Self {
        Self {
            until,
            types: BTreeMap::new(),
            is_cut: false,
            reach: Reach::Some,
            is_reading: true,
            has_successes: false,
            lacks_deaths: false,
            oldest_success: None,
            successes_until: epoch_s(until),
            deaths_until: epoch_s(until),
            missed_until: 0.0,
            uncounted_until: 0.0,
        }
    }

    pub(super) fn add_past(&mut self, read: PastRead) {
        self.reach = read.reach;
        self.is_reading = !read.is_over;
        self.has_successes = read.has_successes;
        for part in read.parts {
            if part.is_cut {
                self.is_cut = true;
                self.uncounted_until = self.uncounted_until.max(epoch_s(self.until));
            }
            self.lacks_deaths |= part.lacks_deaths;
            self.note_success(part.oldest_success);
            for of in part.sums {
                let Some(ends) = self.entry(&of.key, &of.job_type, of.named_queue.as_ref()) else {
                    continue;
                };
                match of.start {
                    Some(start) => ends.add(start, &of.sums),
                    None => {
                        ends.undated_deaths += of.sums.deaths.jobs;
                        ends.undated_successes += of.sums.successes.jobs;
                    }
                }
            }
        }
        let now = epoch_s(self.until);
        self.types.values_mut().for_each(|ends| ends.compact(now));
    }

    pub(super) fn add_ends(&mut self, read: &Ends) {
        // Only a whole read lists the failed jobs.
        let has_deaths = read.record.tells_deaths || read.span.newer_than_s.is_none();
        if let Some(oldest) = read.oldest_at.filter(|at| read.is_cut && *at > self.successes_until) {
            self.missed_until = oldest;
        }
        for of in &read.types {
            if !of.is_of_other_types() {
                self.add_ends_of(of, read);
            } else if of.logged.iter().chain(&of.failed).any(|end| end.at > Some(self.successes_until)) {
                self.uncounted_until = read.now;
            }
        }
        self.successes_until = self.successes_until.max(read.now);
        if has_deaths {
            self.deaths_until = self.deaths_until.max(read.now);
        }
        self.types.values_mut().for_each(|ends| ends.compact(read.now));
    }

    fn add_ends_of(&mut self, of: &EndsOfType, read: &Ends) {
        let is_in_log = read.record.tells_deaths && !of.logged.is_empty();
        let deaths = if is_in_log { &of.logged } else { &of.failed };
        let deaths = deaths.iter().filter(|end| end.has_failed() && !end.is_retried);
        for end in of.logged.iter().filter(|end| !end.has_failed()).chain(deaths) {
            let Some(at) = end.at.filter(|at| *at <= read.now) else { continue };
            let is_new = at > if end.has_failed() { self.deaths_until } else { self.successes_until };
            if !is_new && end.has_failed() {
                continue;
            }
            let Some(ends) = self.entry(&of.key, &of.job_type, of.named_queue.as_ref()) else { return };
            if end.has_failed() && read.record.lacks_end_times && end.at == end.due {
                ends.undated_deaths += 1;
                continue;
            }
            // A success may be committed long after the time that it records.
            if is_new || ends.last_success().is_none_or(|last| at > last + 1.0) {
                ends.add((at / 60.0).floor() as i64 * 60, &sums_of(end, at, read.record.lacks_end_times));
                self.note_success(Some(at).filter(|_| !end.has_failed()));
            }
        }
    }

    fn note_success(&mut self, at: Option<f64>) {
        self.oldest_success = self.oldest_success.into_iter().chain(at).min_by(f64::total_cmp);
    }

    /// `None` if there's no room for another type.
    fn entry(&mut self, key: &str, job_type: &str, named_queue: Option<&String>) -> Option<&mut TypeEnds> {
        if !self.types.contains_key(key) {
            if self.types.len() >= MOST_SUMMED_TYPES {
                self.is_cut = true;
                return None;
            }
            self.types.insert(key.to_owned(), TypeEnds::new(job_type, named_queue.cloned()));
        }
        self.types.get_mut(key)
    }

    /// From when no success can be missing. Those before the oldest may have been pruned.
    pub(super) fn shows_successes_since(&self) -> Option<DateTime<Utc>> {
        if self.is_cut || self.types.len() > Past::MOST_TYPES {
            return None;
        }
        from_epoch_s(self.oldest_success?.max(self.read_since()?).max(self.missed_until))
    }

    fn read_since(&self) -> Option<f64> {
        match self.reach {
            Reach::All => Some(0.0),
            Reach::Since(at) => Some(epoch_s(at)),
            Reach::Some => None,
        }
    }

    /// `has_all_successes`: no type's successes are deleted at once.
    pub(super) fn past(&self, now: DateTime<Utc>, has_all_successes: bool) -> Past {
        let knowledge = Knowledge {
            now: epoch_s(now),
            read_since: self.read_since(),
            missed_until: self.missed_until,
            uncounted_until: self.uncounted_until,
            oldest_success: self.oldest_success.filter(|_| self.has_successes),
            has_all_successes,
            lacks_deaths: self.lacks_deaths,
        };
        let mut types: Vec<_> = self.types.iter().map(|(key, ends)| ends.record(key, &knowledge)).collect();
        let mut is_cut = self.is_cut;
        types.sort_by_key(|record| Reverse(urgency(record)));
        let mut types = Limited::new(types, Past::MOST_TYPES).into_items(&mut is_cut);
        types.sort_by(|a, b| a.job_type.cmp(&b.job_type));
        Past { types, is_cut, lacks_types: self.is_cut, reach: self.reach, is_reading: self.is_reading }
    }
}

/// Which types keep their record if there are too many. The first field counts most.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Urgency {
    deaths: u64,
    is_clockwork: bool,
    last_end: DateTime<Utc>,
}

fn urgency(record: &TypeRecord) -> Urgency {
    let jobs = |deaths: Option<Deaths>| deaths.map_or(0, |deaths| deaths.jobs);
    Urgency {
        deaths: jobs(record.deaths_in_a_row).max(jobs(record.recent_deaths)),
        is_clockwork: record.is_clockwork,
        last_end: latest([record.last_success, record.succeeded_after, record.last_death])
            .unwrap_or_default(),
    }
}

fn sums_of(end: &End, at: f64, lacks_end_times: bool) -> EndSums {
    let mut sums = EndSums { added: Times::one(end.due.unwrap_or(at)), ..EndSums::default() };
    if end.has_failed() {
        sums.deaths = Times::one(at);
        return sums;
    }
    sums.successes = Times::one(at);
    sums.by_due_time = u64::from(lacks_end_times && end.started.is_none());
    if let Some(started) = end.started.filter(|started| *started <= at && !lacks_end_times) {
        sums.runs = 1;
        sums.run_s = at - started;
    }
    sums
}

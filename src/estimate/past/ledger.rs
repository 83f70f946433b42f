//! The sums of the finished jobs, by type and time.
//!
//! 1. A round of slices counts the jobs that ended up to one moment, as a fresh start does. It replaces the round before.
//! 2. Between rounds, a read of the ends replaces what's known of its jobs. So it doesn't matter when they were committed.
//! 3. A read that lists all failed jobs replaces all deaths. Successes stay counted when they're pruned.
//! 4. If a read of the ends doesn't reach back to the one before, the counts that cover that time are lower bounds.
//!
//! Example: a round finds 60 successes of the last hour. Two overlapping reads of the ends both have the same 5 later ones. The
//! day has 65.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use chrono::{DateTime, Utc};

use super::PastRead;
use super::record::{Knowledge, TypeEnds};
use super::timeline::{Buckets, Timeline, add_to, last_end};
use crate::estimate::times::{epoch_s, from_epoch_s, latest};
use crate::model::{Deaths, Limited, Past, Reach, TypeRecord};
use crate::queue::{End, EndSums, Ends, EndsOfType, LISTED_JOBS, Times};

/// The types that are summed up. Usually only [`Past::MOST_TYPES`] of them get a record.
const MOST_SUMMED_TYPES: usize = 2_000;
/// This many of the newest ends are kept by job. That's more than a usual read has.
const KEPT_BY_JOB: usize = 1_500;
/// Two reads give the same end times that differ by less.
const SAME_TIME_S: f64 = 1e-4;
/// During a longer break between two reads, jobs may have succeeded and been pruned.
pub(super) const BREAK_S: f64 = 150.0;
/// Even a library that prunes its successes keeps them for this long.
pub(super) const PRUNED_AFTER_S: f64 = 60.0;

#[derive(Clone, Default)]
struct OfType {
    job_type: String,
    named_queue: Option<String>,
    successes: Timeline,
    deaths: Timeline,
}

/// Times are seconds since 1970.
#[derive(Clone, Default)]
pub(super) struct Ledger {
    pub until: DateTime<Utc>,
    /// By the type's key.
    types: BTreeMap<String, OfType>,
    is_cut: bool,
    reach: Reach,
    is_reading: bool,
    has_successes: bool,
    is_of_log: bool,
    keeps_all_types: bool,
    lacks_deaths: bool,
    oldest_success: Option<f64>,
    /// The table keeps its successes for at least this long.
    kept_s: f64,
    read_at: f64,
    /// Later ends are kept by job.
    settled_until: f64,
    /// When a list of all failed jobs last replaced the deaths.
    listed_at: Option<f64>,
    /// Some ends between these times were missed.
    missed_from: Option<f64>,
    missed_until: f64,
    /// Some ends before this time were read, but a limit kept them out of the sums.
    uncounted_until: f64,
    /// What was known when this round began. It's kept until the round is over.
    earlier: Option<Box<Ledger>>,
}

impl Ledger {
    pub(super) fn new(until: DateTime<Utc>, earlier: Option<Self>) -> Self {
        Self {
            until,
            is_reading: true,
            read_at: epoch_s(until),
            settled_until: epoch_s(until),
            earlier: earlier.map(Box::new),
            ..Self::default()
        }
    }

    pub(super) fn add_past(&mut self, read: PastRead) {
        self.reach = read.reach;
        self.is_reading = !read.is_over;
        self.has_successes = read.has_successes;
        self.is_of_log = read.is_of_log;
        self.keeps_all_types = read.keeps_all_types;
        let now = self.read_at;
        let needs_deaths = self.listed_at.is_none();
        for part in read.parts {
            if part.is_cut {
                self.is_cut = true;
                self.uncounted_until = self.uncounted_until.max(epoch_s(self.until));
            }
            self.lacks_deaths |= part.lacks_deaths;
            self.note_success(part.oldest_success);
            self.kept_s = self.kept_s.max(part.oldest_success.map_or(0.0, |at| epoch_s(self.until) - at));
            for of in part.sums {
                let Some(known) = self.entry(&of.key, &of.job_type, of.named_queue.as_ref()) else {
                    continue;
                };
                let count = |timeline: &mut Timeline, mut sums: EndSums| {
                    sums.added = Times { jobs: sums.successes.jobs + sums.deaths.jobs, ..of.sums.added };
                    if of.start.is_none() {
                        timeline.undated += sums.added.jobs;
                    } else if sums.added.jobs > 0 {
                        add_to(&mut timeline.settled, &sums, now);
                    }
                };
                count(
                    &mut known.successes,
                    EndSums { deaths: Times::default(), by_creation: 0, ..of.sums },
                );
                if needs_deaths {
                    let EndSums { deaths, by_creation, .. } = of.sums;
                    count(&mut known.deaths, EndSums { deaths, by_creation, ..EndSums::default() });
                    known.deaths.undated += by_creation;
                }
            }
        }
        if read.is_over
            && let Some(earlier) = self.earlier.take()
        {
            self.keep_unread(*earlier);
        }
        self.settle();
    }

    /// Keeps what the round couldn't find: successes that were pruned, and listed deaths beyond its reach.
    fn keep_unread(&mut self, earlier: Self) {
        let until = epoch_s(self.until);
        let now = self.read_at;
        let whole_since = match earlier.read_since() {
            Some(since) if until - earlier.read_at <= BREAK_S => {
                since.max(earlier.missed_until).max(earlier.uncounted_until)
            }
            _ => until,
        };
        self.note_success(earlier.oldest_success.map(|at| at.max(whole_since)));
        let is_list_recent = earlier.listed_at.is_some_and(|at| until - at <= BREAK_S);
        let keeps_deaths = is_list_recent && self.listed_at.is_none() && self.reach != Reach::All;
        if keeps_deaths {
            self.forget_deaths();
            self.listed_at = earlier.listed_at;
        }
        for (key, mut of) in earlier.types {
            let Some(known) = self.entry(&key, &of.job_type, of.named_queue.as_ref()) else { continue };
            of.successes.settle(until, now);
            known.successes.keep_larger(of.successes.settled);
            if keeps_deaths {
                known.deaths = of.deaths;
            }
        }
    }

    /// `failed_jobs` is their exact number, if that's known.
    pub(super) fn add_ends(&mut self, read: &Ends, failed_jobs: Option<u64>) {
        let is_after_break = self.has_successes && read.now - self.read_at > BREAK_S;
        if let Some(oldest) = read.oldest_at
            && oldest > self.read_at
            && (read.is_cut || is_after_break)
        {
            self.missed_from.get_or_insert(self.read_at);
            self.missed_until = oldest;
        }
        // The oldest end may be a failure, which stays when the successes around it are pruned.
        let pruned_until = read.now - self.kept_s.max(PRUNED_AFTER_S);
        if is_after_break && pruned_until > self.read_at {
            self.missed_from.get_or_insert(self.read_at);
            self.missed_until = self.missed_until.max(pruned_until);
        }
        let read_before = self.read_at;
        self.read_at = self.read_at.max(read.now);
        self.settle();
        if !self.is_of_log && lists_all_deaths(read, failed_jobs) {
            self.replace_deaths(read);
        }
        for of in &read.types {
            if !of.is_of_other_types() {
                self.replace_ends(of, read);
            } else if of.logged.iter().chain(&of.failed).filter_map(|end| end.at).any(|at| at > read_before)
            {
                self.uncounted_until = read.now;
            }
        }
        self.types.retain(|_, of| !of.successes.is_empty() || !of.deaths.is_empty());
    }

    fn forget_deaths(&mut self) {
        for of in self.types.values_mut() {
            of.deaths = Timeline::default();
        }
    }

    fn replace_deaths(&mut self, read: &Ends) {
        self.forget_deaths();
        self.listed_at = Some(read.now);
        for of in read.types.iter().filter(|of| !of.failed.is_empty()) {
            let Some(known) = self.entry(&of.key, &of.job_type, of.named_queue.as_ref()) else { continue };
            for end in &of.failed {
                match end.at {
                    Some(at) if at <= read.now => {
                        add_to(&mut known.deaths.settled, &sums_of(end, at, false), read.now)
                    }
                    Some(_) => {}
                    None => {
                        known.deaths.undated += 1;
                        if let Some(at) = end
                            .due
                            .filter(|at| read.record.customs.dates_failures_by_creation && *at <= read.now)
                        {
                            let sums = EndSums { by_creation: 1, ..sums_of(end, at, false) };
                            add_to(&mut known.deaths.settled, &sums, read.now);
                        }
                    }
                }
            }
        }
    }

    fn replace_ends(&mut self, of: &EndsOfType, read: &Ends) {
        let Self { settled_until, read_at, is_of_log, is_reading, .. } = *self;
        let deaths_until = self.listed_at.unwrap_or(0.0).max(settled_until);
        let lacks_end_times = read.record.lacks_end_times;
        let is_death = |end: &End| end.has_failed() && !end.is_retried && read.record.tells_deaths;
        // A log may have the failed jobs under other ids.
        let are_deaths_logged = is_of_log || read.record.is_whole && of.logged.iter().any(is_death);
        let listed = if are_deaths_logged { &[][..] } else { &of.failed[..] };
        let logged = of.logged.iter().filter(|end| !end.has_failed() || is_death(end));
        let Some(known) = self.entry(&of.key, &of.job_type, of.named_queue.as_ref()) else { return };
        let mut older = Buckets::new();
        let mut oldest_success = None;
        for end in logged.rev().chain(listed) {
            let Some(at) = end.at.filter(|at| *at > 0.0 && *at <= read.now) else { continue };
            let sums = sums_of(end, at, lacks_end_times);
            // In a log without ids, only the time tells two ends apart.
            let job = if end.job == 0 { (at * 1e3).round() as i64 } else { end.job };
            if end.has_failed() {
                let is_undated = lacks_end_times && end.at == end.due;
                if at > deaths_until && !is_undated {
                    known.deaths.by_job.insert(job, sums);
                }
                continue;
            }
            oldest_success.get_or_insert(at);
            if !is_of_log {
                known.deaths.by_job.remove(&job);
            }
            if at > settled_until {
                known.successes.by_job.insert(job, sums);
            } else {
                add_to(&mut older, &sums, read_at);
            }
        }
        // The rest of the round would count them again.
        if !is_reading {
            known.successes.keep_larger(older);
        }
        self.note_success(oldest_success);
    }

    fn settle(&mut self) {
        let mut times = Vec::new();
        for of in self.types.values() {
            times.extend(of.successes.by_job.values().chain(of.deaths.by_job.values()).map(last_end));
        }
        if times.len() > KEPT_BY_JOB {
            let (_, newest, _) = times.select_nth_unstable_by(KEPT_BY_JOB, |a, b| b.total_cmp(a));
            self.settled_until = self.settled_until.max(*newest + SAME_TIME_S);
        }
        for of in self.types.values_mut() {
            of.successes.settle(self.settled_until, self.read_at);
            of.deaths.settle(self.settled_until, self.read_at);
        }
    }

    fn note_success(&mut self, at: Option<f64>) {
        self.oldest_success = self.oldest_success.into_iter().chain(at).min_by(f64::total_cmp);
    }

    /// `None` if there's no room for another type.
    fn entry(&mut self, key: &str, job_type: &str, named_queue: Option<&String>) -> Option<&mut OfType> {
        if !self.types.contains_key(key) {
            if self.types.len() >= MOST_SUMMED_TYPES {
                self.is_cut = true;
                return None;
            }
            self.types
                .insert(key.to_owned(), OfType { job_type: job_type.to_owned(), ..OfType::default() });
        }
        let known = self.types.get_mut(key)?;
        // The list of failed jobs doesn't name it.
        if known.named_queue.is_none() {
            known.named_queue = named_queue.cloned();
        }
        Some(known)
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
            missed_from: self.missed_from,
            missed_until: self.missed_until,
            uncounted_until: self.uncounted_until,
            oldest_success: self.oldest_success.filter(|_| self.has_successes),
            has_all_successes,
            lacks_deaths: self.lacks_deaths,
        };
        let mut types: Vec<_> =
            self.types.iter().map(|(key, of)| of.ends(self.read_at).record(key, &knowledge)).collect();
        let mut is_cut = self.is_cut;
        types.sort_by_key(|record| Reverse(urgency(record)));
        let most = if self.keeps_all_types { MOST_SUMMED_TYPES } else { Past::MOST_TYPES };
        let mut types = Limited::new(types, most).into_items(&mut is_cut);
        types.sort_by(|a, b| a.job_type.cmp(&b.job_type));
        Past { types, is_cut, lacks_types: self.is_cut, reach: self.reach, is_reading: self.is_reading }
    }
}

impl OfType {
    fn ends(&self, now: f64) -> TypeEnds {
        let mut sums = self.successes.settled.clone();
        for more in self.successes.by_job.values().chain(self.deaths.all()) {
            add_to(&mut sums, more, now);
        }
        TypeEnds {
            job_type: self.job_type.clone(),
            named_queue: self.named_queue.clone(),
            sums,
            undated_deaths: self.deaths.undated,
            undated_successes: self.successes.undated,
        }
    }
}

/// Jobs that were given up count towards the limit of the list, but aren't in it. So it takes their number to know.
fn lists_all_deaths(read: &Ends, failed_jobs: Option<u64>) -> bool {
    let has_list = read.record.has_failed_jobs && read.span.newer_than_s.is_none();
    let listed: usize = read.types.iter().map(|of| of.failed.len()).sum();
    let are_few = listed < LISTED_JOBS && failed_jobs.is_some_and(|jobs| jobs < LISTED_JOBS as u64);
    has_list && are_few && read.types.iter().all(|of| !of.is_of_other_types() || of.failed.is_empty())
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
    let added = Times::one(end.due.unwrap_or(at));
    let mut sums = EndSums { added, last_known_added: end.due, ..EndSums::default() };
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

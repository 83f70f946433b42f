//! What has ended lately? Rates, shares, timings and the last hour are sums over this one history.
//!
//! A read gets only the newest rows, and a library may prune its successes within a minute.
//!
//! 1. A read replaces the time that it covers, because the table is the truth. What's older is remembered.
//! 2. A success that has been pruned still happened. A failure that's gone may have been retried, so it's forgotten.
//! 3. Old ends of about the same time become one entry, so the history stays small.
//!
//! Example: four jobs a second succeed. Reads of the last 13 s come every 3 s, so each end is read four times. The last minute
//! still has 240 successes. The examples of this folder are in `tests`.
//!
//! | file | sums up |
//! |---|---|
//! | `jobs` | each job once, and whether the successes of its time are known |
//! | `failed_first` | the first jobs in line, if they have failed |
//! | `held_failures` | the rows that fail and keep their lease |
//! | `recent` | rates, the last minute, and usual waits and runs |
//! | `shares` | the share of failures, where successes are known |
//! | `unbroken_ids` | the failures beside which no success can have been deleted |
//! | `surge` | the other failures, against the jobs that were seen to go |
//! | `seen_successes`, `total_failure` | the failures beside which watching has shown no success |
//! | `failing_again` | the few jobs of a type that fail again and again |
//! | `inherited` | what an earlier watcher knew, and the table has forgotten |
//! | `hour` | the last hour, from one deeper read when a dashboard opens |
//!
//! A watch leaves out the attempts that releases have ended (`releases`).

mod failed_first;
mod failing_again;
mod failing_since;
mod held_failures;
mod hour;
mod in_a_row;
mod inherited;
mod jobs;
mod recent;
mod seen_successes;
mod shares;
mod sums;
mod surge;
#[cfg(test)]
mod tests;
mod total_failure;
mod unbroken_ids;

use std::collections::HashMap;

use chrono::{DateTime, Utc};

pub(crate) use hour::last_hour;
pub(super) use sums::Sums;

use crate::estimate::times::from_epoch_s;
use crate::model::Attempts;
use crate::model::constants::{OVERTAKING_IDS, STOPPED_AFTER_S};
use crate::queue::{End, Ends, EndsOfType, LISTED_JOBS, Outcome};

/// What's usual is taken from this many of the newest ends, and from the newest [`OF_EACH_TYPE`] of a rarer type.
const NEWEST: usize = 1_000;
const OF_EACH_TYPE: usize = 50;
/// Beyond this many ends, those whose ages differ by less than [`SAME_AGE`] become one. So the history stays small.
const KEPT_APART: usize = 3_000;
const SAME_AGE: f64 = 0.02;
/// Two reads give the same end times that differ by less.
const SAME_TIME_S: f64 = 1e-4;
/// An end that lies further in the future was written with a wrong clock or zone.
const CLOCKS_DIFFER_S: f64 = 60.0;
/// With this many such ends, the table's times prove no work.
const FUTURE_ENDS: usize = 5;
/// Fewer rows than this don't show whether ids go unused.
const FEW_IDS: i64 = 20;
const KEPT_FOR_S: f64 = 60.0;
/// A failure without a time is dated by the read that finds it, if the read before is at most this old.
const WATCHED_WITHIN_S: f64 = 90.0;

pub(crate) struct History {
    /// The last read, with the older ends added.
    ends: Ends,
    /// Since when no end of the record is missing. `None`: all were read.
    whole_since: Option<f64>,
    /// When the first read was.
    began: f64,
    has_future_ends: bool,
    /// Whether the last whole read had a success of over a minute ago, so that none is deleted before it's read.
    keeps_successes: bool,
    /// From this id on, every job is still in the table.
    unbroken_from: Option<i64>,
}

impl History {
    pub(crate) fn new(mut ends: Ends) -> Self {
        let mut future = 0;
        for of in &mut ends.types {
            future += of.logged.extract_if(.., |end| end.at > Some(ends.now + CLOCKS_DIFFER_S)).count();
        }
        let has_future_ends = future >= FUTURE_ENDS;
        ends.record.lacks_end_times |= has_future_ends;
        let whole_since = if ends.is_cut { ends.oldest_at } else { None };
        let keeps_successes =
            ends.types.iter().filter_map(oldest_success).any(|at| ends.now - at > KEPT_FOR_S);
        Self { whole_since, began: ends.now, has_future_ends, keeps_successes, unbroken_from: None, ends }
    }

    /// Adds a later read.
    fn with(mut self, read: Ends) -> Self {
        let mut next = Self::new(read);
        if self.ends.now > next.ends.now || self.ends.record.is_whole != next.ends.record.is_whole {
            return next;
        }
        next.began = self.began;
        if next.ends.span.newer_than_s.is_some() {
            next.keeps_successes = self.keeps_successes;
        }
        if next.whole_since <= Some(self.ends.now) {
            next.whole_since = next.whole_since.zip(self.whole_since).map(|(new, known)| new.min(known));
            next.ends.first_id = next.ends.first_id.into_iter().chain(self.ends.first_id).min();
        }
        self.merge_old_ends();
        self.find_held_failures(&mut next.ends);
        self.date_failures(&mut next.ends);
        let mut places = HashMap::new();
        for (place, of) in next.ends.types.iter().enumerate() {
            places.insert(of.key.clone(), place);
        }
        for mut known in self.ends.types {
            // A type that isn't listed any more is among the others.
            let read = places.get(&known.key).or(places.get("")).map(|place| &next.ends.types[*place]);
            forget_covered(&mut known, read, &next.ends);
            match places.get(&known.key).map(|place| &mut next.ends.types[*place]) {
                Some(of) => {
                    of.logged.append(&mut known.logged);
                    of.logged.sort_by(|a, b| time(b).total_cmp(&time(a)));
                    of.failed.append(&mut known.failed);
                }
                None if known.logged.is_empty() && known.failed.is_empty() => {}
                None => next.ends.types.push(EndsOfType {
                    retried: Vec::new(),
                    held_with_error: Vec::new(),
                    with_old_error: Vec::new(),
                    ..known
                }),
            }
        }
        keep_few_types(&mut next.ends.types);
        next
    }

    /// A row has only the time of its last failure, or none. The earlier reads add the first, and date a new one.
    fn date_failures(&self, read: &mut Ends) {
        let mut known = HashMap::new();
        for of in &self.ends.types {
            known.extend(of.retried.iter().chain(&of.failed).map(|end| (end.job, end)));
        }
        let is_watched = read.now - self.ends.now <= WATCHED_WITHIN_S;
        let are_retries_cut = self.are_retries_cut();
        let are_deaths_cut = self.ends.types.iter().map(|of| of.failed.len()).sum::<usize>() >= LISTED_JOBS;
        for end in read.types.iter_mut().flat_map(|of| of.retried.iter_mut().chain(&mut of.failed)) {
            let was = known.get(&end.job);
            end.first_failed = was.and_then(|was| was.first_failed.or(was.at));
            if end.at.is_some() {
                continue;
            }
            let is_known =
                was.is_some_and(|was| was.outcome == end.outcome && was.attempts == end.attempts);
            // Jobs enter a list that's cut for other reasons, too.
            let is_cut = if end.outcome == Outcome::Failed { are_deaths_cut } else { are_retries_cut };
            if is_watched && !is_known && (was.is_some() || !is_cut) && end.outcome != Outcome::RunsAgain {
                end.at = Some(read.now);
            } else {
                end.at = was.and_then(|was| was.at);
            }
        }
    }

    fn merge_old_ends(&mut self) {
        let Some(before) = self.time_of_end(KEPT_APART) else { return };
        let now = self.ends.now;
        for of in &mut self.ends.types {
            let apart = of.logged.partition_point(|end| time(end) >= before).max(OF_EACH_TYPE);
            let older = of.logged.split_off(apart.min(of.logged.len()));
            // The newest group of successes, and that of failures.
            let mut groups: [Option<usize>; 2] = [None; 2];
            for end in older {
                let place = &mut groups[usize::from(end.has_failed())];
                match place.map(|place| &mut of.logged[place]) {
                    Some(group) if time(group) - time(&end) < (now - time(group)) * SAME_AGE => {
                        group.others += end.jobs();
                    }
                    _ => {
                        *place = Some(of.logged.len());
                        of.logged.push(end);
                    }
                }
            }
        }
    }

    /// When the end happened that has this many newer ones.
    fn time_of_end(&self, newer: usize) -> Option<f64> {
        let mut times = Vec::new();
        for of in &self.ends.types {
            times.extend(of.logged.iter().take(newer + 1).map(time));
        }
        (times.len() > newer).then(|| *times.select_nth_unstable_by(newer, |a, b| b.total_cmp(a)).1)
    }

    /// Seconds for which no end is missing. `None`: all were read.
    fn reach_s(&self) -> Option<f64> {
        self.whole_since.map(|since| self.ago_s(since))
    }

    fn ago_s(&self, at: f64) -> f64 {
        ((self.ends.now - at).max(0.0) * 1e3).round() / 1e3
    }

    /// Where successes have no time of their own: a job has succeeded that started or became due this many seconds ago.
    fn worked_within_s(&self) -> Option<f64> {
        let newest =
            self.ends.types.iter().filter_map(|of| of.logged.iter().find(|end| !end.has_failed())?.at);
        let is_proof = self.ends.record.lacks_end_times && !self.has_future_ends;
        newest.max_by(f64::total_cmp).filter(|at| is_proof && *at <= self.ends.now).map(|at| self.ago_s(at))
    }

    /// Several jobs of these types have ended that became due after this time.
    fn served_after<'a>(&self, types: impl Iterator<Item = &'a EndsOfType>) -> Option<DateTime<Utc>> {
        if self.has_future_ends {
            return None;
        }
        let newest = types.flat_map(|of| of.logged.iter().take(OF_EACH_TYPE));
        let mut dues: Vec<f64> = newest.filter_map(|end| Some(end.due?.min(time(end)))).collect();
        dues.sort_by(|a, b| b.total_cmp(a));
        from_epoch_s(*dues.get(OVERTAKING_IDS as usize - 1)?)
    }

    /// An application deletes all its successes or none. So while it keeps them, a gap in its newest rows was never a job.
    fn has_unused_ids(&self, attempts: &Attempts) -> bool {
        let ends = &self.ends;
        // Behind a long backlog, a second range of rows is read.
        let has_gaps = ends.is_dense == Some(false) && (FEW_IDS..=ends.span.rows).contains(&ends.rows);
        let keeps_them = attempts.all.last_success_s.is_some_and(|seconds| seconds <= Attempts::LATELY_S);
        ends.record.customs.keeps_all_successes_or_none
            && !ends.record.is_whole
            && has_gaps
            && keeps_them
            && self.keeps_successes
    }

    /// The age of the oldest success. Those before it may have been deleted.
    fn oldest_success_s(&self) -> Option<f64> {
        let oldest = self.ends.types.iter().filter_map(oldest_success).min_by(f64::total_cmp);
        if self.ends.record.lacks_end_times { None } else { oldest.map(|at| self.ago_s(at)) }
    }
}

/// The ends of the types that weren't seen for longest go to the other types.
fn keep_few_types(types: &mut Vec<EndsOfType>) {
    const MOST: usize = Attempts::MAX_TYPES as usize * 2;
    if types.len() <= MOST {
        return;
    }
    let mut merged: Vec<EndsOfType> = types.extract_if(.., |of| of.is_of_other_types()).collect();
    merged.extend(types.drain(MOST - 1..));
    let mut others = EndsOfType::default();
    for mut of in merged {
        others.logged.append(&mut of.logged);
        others.failed.append(&mut of.failed);
        others.retried.append(&mut of.retried);
        others.held_with_error.append(&mut of.held_with_error);
        others.with_old_error.append(&mut of.with_old_error);
    }
    others.logged.sort_by(|a, b| time(b).total_cmp(&time(a)));
    types.push(others);
}

/// Every end of the record has a time.
fn time(end: &End) -> f64 {
    end.at.unwrap_or(f64::NEG_INFINITY)
}

fn oldest_success(of: &EndsOfType) -> Option<f64> {
    of.logged.iter().rfind(|end| !end.has_failed())?.at
}

/// Leaves only the ends of a type that `read` doesn't cover. `fresh` is what it has of that type.
fn forget_covered(known: &mut EndsOfType, fresh: Option<&EndsOfType>, read: &Ends) {
    let oldest_at = read.oldest_at.unwrap_or(f64::INFINITY);
    if let Some(seconds) = read.span.newer_than_s {
        let from = if read.is_cut { oldest_at.max(read.now - seconds) } else { read.now - seconds };
        known.logged.retain(|end| time(end) < from - SAME_TIME_S);
        return;
    }
    known.failed.clear();
    // A success that the library has pruned still happened. A failure that's gone may have been retried, so it's only kept
    // beside pruned successes, and only for as long as the harm needs it.
    let first_success = fresh.and_then(oldest_success).unwrap_or(f64::INFINITY);
    known.logged.retain(|end| {
        if end.has_failed() {
            let is_needed = read.record.has_successes && time(end) >= read.now - STOPPED_AFTER_S * 2.0;
            time(end) < oldest_at - SAME_TIME_S && (read.is_cut || is_needed)
        } else {
            time(end) < first_success - SAME_TIME_S
        }
    });
}

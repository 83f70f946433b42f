//! Have waiting jobs left the table without running?
//!
//! Some libraries delete a job that has waited for too long. The backlog then shrinks, although nothing gets done. Only a table
//! that records its successes can tell the two apart.
//!
//! 1. Whenever the ends are read, the counts are compared with those of up to a minute ago.
//! 2. Jobs are *missing* if there are fewer ready ones, and fewer in all states but done.
//! 3. The missing jobs that no success of that time explains were dropped. Jobs that arrived meanwhile hide as many.
//!
//! Jobs *keep leaving* if followed ones have vanished three times, over a minute, and none has run since the first did.
//!
//! Example: 6,000 jobs wait. Three seconds later 298 do, and two have succeeded. So 5,700 were dropped.

use std::collections::VecDeque;

use chrono::{DateTime, Utc};

use super::proof::whole_record;
use super::times::seconds_between;
use crate::model::Sample;
use crate::model::constants::{FAILURES_ARE_OLD_S, STOPPED_AFTER_S};

const COMPARED_FOR_S: f64 = 60.0;
/// The counts and the ends aren't of the same instant, and a success may be committed after the time that it records.
const SLACK_S: f64 = 2.0;
const FEWEST: u64 = 10;

struct Counted {
    at: DateTime<Utc>,
    ready: u64,
    undone: u64,
}

#[derive(Default)]
pub(super) struct Dropped {
    /// Oldest first.
    earlier: VecDeque<Counted>,
    last_at: Option<DateTime<Utc>>,
    /// The sum of the drops that followed each other while they were recent.
    jobs: u64,
}

impl Dropped {
    /// `succeeded_within` counts the successes of the last seconds.
    pub(super) fn update(&mut self, sample: &Sample, succeeded_within: impl Fn(f64) -> u64) {
        let Some(record) = whole_record(sample) else { return };
        let Some(now) = counted(sample) else { return };
        if !record.is_whole || sample.activity.attempts.at() != Some(now.at) {
            return;
        }
        let known_s =
            record.reach_s.map_or(COMPARED_FOR_S, |reach_s| (reach_s - SLACK_S).min(COMPARED_FOR_S));
        self.earlier.retain(|then| (0.0..=known_s).contains(&seconds_between(then.at, now.at)));
        let dropped_since = |then: &Counted| {
            let missing = then.ready.saturating_sub(now.ready).min(then.undone.saturating_sub(now.undone));
            let seconds = seconds_between(then.at, now.at);
            // The slack decides whether any were dropped, and doesn't change their number.
            let are_too_many = missing >= FEWEST + succeeded_within(seconds + SLACK_S) * 3 / 2;
            are_too_many.then(|| missing - succeeded_within(seconds))
        };
        if let Some(jobs) =
            self.earlier.back().into_iter().chain(self.earlier.front()).find_map(dropped_since)
        {
            self.jobs = self.recent_jobs(now.at).unwrap_or(0) + jobs;
            self.last_at = Some(now.at);
            self.earlier.clear();
        }
        self.earlier.push_back(now);
    }

    /// `jobs` is the sum in an earlier watcher's sample.
    pub(super) fn resume(&mut self, jobs: Option<u64>, now: DateTime<Utc>) {
        if let Some(jobs) = jobs.filter(|_| jobs != self.recent_jobs(now)) {
            (self.jobs, self.last_at) = (jobs, Some(now));
        }
    }

    /// Whether the counts of the last minutes say nothing about work.
    pub(super) fn is_recent(&self, now: DateTime<Utc>) -> bool {
        self.last_at.is_some_and(|at| seconds_between(at, now) < STOPPED_AFTER_S)
    }

    pub(super) fn recent_jobs(&self, now: DateTime<Utc>) -> Option<u64> {
        self.is_recent(now).then_some(self.jobs)
    }
}

/// A person who purges a backlog does that once or twice. A timer goes on.
const TIMES: u32 = 3;
const TIMER_IS_OFF_S: f64 = 900.0;

#[derive(Clone, Copy)]
struct Departures {
    first: DateTime<Utc>,
    last: DateTime<Utc>,
    times: u32,
}

#[derive(Default)]
pub(super) struct Leaving(Option<Departures>);

impl Leaving {
    /// Returns since when waiting jobs keep leaving without running, if they do.
    pub(super) fn update(
        &mut self,
        sample: &Sample,
        have_jobs_left: bool,
        has_run_ended: bool,
    ) -> Option<DateTime<Utc>> {
        let now = sample.taken_at;
        let success_s = sample.activity.attempts.current().and_then(|attempts| attempts.all.last_success_s);
        let read_at = sample.activity.attempts.at().unwrap_or(now);
        self.0.take_if(|it| {
            let has_succeeded = success_s.is_some_and(|ago_s| ago_s < seconds_between(it.first, read_at));
            has_succeeded || has_run_ended || seconds_between(it.last, now) > TIMER_IS_OFF_S
        });
        // After a day without a success, the application may have begun to delete them.
        let would_show_success = whole_record(sample).is_some_and(|record| {
            record.has_all_successes || success_s.is_some_and(|ago_s| ago_s < FAILURES_ARE_OLD_S)
        });
        if have_jobs_left && (would_show_success || self.0.is_some()) {
            let left = self.0.get_or_insert(Departures { first: now, last: now, times: 0 });
            left.last = now;
            left.times += 1;
        }
        let goes_on =
            |it: &Departures| it.times >= TIMES && seconds_between(it.first, it.last) >= COMPARED_FOR_S;
        self.0.filter(goes_on).map(|it| it.first)
    }
}

fn counted(sample: &Sample) -> Option<Counted> {
    let counts = &sample.counts;
    if counts.has_earlier(sample.taken_at) || counts.failed.exact_value() != counts.failed.current() {
        return None;
    }
    Some(Counted {
        at: sample.taken_at,
        ready: *counts.ready.exact_value()?,
        undone: counts.open()?.unsigned_abs() + counts.failed.exact_value().unwrap_or(&0),
    })
}

#[cfg(test)]
mod tests {
    use chrono::TimeDelta;

    use super::*;
    use crate::model::{Attempts, Reading};

    /// 6,000 jobs wait, and then these numbers.
    fn dropped_jobs(ready: u64, scheduled: u64, successes: u64) -> Option<u64> {
        let mut dropped = Dropped::default();
        for (second, ready, scheduled) in [(0, 6_000, 0), (3, ready, scheduled)] {
            let at = DateTime::UNIX_EPOCH + TimeDelta::seconds(second);
            let mut sample = Sample::empty("jobs", at);
            sample.counts.ready = Reading::exact(ready, at);
            sample.counts.scheduled = Reading::exact(scheduled, at);
            sample.counts.running = Reading::exact(0, at);
            sample.counts.failed = Reading::exact(0, at);
            let record = Attempts { has_successes: true, is_whole: true, ..Attempts::default() };
            sample.activity.attempts = Reading::exact(record, at);
            dropped.update(&sample, |_| successes);
        }
        assert_eq!(dropped.recent_jobs(DateTime::UNIX_EPOCH + TimeDelta::minutes(6)), None);
        dropped.recent_jobs(DateTime::UNIX_EPOCH + TimeDelta::minutes(4))
    }

    #[test]
    fn the_example() {
        assert_eq!(dropped_jobs(298, 0, 2), Some(5_700));
    }

    #[test]
    fn jobs_that_succeeded_or_were_put_off_were_not_dropped() {
        assert_eq!(dropped_jobs(298, 0, 5_690), None);
        assert_eq!(dropped_jobs(298, 5_700, 2), None);
    }
}

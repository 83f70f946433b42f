//! What the table's record of ends says about each named queue, and for which time it can be trusted.

use std::collections::BTreeMap;

use chrono::{DateTime, Utc};

use crate::estimate::history::Sums;
use crate::estimate::proof::{LastWork, whole_record};
use crate::estimate::times::{from_epoch_s, latest, seconds_before};
use crate::model::constants::STOPPED_AFTER_S;
use crate::model::{Attempts, Proof, Sample};
use crate::queue::EndsOfType;

pub(super) struct Record<'a> {
    /// `None` unless the table dates its successes, and the newest of them were read.
    pub attempts: Option<&'a Attempts>,
    /// Since when no success of any named queue is missing.
    pub covers_since: Option<DateTime<Utc>>,
    queues: BTreeMap<&'a str, QueueEnds<'a>>,
    dates_successes: bool,
}

#[derive(Default)]
pub(super) struct QueueEnds<'a> {
    pub types: Vec<&'a EndsOfType>,
    last_success: Option<DateTime<Utc>>,
    /// When its newest finished job was added, as far back as the table goes.
    last_added: Option<DateTime<Utc>>,
    is_dated: bool,
}

impl QueueEnds<'_> {
    /// Newer jobs of this queue have passed those that were due before this time. The newest ends may all be those of a busier
    /// queue. A single job then counts, if it came well after the others.
    pub(super) fn served_after(&self, ends: &Sums) -> Option<DateTime<Utc>> {
        let by_past = self.last_added.filter(|_| ends.served_after.is_some());
        let by_past = by_past.and_then(|at| seconds_before(at, STOPPED_AFTER_S));
        latest([ends.served_after_among(self.types.iter().copied()), by_past])
    }

    pub(super) fn last_work(&self) -> Option<LastWork> {
        let proof = if self.is_dated { Proof::RecordedSuccess } else { Proof::UndatedSuccess };
        Some(LastWork { at: self.last_success?, proof })
    }
}

impl<'a> Record<'a> {
    pub(super) fn of(sample: &'a Sample, ends: &'a Sums) -> Self {
        let activity = &sample.activity;
        let attempts = whole_record(sample);
        let dates_successes = activity.attempts.value().is_some_and(|all| all.has_successes);
        let mut record = Self { attempts, covers_since: None, queues: BTreeMap::new(), dates_successes };
        // The ends of types that were too many to list may be those of any queue.
        let mut unlisted_until = None;
        for of in ends.types() {
            let last_success =
                of.logged.iter().find(|end| !end.has_failed()).and_then(|end| from_epoch_s(end.at?));
            if of.is_of_other_types() {
                unlisted_until = last_success;
            } else {
                record.add(sample, &of.job_type, of.named_queue.as_deref(), last_success).types.push(of);
            }
        }
        if let Some(past) = activity.past.value() {
            for of in &past.types {
                let last_success = of.last_success.or(of.succeeded_after);
                let queue = record.add(sample, &of.job_type, of.named_queue.as_deref(), last_success);
                queue.last_added = queue.last_added.max(of.last_known_added);
            }
            if let Some((attempts, at)) = attempts.zip(activity.attempts.at()).filter(|_| past.is_cut) {
                unlisted_until =
                    latest([unlisted_until, attempts.reach_s.and_then(|it| seconds_before(at, it))]);
            }
        }
        if attempts.is_some() && activity.successes.known_since.is_some() {
            record.covers_since = latest([activity.successes.known_since, unlisted_until]);
        }
        record
    }

    fn add(
        &mut self,
        sample: &Sample,
        job_type: &'a str,
        named_queue: Option<&'a str>,
        last_success: Option<DateTime<Utc>>,
    ) -> &mut QueueEnds<'a> {
        let name = sample.ways.workers_serve.name(job_type, named_queue).unwrap_or("");
        let ends = self.queues.entry(name).or_default();
        ends.last_success = ends.last_success.max(last_success);
        ends.is_dated = self.dates_successes;
        ends
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &'a str> {
        self.queues.keys().copied()
    }

    /// Each named queue that has a success on record, with the time of its last.
    pub(super) fn last_successes(&self) -> impl Iterator<Item = (&'a str, DateTime<Utc>)> {
        self.queues.iter().filter_map(|(name, ends)| Some((*name, ends.last_success?)))
    }

    pub(super) fn of_queue(&self, name: &str) -> Option<&QueueEnds<'a>> {
        self.queues.get(name)
    }

    /// The workers of one queue may delete their successes, while those of another keep them.
    pub(super) fn has_successes_of(&self, queue: Option<&QueueEnds<'_>>) -> bool {
        self.covers_since.is_some() && queue.is_some_and(|ends| ends.last_success.is_some())
    }

    /// Whether each success of this queue would be read. The newest rows by key miss old jobs that ended just now.
    pub(super) fn is_complete_for(&self, queue: Option<&QueueEnds<'_>>) -> bool {
        self.has_successes_of(queue) && self.attempts.is_some_and(|attempts| attempts.is_whole)
    }
}

#[cfg(test)]
mod tests {
    use chrono::TimeDelta;

    use super::*;
    use crate::model::{Past, Reading, TypeRecord};

    #[test]
    fn only_a_job_that_is_known_to_have_come_later_has_passed_the_waiting_ones() {
        let now = DateTime::UNIX_EPOCH + TimeDelta::days(1);
        let served_after = |last_known_added| {
            let mut sample = Sample::empty("jobs", now);
            let types =
                vec![TypeRecord { last_added: Some(now), last_known_added, ..TypeRecord::default() }];
            sample.activity.past = Reading::exact(Past { types, ..Past::default() }.into(), now);
            let mut ends = Sums::default();
            ends.served_after = Some(now);
            Record::of(&sample, &ends).of_queue("").unwrap().served_after(&ends)
        };
        assert_eq!(served_after(Some(now)), Some(now - TimeDelta::minutes(5)));
        assert_eq!(served_after(None), None);
    }
}

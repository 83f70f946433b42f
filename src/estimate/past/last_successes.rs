//! When did each type last succeed, and since when can no success have been missed?
//!
//! 1. The records of the types and the history of ends have the successes that the table keeps.
//! 2. Where it keeps none, a run that was seen to end counts if a job has left the table, and the next read of the ends shows that
//!    none of its type has failed. While that read fails, nothing counts.
//!
//! This is the one home of that time. The records and the attempts get it from here.

use std::collections::BTreeMap;

use chrono::{DateTime, TimeDelta, Utc};

use super::ledger::{BREAK_S, PRUNED_AFTER_S};
use crate::model::constants::JUST_NOW_S;
use crate::model::{Attempts, Past, Reading, Sample, SeenRuns, Successes};

#[derive(Default)]
pub(super) struct LastSuccesses {
    known: Successes,
    /// The end of the time that begins at `known_since`.
    known_until: Option<DateTime<Utc>>,
    /// When the ends were last read.
    read_at: Option<DateTime<Utc>>,
    /// The history of ends reaches back over a break, but lacks the successes that were pruned up to this time.
    pruned_until: Option<DateTime<Utc>>,
    /// The runs that wait for that read, by type.
    unconfirmed: BTreeMap<String, SeenRuns>,
    /// When leases may last have been released. Those runs ended without a success.
    pub released_at: Option<DateTime<Utc>>,
}

/// A run may have failed if one of its type did up to this long before it began.
const FAILED_WITHIN_S: f64 = 60.0;
/// A sample may see a release this much later.
const RELEASE_SHOWS: TimeDelta = TimeDelta::seconds(3);

fn before(at: DateTime<Utc>, seconds: f64) -> DateTime<Utc> {
    at - TimeDelta::milliseconds((seconds.clamp(0.0, 1e9) * 1e3) as i64)
}

impl LastSuccesses {
    pub(super) fn resume(&mut self, sample: &Sample) {
        self.known.clone_from(&sample.activity.successes);
        self.known_until = self.known.known_since.and(recorded_or_watched_until(sample));
        self.read_at = sample.activity.attempts.at();
    }

    /// In this pass, a job may have left the table unseen.
    pub(super) fn note_blind_pass(&mut self, at: DateTime<Utc>) {
        self.known.unwatched = Some(at);
    }

    /// `since`: from when the past has every success.
    pub(super) fn add_past(&mut self, sample: &Sample, past: &Past, since: Option<DateTime<Utc>>) {
        for record in &past.types {
            self.note(sample, &record.job_type, record.last_success.or(record.succeeded_after));
            if let Some(exact) = record.last_success
                && let Some(known) = self.known.by_type.get_mut(&record.job_type)
            {
                *known = exact.max(*known);
            }
            if record.succeeded_after.is_some()
                && self.known.by_type.get(&record.job_type).copied() <= record.succeeded_after
            {
                self.known.undated.insert(record.job_type.clone());
            }
        }
        self.known.undated.retain(|name| self.known.by_type.contains_key(name));
        if let Some(since) = since {
            self.cover(since, sample.activity.attempts.at().unwrap_or(sample.taken_at));
        }
    }

    /// `vanished` is the number of jobs that left the table without a failure in this pass, if that's known.
    pub(super) fn update(
        &mut self,
        sample: &Sample,
        oldest_success_s: Option<f64>,
        vanished: Option<f64>,
    ) -> Successes {
        let activity = &sample.activity;
        let read = activity.attempts.current().zip(activity.attempts.at());
        if let Some((attempts, at)) = read {
            if self.read_at.replace(at).is_some_and(|last| (at - last).as_seconds_f64() > BREAK_S) {
                self.pruned_until = Some(before(at, PRUNED_AFTER_S));
            }
            for of in &attempts.types {
                self.note(
                    sample,
                    &of.job_type,
                    of.outcomes.last_success_s.map(|seconds| before(at, seconds)),
                );
            }
        }
        if let Some((attempts, at)) = read.filter(|(attempts, _)| attempts.all.last_success_s.is_some()) {
            let kept_s = oldest_success_s.unwrap_or(0.0).max(PRUNED_AFTER_S + JUST_NOW_S);
            let from = before(at, attempts.reach_s.unwrap_or(f64::INFINITY).min(kept_s));
            self.cover(self.pruned_until.map_or(from, |pruned| pruned.max(from)), at);
        } else if activity.attempts.missed().is_some() {
            self.unconfirmed.clear();
        } else {
            self.watch_deletions(sample, vanished);
        }
        let mut successes = self.known.clone();
        if recorded_or_watched_until(sample) > self.known_until {
            successes.known_since = None;
        }
        successes
    }

    pub(super) fn fill_records(&self, past: &mut Past) {
        for record in &mut past.types {
            let Some(at) = self.known.time_of(&record.job_type) else { continue };
            record.last_success = Some(at);
            record.succeeded_after = None;
            if record.last_death.is_some_and(|death| at > death) {
                record.deaths_in_a_row = None;
            }
        }
    }

    /// A rare type's last success may be older than the attempts that were read.
    pub(super) fn fill_attempts(&self, reading: &mut Reading<Attempts>) {
        let Some(read_at) = reading.at() else { return };
        let Some(attempts) = reading.current_mut().filter(|attempts| attempts.has_successes) else {
            return;
        };
        for of in &mut attempts.types {
            let Some(at) = self.known.time_of(&of.job_type) else { continue };
            let ago_s = (read_at - at).as_seconds_f64().max(0.0);
            of.outcomes.last_success_s =
                Some(of.outcomes.last_success_s.map_or(ago_s, |own_s| own_s.min(ago_s)));
        }
    }

    /// A run that was seen has a type. Any other job that is gone may have been of any type.
    fn watch_deletions(&mut self, sample: &Sample, vanished: Option<f64>) {
        let now = sample.taken_at;
        for seen in sample.activity.pace.iter().flat_map(|pace| &pace.runs) {
            let is_released = self.released_at.is_some_and(|at| seen.last <= at + RELEASE_SHOWS);
            if vanished >= Some(1.0) && (now - seen.last).as_seconds_f64() < JUST_NOW_S && !is_released {
                self.unconfirmed.insert(seen.job_type.clone(), seen.clone());
            }
        }
        self.confirm_runs(sample);
        if vanished >= Some(1.0) {
            self.known.untyped = Some(now);
        }
        if vanished.is_some() {
            self.cover(
                before(now, sample.cost.effective_ms as f64 / 1e3 * 3.0 + JUST_NOW_S)
                    .max(self.known_until.unwrap_or(now)),
                now,
            );
        }
    }

    fn confirm_runs(&mut self, sample: &Sample) {
        let attempts = &sample.activity.attempts;
        // A table that says nothing about failures has no such read.
        let read_at = attempts.at().unwrap_or(sample.taken_at);
        let due: Vec<_> = self.unconfirmed.extract_if(.., |_, seen| seen.last <= read_at).collect();
        for (job_type, seen) in due {
            let of_type = attempts.current().and_then(|all| all.of_type(&job_type));
            // Some tables date a failure by the start of its run.
            let within_s = (read_at - seen.last).as_seconds_f64() + seen.longest_s + FAILED_WITHIN_S;
            let last_failure_s = of_type.and_then(|of| of.outcomes.last_failure_s);
            if last_failure_s.is_none_or(|seconds| seconds > within_s) {
                self.note(sample, &job_type, Some(seen.last));
            }
        }
    }

    fn note(&mut self, sample: &Sample, job_type: &str, at: Option<DateTime<Utc>>) {
        let Some(at) = at else { return };
        let is_expected =
            sample.ways.limits.iter().any(|own| own.job_type.is_some() && own.covers(Some(job_type)));
        let by_type = &mut self.known.by_type;
        if let Some(known) = by_type.get_mut(job_type) {
            // A recorded time is worked out anew from each read, so it may seem to move a little.
            if at > *known + TimeDelta::milliseconds(500) {
                *known = at;
                self.known.undated.remove(job_type);
            }
        } else if by_type.len() < Attempts::MAX_TYPES as usize * if is_expected { 2 } else { 1 } {
            by_type.insert(job_type.to_owned(), at);
        } else if !is_expected && let Some(oldest) = oldest_without_limits(by_type, sample) {
            by_type.remove(&oldest);
            by_type.insert(job_type.to_owned(), at);
        } else {
            self.known.untyped = self.known.untyped.max(Some(at));
        }
    }

    fn cover(&mut self, from: DateTime<Utc>, until: DateTime<Utc>) {
        if self.known_until < Some(from) || self.known.known_since > Some(from) {
            self.known.known_since = Some(from);
        }
        self.known_until = self.known_until.max(Some(until));
    }
}

fn recorded_or_watched_until(sample: &Sample) -> Option<DateTime<Utc>> {
    let attempts = &sample.activity.attempts;
    if attempts.is_current() { attempts.at() } else { Some(sample.taken_at) }
}

fn oldest_without_limits(by_type: &BTreeMap<String, DateTime<Utc>>, sample: &Sample) -> Option<String> {
    let has_limits =
        |name: &str| sample.ways.limits.iter().any(|own| own.job_type.is_some() && own.covers(Some(name)));
    let others = by_type.iter().filter(|(name, _)| !has_limits(name));
    others.min_by_key(|(_, at)| **at).map(|(name, _)| name.clone())
}

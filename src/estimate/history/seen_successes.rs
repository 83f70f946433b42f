//! What has watching shown of the successes that a table deletes?
//!
//! 1. A run that was seen to end waits for the next read of the ends. If that lists its job as failed, it has failed.
//! 2. Otherwise it has succeeded, unless jobs of its type have just failed. A failed job may have another id, so that's unclear.
//! 3. Each job that has left the table without such a success is *unexplained*, and may be a success of any type.
//!
//! Example: ten jobs leave in a minute, and six mails are seen to succeed. Up to four invoices may have succeeded, too.

use std::collections::{BTreeMap, HashSet, VecDeque};

use chrono::{DateTime, TimeDelta, Utc};

use crate::estimate::runs::EndedRun;
use crate::model::{Attempts, OnFailure, Sample};
use crate::queue::EndsOfType;

const RUNS_OF_A_TYPE: usize = 200;
const MOST_PENDING: usize = 5_000;
const TOTALS_APART: TimeDelta = TimeDelta::seconds(10);
const LONGEST_GAP: TimeDelta = TimeDelta::seconds(70);
const KEPT_FOR: TimeDelta = TimeDelta::hours(24);
/// A run may have failed if one of its type did up to this long before it began.
const FAILED_WITHIN_S: f64 = 60.0;

/// A run that isn't known to have failed.
#[derive(Clone, Copy)]
pub(super) struct SeenRun {
    pub at: DateTime<Utc>,
    pub has_succeeded: bool,
    /// About what share of such runs the samples catch.
    pub seen_share: f64,
    /// See [`EndedRun::weight`].
    pub weight: f64,
    /// Whether it was too long to be missed.
    pub is_long: bool,
}

/// The jobs that had left the table until then, or within some time.
#[derive(Clone, Copy, Default)]
pub(super) struct Departed {
    pub at: DateTime<Utc>,
    pub jobs: f64,
    pub unexplained: f64,
}

#[derive(Default)]
pub(super) struct SeenSuccesses {
    pending: Vec<EndedRun>,
    /// Oldest first.
    by_type: BTreeMap<String, VecDeque<SeenRun>>,
    began: Option<DateTime<Utc>>,
    total: Departed,
    /// Earlier totals without a break, oldest first. No run was pending at their times.
    earlier: VecDeque<Departed>,
}

impl SeenSuccesses {
    /// `gone` is the number of jobs that have left without a failure since the sample before, if that's known.
    pub(super) fn add(
        &mut self,
        sample: &Sample,
        types: &[EndsOfType],
        runs: Vec<EndedRun>,
        gone: Option<f64>,
    ) {
        let now = sample.taken_at;
        self.began.get_or_insert(now);
        self.pending.extend(runs);
        self.pending.truncate(MOST_PENDING);
        if let Some(attempts) = sample.activity.attempts.current()
            && sample.activity.attempts.at() == Some(now)
        {
            self.settle_runs(sample, attempts, types);
        }
        self.by_type.retain(|_, runs| runs.back().is_some_and(|run| now - run.at < KEPT_FOR));
        self.total.at = now;
        self.total.jobs += gone.unwrap_or(0.0);
        self.total.unexplained += gone.unwrap_or(0.0);
        if gone.is_none() {
            self.earlier.clear();
        }
        if self.pending.is_empty() && self.earlier.back().is_none_or(|last| now - last.at >= TOTALS_APART) {
            self.earlier.push_back(self.total);
        }
        self.earlier.pop_front_if(|first| now - first.at > KEPT_FOR);
    }

    fn settle_runs(&mut self, sample: &Sample, attempts: &Attempts, types: &[EndsOfType]) {
        if self.pending.is_empty() {
            return;
        }
        let mut failed = HashSet::new();
        for of in types {
            let ends = of.retried.iter().chain(&of.failed).chain(&of.logged);
            failed.extend(ends.filter(|end| end.has_failed()).map(|end| end.job));
        }
        // Such a job's earlier tries leave no trace.
        let is_replaced = sample.ways.on_failure() == OnFailure::Replaces;
        let within_s = if is_replaced { Attempts::LATELY_S } else { FAILED_WITHIN_S };
        for run in self.pending.drain(..) {
            if !is_replaced && run.id.parse().is_ok_and(|id| failed.contains(&id)) {
                continue;
            }
            let began_s = (sample.taken_at - run.began).as_seconds_f64();
            let last_failure_s = attempts.of_type(&run.job_type).and_then(|of| of.outcomes.last_failure_s);
            let has_succeeded = last_failure_s.is_none_or(|seconds| seconds > began_s + within_s);
            self.total.unexplained -= f64::from(has_succeeded);
            let has_room = self.by_type.len() < Attempts::MAX_TYPES as usize
                || self.by_type.contains_key(&run.job_type);
            // The first try stands for a long job.
            if !has_room || !has_succeeded && run.is_long && run.is_retry {
                continue;
            }
            let runs = self.by_type.entry(run.job_type).or_default();
            if runs.len() == RUNS_OF_A_TYPE {
                runs.pop_front();
            }
            let EndedRun { last_seen: at, seen_share, weight, is_long, .. } = run;
            runs.push_back(SeenRun { at, has_succeeded, seen_share, weight, is_long });
        }
    }

    pub(super) fn runs_of(&self, job_type: &str) -> impl Iterator<Item = &SeenRun> {
        self.by_type.get(job_type).into_iter().flatten()
    }

    /// Since when no seen run of this type has been forgotten.
    pub(super) fn has_runs_since(&self, job_type: &str) -> Option<DateTime<Utc>> {
        let full = self.by_type.get(job_type).filter(|runs| runs.len() == RUNS_OF_A_TYPE);
        full.map(|runs| runs[0].at).or(self.began)
    }

    /// Since when the jobs that left were counted without a break.
    pub(super) fn counted_since(&self) -> Option<DateTime<Utc>> {
        Some(self.earlier.front()?.at)
    }

    /// `None` unless all of that time was watched.
    pub(super) fn departed_since(&self, since: DateTime<Utc>) -> Option<Departed> {
        if self.counted_since()? > since {
            return None;
        }
        let then = self.earlier.get(self.earlier.partition_point(|total| total.at < since))?;
        if then.at - since > LONGEST_GAP {
            return None;
        }
        let Departed { jobs, unexplained, .. } = self.total;
        Some(Departed { at: then.at, jobs: jobs - then.jobs, unexplained: unexplained - then.unexplained })
    }
}

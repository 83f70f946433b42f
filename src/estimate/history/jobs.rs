//! Which jobs have failed, given the ends of their attempts?
//!
//! One job that's retried every few seconds would otherwise look like a broken type.
//!
//! 1. The attempts of a job become one entry. It has failed from its first failure until it succeeds.
//! 2. Jobs that wait for a retry, and failed jobs that the record lacks, are added from their lists.
//! 3. A job *has a share* if the successes of its time are known. Only such jobs count in a share of failures.
//!
//! Example: job 7 has failed 14 times in the last minute. That's one failed job. Once it succeeds, it's one success and no failure.

use std::collections::{HashMap, HashSet};

use super::{History, oldest_success, time};
use crate::model::constants::{FAILURES_ARE_OLD_S, STOPPED_AFTER_S};
use crate::queue::{End, EndsOfType, Outcome};

/// Some libraries' records are read only this far back at first, so that older successes may be missing.
const SHORTEST_RECORD_S: f64 = 600.0;
/// A job that has failed this often is unlikely to succeed with its next retry. If it fails again, it counts from its
/// creation. Otherwise, a few jobs that back off for days would always be among the last.
pub(super) const LASTING_ATTEMPTS: i64 = 3;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum JobResult {
    Succeeded,
    /// One of its first attempts has failed.
    Retried,
    Failed,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct JobEnd {
    pub result: JobResult,
    /// Of its success, or of its first failure.
    pub ago_s: f64,
    /// Whether `ago_s` is known to be the time of its first attempt.
    pub is_first_attempt: bool,
    /// Of its last attempt, if that's known.
    pub last_s: Option<f64>,
    /// Whether the successes of its time are known.
    pub has_share: bool,
    /// Its id, which is negative unless it's a number.
    pub id: i64,
    /// Old ends of about the same time are one entry.
    pub jobs: u64,
}

impl JobEnd {
    pub(super) fn has_failed(&self) -> bool {
        self.result != JobResult::Succeeded
    }
}

/// The jobs that have a failure in the record.
pub(super) fn logged_failures(of: &EndsOfType) -> HashSet<i64> {
    of.logged.iter().filter(|end| end.has_failed()).map(|end| end.job).collect()
}

impl History {
    /// Newest first.
    pub(super) fn jobs_of(&self, of: &EndsOfType) -> Vec<JobEnd> {
        let mut jobs: Vec<JobEnd> = Vec::with_capacity(of.logged.len());
        // The newest entry of each job that has ever failed.
        let mut places: HashMap<i64, usize> = HashMap::new();
        let ever_failed = logged_failures(of);
        for end in of.retried.iter().chain(self.deaths_beside_record(of)) {
            if places.insert(end.job, jobs.len()).is_none() {
                jobs.push(self.listed_job(end));
            }
        }
        for end in &of.logged {
            let ago_s = self.ago_s(time(end));
            let is_alone = end.others == 0 && !ever_failed.is_empty() && ever_failed.contains(&end.job);
            if is_alone
                && end.has_failed()
                && let Some(later) = places.get(&end.job).and_then(|place| jobs.get_mut(*place))
            {
                if later.has_failed() {
                    later.is_first_attempt |= self.is_first_attempt(end);
                    later.ago_s = later.ago_s.max(ago_s);
                    later.last_s = Some(later.last_s.map_or(ago_s, |last_s| last_s.min(ago_s)));
                    later.has_share = true;
                }
                continue;
            }
            if is_alone {
                places.insert(end.job, jobs.len());
            }
            jobs.push(JobEnd {
                result: if end.has_failed() { JobResult::Failed } else { JobResult::Succeeded },
                ago_s,
                is_first_attempt: self.is_first_attempt(end),
                last_s: Some(ago_s),
                has_share: true,
                id: end.job,
                jobs: end.jobs(),
            });
        }
        let first_failure_s = jobs.iter().map(|job| job.ago_s).fold(0.0, f64::max);
        let kept_s = self.successes_kept_s(of, first_failure_s);
        for job in &mut jobs {
            let are_successes_kept = kept_s.is_some_and(|seconds| job.ago_s <= seconds);
            let is_none_deleted = self.unbroken_from.is_some_and(|id| job.id >= id);
            job.has_share = match self.ends.record.has_successes {
                // Successes that are still there may be beyond the reach of the record.
                true => job.has_share && (are_successes_kept || is_none_deleted),
                false => is_none_deleted || (job.has_share && are_successes_kept),
            };
        }
        jobs.sort_by(|a, b| a.ago_s.total_cmp(&b.ago_s));
        jobs
    }

    /// Whether no attempt of this job can be missing from the record before this end.
    pub(super) fn is_first_attempt(&self, end: &End) -> bool {
        end.attempts == 1 || self.ends.record.has_retries
    }

    /// The listed failed jobs, without those that a whole record has too, perhaps under other ids.
    pub(super) fn deaths_beside_record<'a>(
        &self,
        of: &'a EndsOfType,
    ) -> impl Iterator<Item = &'a End> + use<'a> {
        let mut logged_from = None;
        if self.ends.record.is_whole {
            logged_from = of.logged.iter().rfind(|end| end.has_failed()).map(|end| time(end) - 1.0);
        }
        of.failed.iter().filter(move |end| logged_from.is_none() || end.at.or(end.due) < logged_from)
    }

    /// How far back a type's successes are known. A library may delete those of one type only, or sooner than the failures.
    /// `first_failure_s` matters only for a type without a success.
    fn successes_kept_s(&self, of: &EndsOfType, first_failure_s: f64) -> Option<f64> {
        let record = self.ends.record;
        if record.only_last_runs && !of.logged.is_empty() {
            return Some(f64::INFINITY);
        }
        if !record.has_successes {
            return None;
        }
        if !record.may_delete && !record.prunes_successes_first {
            return Some(f64::INFINITY);
        }
        let own_s = oldest_success(of).map(|at| self.ago_s(at));
        let oldest = self.ends.types.iter().filter_map(oldest_success).min_by(f64::total_cmp);
        if self.ends.is_dense != Some(true) {
            let of_all_s = oldest.map(|at| self.ago_s(at));
            // A type whose successes are deleted has had everyday failures for as long as the others have succeeded.
            let are_failures_new =
                own_s.is_none() && of_all_s.is_some_and(|seconds| first_failure_s < seconds);
            return if record.customs.deletes_types_alike || are_failures_new { of_all_s } else { own_s };
        }
        // Few ids are missing. A few old failures may still have outlived all successes of their time.
        Some(oldest.map_or(f64::INFINITY, |at| self.ago_s(at).max(FAILURES_ARE_OLD_S)))
    }

    pub(super) fn listed_job(&self, end: &End) -> JobEnd {
        let seen = end.first_failed.or(end.at);
        let first = if end.attempts > LASTING_ATTEMPTS { end.due.or(seen) } else { seen.or(end.due) };
        let is_lasting = end.outcome == Outcome::Failed || end.attempts >= LASTING_ATTEMPTS;
        let is_in_reach = if self.ends.record.is_whole {
            let oldest_s = self.ends.oldest_at.map_or(0.0, |at| self.ago_s(at));
            let known_s = self.reach_s().unwrap_or(oldest_s.max(SHORTEST_RECORD_S));
            first.is_some_and(|at| self.ago_s(at) <= known_s)
        } else {
            first.is_some() && self.ends.first_id.is_some_and(|id| end.job >= id)
        };
        JobEnd {
            result: if is_lasting && first.is_some() { JobResult::Failed } else { JobResult::Retried },
            // Any recent success speaks against a failure without a time.
            ago_s: first.map_or(STOPPED_AFTER_S, |at| self.ago_s(at)),
            is_first_attempt: end.attempts == 1 || end.first_failed > Some(self.began),
            last_s: end.at.filter(|_| end.outcome != Outcome::RunsAgain).map(|at| self.ago_s(at)),
            has_share: is_in_reach,
            id: end.job,
            jobs: 1,
        }
    }
}

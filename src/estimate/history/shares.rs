//! Which share of the jobs fails, for each type and for the queue?
//!
//! One bad batch must not page, and neither must failures beside successes that were deleted. So only jobs that have a share count.
//!
//! 1. `recent` is the share among the last minute's jobs, and at least the last 20.
//! 2. `lasting` goes back until it has 20 failures that are spread over five minutes. Only that can page.
//! 3. `in_a_row` counts the failures since the last success.
//! 4. Failures without a share go to `surge`.
//!
//! Example: after many successes, a job has failed every 10 s. After 25 of them, `recent` is 20 of 20, and `lasting` is unknown.
//! After 31, they span five minutes, and `lasting` is 31 of 31.

use std::collections::BTreeMap;

use super::History;
use super::in_a_row::{Failure, in_a_row};
use super::jobs::{JobEnd, JobResult};
use super::surge::Past;
use crate::config::ignore::OF_FAILURES;
use crate::model::constants::{
    BROKEN_IS_OVER_S, BROKEN_SHARE, DEATHS_IN_A_ROW, FAILING_SHARE, FAILURES_ARE_OLD_S, FEW_FAILED,
    JUST_NOW_S, LAST_JOBS, MISSING_IDS, SHARE_MARGIN, STOPPED_AFTER_S,
};
use crate::model::{FailedJobs, JobShare, LastJobs, Sample, Served};
use crate::queue::LISTED_JOBS;

const MINUTE_S: f64 = 60.0;

impl History {
    /// `each` has the jobs of each type. `None` if none has failed.
    pub(super) fn last_jobs(&self, each: &[Vec<JobEnd>], sample: &Sample) -> Option<LastJobs> {
        let failures: Vec<&JobEnd> = each.iter().flatten().filter(|job| job.has_failed()).collect();
        if failures.is_empty() {
            return None;
        }
        let past = Past::of(&failures);
        let mut last = LastJobs {
            has_failed_jobs: self.ends.record.has_failed_jobs,
            reach_s: self.failures_reach_s(),
            ..LastJobs::default()
        };
        let mut all = Vec::new();
        let keeps_successes =
            self.ends.record.has_successes && !each.iter().flatten().all(JobEnd::has_failed);
        let mut named_queues: BTreeMap<&str, Vec<&[JobEnd]>> = BTreeMap::new();
        for (of, jobs) in self.ends.types.iter().zip(each) {
            let mut failed = count(jobs, past);
            if let Some(surge) = &mut failed.surge {
                // If all types have their part of the failures, the queue's share says it all.
                let of_all = failures
                    .iter()
                    .filter(|job| job.result == JobResult::Failed && job.ago_s <= surge.since_s);
                surge.stands_out &= !of.job_type.is_empty() && surge.jobs * 3 >= of_all.count() as u64;
            }
            let is_recurring = self.ends.record.only_last_runs && !of.logged.is_empty();
            // Each failed run of a recurring task is a death.
            let keeps_dying = is_recurring && failed.in_a_row.failed >= DEATHS_IN_A_ROW;
            if keeps_successes && !sample.activity.successes.by_type.contains_key(&of.job_type) {
                failed.without_any_success = deaths_without_success(jobs);
            }
            let has_failures = failed.recent.failed >= FEW_FAILED
                || failed.surge.is_some()
                || failed.without_any_success.is_some()
                || keeps_dying;
            if has_failures && !of.is_of_other_types() {
                last.types.insert(of.job_type.clone(), failed);
            }
            if counts_for_queue(sample, &of.job_type) && !is_recurring {
                all.extend(jobs);
                if let Some(name) =
                    of.named_queue.as_deref().filter(|_| sample.ways.workers_serve == Served::Queue)
                {
                    named_queues.entry(name).or_default().push(jobs);
                }
            }
        }
        if named_queues.len() > 1 {
            last.named_queues = shares_of_queues(named_queues, past);
        }
        all.sort_by(|a: &JobEnd, b| a.ago_s.total_cmp(&b.ago_s));
        // Watching shows successes only for the whole queue.
        last.all = count(&all, past.watched_for(self.ago_s(self.began)));
        if let Some(surge) = &mut last.all.surge {
            surge.stands_out = false;
        }
        // Failures grow old only beside a success. Missing ids may be successes that were deleted.
        let record = self.ends.record;
        let is_whole_past = record.has_successes
            && !record.prunes_successes_first
            && self.whole_since.is_none()
            && !self.lacks_ids();
        let has_none_succeeded = each.iter().flatten().all(JobEnd::has_failed);
        if is_whole_past && has_none_succeeded && last.all.last_failure_s >= FAILURES_ARE_OLD_S {
            last.all.in_a_row = since_last_success(&all);
        }
        Some(last)
    }

    /// How far back every failure is known. A whole record has them all, and otherwise the lists of jobs do, unless they're cut.
    fn failures_reach_s(&self) -> Option<f64> {
        if self.ends.record.is_whole {
            return self.reach_s();
        }
        let failed = self.ends.types.iter().flat_map(|of| &of.failed);
        if self.are_retries_cut() {
            // They're listed by their next attempt, so no time is covered.
            return Some(0.0);
        }
        if failed.clone().count() < LISTED_JOBS {
            return None;
        }
        let oldest = failed.filter_map(|end| end.at.or(end.due)).min_by(f64::total_cmp);
        let listed_s = oldest.map_or(0.0, |at| self.ago_s(at));
        Some(listed_s.max(self.reach_s().unwrap_or(0.0)))
    }

    fn lacks_ids(&self) -> bool {
        self.ends.first_id > Some(MISSING_IDS) || self.ends.is_dense == Some(false)
    }

    /// Whether older attempts could show that a type, a named queue or the table is failing or broken.
    pub(crate) fn may_show_more(&self) -> bool {
        let each: Vec<Vec<JobEnd>> = self.ends.types.iter().map(|of| self.jobs_of(of)).collect();
        let mut wider: BTreeMap<Option<&str>, Vec<&[JobEnd]>> = BTreeMap::new();
        for (of, jobs) in self.ends.types.iter().zip(&each) {
            wider.entry(None).or_default().push(jobs);
            if let Some(name) = &of.named_queue {
                wider.entry(Some(name)).or_default().push(jobs);
            }
        }
        let wider: Vec<Vec<JobEnd>> = wider.values().map(|types| newest_first(types)).collect();
        for jobs in each.into_iter().chain(wider) {
            let failed: Vec<&JobEnd> = jobs.iter().filter(|job| job.has_failed()).collect();
            if (failed.len() as u64) < FEW_FAILED || failed[0].ago_s >= FAILURES_ARE_OLD_S {
                continue;
            }
            let known = with_share(&jobs);
            let limit = if (known.len() as u64) < LAST_JOBS { FAILING_SHARE } else { BROKEN_SHARE };
            let has_more = self.ends.is_cut || failed.iter().any(|job| !job.has_share);
            if has_more && share(&known).reaches(limit - SHARE_MARGIN, 0) && lasting(&known).is_none() {
                return true;
            }
        }
        false
    }
}

/// Whether a type's failures are neither ignored nor paused.
pub(super) fn counts_for_queue(sample: &Sample, job_type: &str) -> bool {
    let is_ignored = OF_FAILURES.iter().any(|name| sample.ways.ignores_type(name, job_type));
    !is_ignored && !sample.pauses.value().into_iter().flatten().any(|pause| pause.covers(job_type))
}

/// The failures of a single type are in that type's own share.
fn shares_of_queues(queues: BTreeMap<&str, Vec<&[JobEnd]>>, past: Past) -> BTreeMap<String, FailedJobs> {
    let mut shares = BTreeMap::new();
    for (name, types) in queues {
        if types.iter().filter(|jobs| jobs.iter().any(JobEnd::has_failed)).count() < 2 {
            continue;
        }
        let failed = FailedJobs { surge: None, ..count(&newest_first(&types), past) };
        if failed.recent.failed >= FEW_FAILED {
            shares.insert(name.to_owned(), failed);
        }
    }
    shares
}

/// The last hour's, if they're many. Their successes may be deleted, so they have no share.
fn deaths_without_success(jobs: &[JobEnd]) -> Option<JobShare> {
    if !jobs.iter().all(JobEnd::has_failed) {
        return None;
    }
    let is_new_death = |job: &JobEnd| job.result == JobResult::Failed && job.ago_s <= BROKEN_IS_OVER_S;
    let deaths = share(&Vec::from_iter(jobs.iter().copied().filter(is_new_death)));
    (deaths.failed >= LAST_JOBS).then_some(deaths)
}

fn newest_first(types: &[&[JobEnd]]) -> Vec<JobEnd> {
    let mut all = types.concat();
    all.sort_by(|a, b| a.ago_s.total_cmp(&b.ago_s));
    all
}

fn with_share(jobs: &[JobEnd]) -> Vec<JobEnd> {
    jobs.iter().filter(|job| job.has_share).copied().collect()
}

fn share(jobs: &[JobEnd]) -> JobShare {
    let mut share = JobShare::default();
    for job in jobs {
        share.jobs += job.jobs;
        if job.has_failed() {
            share.failed += job.jobs;
            share.since_s = job.ago_s;
        }
    }
    share
}

/// By each job's first failure. `jobs` are newest first.
fn since_last_success(jobs: &[JobEnd]) -> JobShare {
    let last_success_s = jobs.iter().find(|job| !job.has_failed()).map(|job| job.ago_s);
    let failed = jobs.iter().filter(|job| job.has_failed());
    in_a_row(failed.map(|job| Failure { ago_s: job.ago_s, jobs: job.jobs }), last_success_s)
}

/// The share over the shortest time that has [`LAST_JOBS`] failures and spans minutes.
fn lasting(jobs: &[JobEnd]) -> Option<JobShare> {
    let newest_s = jobs.iter().find(|job| job.has_failed())?.ago_s;
    let (last, _) = jobs
        .iter()
        .enumerate()
        .filter(|(_, job)| job.has_failed())
        .skip(LAST_JOBS as usize - 1)
        .find(|(_, job)| job.ago_s >= newest_s + STOPPED_AFTER_S)?;
    // One bad batch and an everyday failure long before it aren't spread over the time between them.
    let earlier =
        share(&jobs[jobs.partition_point(|job| job.ago_s < newest_s + STOPPED_AFTER_S / 2.0)..=last]);
    Some(if earlier.reaches(FAILING_SHARE, 2) { share(&jobs[..=last]) } else { earlier })
}

/// Whether the first of the failures since the last success may have had earlier attempts, of which no time is left.
fn may_be_older(jobs: &[JobEnd]) -> bool {
    let in_a_row = jobs.iter().take_while(|job| job.has_failed()).count();
    let Some(first) = jobs[..in_a_row].last() else { return false };
    let follows_success =
        jobs.get(in_a_row).is_some_and(|success| success.ago_s - first.ago_s <= JUST_NOW_S);
    !first.is_first_attempt && !follows_success
}

fn median_gap_s(jobs: &[JobEnd]) -> Option<f64> {
    let last: Vec<&JobEnd> = jobs.iter().filter(|job| job.has_failed()).take(LAST_JOBS as usize).collect();
    let mut gaps: Vec<f64> = last.windows(2).map(|pair| pair[1].ago_s - pair[0].ago_s).collect();
    gaps.sort_by(f64::total_cmp);
    gaps.get(gaps.len() / 2).copied()
}

/// `jobs` are newest first.
fn count(jobs: &[JobEnd], past: Past) -> FailedJobs {
    let failures = jobs.iter().filter(|job| job.has_failed());
    let last_failure_s =
        failures.map(|job| job.last_s.unwrap_or(job.ago_s)).fold(FAILURES_ARE_OLD_S, f64::min);
    if last_failure_s >= FAILURES_ARE_OLD_S {
        return FailedJobs { last_failure_s, ..FailedJobs::default() };
    }
    let known = with_share(jobs);
    let recent =
        known.partition_point(|job| job.ago_s <= MINUTE_S).max(LAST_JOBS as usize).min(known.len());
    let lacks_share = jobs.iter().take_while(|job| job.has_failed()).any(|job| !job.has_share);
    FailedJobs {
        last_failure_s,
        failure_gap_s: median_gap_s(jobs),
        recent: share(&known[..recent]),
        lasting: lasting(&known),
        in_a_row: since_last_success(&known),
        has_success: known.iter().any(|job| !job.has_failed()),
        without_any_success: None,
        failing_again: None,
        may_be_older: may_be_older(jobs),
        surge: if lacks_share { past.surge(jobs) } else { None },
    }
}

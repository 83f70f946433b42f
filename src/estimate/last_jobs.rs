//! Counts the failures among the last jobs of each type. A failed job has a share only if the successes of its time are known.

use std::collections::HashMap;

use chrono::{DateTime, Utc};

use super::surge::Past;
use crate::diagnosis::OF_FAILURES;
use crate::diagnosis::constants::{
    BROKEN_SHARE, FAILING_SHARE, FAILURES_ARE_OLD_S, FEW_FAILED, LAST_JOBS, SHARE_MARGIN, STOPPED_AFTER_S,
};
use crate::model::{FailedJobs, JobShare, LastJobs, Reading, Sample};
use crate::queue::{EndedJobs, EndsOfType, JobResult};

const MINUTE_S: f64 = 60.0;
/// Some libraries' records are read only this far back at first, so that older successes may be missing.
const SHORTEST_RECORD_S: f64 = 600.0;

#[derive(Clone, Copy)]
struct End {
    ago_s: f64,
    result: JobResult,
    has_share: bool,
}

impl End {
    fn has_failed(&self) -> bool {
        self.result != JobResult::Succeeded
    }
}

#[derive(Default)]
pub(super) struct LastJobsWatch {
    last: Reading<LastJobs>,
    /// Since when nearly all jobs of a type have failed, or without a type those of the queue.
    broken_since: HashMap<Option<String>, f64>,
}

impl LastJobsWatch {
    /// `read` is `None` between two reads.
    pub(super) fn update(&mut self, sample: &mut Sample, read: Option<&Reading<EndedJobs>>) {
        if let Some(read) = read {
            self.last = read.map(|read| sum_up(read, sample));
            self.remember(sample.taken_at);
        }
        sample.activity.last_jobs = self.last.clone();
    }

    /// In a very busy queue, one read doesn't reach back far enough.
    fn remember(&mut self, now: DateTime<Utc>) {
        let Some(last) = self.last.current_mut() else { return };
        let before = std::mem::take(&mut self.broken_since);
        let now = now.timestamp() as f64;
        let types = last.types.iter_mut().map(|(name, of)| (Some(name.clone()), of));
        for (name, of) in types.chain([(None, &mut last.all)]) {
            if !of.recent.reaches(BROKEN_SHARE - SHARE_MARGIN, LAST_JOBS) {
                continue;
            }
            let known_s = before.get(&name).map_or(0.0, |since| now - since);
            let since_s =
                known_s.max(of.recent.since_s.min(of.last_failure_s + MINUTE_S)).max(of.in_a_row.since_s);
            if of.lasting.is_none()
                && known_s - of.last_failure_s >= STOPPED_AFTER_S
                && of.recent.since_s <= MINUTE_S
            {
                of.lasting = Some(JobShare { since_s, ..of.recent });
            }
            self.broken_since.insert(name, now - since_s);
        }
    }
}

fn sum_up(read: &EndedJobs, sample: &Sample) -> LastJobs {
    let each: Vec<Vec<End>> = read.types.iter().map(|of| ends_of(of, read)).collect();
    let failures: Vec<&End> = each.iter().flatten().filter(|end| end.has_failed()).collect();
    let oldest_failure_s = failures.iter().map(|end| end.ago_s).fold(0.0, f64::max);
    let past = Past { oldest_failure_s, is_cut: read.are_failures_cut, ids: read.failed_ids };
    let mut last = LastJobs { has_failed_jobs: read.has_failed_jobs, ..LastJobs::default() };
    let mut all = Vec::new();
    let mut last_failure_s = FAILURES_ARE_OLD_S;
    for (of, ends) in read.types.iter().zip(&each) {
        let mut failed = count(ends, of.last_failure_s.unwrap_or(FAILURES_ARE_OLD_S), past);
        if let Some(surge) = &mut failed.surge {
            // If all types have their part of the failures, the queue's share says it all.
            let of_all =
                failures.iter().filter(|end| end.result == JobResult::Failed && end.ago_s <= surge.since_s);
            surge.stands_out &= !of.job_type.is_empty() && surge.jobs * 3 >= of_all.count() as u64;
        }
        if failed.recent.failed >= FEW_FAILED || failed.surge.is_some() {
            last.types.insert(of.job_type.clone(), failed);
        }
        let is_ignored = OF_FAILURES.iter().any(|name| sample.ways.ignores_type(name, &of.job_type));
        if !is_ignored
            && !sample.pauses.value().into_iter().flatten().any(|pause| pause.covers(&of.job_type))
        {
            all.extend(ends);
            last_failure_s = last_failure_s.min(failed.last_failure_s);
        }
    }
    all.sort_by(|a: &End, b| a.ago_s.total_cmp(&b.ago_s));
    last.all = count(&all, last_failure_s, past);
    if let Some(surge) = &mut last.all.surge {
        surge.stands_out = false;
    }
    // Failures grow old only beside a success. Missing ids may be successes that were deleted.
    let is_whole_past = read.keeps_successes
        && !read.is_cut
        && sample.activity.pace.as_ref().is_some_and(|pace| !pace.lacks_jobs);
    if is_whole_past && last_failure_s >= FAILURES_ARE_OLD_S && each.iter().flatten().all(End::has_failed) {
        last.all.in_a_row = share(&all);
    }
    last
}

/// Newest first.
fn ends_of(of: &EndsOfType, read: &EndedJobs) -> Vec<End> {
    let mut known_s = read.reach_s.unwrap_or(0.0);
    if !read.is_cut {
        known_s = known_s.max(SHORTEST_RECORD_S);
    }
    // A library may delete the successes of one type only, or sooner than the failures.
    let successes = of.ends.iter().filter(|end| end.result == JobResult::Succeeded);
    let oldest_success_s = successes.filter_map(|end| end.ago_s).max_by(f64::total_cmp);
    let mut ends = Vec::new();
    for end in &of.ends {
        let Some(ago_s) = end.ago_s else {
            if end.result != JobResult::Succeeded {
                // Any recent success speaks against a failure without a time.
                ends.push(End { ago_s: STOPPED_AFTER_S, result: JobResult::Retried, has_share: false });
            }
            continue;
        };
        let is_kept = !read.may_delete || read.is_dense || Some(ago_s) <= oldest_success_s;
        let is_in_reach = end.is_logged || read.is_whole && ago_s <= known_s;
        ends.push(End {
            ago_s,
            result: end.result,
            has_share: read.keeps_successes && is_kept && is_in_reach,
        });
    }
    ends.sort_by(|a, b| a.ago_s.total_cmp(&b.ago_s));
    ends
}

fn share(ends: &[End]) -> JobShare {
    let mut share = JobShare { jobs: ends.len() as u64, ..JobShare::default() };
    for end in ends.iter().filter(|end| end.has_failed()) {
        share.failed += 1;
        share.since_s = end.ago_s;
    }
    share
}

fn shares(ends: &[End]) -> FailedJobs {
    let known: Vec<End> = ends.iter().filter(|end| end.has_share).copied().collect();
    let recent =
        known.partition_point(|end| end.ago_s <= MINUTE_S).max(LAST_JOBS as usize).min(known.len());
    FailedJobs {
        recent: share(&known[..recent]),
        in_a_row: share(&known[..known.iter().take_while(|end| end.has_failed()).count()]),
        lasting: lasting(&known),
        has_success: known.iter().any(|end| !end.has_failed()),
        ..FailedJobs::default()
    }
}

fn lasting(ends: &[End]) -> Option<JobShare> {
    let newest_s = ends.iter().find(|end| end.has_failed())?.ago_s;
    let is_old = |end: &End| end.ago_s >= newest_s + STOPPED_AFTER_S;
    let (last, _) = ends
        .iter()
        .enumerate()
        .filter(|(_, end)| end.has_failed())
        .skip(LAST_JOBS as usize - 1)
        .find(|(_, end)| is_old(end))?;
    // One bad batch and an everyday failure long before it aren't spread over the time between them.
    let earlier =
        share(&ends[ends.partition_point(|end| end.ago_s < newest_s + STOPPED_AFTER_S / 2.0)..=last]);
    Some(if earlier.reaches(FAILING_SHARE, 2) { share(&ends[..=last]) } else { earlier })
}

/// `ages` are newest first.
fn median_gap_s(ages: &[f64]) -> Option<f64> {
    let last = &ages[..ages.len().min(LAST_JOBS as usize)];
    let mut gaps: Vec<f64> = last.windows(2).map(|pair| pair[1] - pair[0]).collect();
    gaps.sort_by(f64::total_cmp);
    gaps.get(gaps.len() / 2).copied()
}

fn count(ends: &[End], last_attempt_s: f64, past: Past) -> FailedJobs {
    let ages = |counts: fn(&End) -> bool| -> Vec<f64> {
        ends.iter().filter(|end| counts(end)).map(|end| end.ago_s).collect()
    };
    let all = ages(End::has_failed);
    let last_failure_s = all.first().map_or(last_attempt_s, |newest| newest.min(last_attempt_s)).max(0.0);
    if last_failure_s >= FAILURES_ARE_OLD_S {
        return FailedJobs { last_failure_s: FAILURES_ARE_OLD_S, ..FailedJobs::default() };
    }
    let mut failed = FailedJobs { last_failure_s, failure_gap_s: median_gap_s(&all), ..shares(ends) };
    if ends.iter().take_while(|end| end.has_failed()).any(|end| !end.has_share) {
        let success_s = ends.iter().find(|end| !end.has_failed()).map_or(f64::INFINITY, |end| end.ago_s);
        // Jobs whose retry succeeded are gone, so the newest first attempts always look like a surge.
        let for_good = past.unusual(&ages(|end| end.result == JobResult::Failed), success_s);
        failed.surge = past.unusual(&all, success_s).or_else(|| past.without_past(&all, success_s));
        if let Some(surge) = &mut failed.surge {
            surge.stands_out = for_good.is_some();
        }
    }
    failed
}

/// Whether older attempts could show that a type or the queue is failing or broken.
pub(crate) fn may_show_more(read: &EndedJobs) -> bool {
    let mut each: Vec<Vec<End>> = read.types.iter().map(|of| ends_of(of, read)).collect();
    let mut all = each.concat();
    all.sort_by(|a, b| a.ago_s.total_cmp(&b.ago_s));
    each.push(all);
    for ends in each {
        let failed: Vec<&End> = ends.iter().filter(|end| end.has_failed()).collect();
        if (failed.len() as u64) < FEW_FAILED || failed[0].ago_s >= FAILURES_ARE_OLD_S {
            continue;
        }
        let known: Vec<End> = ends.iter().filter(|end| end.has_share).copied().collect();
        let limit = if (known.len() as u64) < LAST_JOBS { FAILING_SHARE } else { BROKEN_SHARE };
        let has_more = read.is_cut || failed.iter().any(|end| !end.has_share);
        if has_more && share(&known).reaches(limit - SHARE_MARGIN, 0) && lasting(&known).is_none() {
            return true;
        }
    }
    false
}

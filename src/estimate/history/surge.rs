//! Do too many jobs fail, if the successes of their time aren't known?
//!
//! A *surge* is ten or more failures that aren't known to be usual. It warns, and never pages.
//!
//! 1. The newest failures are unusual if they came ten times as quickly as those before them.
//! 2. Without such a past, ten failures within half an hour count, unless the table shows that some fail every day.
//! 3. In each sample, the surge is weighed against the jobs that pgwake sees go. That gives a probable share.
//! 4. Failures that aren't unusual are also weighed against the queue's [`traffic`], because a short look may see no job go.
//!
//! Example: for a day, one job has failed each hour. That's no surge. Then twelve fail within a minute, and those twelve are one.

use super::jobs::{JobEnd, JobResult};
use crate::estimate::account::{Vanished, traffic};
use crate::estimate::relapse::HEALTHY_FOR_S;
use crate::model::constants::{
    FAILS_FOR_S, FAILURES_ARE_OLD_S, FAR_QUICKER, FEW_FAILED, LAST_JOBS, MANY_FAILED,
};
use crate::model::{Attempts, LastJobs, Sample, Surge};
use crate::queue::LISTED_JOBS;

/// Without a past to compare with, ten failures count if they fall within this time.
const QUICK_FAILURES_S: f64 = 1800.0;
/// Failures that have kept their pace for this long are usual. Older ones may just have been deleted.
const PRUNED_AFTER_S: f64 = 43_200.0;
/// The same where the ids show that many jobs came before the first failed one.
const SURGE_IS_OLD_S: f64 = 3.0 * FAILURES_ARE_OLD_S;
/// A shorter pause never ends a surge, because the rows are read only every few seconds.
const OVER_AFTER_S: f64 = 15.0;
/// Such a share of the jobs may fail on any day. It's low, because it's compared with a rough guess of the arrivals.
const EVERYDAY_SHARE: f64 = 0.1;
/// A type is taken to have this part of the successes, unless its runs show more.
const UNKNOWN_PART: f64 = 0.25;

/// What all types have in common.
#[derive(Clone, Copy)]
pub(super) struct Past {
    /// For how long failures are known.
    known_s: f64,
    /// Whether failures have come for hours, or between many other jobs.
    are_everyday: bool,
    watched_s: f64,
}

impl Past {
    pub(super) fn of(failures: &[&JobEnd]) -> Self {
        let oldest_s = failures.iter().map(|job| job.ago_s).fold(0.0, f64::max);
        let is_cut = failures.len() >= LISTED_JOBS;
        let mut past =
            Self { known_s: oldest_s, are_everyday: !is_cut && oldest_s > PRUNED_AFTER_S, watched_s: 0.0 };
        let ids = failures.iter().map(|job| job.id).filter(|id| *id >= 0);
        if let Some((first, last)) = ids.clone().min().zip(ids.clone().max()) {
            past.are_everyday |= (last - first).unsigned_abs() >= ids.count() as u64 * FEW_FAILED;
            if !is_cut && oldest_s < SURGE_IS_OLD_S {
                // The ids before the first failed job are jobs that didn't fail.
                past.known_s *= (last as f64 / (last - first + 1) as f64).max(1.0);
            }
        }
        past
    }

    pub(super) fn watched_for(self, watched_s: f64) -> Self {
        Self { watched_s, ..self }
    }

    /// `jobs` are newest first. Only those after the last success can be part of a surge.
    pub(super) fn surge(self, jobs: &[JobEnd]) -> Option<Surge> {
        let success_s = jobs.iter().find(|job| !job.has_failed()).map_or(f64::INFINITY, |job| job.ago_s);
        let all = ages(jobs.iter().filter(|job| job.has_failed()));
        if let Some(count) = self.unusual(&all, success_s) {
            // Jobs whose retry succeeded are gone, so the newest first attempts always look like a surge.
            let for_good = ages(jobs.iter().filter(|job| job.result == JobResult::Failed));
            let stands_out = self.unusual(&for_good, success_s).is_some();
            return Some(Surge { is_unusual: true, stands_out, ..describe(&all[..count]) });
        }
        // Even usual failures count if pgwake has watched them, because it then knows the successes beside them.
        let within_s =
            if self.are_everyday { self.watched_s.min(Attempts::LATELY_S) } else { QUICK_FAILURES_S };
        let count = all.partition_point(|age| *age < success_s.min(within_s));
        (count as u64 >= MANY_FAILED).then(|| describe(&all[..count]))
    }

    /// How many of the newest failures came far more quickly than those before them.
    fn unusual(self, ages: &[f64], success_s: f64) -> Option<usize> {
        let mut best = None;
        let mut best_factor = FAR_QUICKER;
        for jobs in MANY_FAILED as usize..=ages.partition_point(|age| *age < success_s) {
            let span_s = ages[jobs - 1].max(1.0);
            let past_s = (span_s * FAR_QUICKER).min(self.known_s - span_s);
            let before = ages[jobs..].partition_point(|age| *age <= span_s + past_s);
            let factor = jobs as f64 / span_s * past_s / (before + 1) as f64;
            if factor >= best_factor {
                best_factor = factor;
                best = Some(jobs);
            }
        }
        best
    }
}

fn ages<'a>(jobs: impl Iterator<Item = &'a JobEnd>) -> Vec<f64> {
    jobs.flat_map(|job| std::iter::repeat_n(job.ago_s, job.jobs as usize)).take(LISTED_JOBS * 10).collect()
}

fn describe(ages: &[f64]) -> Surge {
    // The first and the last failures may be everyday ones.
    let middle = &ages[ages.len() / 4..ages.len() * 3 / 4];
    let gap_s = (middle[middle.len() - 1] - middle[0]) / (middle.len() - 1) as f64;
    let longest_gap_s = middle.windows(2).map(|pair| pair[1] - pair[0]).fold(0.0, f64::max);
    let pause_s = (gap_s * FAR_QUICKER).max(longest_gap_s * 2.0).max(OVER_AFTER_S);
    // A few more failures don't bring a surge back.
    let fifth_s = ages[FEW_FAILED as usize - 1];
    let paused_s =
        if fifth_s > pause_s * 3.0 { Some(fifth_s) } else { (ages[0] > pause_s).then_some(ages[0]) };
    let last = ages.partition_point(|age| *age <= OVER_AFTER_S).max(LAST_JOBS as usize).min(ages.len());
    Surge {
        jobs: ages.len() as u64,
        since_s: ages[ages.len() - 1],
        relapse_s: relapse_s(ages),
        paused_s,
        last_jobs: last as u64,
        last_jobs_s: ages[last - 1].max(FAILS_FOR_S),
        ..Surge::default()
    }
}

/// Where successes leave no row, minutes without a failure have to stand for them.
fn relapse_s(ages: &[f64]) -> Option<f64> {
    for (newer, pair) in ages.windows(2).enumerate().skip(FEW_FAILED as usize - 1) {
        let usual_gap_s = (pair[0] - ages[0]) / newer as f64;
        if pair[1] - pair[0] > HEALTHY_FOR_S.max(usual_gap_s * FAR_QUICKER) {
            return Some(pair[0]);
        }
    }
    None
}

/// Sets each surge against the successes of its time. They're counted in each sample.
pub(super) fn weigh_surges(last: &mut LastJobs, sample: &Sample, vanished: &Vanished) {
    let types = last.types.iter_mut().map(|(name, of)| (name.as_str(), of));
    for (job_type, of) in types.chain([("", &mut last.all)]) {
        if let Some(surge) = &mut of.surge {
            weigh(surge, job_type, sample, vanished);
        }
    }
}

fn weigh(surge: &mut Surge, job_type: &str, sample: &Sample, vanished: &Vanished) {
    let activity = &sample.activity;
    let ago_s = |at: chrono::DateTime<chrono::Utc>| (sample.taken_at - at).as_seconds_f64();
    let own =
        activity.attempts.current().and_then(|all| all.of_type(job_type)).filter(|_| !job_type.is_empty());
    // A job has failed until it succeeds, so a back-off ends nothing. Only a success of its own type does.
    let backs_off = own.is_some_and(|of| of.outcomes.retrying_again >= MANY_FAILED.max(surge.jobs / 2))
        && activity.successes.by_type.get(job_type).is_none_or(|at| ago_s(*at) > surge.since_s)
        && (surge.is_unusual || surge.paused_s.is_some());
    if backs_off {
        surge.failed_share = Some(1.0);
        return;
    }
    let last_success = activity.successes.by_type.values().copied().max().max(activity.successes.untyped);
    let read_ago_s = activity.attempts.at().map_or(0.0, ago_s);
    if surge
        .paused_s
        .zip(last_success)
        .is_some_and(|(paused_s, at)| ago_s(at) < paused_s / 2.0 + read_ago_s)
    {
        surge.failed_share = Some(0.0);
        return;
    }
    let Some(seen) = vanished.successes(surge.last_jobs_s, sample) else {
        surge.failed_share = Some(1.0);
        return;
    };
    let failed = surge.last_jobs as f64 / surge.last_jobs_s * seen.seconds.max(1.0);
    // While a batch or a backlog is worked off, everyday failures come more quickly, too.
    let usual = vanished.successes(f64::INFINITY, sample).filter(|usual| usual.seconds > seen.seconds);
    surge.stands_out &=
        usual.is_none_or(|usual| seen.jobs / seen.seconds.max(1.0) <= 2.0 * usual.jobs / usual.seconds);
    let mut succeeded = seen.jobs * part_of(job_type, surge, sample);
    if !surge.is_unusual {
        succeeded = succeeded.max(traffic(sample, vanished, &seen, surge.last_jobs_s) * EVERYDAY_SHARE);
    }
    surge.failed_share = Some(failed / (failed + succeeded));
    let needs_no_look = surge.stands_out && surge.paused_s.is_none();
    surge.is_too_early = succeeded <= failed && !needs_no_look && seen.seconds < FAILS_FOR_S;
}

/// A job that's gone has no type. The runs that were seen give a type's part, and favour the long ones.
fn part_of(job_type: &str, surge: &Surge, sample: &Sample) -> f64 {
    if job_type.is_empty() {
        return 1.0;
    }
    let seen = sample.activity.pace.as_ref().map_or(&[][..], |pace| &pace.runs);
    let runs = seen.iter().find(|of| of.job_type == job_type).map_or(0, |of| of.runs);
    let all: u64 = seen.iter().map(|of| of.runs).sum();
    match surge.stands_out {
        true if runs < FEW_FAILED => 0.0,
        true => UNKNOWN_PART * runs as f64 / all as f64,
        false if runs >= MANY_FAILED && runs == all => 1.0,
        false => UNKNOWN_PART,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::constants::PROBABLE_SHARE;
    use crate::model::{Reading, Turnover};
    use crate::queue::SinceVacuum;

    /// A job has failed every `gap_s`. Then a look of 7 s sees these jobs arrive and fail, and none succeed.
    fn warns(gap_s: f64, inserted: i64, failed: i64) -> bool {
        warns_after(None, gap_s, inserted, failed)
    }

    fn warns_after(since_vacuum: Option<SinceVacuum>, gap_s: f64, inserted: i64, failed: i64) -> bool {
        let mut sample = Sample::default();
        for count in [&mut sample.counts.ready, &mut sample.counts.scheduled, &mut sample.counts.running] {
            *count = Reading::exact(0, sample.taken_at);
        }
        sample.ways.is_foreign = true;
        let mut attempts = Attempts::default();
        attempts.all.last_failure_s = Some(gap_s);
        sample.activity.attempts = Reading::exact(attempts, sample.taken_at);
        let mut vanished = Vanished::default();
        vanished.since_vacuum = since_vacuum;
        let turnover = Turnover { seconds: 7.0, inserted, gone: 0, failed: Some(failed) };
        sample.activity.seen_ends = vanished.update(Some(turnover), &sample);
        let ages: Vec<f64> = (1..=20).map(|job| f64::from(job) * gap_s).collect();
        let mut surge = describe(&ages);
        weigh(&mut surge, "", &sample, &vanished);
        surge.failed_share >= Some(PROBABLE_SHARE) && !surge.is_too_early
    }

    #[test]
    fn rare_failures_dont_warn_while_far_more_jobs_arrive() {
        assert!(!warns(60.0, 3, 0));
        assert!(warns(60.0, 1, 0), "one job shows no pace");
        assert!(warns(60.0, 3, 3), "the new jobs have failed");
        assert!(warns(10.0, 3, 0), "jobs fail about as often as they arrive");
    }

    #[test]
    fn a_look_that_sees_no_job_goes_by_the_rows_since_the_last_vacuum() {
        let warns = |inserted, seconds| warns_after(Some(SinceVacuum { inserted, seconds }), 60.0, 0, 0);
        assert!(!warns(30, 50.0));
        assert!(warns(30, 600.0), "each failed job had three tries");
        assert!(warns(3, 8.0), "the tries of one job");
        assert!(warns(86_400, 86_400.0), "those rows may be older than the failures");
    }
}

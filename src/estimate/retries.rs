//! Since when have jobs waited that a person has retried or released?
//!
//! Some tables keep a job's old due time. It then seems to have waited for hours, while all others passed it by. But if
//! failed jobs have just become fewer, a job that the last read would have shown, and didn't, has only now come back.

use chrono::{DateTime, Utc};

use super::observation::FirstJobs;
use super::times::seconds_before;
use crate::model::constants::{MOST_LEFTOVERS, WAITS_S};
use crate::model::{RetriedJobs, Sample, Trail};

#[derive(Default)]
pub(super) struct Retries {
    last_read: Option<LastRead>,
    retry: Option<Retry>,
    /// The reads that may still be the first to show released jobs.
    reads_after_release: u8,
    /// At the last exact count.
    failed_jobs: Option<u64>,
    /// The last sample that may be the first to show retried or released jobs.
    put_back_at: Option<DateTime<Utc>>,
}

struct LastRead {
    at: DateTime<Utc>,
    /// All jobs that were due before this time were read.
    whole_before: DateTime<Utc>,
    /// Those of them that weren't retried.
    ids: Vec<String>,
}

struct Retry {
    at: DateTime<Utc>,
    before: LastRead,
    /// Its jobs in the last read.
    ids: Vec<String>,
}

impl Retries {
    /// The pass that learns of a release may have read the jobs just before it.
    pub(super) fn add_release(&mut self) {
        self.reads_after_release = 2;
    }

    /// Call it for each sample, before [`Retries::redate`].
    pub(super) fn follow(&mut self, sample: &Sample) {
        let failed_jobs = sample.counts.failed.exact_value().copied();
        let are_fewer = self.failed_jobs.zip(failed_jobs).is_some_and(|(was, is)| is < was);
        if self.reads_after_release > 0 || are_fewer {
            self.put_back_at = Some(sample.taken_at);
        }
        self.failed_jobs = failed_jobs;
        self.reads_after_release = self.reads_after_release.saturating_sub(1);
    }

    pub(super) fn leave_trail(&self, trail: &mut Trail) {
        trail.retried = self.retry.as_ref().map(|retry| RetriedJobs {
            at: retry.at,
            due_before: retry.before.whole_before,
            waited_already: retry.before.ids.clone(),
            first: retry.ids.clone(),
        });
    }

    pub(super) fn resume(&mut self, sample: &Sample, trail: &Trail) {
        self.follow(sample);
        let at = sample.taken_at;
        let before =
            |it: &RetriedJobs| LastRead { at, whole_before: it.due_before, ids: it.waited_already.clone() };
        self.retry =
            trail.retried.as_ref().map(|it| Retry { at: it.at, before: before(it), ids: it.first.clone() });
        let last_due = trail.waiting.get(MOST_LEFTOVERS).map_or(at, |last| last.due);
        let whole_before = seconds_before(last_due, WAITS_S).unwrap_or(last_due);
        let ids = trail.waiting.iter().map(|job| job.id.clone()).collect();
        let is_known = !trail.waiting.is_empty() || sample.counts.ready.exact_value() == Some(&0);
        self.last_read =
            trail.retried.as_ref().map(before).or(is_known.then_some(LastRead { at, whole_before, ids }));
    }

    pub(super) fn put_back_at(&self) -> Option<DateTime<Utc>> {
        self.put_back_at
    }

    /// Makes retried jobs due at their retry. Returns whether the sample's oldest job may be one of them: a worker may have
    /// taken the last since the jobs were counted.
    pub(super) fn redate(&mut self, read: &mut FirstJobs, sample: &Sample) -> bool {
        let now = sample.taken_at;
        if let Some(before) = self.last_read.take()
            && self.put_back_at > Some(before.at)
        {
            // Jobs of an earlier retry that still wait keep their time.
            let still_wait = |earlier: &&Retry| read.jobs.iter().any(|job| earlier.ids.contains(&job.id));
            let at = self.retry.as_ref().filter(still_wait).map_or(now, |earlier| earlier.at);
            self.retry = Some(Retry { at, before, ids: Vec::new() });
        }
        let mut ids = Vec::new();
        let mut retried = Vec::new();
        for job in &mut read.jobs {
            match &self.retry {
                Some(Retry { at, before, .. })
                    if job.due < before.whole_before && !before.ids.contains(&job.id) =>
                {
                    job.due = job.due.max(*at);
                    retried.push(job.id.clone());
                }
                _ => ids.push(job.id.clone()),
            }
        }
        let may_have_retried = self.retry.is_some();
        if retried.is_empty() {
            self.retry = None;
        }
        let mut whole_before = seconds_before(now, WAITS_S).unwrap_or(now);
        if let Some(retry) = &mut self.retry {
            retry.ids = retried;
            // The retried jobs may hide the others.
            whole_before = retry.before.whole_before;
            ids.clone_from(&retry.before.ids);
        } else if let Some(last) = read.jobs.get(MOST_LEFTOVERS) {
            // A due time is worked out anew from each read.
            whole_before = seconds_before(last.due, WAITS_S).unwrap_or(last.due);
        }
        self.last_read = Some(LastRead { at: now, whole_before, ids });
        may_have_retried
    }
}

#[cfg(test)]
mod tests {
    use chrono::TimeDelta;

    use super::*;
    use crate::model::Reading;
    use crate::queue::FirstJob;

    /// Returns the waits of these jobs. Each is named by the second at which it became due.
    fn look(retries: &mut Retries, second: i64, failed: u64, due: &[i64]) -> Vec<i64> {
        let at = |second| DateTime::UNIX_EPOCH + TimeDelta::seconds(second);
        let mut sample = Sample::empty("jobs", at(second));
        sample.counts.failed = Reading::exact(failed, at(second));
        let jobs = due
            .iter()
            .map(|due| FirstJob { id: due.to_string(), due: at(*due), ..FirstJob::default() })
            .collect();
        let mut read = FirstJobs { jobs, skips_forgotten: false, has_put_off_job: false, found: None };
        retries.follow(&sample);
        retries.redate(&mut read, &sample);
        read.jobs.iter().map(|job| (at(second) - job.due).num_seconds()).collect()
    }

    #[test]
    fn a_retried_job_waits_from_its_retry_and_the_others_as_before() {
        let mut retries = Retries::default();
        look(&mut retries, 1000, 9, &[500]);
        assert_eq!(look(&mut retries, 1001, 7, &[10, 20, 500]), [0, 0, 501]);
        assert_eq!(look(&mut retries, 1400, 6, &[10, 20, 500, 1200]), [399, 399, 900, 200]);
    }

    #[test]
    fn a_released_job_may_be_counted_and_then_start_before_the_first_jobs_are_read() {
        let mut retries = Retries::default();
        look(&mut retries, 1000, 9, &[]);
        retries.add_release();
        let mut may_be_oldest = Vec::new();
        for second in 1001..1005 {
            let sample = Sample::empty("jobs", DateTime::UNIX_EPOCH + TimeDelta::seconds(second));
            retries.follow(&sample);
            let mut none =
                FirstJobs { jobs: Vec::new(), skips_forgotten: false, has_put_off_job: false, found: None };
            may_be_oldest.push(retries.redate(&mut none, &sample));
        }
        assert_eq!(may_be_oldest, [true, true, false, false]);
    }

    #[test]
    fn a_job_that_comes_back_from_a_run_keeps_its_wait_unless_a_person_released_it() {
        let mut retries = Retries::default();
        look(&mut retries, 1000, 9, &[]);
        assert_eq!(look(&mut retries, 1001, 9, &[10]), [991]);
        look(&mut retries, 1002, 9, &[]);
        retries.add_release();
        assert_eq!(look(&mut retries, 1003, 9, &[10]), [0]);
    }
}

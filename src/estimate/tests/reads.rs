//! What pgwake's statements would return from the made-up queue.

use std::collections::HashMap;

use chrono::{DateTime, TimeDelta, Utc};

use super::world::{End, Job, World};
use crate::estimate::FirstJobs;
use crate::model::{Attempts, ByType, JobState, Lease, Outcomes, Reading, Sample, TypeCount, TypeOutcomes};
use crate::queue::{EndedJobs, EndsOfType, FirstJob, FoundJob, JobEnd, JobResult};

const TYPES: [&str; 2] = ["common", "rare"];
/// The newest rows that are read. It's fewer than pgwake reads, to keep the tests quick.
const ROWS: usize = 400;

pub fn at(second: i64) -> DateTime<Utc> {
    DateTime::UNIX_EPOCH + TimeDelta::days(20_000) + TimeDelta::seconds(second)
}

impl World {
    fn newest_ends(&self) -> &[End] {
        &self.ends[self.ends.len().saturating_sub(ROWS)..]
    }

    fn retried(&self) -> impl Iterator<Item = &Job> {
        self.jobs.iter().filter(|job| job.failed_at.is_some())
    }

    fn ago_s(&self, then: i64) -> f64 {
        (self.now - then) as f64
    }

    /// The age of the oldest job is measured `delay_s` late.
    pub fn figures(&self, delay_s: f64) -> Sample {
        let now = at(self.now);
        let mut leases = Vec::new();
        for job in self.jobs.iter().filter(|job| job.started.is_some()) {
            leases.push(Lease {
                id: job.id.to_string(),
                token: job.attempts.to_string(),
                job_type: job.job_type.to_owned(),
                attempts: Some(job.attempts),
                since: job.started.map(at),
                ..Lease::default()
            });
        }
        let ready = self.ready();
        let mut types = Vec::new();
        for name in TYPES {
            let jobs: Vec<_> = ready.iter().filter(|job| job.job_type == name).collect();
            let Some(first) = jobs.first() else { continue };
            types.push(TypeCount {
                key: name.to_owned(),
                job_type: name.to_owned(),
                jobs: jobs.len() as u64,
                edge: Some(self.ago_s(first.due)),
                ..TypeCount::default()
            });
        }
        let mut figures = Sample::empty("jobs", now);
        let by_type = ByType { types, seen: ready.len() as u64, ..ByType::default() };
        figures.groups.by_type.insert(JobState::Ready, Reading::exact(by_type, now));
        let counts = &mut figures.counts;
        counts.ready = Reading::exact(ready.len() as u64, now);
        counts.running = Reading::exact(leases.len() as u64, now);
        counts.scheduled = Reading::exact((self.jobs.len() - ready.len() - leases.len()) as u64, now);
        counts.failed = Reading::exact(self.failed, now);
        counts.expired = Reading::exact(0, now);
        figures.vitals.oldest_ready =
            Reading::exact(ready.first().map(|job| self.ago_s(job.due) + delay_s), now);
        figures.leases = Reading::exact(leases, now);
        figures.workers = Reading::exact(Vec::new(), now);
        figures
    }

    pub fn first_jobs(&self, followed: Vec<String>) -> FirstJobs {
        let mut found = HashMap::new();
        for id in followed {
            let number: i64 = id.parse().unwrap();
            if let Some(job) = self.jobs.iter().find(|job| job.id == number) {
                let state = match job.started {
                    Some(_) => JobState::Running,
                    None if job.due > self.now => JobState::Scheduled,
                    None => JobState::Ready,
                };
                found.insert(id, FoundJob { state: Some(state), attempts: Some(job.attempts) });
            } else if let Some(attempts) = self.done.get(&number) {
                found.insert(id, FoundJob { state: Some(JobState::Done), attempts: Some(*attempts) });
            } else if let Some(end) = self.newest_ends().iter().rfind(|end| end.job.id == number) {
                found.insert(
                    id,
                    FoundJob { state: Some(JobState::Failed), attempts: Some(end.job.attempts) },
                );
            }
        }
        let mut jobs = Vec::new();
        for job in self.ready().into_iter().take(11) {
            jobs.push(FirstJob { id: job.id.to_string(), due: at(job.due), attempts: Some(job.attempts) });
        }
        FirstJobs { jobs, skips_forgotten: false, found: Some(found) }
    }

    pub fn attempts(&self) -> Attempts {
        let mut attempts = Attempts {
            has_successes: self.setting.keeps_done,
            is_whole: true,
            reach_s: (self.ends.len() > ROWS).then(|| self.ago_s(self.newest_ends()[0].at)),
            all: self.outcomes(None),
            ..Attempts::default()
        };
        for name in TYPES {
            let mut of = TypeOutcomes {
                job_type: name.to_owned(),
                outcomes: self.outcomes(Some(name)),
                ..Default::default()
            };
            for end in self.newest_ends().iter().filter(|end| end.job.job_type == name) {
                let started = end.job.started.unwrap();
                of.longest_wait_s =
                    Some(of.longest_wait_s.unwrap_or(0.0).max((started - end.job.due) as f64));
                if end.has_succeeded {
                    of.runs += 1;
                    of.longest_run_s = Some(of.longest_run_s.unwrap_or(0.0).max((end.at - started) as f64));
                }
            }
            if of.outcomes != Outcomes::default() {
                attempts.types.push(of);
            }
        }
        attempts
    }

    fn outcomes(&self, job_type: Option<&str>) -> Outcomes {
        let counts = |job: &Job| job_type.is_none_or(|name| job.job_type == name);
        let mut of = Outcomes::default();
        let mut failures = Vec::new();
        for end in self.newest_ends().iter().filter(|end| counts(&end.job)) {
            let ago_s = self.ago_s(end.at);
            if end.has_succeeded {
                of.last_success_s = Some(ago_s);
                of.just_now.succeeded += u64::from(ago_s <= Attempts::RATE_SPAN_S);
                of.last_minute.succeeded += u64::from(ago_s <= 60.0);
            } else {
                failures.push(ago_s);
            }
        }
        let success_s = of.last_success_s.unwrap_or(f64::INFINITY);
        for job in self.retried().filter(|job| counts(job) && job.started.is_none()) {
            let ago_s = self.ago_s(job.failed_at.unwrap());
            failures.push(ago_s);
            of.retrying += 1;
            of.retrying_again += u64::from(job.attempts >= 2 && ago_s < success_s);
        }
        for ago_s in failures {
            of.last_failure_s = Some(of.last_failure_s.map_or(ago_s, |known| known.min(ago_s)));
            of.just_now.failed += u64::from(ago_s <= Attempts::RATE_SPAN_S);
            of.last_minute.failed += u64::from(ago_s <= 60.0);
            if ago_s < success_s && ago_s <= Attempts::LATELY_S {
                of.streak += 1;
                of.streak_s = Some(of.streak_s.unwrap_or(0.0).max(ago_s));
            }
        }
        of
    }

    /// `None` while no job has failed, because pgwake doesn't ask then.
    pub fn ended_jobs(&self) -> Option<EndedJobs> {
        if self.failed == 0 && self.retried().next().is_none() {
            return None;
        }
        let keeps_done = self.setting.keeps_done;
        let mut read = EndedJobs { keeps_successes: keeps_done, is_whole: true, ..EndedJobs::default() };
        read.are_failures_cut = !keeps_done && self.ends.len() > ROWS;
        for name in TYPES {
            let mut of = EndsOfType { job_type: name.to_owned(), ..EndsOfType::default() };
            for end in self.newest_ends().iter().rev().filter(|end| end.job.job_type == name) {
                let result = if end.has_succeeded { JobResult::Succeeded } else { JobResult::Failed };
                of.ends.push(JobEnd { ago_s: Some(self.ago_s(end.at)), result, is_logged: true });
            }
            for job in self.retried().filter(|job| job.job_type == name) {
                let ago_s = job.failed_at.map(|at| self.ago_s(at));
                of.ends.push(JobEnd { ago_s, result: JobResult::Retried, is_logged: false });
            }
            read.types.push(of);
        }
        Some(read)
    }
}

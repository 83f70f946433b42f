//! A small queue in made-up time. It knows the truth, and gives the estimator only what SQL would return.

use std::collections::HashMap;

use chrono::{DateTime, TimeDelta, Utc};

use crate::config::Thresholds;
use crate::diagnosis::headline::Diagnosis;
use crate::diagnosis::{Level, Watch};
use crate::estimate::{Counted, Estimator, FirstJobs, Followed};
use crate::model::{Attempts, JobState, Lease, Reading, Sample, Trouble};
use crate::queue::{EndedJobs, EndsOfType, FirstJob, FoundJob, JobEnd, JobResult};

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Workers {
    Work,
    Gone,
    /// They start the first job, and die.
    Crash,
    /// The same in a library that puts the job back under a new id.
    CrashWithNewIds,
    /// Every job of this type fails for good.
    Fail(&'static str),
}

#[derive(Clone, Copy, Debug)]
pub struct Setting {
    pub keeps_done: bool,
    pub reads_sequence: bool,
    /// Whether an insert replaces the due time of a waiting job, once 15 wait.
    pub upserts: bool,
    /// With 0, no lease is ever seen.
    pub run_s: i64,
}

struct Job {
    id: i64,
    due: i64,
    attempts: i64,
    started: Option<i64>,
}

struct End {
    at: i64,
    job_type: &'static str,
    result: JobResult,
}

pub struct Model {
    pub now: i64,
    pub workers: Workers,
    /// When a job really last started or ended.
    pub last_move: Option<i64>,
    pub sample: Sample,
    setting: Setting,
    random: fastrand::Rng,
    jobs: Vec<Job>,
    forgotten: usize,
    done: HashMap<i64, i64>,
    last_done: Option<i64>,
    /// Oldest first.
    ends: Vec<End>,
    failed: u64,
    ends_read_at: Option<i64>,
    /// One job in this many fails anyway.
    pub fails_one_in: Option<u32>,
    last_id: i64,
    estimator: Estimator,
    watch: Watch,
}

pub fn at(second: i64) -> DateTime<Utc> {
    DateTime::UNIX_EPOCH + TimeDelta::days(20_000) + TimeDelta::seconds(second)
}

impl Model {
    pub fn new(setting: Setting, seed: u64) -> Self {
        Self {
            now: 0,
            workers: Workers::Work,
            last_move: None,
            sample: Sample::empty("jobs", at(0)),
            setting,
            random: fastrand::Rng::with_seed(seed),
            jobs: Vec::new(),
            forgotten: 0,
            done: HashMap::new(),
            last_done: None,
            ends: Vec::new(),
            failed: 0,
            ends_read_at: None,
            fails_one_in: None,
            last_id: 0,
            estimator: Estimator::default(),
            watch: Watch::new(Thresholds::default(), 30.0),
        }
    }

    pub fn add(&mut self, waited_s: i64) {
        self.last_id += 1;
        self.jobs.push(Job { id: self.last_id, due: self.now - waited_s, attempts: 0, started: None });
    }

    /// Adds a job that no worker takes. Call it before any other arrives.
    pub fn add_forgotten(&mut self, waited_s: i64) {
        self.add(waited_s);
        self.forgotten += 1;
    }

    pub fn purge(&mut self, jobs: usize) {
        self.jobs.drain(..jobs);
    }

    /// Lets time pass until the next sample, which may be late or follow some missing ones.
    pub fn step(&mut self) -> Diagnosis {
        let seconds = if self.random.u8(..20) == 0 { 12 } else { self.random.i64(3..=6) };
        self.step_by(seconds)
    }

    pub fn step_by(&mut self, seconds: i64) -> Diagnosis {
        for _ in 0..seconds {
            self.now += 1;
            self.work();
            if self.random.u8(..3) == 0 {
                self.arrive();
            }
        }
        let mut sample = self.count();
        let followed = Followed { ended_jobs: self.ended_jobs(), ..self.follow() };
        self.estimator.follow(&mut sample, followed, &Thresholds::default());
        self.watch.observe(&sample, None);
        self.sample = sample;
        self.watch.diagnose(&self.sample)
    }

    /// pgwake forgets all that it has seen.
    pub fn restart(&mut self) {
        self.estimator = Estimator::default();
        self.watch = Watch::new(Thresholds::default(), 30.0);
        self.ends_read_at = None;
    }

    pub fn pages(&self) -> bool {
        self.watch
            .alerts("jobs")
            .into_iter()
            .any(|(alert, state)| alert.level == Level::Critical && state.phase.is_firing())
    }

    fn ended_jobs(&mut self) -> Option<Reading<EndedJobs>> {
        if self.failed == 0 || self.ends_read_at > Some(self.now - 30) {
            return None;
        }
        self.ends_read_at = Some(self.now);
        let newest = &self.ends[self.ends.len().saturating_sub(400)..];
        let mut read =
            EndedJobs { keeps_successes: self.setting.keeps_done, is_whole: true, ..EndedJobs::default() };
        read.are_failures_cut = !self.setting.keeps_done && newest.len() < self.ends.len();
        for name in ["common", "rare"] {
            let mut of = EndsOfType { job_type: name.to_owned(), ..EndsOfType::default() };
            for end in newest.iter().rev().filter(|end| end.job_type == name) {
                of.ends.push(JobEnd {
                    ago_s: Some((self.now - end.at) as f64),
                    result: end.result,
                    is_logged: true,
                });
            }
            read.types.push(of);
        }
        Some(Reading::exact(read, at(self.now)))
    }

    fn arrive(&mut self) {
        if self.setting.upserts && self.jobs.len() >= self.forgotten + 15 {
            self.last_id += 1;
            let place = self.random.usize(self.forgotten..self.jobs.len());
            self.jobs[place].due = self.now;
        } else {
            self.add(0);
        }
    }

    /// One worker takes the jobs in the order in which they were added.
    fn work(&mut self) {
        while let Some(job) = self.jobs.get_mut(self.forgotten) {
            if job.started.is_none() {
                if self.workers == Workers::Gone {
                    return;
                }
                job.started = Some(self.now);
                job.attempts += 1;
                self.last_move = Some(self.now);
            }
            if job.started > Some(self.now - self.setting.run_s) {
                return;
            }
            self.last_move = Some(self.now);
            if self.workers == Workers::CrashWithNewIds {
                self.last_id += 1;
                job.id = self.last_id;
            }
            if matches!(self.workers, Workers::Crash | Workers::CrashWithNewIds) {
                job.started = None;
                return;
            }
            let job_type = if job.id % 10 == 0 { "rare" } else { "common" };
            if self.workers == Workers::Fail(job_type)
                || self.fails_one_in.is_some_and(|jobs| self.random.u32(..jobs) == 0)
            {
                self.failed += 1;
                self.ends.push(End { at: self.now, job_type, result: JobResult::Failed });
            } else if self.setting.keeps_done {
                self.ends.push(End { at: self.now, job_type, result: JobResult::Succeeded });
                self.done.insert(job.id, job.attempts);
                self.last_done = Some(self.now);
            }
            self.jobs.remove(self.forgotten);
            if self.setting.run_s == 0 {
                return;
            }
        }
    }

    fn ready(&self) -> Vec<&Job> {
        let mut ready: Vec<&Job> = self.jobs.iter().filter(|job| job.started.is_none()).collect();
        ready.sort_by_key(|job| job.due);
        ready
    }

    fn count(&mut self) -> Sample {
        let now = at(self.now);
        let delay_s = if self.random.u8(..10) == 0 { 2.5 } else { 0.0 };
        let mut leases = Vec::new();
        for job in self.jobs.iter().filter(|job| job.started.is_some()) {
            leases.push(Lease {
                id: job.id.to_string(),
                token: job.attempts.to_string(),
                attempts: Some(job.attempts),
                since: job.started.map(at),
                ..Lease::default()
            });
        }
        let mut figures = Sample::empty("jobs", now);
        figures.cost.interval_ms = 5_000;
        figures.cost.effective_ms = 5_000;
        let ready = self.ready();
        let counts = &mut figures.counts;
        counts.ready = Reading::exact(ready.len() as u64, now);
        counts.running = Reading::exact(leases.len() as u64, now);
        counts.failed = Reading::exact(self.failed, now);
        for count in [&mut counts.scheduled, &mut counts.expired] {
            *count = Reading::exact(0, now);
        }
        figures.vitals.oldest_ready =
            Reading::exact(ready.first().map(|job| (self.now - job.due) as f64 + delay_s), now);
        figures.leases = Reading::exact(leases, now);
        figures.workers = Reading::exact(Vec::new(), now);
        let counted = Counted {
            figures,
            holders: None,
            arrived: if self.setting.reads_sequence {
                Ok(Some(self.last_id))
            } else {
                Err(Trouble::NoPrivilege)
            },
            arrivals_lag: false,
            surveyed_done: None,
            backends: &[],
            has_all_backends: true,
            is_standby: false,
        };
        self.estimator.count(counted, &self.sample)
    }

    fn follow(&self) -> Followed {
        let mut found = HashMap::new();
        for id in self.estimator.followed_ids() {
            let number: i64 = id.parse().unwrap();
            if let Some(job) = self.jobs.iter().find(|job| job.id == number) {
                let state = if job.started.is_some() { JobState::Running } else { JobState::Ready };
                found.insert(id, FoundJob { state: Some(state), attempts: Some(job.attempts) });
            } else if let Some(attempts) = self.done.get(&number) {
                found.insert(id, FoundJob { state: Some(JobState::Done), attempts: Some(*attempts) });
            }
        }
        let mut jobs = Vec::new();
        for job in self.ready().into_iter().take(11) {
            jobs.push(FirstJob { id: job.id.to_string(), due: at(job.due), attempts: Some(job.attempts) });
        }
        let first_jobs = Some(FirstJobs { jobs, skips_forgotten: false, found: Some(found) });
        let mut followed = Followed { first_jobs, ..Followed::default() };
        followed.ways.is_foreign = true;
        followed.ways.may_disconnect = true;
        let mut attempts =
            Attempts { has_successes: self.setting.keeps_done, is_whole: true, ..Attempts::default() };
        attempts.all.last_success_s = self.last_done.map(|then| (self.now - then) as f64);
        followed.activity.attempts = Reading::exact(attempts, at(self.now));
        followed
    }
}

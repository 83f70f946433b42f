//! What pgwake's statements would return from the made-up queue.

use std::collections::HashMap;

use chrono::{DateTime, TimeDelta, Utc};

use super::world::{End, Job, Workers, World};
use crate::estimate::{FirstJobs, JobFigures, Observation};
use crate::model::{ByType, Counters, JobState, Lease, Reading, RunClues, Surveyed, TypeCount, WorkerRow};
use crate::queue::{
    self, Ends, EndsOfType, FirstJob, FoundJob, IdGap, IdGaps, Inflow, Outcome, Record, Span,
};

const TYPES: [&str; 2] = ["common", "rare"];
/// The newest rows that are read. It's fewer than pgwake reads, to keep the tests quick.
const ROWS: usize = 400;
const SWEEP_S: i64 = 15;
pub(super) const PAGES_WINDOW_S: i64 = 60;

pub(super) fn at(second: i64) -> DateTime<Utc> {
    DateTime::UNIX_EPOCH + TimeDelta::days(20_000) + TimeDelta::seconds(second)
}

/// A type in one of the table's queues.
#[derive(Clone, Copy, PartialEq)]
struct Class {
    named_queue: Option<&'static str>,
    job_type: &'static str,
}

impl Class {
    fn of(job: &Job) -> Self {
        Self { named_queue: job.named_queue, job_type: job.job_type }
    }

    fn name(self) -> String {
        match self.named_queue {
            Some(queue) => format!("{queue}/{}", self.job_type),
            None => self.job_type.to_owned(),
        }
    }

    fn queue(self) -> Option<String> {
        self.named_queue.map(str::to_owned)
    }
}

impl Job {
    /// As pgwake names it.
    pub(super) fn full_type(&self) -> String {
        Class::of(self).name()
    }
}

impl World {
    fn classes(&self) -> Vec<Class> {
        let mut all = Vec::new();
        for &named_queue in &self.named_queues {
            all.extend(TYPES.map(|job_type| Class { named_queue, job_type }));
        }
        all
    }

    fn newest_ends(&self) -> &[End] {
        &self.ends[self.ends.len().saturating_sub(ROWS)..]
    }

    fn retried(&self) -> impl Iterator<Item = &Job> {
        self.jobs.iter().filter(|job| job.failed_at.is_some())
    }

    fn ago_s(&self, then: i64) -> f64 {
        (self.now - then) as f64
    }

    /// The first round of a pass.
    pub(super) fn leases(&self) -> Vec<Lease> {
        let mut leases = Vec::new();
        for job in self.jobs.iter().filter(|job| job.started.is_some()) {
            leases.push(Lease {
                id: job.id.to_string(),
                token: job.attempts.to_string(),
                job_type: Class::of(job).name(),
                named_queue: Class::of(job).queue(),
                attempts: Some(job.attempts),
                since: if self.setting.lacks_starts { None } else { job.started.map(at) },
                expires: job.started.zip(self.setting.lease_s).map(|(start, seconds)| at(start + seconds)),
                run: RunClues { due: Some(at(job.due)), ..RunClues::default() },
                ..Lease::default()
            });
        }
        leases
    }

    pub(super) fn observation(&self) -> Observation {
        let now = at(self.now);
        let leases = self.leases();
        let ready = self.ready();
        let mut types = Vec::new();
        for class in self.classes() {
            let jobs: Vec<_> = ready.iter().filter(|job| Class::of(job) == class).collect();
            let Some(first) = jobs.first() else { continue };
            types.push(TypeCount {
                key: class.name(),
                job_type: class.name(),
                named_queue: class.queue(),
                jobs: jobs.len() as u64,
                edge: Some(self.ago_s(first.due)),
                ..TypeCount::default()
            });
        }
        let mut figures = JobFigures { done: self.surveyed_done(), ..JobFigures::default() };
        let by_type = ByType { types, seen: ready.len() as u64, ..ByType::default() };
        figures.groups.by_type.insert(JobState::Ready, Reading::exact(by_type, now));
        let counts = &mut figures.counts;
        counts.ready = Reading::exact(ready.len() as u64, now);
        counts.running = Reading::exact(leases.len() as u64, now);
        counts.scheduled = Reading::exact((self.jobs.len() - ready.len() - leases.len()) as u64, now);
        counts.failed = Reading::exact(self.failed, now);
        counts.expired = Reading::exact(leases.iter().filter(|it| it.is_expired(now)).count() as u64, now);
        figures.oldest = Reading::exact(ready.first().map(|job| self.ago_s(job.due) + self.delay_s), now);
        figures.leases = Reading::exact(leases, now);
        if self.setting.is_estimated {
            self.estimate_counts(&mut figures);
        }
        Observation {
            queue: "jobs".to_owned(),
            taken_at: now,
            batch_ms: self.delay_s * 1e3,
            jobs: figures,
            workers: Reading::exact(Vec::new(), now),
            ..Observation::default()
        }
    }

    /// Only the failed and the scheduled jobs lack an index. A sweep notices changes since the sample before.
    fn estimate_counts(&self, figures: &mut JobFigures) {
        let now = at(self.now);
        for count in [&mut figures.counts.failed, &mut figures.counts.scheduled] {
            *count = Reading::estimate(*count.value().unwrap(), now);
        }
        let noticed =
            |then: Option<i64>| then.map(|then| if self.now - then < SWEEP_S { now } else { at(then) });
        figures.survey = Some(Surveyed {
            swept_since: Some(at(self.now - SWEEP_S)),
            last_finish: noticed(self.last_success),
            last_change: noticed(self.last_move),
            ..Surveyed::default()
        });
    }

    /// Finished jobs per second, as the pages show them.
    fn surveyed_done(&self) -> Option<Reading<f64>> {
        let done = self.log.successes.iter().rev().take_while(|at| self.now - **at < PAGES_WINDOW_S);
        let rate = done.count() as f64 / PAGES_WINDOW_S as f64;
        self.setting.is_estimated.then(|| Reading::estimate(rate, at(self.now)))
    }

    /// The report of pgwake's worker, which does one job in six beside the others.
    pub(super) fn report(&self) -> Option<WorkerRow> {
        let jobs = self.log.successes.len() as i64 / 6;
        (self.workers == Workers::Work).then(|| WorkerRow {
            name: "drain".to_owned(),
            started_at: at(0),
            seen_at: at(self.now),
            counters: Counters { jobs_done: jobs, claims_got: jobs, ..Counters::default() },
            ..WorkerRow::default()
        })
    }

    pub(super) fn inflow(&self) -> Inflow {
        let mut new = self.ready();
        new.retain(|job| job.due > self.now - 10);
        let mut inflow = Inflow { all: new.len() as f64 / 10.0, ..Inflow::default() };
        for job in new {
            *inflow.by_named_queue.entry(job.named_queue.unwrap_or("").to_owned()).or_default() += 0.1;
        }
        inflow
    }

    pub(super) fn first_jobs(&self, followed: Vec<String>) -> FirstJobs {
        let mut found = HashMap::new();
        for id in followed {
            let number: i64 = id.parse().unwrap();
            if let Some(job) = self.jobs.iter().find(|job| job.id == number) {
                let state = match job.started {
                    Some(_) => JobState::Running,
                    None if job.due > self.now => JobState::Scheduled,
                    None => JobState::Ready,
                };
                found.insert(
                    id,
                    FoundJob { state: Some(state), attempts: Some(job.attempts), last_run: None },
                );
            } else if let Some(attempts) = self.done.get(&number) {
                found.insert(
                    id,
                    FoundJob { state: Some(JobState::Done), attempts: Some(*attempts), last_run: None },
                );
            } else if let Some(end) = self.newest_ends().iter().rfind(|end| end.job.id == number) {
                found.insert(
                    id,
                    FoundJob {
                        state: Some(JobState::Failed),
                        attempts: Some(end.job.attempts),
                        last_run: None,
                    },
                );
            }
        }
        let mut jobs = Vec::new();
        for job in self.ready().into_iter().take(11) {
            jobs.push(FirstJob {
                id: job.id.to_string(),
                named_queue: job.named_queue.unwrap_or_default().to_owned(),
                due: at(job.due),
                attempts: Some(job.attempts),
                last_run: None,
            });
        }
        FirstJobs { jobs, skips_forgotten: false, has_put_off_job: false, found: Some(found) }
    }

    fn are_ids_dense(&self) -> Option<bool> {
        let ids = self.newest_ends().iter().map(|end| end.job.id);
        let span = ids.clone().max()? - ids.min()? + 1;
        Some(self.newest_ends().len() >= 3 && self.newest_ends().len() as i64 * 5 >= span * 4)
    }

    fn id_gaps(&self) -> Option<IdGaps> {
        if self.setting.keeps_done
            || self.setting.replaces_rows
            || self.retried().count() as u64 + self.failed < 20
        {
            return None;
        }
        let mut ids: Vec<i64> =
            self.jobs.iter().chain(self.ends.iter().map(|end| &end.job)).map(|job| job.id).collect();
        ids.sort_by(|a, b| b.cmp(a));
        let mut gaps = Vec::new();
        for pair in ids.windows(2).filter(|pair| pair[0] - pair[1] > 1).take(100) {
            gaps.push(IdGap { below: pair[0], missing: pair[0] - pair[1] - 1 });
        }
        if gaps.len() < 100 {
            gaps.push(IdGap { below: *ids.last()?, missing: 0 });
        }
        Some(IdGaps { newest: ids[0], gaps })
    }

    /// What a read of the newest rows returns that leaves out those before `known_until`.
    pub(super) fn ends(&self, known_until: Option<i64>) -> Ends {
        let rows = self.newest_ends();
        let mut types = Vec::new();
        for class in self.classes() {
            let mut of = EndsOfType {
                job_type: class.name(),
                key: class.name(),
                named_queue: class.queue(),
                ..EndsOfType::default()
            };
            let new = rows.iter().rev().take_while(|end| Some(end.at) >= known_until);
            for end in new.filter(|end| Class::of(&end.job) == class) {
                let outcome = if end.has_succeeded { Outcome::Succeeded } else { Outcome::Failed };
                let at = if self.setting.lacks_end_times { end.job.started.unwrap() } else { end.at };
                of.logged.push(read_end(&end.job, outcome, at));
            }
            of.logged.sort_by(|a, b| b.at.unwrap().total_cmp(&a.at.unwrap()));
            // The server compares the time that the row has.
            of.logged.retain(|end| end.at >= known_until.map(epoch));
            // Only a whole read lists the jobs that have failed for good.
            if known_until.is_none() {
                let dead = self.ends.iter().rev().filter(|end| !end.has_succeeded).take(queue::LISTED_JOBS);
                for end in dead.filter(|end| Class::of(&end.job) == class) {
                    of.failed.push(read_end(&end.job, Outcome::Failed, end.at));
                }
            }
            for job in self.retried().filter(|job| Class::of(job) == class) {
                let outcome =
                    if job.started.is_some() { Outcome::RunsAgain } else { Outcome::WaitsForRetry };
                of.retried.push(queue::End { due: None, ..read_end(job, outcome, job.failed_at.unwrap()) });
            }
            types.push(of);
        }
        let keeps_done = self.setting.keeps_done;
        Ends {
            now: epoch(self.now),
            span: Span {
                newer_than_s: known_until.map(|then| self.ago_s(then)),
                ..Span::all_of(ROWS as i64)
            },
            record: Record {
                has_successes: keeps_done,
                has_failed_jobs: true,
                may_delete: true,
                lacks_end_times: self.setting.lacks_end_times,
                is_whole: !self.setting.lacks_end_index,
                ..Record::default()
            },
            gap: None,
            rows: rows.len() as i64,
            oldest_at: rows.first().map(|end| epoch(end.at)),
            is_cut: rows.len() >= ROWS,
            first_id: rows.first().map(|end| end.job.id),
            is_dense: self.are_ids_dense(),
            ids: self.id_gaps(),
            types,
        }
    }
}

fn epoch(second: i64) -> f64 {
    at(second).timestamp() as f64
}

fn read_end(job: &Job, outcome: Outcome, at: i64) -> queue::End {
    queue::End {
        job: job.id,
        outcome,
        at: Some(epoch(at)),
        due: Some(epoch(job.due)),
        started: job.started.map(epoch),
        attempts: job.attempts,
        ..queue::End::default()
    }
}

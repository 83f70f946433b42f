//! A small queue in made-up time. It knows the truth, and nothing of pgwake's rules.

use std::collections::HashMap;

/// In a crash loop, a new worker starts this often.
const RESTART_S: i64 = 10;
/// A session reports its statistics this often.
pub(super) const REPORTS_EVERY_S: i64 = 10;

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Workers {
    Work,
    /// They finish their jobs, and take no more.
    Gone,
    /// They start the first job, and die.
    Crash,
    /// The same in a library that puts the job back under a new id.
    CrashWithNewIds,
    /// Each new worker takes a job and dies, and the job stays running.
    CrashLoop,
    /// The same, and a reaper hands each job out again after 90 s.
    CrashLoopWithReaper,
    /// They hold their jobs for ever.
    Hang,
    /// Each new run of a rare job takes this many seconds.
    Slow(i64),
    /// Every job of this type fails.
    Fail(&'static str),
    FailAll,
    /// Nobody serves this type.
    Skip(&'static str),
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Setting {
    pub(super) keeps_done: bool,
    /// The library deletes successes after this time, and keeps the failed jobs.
    pub(super) prunes_after_s: Option<i64>,
    pub(super) lacks_end_times: bool,
    /// Whether a lease says nothing of its start.
    pub(super) lacks_starts: bool,
    /// Whether only the newest rows by id can be read.
    pub(super) lacks_end_index: bool,
    pub(super) reads_sequence: bool,
    /// Without the sequence, arrivals are the server's count of inserts, which lags.
    pub(super) counts_inserts: bool,
    /// Whether the table is so large that its counts come from its pages.
    pub(super) is_estimated: bool,
    /// Whether an insert replaces the due time of a waiting job, once 15 wait.
    pub(super) upserts: bool,
    /// Whether a retry is a new row, which doesn't show that its job has failed.
    pub(super) replaces_rows: bool,
    /// With 0, no lease is ever seen.
    pub(super) run_s: i64,
    /// Nobody takes a job over when its lease has ended.
    pub(super) lease_s: Option<i64>,
}

impl Setting {
    pub(super) fn shows_successes(self) -> bool {
        self.keeps_done || self.reads_sequence || self.counts_inserts
    }

    /// Whether one look finds every end of the last minutes.
    pub(super) fn records_ends(self) -> bool {
        self.keeps_done && self.prunes_after_s.is_none() && !self.lacks_end_times && !self.is_estimated
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Traffic {
    /// The mean time between two jobs.
    pub(super) gap_s: u32,
    pub(super) workers: usize,
    /// One job in this many is of the type `rare`, and the others are `common`.
    pub(super) rare_one_in: i64,
    /// How much longer than `run_s` a rare job takes.
    pub(super) rare_extra_s: i64,
    pub(super) tries: i64,
}

#[derive(Clone)]
pub(super) struct Job {
    pub(super) id: i64,
    pub(super) job_type: &'static str,
    /// Only in a table that several worlds share.
    pub(super) named_queue: Option<&'static str>,
    pub(super) due: i64,
    pub(super) attempts: i64,
    pub(super) started: Option<i64>,
    pub(super) failed_at: Option<i64>,
    /// Whether its run will never end.
    pub(super) is_lost: bool,
    slow_run_s: Option<i64>,
}

/// An attempt that has ended.
#[derive(Clone)]
pub(super) struct End {
    pub(super) job: Job,
    pub(super) at: i64,
    pub(super) has_succeeded: bool,
}

/// When things happened, whatever the table keeps of them. Each list has the oldest first.
#[derive(Clone, Default)]
pub(super) struct Log {
    pub(super) arrivals: Vec<i64>,
    pub(super) successes: Vec<i64>,
    pub(super) last_successes: HashMap<&'static str, i64>,
    /// Of attempts.
    pub(super) failures: Vec<i64>,
    /// The workers began to do something else.
    pub(super) changes: Vec<i64>,
    /// The last release of lost jobs.
    pub(super) release: Option<i64>,
    pub(super) give_up: Option<i64>,
}

#[derive(Clone)]
pub(super) struct World {
    pub(super) now: i64,
    pub(super) workers: Workers,
    pub(super) setting: Setting,
    pub(super) traffic: Traffic,
    /// One attempt in this many fails anyway.
    pub(super) fails_one_in: Option<u32>,
    /// When a job really last started or ended.
    pub(super) last_move: Option<i64>,
    pub(super) last_success: Option<i64>,
    /// When a job last began its first attempt.
    pub(super) last_first_start: Option<i64>,
    pub(super) last_id: i64,
    /// The inserts that the producers have reported to the server's statistics.
    pub(super) reported_inserts: i64,
    /// The open jobs, in the order in which workers take them.
    pub(super) jobs: Vec<Job>,
    /// The last attempts of the finished jobs that the table keeps, oldest first.
    pub(super) ends: Vec<End>,
    /// The attempts of each job that succeeded and is kept.
    pub(super) done: HashMap<i64, i64>,
    pub(super) failed: u64,
    pub(super) random: fastrand::Rng,
    pub(super) log: Log,
    /// The statement for the oldest job runs this late.
    pub(super) delay_s: f64,
    /// The queues of this table. It has one without a name, unless several worlds share it.
    pub(super) named_queues: Vec<Option<&'static str>>,
    workers_before: Workers,
    forgotten: usize,
}

impl World {
    pub(super) fn new(setting: Setting, seed: u64) -> Self {
        Self {
            now: 0,
            workers: Workers::Work,
            setting,
            traffic: Traffic { gap_s: 3, workers: 1, rare_one_in: 10, rare_extra_s: 0, tries: 1 },
            fails_one_in: None,
            last_move: None,
            last_success: None,
            last_first_start: None,
            last_id: 0,
            reported_inserts: 0,
            jobs: Vec::new(),
            ends: Vec::new(),
            done: HashMap::new(),
            failed: 0,
            random: fastrand::Rng::with_seed(seed),
            log: Log::default(),
            delay_s: 0.0,
            named_queues: vec![None],
            workers_before: Workers::Work,
            forgotten: 0,
        }
    }

    /// The job arrives after the sample of this second.
    pub(super) fn add(&mut self, waited_s: i64) {
        self.insert(waited_s, self.now + 1);
    }

    fn insert(&mut self, waited_s: i64, arrives_at: i64) {
        self.last_id += 1;
        self.log.arrivals.push(arrives_at);
        // Another world may use up ids, too.
        let number =
            if self.named_queues == [None] { self.last_id } else { self.log.arrivals.len() as i64 };
        self.jobs.push(Job {
            id: self.last_id,
            job_type: if number % self.traffic.rare_one_in == 0 { "rare" } else { "common" },
            named_queue: self.named_queues[0],
            due: self.now - waited_s,
            attempts: 0,
            started: None,
            failed_at: None,
            is_lost: false,
            slow_run_s: None,
        });
    }

    /// Adds a job that no worker takes. Call it before any other arrives.
    pub(super) fn add_forgotten(&mut self, waited_s: i64) {
        self.add(waited_s);
        self.forgotten += 1;
    }

    pub(super) fn purge(&mut self, jobs: usize) {
        self.jobs.drain(..jobs);
    }

    /// Adds a job that last failed hours ago, and is due after these seconds.
    pub(super) fn add_retried(&mut self, attempts: i64, due_in_s: i64) {
        // Other jobs have succeeded in between.
        self.last_id += 50;
        self.add(-due_in_s);
        let job = self.jobs.last_mut().unwrap();
        job.attempts = attempts;
        job.failed_at = Some(self.now - 10_000);
    }

    /// Moves the first waiting jobs to the failed ones.
    pub(super) fn give_up(&mut self, jobs: usize) {
        self.log.give_up = Some(self.now);
        self.failed += self.jobs.extract_if(.., |job| job.started.is_none()).take(jobs).count() as u64;
    }

    /// Somebody repairs the workers, and releases the jobs that they have lost.
    pub(super) fn fix(&mut self) {
        self.workers = Workers::Work;
        for job in self.jobs.iter_mut().filter(|job| job.is_lost) {
            self.log.release = Some(self.now);
            job.is_lost = false;
            job.started = None;
            job.due = self.now;
        }
    }

    pub(super) fn pass(&mut self, seconds: i64) {
        if std::mem::replace(&mut self.workers_before, self.workers) != self.workers {
            self.log.changes.push(self.now);
        }
        for _ in 0..seconds {
            self.now += 1;
            self.end_runs();
            self.start_runs();
            if self.random.u32(..self.traffic.gap_s) == 0 {
                self.arrive();
            }
            if self.now % REPORTS_EVERY_S == 0 {
                self.reported_inserts = self.last_id;
            }
        }
        if let Some(seconds) = self.setting.prunes_after_s {
            let before = self.now - seconds;
            for end in self.ends.extract_if(.., |end| end.has_succeeded && end.at < before) {
                self.done.remove(&end.job.id);
            }
        }
    }

    /// The longest wait comes first.
    pub(super) fn ready(&self) -> Vec<&Job> {
        let mut ready: Vec<&Job> =
            self.jobs.iter().filter(|job| job.started.is_none() && job.due <= self.now).collect();
        ready.sort_by_key(|job| job.due);
        ready
    }

    pub(super) fn oldest_s(&self) -> i64 {
        let waiting = self.jobs.iter().filter(|job| job.started.is_none());
        waiting.map(|job| self.now - job.due).fold(0, i64::max)
    }

    fn arrive(&mut self) {
        if self.setting.upserts && self.jobs.len() >= self.forgotten + 15 {
            self.last_id += 1;
            let place = self.random.usize(self.forgotten..self.jobs.len());
            self.jobs[place].due = self.now;
        } else {
            self.insert(0, self.now);
        }
    }

    pub(super) fn run_s(&self, job: &Job) -> i64 {
        let extra_s = if job.job_type == "rare" { self.traffic.rare_extra_s } else { 0 };
        job.slow_run_s.unwrap_or(self.setting.run_s + extra_s)
    }

    fn end_runs(&mut self) {
        for place in (0..self.jobs.len()).rev() {
            let job = &self.jobs[place];
            if !job.is_lost && job.started.is_some_and(|at| at + self.run_s(job) <= self.now) {
                self.end(place);
            }
        }
    }

    fn start_runs(&mut self) {
        if self.workers == Workers::CrashLoopWithReaper {
            return self.restart_and_lose();
        }
        let is_busy =
            |job: &&Job| job.started.is_some() && !(job.is_lost && self.workers == Workers::CrashLoop);
        let mut free = self.traffic.workers.saturating_sub(self.jobs.iter().filter(is_busy).count());
        match self.workers {
            Workers::Gone => return,
            Workers::CrashLoop => free = usize::from(self.now % RESTART_S == 0),
            // A worker that has just died takes a second to start.
            Workers::Crash | Workers::CrashWithNewIds if self.last_move == Some(self.now) => return,
            _ => {}
        }
        for _ in 0..free {
            let can_start = |job: &Job| {
                job.started.is_none() && job.due <= self.now && self.workers != Workers::Skip(job.job_type)
            };
            let Some(place) = (self.forgotten..self.jobs.len()).find(|place| can_start(&self.jobs[*place]))
            else {
                return;
            };
            let job = &mut self.jobs[place];
            job.started = Some(self.now);
            job.attempts += 1;
            job.is_lost = matches!(self.workers, Workers::CrashLoop | Workers::Hang);
            job.slow_run_s = match self.workers {
                Workers::Slow(seconds) if job.job_type == "rare" => Some(seconds),
                _ => None,
            };
            if job.attempts == 1 {
                self.last_first_start = Some(self.now);
            }
            self.last_move = Some(self.now);
            if !job.is_lost && self.run_s(&self.jobs[place]) == 0 {
                self.end(place);
            }
        }
    }

    fn restart_and_lose(&mut self) {
        for job in self.jobs.iter_mut().filter(|job| job.started.is_none_or(|at| at + 90 <= self.now)) {
            job.started = Some(self.now);
            job.attempts += 1;
            job.is_lost = true;
            self.last_move = Some(self.now);
        }
    }

    fn end(&mut self, place: usize) {
        self.last_move = Some(self.now);
        let job = &mut self.jobs[place];
        if self.workers == Workers::CrashWithNewIds {
            self.last_id += 1;
            job.id = self.last_id;
        }
        if matches!(self.workers, Workers::Crash | Workers::CrashWithNewIds) {
            job.started = None;
            return;
        }
        let fails = [Workers::FailAll, Workers::Fail(job.job_type)].contains(&self.workers)
            || self.fails_one_in.is_some_and(|jobs| self.random.u32(..jobs) == 0);
        if fails {
            self.log.failures.push(self.now);
        } else {
            self.log.successes.push(self.now);
            self.log.last_successes.insert(job.job_type, self.now);
        }
        if fails && job.attempts < self.traffic.tries {
            job.started = None;
            if self.setting.replaces_rows {
                self.last_id += 1;
                job.id = self.last_id;
            } else {
                job.failed_at = Some(self.now);
            }
            job.due = self.now + 15 * job.attempts * job.attempts;
            return;
        }
        let job = self.jobs.remove(place);
        if fails {
            self.failed += 1;
        } else {
            self.last_success = Some(self.now);
            if !self.setting.keeps_done {
                return;
            }
            self.done.insert(job.id, job.attempts);
        }
        self.ends.push(End { job, at: self.now, has_succeeded: !fails });
    }
}

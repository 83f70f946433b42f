//! What did the last hour look like, before pgwake began to watch?
//!
//! 1. The hour is cut into stretches of 5 s. Each end adds a done or a failed job to its stretch and its type, and each due time
//!    an arrival.
//! 2. The backlog and its age are counted back from the jobs that wait now, and the running jobs from their starts and ends.
//!
//! What the rows can't show stays unknown.
//!
//! Example: a job a second arrives, and the workers stopped 50 s ago. So 50 jobs wait now, 25 did 25 s ago, and none before the stop.

use std::collections::{BTreeMap, HashMap};

use super::failing_since::HOUR_S;
use super::jobs::logged_failures;
use super::recent::start;
use super::{History, time};
use crate::model::{Rebuilt, Stretch, TypeHour, TypeStretch};
use crate::queue::{End, Ends, EndsOfType, LISTED_JOBS, OpenJobs, Outcome};

/// What happened in one stretch.
#[derive(Clone, Copy, Default)]
struct Moves {
    arrived: u64,
    done: u64,
    failed: u64,
    /// The jobs that joined the line, and those that left it.
    became_due: u64,
    left_line: u64,
    runs_begun: u64,
    runs_ended: u64,
    /// Of the jobs that left the line, how long ago the first became due.
    first_due_s: f64,
}

struct Hour {
    /// The newest first.
    stretches: Vec<Moves>,
    /// By job, how long ago it was first known to be there.
    first_seen_s: HashMap<i64, f64>,
    /// These two are about now.
    waiting: u64,
    longest_wait_s: f64,
}

/// How many seconds back the rows show each figure.
struct Reach {
    jobs_s: f64,
    done_s: f64,
    failed_s: f64,
    runs_s: f64,
}

impl Hour {
    fn new() -> Self {
        let stretches = vec![Moves::default(); Stretch::IN_AN_HOUR];
        Self { stretches, first_seen_s: HashMap::new(), waiting: 0, longest_wait_s: 0.0 }
    }

    /// What happened before the hour is left out.
    fn at(&mut self, ago_s: f64, add: impl FnOnce(&mut Moves)) {
        if let Some(moves) = self.stretches.get_mut((ago_s.max(0.0) / Stretch::SECONDS) as usize) {
            add(moves);
        }
    }

    fn note_job(&mut self, job: i64, ago_s: f64) {
        let known_s = self.first_seen_s.entry(job).or_insert(ago_s);
        *known_s = known_s.max(ago_s);
    }

    fn add_end(&mut self, history: &History, end: &End) {
        let (ended_s, started_s) = (history.ago_s(time(end)), history.ago_s(start(end)));
        self.at(ended_s, |moves| if end.has_failed() { moves.failed += 1 } else { moves.done += 1 });
        let due_at = end.due.filter(|_| end.outcome != Outcome::WaitsForRetry);
        self.note_job(end.job, due_at.map_or(started_s, |at| history.ago_s(at)));
        if let Some(at) = due_at.filter(|at| *at <= start(end)) {
            let due_s = history.ago_s(at);
            self.at(due_s, |moves| moves.became_due += 1);
            self.at(started_s, |moves| {
                moves.left_line += 1;
                moves.first_due_s = moves.first_due_s.max(due_s);
            });
        }
        if let Some(at) = end.started {
            self.at(history.ago_s(at), |moves| moves.runs_begun += 1);
            self.at(ended_s, |moves| moves.runs_ended += 1);
        }
    }

    /// The open jobs come last, because they complete the arrivals.
    fn add_open_jobs(&mut self, open: &OpenJobs) {
        for job in &open.jobs {
            self.note_job(job.job, job.due_s);
            if job.is_ready {
                self.at(job.due_s, |moves| moves.became_due += 1);
                self.waiting += 1;
                self.longest_wait_s = self.longest_wait_s.max(job.due_s);
            }
        }
        for ago_s in std::mem::take(&mut self.first_seen_s).into_values() {
            self.at(ago_s, |moves| moves.arrived += 1);
        }
    }

    /// Up to the last stretch that has a job.
    fn count_back(&self, reach: &Reach) -> Vec<Stretch> {
        let (mut waiting, mut running, mut oldest_due_s) = (self.waiting, 0, self.longest_wait_s);
        let mut stretches = Vec::new();
        for (at, moves) in self.stretches.iter().enumerate() {
            let from_s = at as f64 * Stretch::SECONDS;
            let has_jobs = from_s < reach.jobs_s;
            stretches.push(Stretch {
                arrived: has_jobs.then_some(moves.arrived),
                done: (from_s < reach.done_s).then_some(moves.done),
                failed: (from_s < reach.failed_s).then_some(moves.failed),
                waiting: has_jobs.then_some(waiting),
                oldest_s: has_jobs.then_some((oldest_due_s - from_s).max(0.0) as u64),
                running: (from_s < reach.runs_s).then_some(running),
            });
            oldest_due_s = oldest_due_s.max(moves.first_due_s);
            running = (running + moves.runs_ended).saturating_sub(moves.runs_begun);
            waiting = (waiting + moves.left_line).saturating_sub(moves.became_due);
        }
        let has_any = |s: &Stretch| [s.arrived, s.done, s.failed, s.waiting].iter().any(|n| *n > Some(0));
        stretches.truncate(stretches.iter().rposition(has_any).map_or(0, |last| last + 1));
        stretches
    }
}

/// `ends` is `None` if the table says nothing about them.
pub(crate) fn last_hour(ends: Option<Ends>, open: &OpenJobs) -> Rebuilt {
    let history = ends.map(History::new);
    let reach_s = history.as_ref().and_then(History::reach_s).map_or(HOUR_S, |seconds| seconds.min(HOUR_S));
    let done_reach_s = history.as_ref().and_then(History::done_reach_s).map(|seconds| seconds.min(reach_s));
    let mut hour = Hour::new();
    if let Some(history) = &history {
        for end in history.ends.types.iter().flat_map(|of| history.dated_ends(of)) {
            hour.add_end(history, end);
        }
    }
    hour.add_open_jobs(open);
    let lacks_failures = history.as_ref().is_some_and(History::lacks_failures);
    let shows_failures =
        history.is_some() && (!lacks_failures || hour.stretches.iter().any(|it| it.failed > 0));
    let has_runs = hour.stretches.iter().any(|it| it.runs_ended > 0) && !open.is_cut;
    let done_s = done_reach_s.unwrap_or(0.0);
    let stretches = hour.count_back(&Reach {
        // Without the finished jobs, only those that still wait are known.
        jobs_s: if open.is_cut { 0.0 } else { done_s.max(hour.longest_wait_s.min(reach_s)) },
        done_s,
        failed_s: if shows_failures { reach_s } else { 0.0 },
        runs_s: if has_runs { done_s } else { 0.0 },
    });
    let better = history.as_ref().and_then(|history| history.ends.gap.clone());
    Rebuilt {
        types: history.as_ref().map_or_else(Vec::new, History::hours_of_types),
        stretches,
        lacks_failures,
        overwritten_s: history.as_ref().and_then(History::overwritten_s),
        cut_at_s: (reach_s < HOUR_S).then_some(reach_s),
        gap: done_reach_s
            .is_none()
            .then(|| better.unwrap_or_else(|| "no finished job is on record".to_owned())),
        failing: history.map_or_else(Vec::new, |history| history.failing(reach_s, done_reach_s)),
    }
}

impl History {
    /// How far back successes are known. Before the oldest one, they may have been deleted.
    fn done_reach_s(&self) -> Option<f64> {
        let record = self.ends.record;
        let known_s = if record.may_delete { self.oldest_success_s()? } else { HOUR_S };
        record.has_successes.then_some(known_s)
    }

    fn hours_of_types(&self) -> Vec<TypeHour> {
        let mut hours = Vec::new();
        for of in self.ends.types.iter().filter(|of| !of.is_of_other_types()) {
            let mut ends: BTreeMap<usize, TypeStretch> = BTreeMap::new();
            for end in self.dated_ends(of) {
                let at = (self.ago_s(time(end)) / Stretch::SECONDS) as usize;
                if at < Stretch::IN_AN_HOUR {
                    let stretch = ends.entry(at).or_insert(TypeStretch { at, done: 0, failed: 0 });
                    *(if end.has_failed() { &mut stretch.failed } else { &mut stretch.done }) += 1;
                }
            }
            hours.push(TypeHour { job_type: of.job_type.clone(), ends: ends.into_values().collect() });
        }
        hours
    }

    /// The attempts of a type whose ends are known.
    pub(super) fn dated_ends<'a>(&self, of: &'a EndsOfType) -> impl Iterator<Item = &'a End> {
        let record = self.ends.record;
        let logged = of.logged.iter().filter(move |end| end.has_failed() || !record.lacks_end_times);
        let retried = of.retried.iter().filter(move |end| {
            end.outcome == Outcome::WaitsForRetry && end.at.is_some() && !record.has_retries
        });
        logged.chain(retried).chain(self.unlogged_deaths(of).filter(|end| end.at.is_some()))
    }

    fn unlogged_deaths<'a>(&self, of: &'a EndsOfType) -> impl Iterator<Item = &'a End> + use<'a> {
        let logged = logged_failures(of);
        self.deaths_beside_record(of).filter(move |end| !logged.contains(&end.job))
    }

    /// Whether failures leave no row, have no time, or are more than were listed.
    fn lacks_failures(&self) -> bool {
        let Ends { record, types, .. } = &self.ends;
        if record.has_retries {
            return false;
        }
        let deaths = || types.iter().flat_map(|of| &of.failed);
        let retries =
            || types.iter().flat_map(|of| &of.retried).filter(|end| end.outcome == Outcome::WaitsForRetry);
        let logs_deaths = types.iter().flat_map(|of| &of.logged).any(End::has_failed);
        let is_list_whole = record.has_failed_jobs && deaths().count() < LISTED_JOBS;
        let has_all_rows = (logs_deaths || is_list_whole) && retries().count() < LISTED_JOBS;
        !has_all_rows || deaths().chain(retries()).any(|end| end.at.is_none())
    }

    /// The age of the oldest job that is retried, and has lost the times of its earlier attempts.
    fn overwritten_s(&self) -> Option<f64> {
        let retried =
            self.ends.types.iter().flat_map(|of| &of.retried).filter(|end| !self.is_first_attempt(end));
        retried.map(|end| end.due.map_or(HOUR_S, |created| self.ago_s(created))).max_by(f64::total_cmp)
    }
}

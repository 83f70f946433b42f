//! What did the last hour look like, before pgwake began to watch?
//!
//! 1. The hour is cut into stretches of 5 s. Each end adds a done or a failed job to its stretch and its type, and each due time
//!    an arrival.
//! 2. The backlog and its age are counted back from the jobs that wait now, and the running jobs from their starts and ends.
//! 3. Failures began where they lead the successes by the most, going back in time.
//!
//! What the rows can't show stays unknown.
//!
//! Example: a job a second arrives, and the workers stopped 50 s ago. So 50 jobs wait now, 25 did 25 s ago, and none before the stop.

use std::collections::{BTreeMap, HashMap};

use super::jobs::logged_failures;
use super::recent::start;
use super::{History, time};
use crate::estimate::relapse::{Ended, HEALTHY_FOR_S, start_of_relapse};
use crate::model::constants::{FEW_FAILED, JUST_NOW_S, LAST_JOBS};
use crate::model::{FailingSince, Rebuilt, Stretch, Tally, TypeHour, TypeStretch};
use crate::queue::{End, Ends, EndsOfType, LISTED_JOBS, OpenJobs, Outcome};

const HOUR_S: f64 = Stretch::IN_AN_HOUR as f64 * Stretch::SECONDS;
/// Where successes leave no trace, failures belong together if they're at most this many seconds apart.
const TOGETHER_S: f64 = 120.0;
/// The beginning of their failures is found for this many types.
const FAILING_TYPES: usize = 5;
/// The job with this rank by age stands for the retried jobs, so that one or two old stragglers don't.
const RANK: usize = 3;

/// The number of jobs in each stretch of the hour.
#[derive(Clone)]
struct Counts(Vec<u64>);

impl Counts {
    fn new() -> Self {
        Self(vec![0; Stretch::IN_AN_HOUR])
    }

    fn add(&mut self, ago_s: f64) {
        if let Some(count) = self.0.get_mut((ago_s.max(0.0) / Stretch::SECONDS) as usize) {
            *count += 1;
        }
    }
}

/// `ends` is `None` if the table says nothing about them.
pub(crate) fn last_hour(ends: Option<Ends>, open: &OpenJobs) -> Rebuilt {
    let history = ends.map(History::new);
    let reach_s = history.as_ref().and_then(History::reach_s).map_or(HOUR_S, |seconds| seconds.min(HOUR_S));
    let done_reach_s = history.as_ref().and_then(History::done_reach_s).map(|seconds| seconds.min(reach_s));
    let [mut arrived, mut done, mut failed, mut due, mut started] = [(); 5].map(|()| Counts::new());
    let (mut run_starts, mut run_ends) = (Counts::new(), Counts::new());
    // Of the jobs that started in each stretch, how long ago the first became due.
    let mut first_due_s = vec![0.0_f64; Stretch::IN_AN_HOUR];
    let mut first_seen: HashMap<i64, f64> = HashMap::new();
    let mut note = |job: i64, ago_s: f64| {
        let known_s = first_seen.entry(job).or_insert(ago_s);
        *known_s = known_s.max(ago_s);
    };
    if let Some(history) = &history {
        for end in history.ends.types.iter().flat_map(|of| history.dated_ends(of)) {
            (if end.has_failed() { &mut failed } else { &mut done }).add(history.ago_s(time(end)));
            let due_at = end.due.filter(|_| end.outcome != Outcome::WaitsForRetry);
            note(end.job, history.ago_s(due_at.unwrap_or(start(end))));
            if let Some(at) = due_at.filter(|at| *at <= start(end)) {
                due.add(history.ago_s(at));
                started.add(history.ago_s(start(end)));
                if let Some(due_s) =
                    first_due_s.get_mut((history.ago_s(start(end)) / Stretch::SECONDS) as usize)
                {
                    *due_s = due_s.max(history.ago_s(at));
                }
            }
            if let Some(at) = end.started {
                run_starts.add(history.ago_s(at));
                run_ends.add(history.ago_s(time(end)));
            }
        }
    }
    let mut waiting = 0;
    let mut longest_wait_s: f64 = 0.0;
    for job in &open.jobs {
        note(job.job, job.due_s);
        if job.is_ready {
            due.add(job.due_s);
            waiting += 1;
            longest_wait_s = longest_wait_s.max(job.due_s);
        }
    }
    for ago_s in first_seen.into_values() {
        arrived.add(ago_s);
    }
    // Without the finished jobs, only those that still wait are known.
    let jobs_reach_s = done_reach_s.unwrap_or(0.0).max(longest_wait_s.min(reach_s));
    let lacks_failures = history.as_ref().is_some_and(History::lacks_failures);
    let shows_failures = history.is_some() && (!lacks_failures || failed.0.iter().any(|jobs| *jobs > 0));
    let has_runs = run_ends.0.iter().any(|jobs| *jobs > 0) && !open.is_cut;
    let (mut running, mut oldest_due_s) = (0, longest_wait_s);
    let mut stretches = Vec::new();
    for (at, first_due_s) in first_due_s.into_iter().enumerate() {
        let from_s = at as f64 * Stretch::SECONDS;
        let has_jobs = from_s < jobs_reach_s && !open.is_cut;
        stretches.push(Stretch {
            arrived: has_jobs.then_some(arrived.0[at]),
            done: (Some(from_s) < done_reach_s).then_some(done.0[at]),
            failed: (shows_failures && from_s < reach_s).then_some(failed.0[at]),
            waiting: has_jobs.then_some(waiting),
            oldest_s: has_jobs.then_some((oldest_due_s - from_s).max(0.0) as u64),
            running: (has_runs && Some(from_s) < done_reach_s).then_some(running),
        });
        oldest_due_s = oldest_due_s.max(first_due_s);
        running = (running + run_ends.0[at]).saturating_sub(run_starts.0[at]);
        waiting = (waiting + started.0[at]).saturating_sub(due.0[at]);
    }
    let has_any = |s: &Stretch| [s.arrived, s.done, s.failed, s.waiting].iter().any(|n| *n > Some(0));
    stretches.truncate(stretches.iter().rposition(has_any).map_or(0, |last| last + 1));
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
    fn dated_ends<'a>(&self, of: &'a EndsOfType) -> impl Iterator<Item = &'a End> {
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

    /// For the queue, and for the types that failed last.
    fn failing(&self, reach_s: f64, done_reach_s: Option<f64>) -> Vec<FailingSince> {
        let all = &self.ends.types;
        let mut found = Vec::from_iter(self.failing_since(all, reach_s, done_reach_s));
        // The read has the types that failed last first.
        for of in all.iter().take(FAILING_TYPES) {
            if let Some(since) = self.failing_since(std::slice::from_ref(of), reach_s, done_reach_s) {
                found.push(FailingSince { job_type: Some(of.job_type.clone()), ..since });
            }
        }
        found.sort_by(|a, b| a.job_type.cmp(&b.job_type));
        found
    }

    /// Goes back in time to where failures lead successes by the most.
    fn failing_since(
        &self,
        types: &[EndsOfType],
        reach_s: f64,
        done_reach_s: Option<f64>,
    ) -> Option<FailingSince> {
        let mut ends: Vec<&End> = types.iter().flat_map(|of| self.dated_ends(of)).collect();
        ends.sort_by(|a, b| time(b).total_cmp(&time(a)));
        let relapse = start_of_relapse(ends.iter().map(|end| {
            let failed = u64::from(end.has_failed());
            Ended { at: time(end), jobs: Tally { failed, succeeded: 1 - failed } }
        }));
        if let Some(start) = relapse {
            ends.retain(|end| !end.has_failed() || time(end) > start - HEALTHY_FOR_S);
        }
        let (mut lead, mut best, mut since_s) = (0, 0, None::<f64>);
        let mut is_first_attempt = true;
        let known_s = match done_reach_s {
            Some(seconds) if seconds >= HOUR_S => self.oldest_success_s().unwrap_or(0.0).max(HOUR_S),
            seconds => seconds.unwrap_or(reach_s),
        };
        for end in &ends {
            let ago_s = self.ago_s(time(end));
            let is_apart = since_s.is_some_and(|since_s| ago_s - since_s > TOGETHER_S);
            // Only failures that reach the edge of the hour are followed beyond it.
            let is_over = ago_s > HOUR_S && (since_s.is_none() || best - lead >= LAST_JOBS as i64);
            if ago_s > known_s || is_over || done_reach_s.is_none() && is_apart {
                break;
            }
            lead += if end.has_failed() { 1 } else { -1 };
            if lead > best {
                (best, since_s) = (lead, Some(ago_s));
                is_first_attempt = self.is_first_attempt(end);
            }
        }
        let since_s = since_s?;
        let successes = ends.iter().filter(|end| !end.has_failed());
        // If some jobs succeed anyway, a few successes at the end of the rows don't show that it was better before.
        let do_some_succeed = successes.clone().any(|end| self.ago_s(time(end)) < since_s);
        let may_be_chance = do_some_succeed && best - lead < FEW_FAILED as i64;
        let success_s = successes.map(|end| self.ago_s(time(end))).find(|ago_s| *ago_s >= since_s);
        // A row keeps only the time of its last attempt. The first one wasn't before the job was created.
        let mut retried: Vec<f64> = Vec::new();
        for end in types.iter().flat_map(|of| &of.retried).filter(|end| end.attempts >= 2) {
            retried.extend(end.due.map(|created| self.ago_s(created)));
        }
        retried.sort_by(|a, b| b.total_cmp(a));
        let tried_s = retried.get(RANK - 1).or(retried.last()).copied().unwrap_or(0.0);
        let began_s = tried_s.min(success_s.unwrap_or(f64::INFINITY)).max(since_s);
        let is_overwritten =
            !is_first_attempt && success_s.is_none_or(|ago_s| ago_s - began_s > JUST_NOW_S);
        Some(FailingSince {
            job_type: None,
            since_s: began_s,
            or_earlier: may_be_chance
                || is_overwritten
                || success_s.is_none() && since_s + TOGETHER_S >= reach_s,
        })
    }
}

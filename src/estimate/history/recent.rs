//! What do the last minutes of the history say?
//!
//! 1. For each type: the jobs that succeeded and failed in the last 10 s and the last minute, and the last of each.
//! 2. From the newest 1,000 ends: the longest wait and the longest run, which stand for what's usual.
//! 3. From their starts: the longest time for which a job was due and none started, unless it was a single long gap.
//!
//! Example: a job has started every 2 s, each after a wait of 1.5 s. The usual pause is 1.5 s, because no job was due in the rest of
//! each gap. The last minute has 30 successes.

use std::cmp::Reverse;

use super::in_a_row::{Failure, in_a_row};
use super::jobs::JobEnd;
use super::{History, NEWEST, OF_EACH_TYPE, time};
use crate::estimate::pauses::longest_repeated;
use crate::model::constants::STOPPED_AFTER_S;
use crate::model::{Attempts, Outcomes, Tally, TypeOutcomes};
use crate::queue::{End, EndsOfType, Outcome};

/// The usual pause is known after this many starts, if they're spread over [`STARTS_SPAN_S`] seconds.
const STARTS: usize = 5;
const STARTS_SPAN_S: f64 = 5.0;
const MINUTE_S: f64 = 60.0;

impl History {
    /// `jobs` are those of each type.
    pub(super) fn attempts(&self, jobs: &[Vec<JobEnd>]) -> Attempts {
        let mut attempts = Attempts {
            gap: self.ends.gap.clone(),
            is_whole: self.ends.record.is_whole,
            only_last_runs: self.ends.record.only_last_runs,
            reach_s: self.reach_s(),
            ..Attempts::default()
        };
        let usual_since = self.time_of_end(NEWEST).unwrap_or(f64::NEG_INFINITY);
        let mut newest = Vec::new();
        let mut of_other_types = Outcomes::default();
        for (of, jobs) in self.ends.types.iter().zip(jobs) {
            let count = of.logged.partition_point(|end| time(end) >= usual_since);
            newest.extend(&of.logged[..count]);
            if of.is_of_other_types() {
                of_other_types = self.outcomes(of, jobs);
                continue;
            }
            let mut sum = TypeOutcomes {
                job_type: of.job_type.clone(),
                outcomes: self.outcomes(of, jobs),
                ..TypeOutcomes::default()
            };
            sum.longest_wait_s = longest(of.logged[..count].iter().filter_map(wait_s));
            if !self.ends.record.lacks_end_times {
                let ends = of.logged.iter().take(count.max(OF_EACH_TYPE));
                let runs =
                    ends.filter(|end| !end.has_failed()).filter_map(|end| Some(end.at? - end.started?));
                sum.runs = runs.clone().count() as u64;
                sum.longest_run_s = longest(runs);
            }
            attempts.types.push(sum);
        }
        attempts.types.sort_by_key(|of| Reverse(of.outcomes.last_minute.failed + of.outcomes.retrying));
        for of in &attempts.types {
            add(&mut attempts.all, &of.outcomes);
        }
        add(&mut attempts.all, &of_other_types);
        if attempts.only_last_runs {
            attempts.all.last_success_s = None;
        }
        self.add_streak(&mut attempts.all, jobs.iter().flatten());
        attempts.has_successes = self.shows_successes(&attempts.all);
        if attempts.has_successes {
            attempts.has_all_successes = !self.ends.record.may_delete || self.ends.is_dense == Some(true);
            self.add_starts(&mut attempts, newest);
        }
        attempts
    }

    /// An old success proves nothing if only scattered failures have come since. The library may delete successes by now.
    fn shows_successes(&self, all: &Outcomes) -> bool {
        let record = self.ends.record;
        let within_s = match self.ends.is_dense {
            Some(false) => all.last_failure_s.map_or(f64::INFINITY, |s| s.max(Attempts::LATELY_S)),
            _ => f64::INFINITY,
        };
        let is_kept = !record.may_delete
            || self.ends.is_dense == Some(true) && all.last_end_s().is_some()
            || all.last_success_s.is_some_and(|seconds| seconds <= within_s);
        record.has_successes && !record.lacks_end_times && is_kept
    }

    fn outcomes(&self, of: &EndsOfType, jobs: &[JobEnd]) -> Outcomes {
        let reach_s = self.reach_s().unwrap_or(f64::INFINITY);
        let rate_span_s = reach_s.min(Attempts::RATE_SPAN_S);
        let mut sum = Outcomes::default();
        for job in jobs.iter().filter(|job| job.has_failed() || !self.ends.record.lacks_end_times) {
            let Some(ago_s) = job.last_s else { continue };
            let last_s = if job.has_failed() { &mut sum.last_failure_s } else { &mut sum.last_success_s };
            *last_s = Some(last_s.map_or(ago_s, |known_s| known_s.min(ago_s)));
            for (tally, span_s) in
                [(&mut sum.just_now, rate_span_s), (&mut sum.last_minute, reach_s.min(MINUTE_S))]
            {
                if ago_s <= span_s {
                    *(if job.has_failed() { &mut tally.failed } else { &mut tally.succeeded }) += job.jobs;
                }
            }
        }
        // The rate counts every attempt that's on record.
        let just_now = of.logged.iter().take_while(|end| self.ago_s(time(end)) <= rate_span_s);
        sum.just_now.failed =
            sum.just_now.failed.max(just_now.filter(|end| end.has_failed()).map(End::jobs).sum());
        for end in of.retried.iter().filter(|end| end.outcome == Outcome::WaitsForRetry) {
            let ago_s = end.at.map_or(0.0, |at| self.ago_s(at));
            sum.retrying += 1;
            sum.retrying_again +=
                u64::from(end.attempts >= 2 && sum.last_success_s.is_none_or(|s| ago_s < s));
        }
        sum.successes_in_a_row = self.successes_since_death(of, jobs);
        sum.error.clone_from(&of.error);
        self.add_streak(&mut sum, jobs.iter());
        sum
    }

    /// An attempt that will be retried doesn't count, because some fail on any day.
    fn successes_since_death(&self, of: &EndsOfType, jobs: &[JobEnd]) -> u64 {
        let is_death = |end: &&End| end.has_failed() && !end.is_retried && self.ends.record.tells_deaths;
        let deaths = of.logged.iter().filter(is_death).chain(&of.failed);
        let death_s = deaths.filter_map(|end| Some(self.ago_s(end.at?))).fold(f64::INFINITY, f64::min);
        jobs.iter().filter(|job| !job.has_failed() && job.ago_s < death_s).map(|job| job.jobs).sum()
    }

    /// The failures in a row of the last minutes, by each job's last attempt.
    fn add_streak<'a>(&self, sum: &mut Outcomes, jobs: impl Iterator<Item = &'a JobEnd>) {
        let within_s = self.reach_s().unwrap_or(f64::INFINITY).min(Attempts::LATELY_S);
        let failures = jobs
            .filter(|job| job.has_failed())
            .filter_map(|job| Some(Failure { ago_s: job.last_s?, jobs: job.jobs }))
            .filter(|failure| failure.ago_s <= within_s);
        let row = in_a_row(failures, sum.last_success_s);
        sum.streak = row.failed;
        sum.streak_s = (row.failed > 0).then_some(row.since_s);
    }

    /// Finds the longest time for which a job was due and none started.
    fn add_starts(&self, attempts: &mut Attempts, mut ends: Vec<&End>) {
        let due = |end: &End| end.due.unwrap_or(f64::NEG_INFINITY);
        ends.sort_by(|a, b| start(a).total_cmp(&start(b)).then(due(a).total_cmp(&due(b))));
        let (Some(first), Some(last)) = (ends.first(), ends.last()) else { return };
        attempts.last_start_s = Some(self.ago_s(start(last)));
        if ends.len() < STARTS {
            return;
        }
        attempts.longest_pause_s = if start(last) - start(first) >= STARTS_SPAN_S {
            longest(longest_repeated(usual_pauses(&ends)).into_iter())
        } else {
            // Jobs that all started at once, after they had waited, were taken by one poll.
            longest(ends.iter().filter_map(|end| wait_s(end))).filter(|seconds| *seconds >= STARTS_SPAN_S)
        };
    }
}

/// The times for which a job was due and none started, without outages: they don't teach what's usual.
/// Those of a backlog count only while it lasts.
fn usual_pauses(by_start: &[&End]) -> Vec<f64> {
    let has_caught_up = by_start.last().is_some_and(|end| wait_s(end) <= Some(MINUTE_S));
    let mut pauses = Vec::new();
    for pair in by_start.windows(2) {
        let gap_s = start(pair[1]) - start(pair[0]);
        let waited_s = wait_s(pair[1]).unwrap_or(gap_s);
        let pause_s = waited_s.min(gap_s);
        let is_of_past_backlog = has_caught_up && waited_s - gap_s > MINUTE_S;
        if pause_s <= STOPPED_AFTER_S && !is_of_past_backlog {
            pauses.push(pause_s);
        }
    }
    pauses
}

/// The end stands in for a start that isn't recorded.
pub(super) fn start(end: &End) -> f64 {
    end.started.unwrap_or(time(end))
}

fn wait_s(end: &End) -> Option<f64> {
    Some(start(end) - end.due?)
}

fn longest(seconds: impl Iterator<Item = f64>) -> Option<f64> {
    seconds.max_by(f64::total_cmp).map(|seconds| (seconds.max(0.0) * 1e3).round() / 1e3)
}

/// Adds a type to the total. The total keeps the first error, which is that of the type with the most failures.
fn add(all: &mut Outcomes, one: &Outcomes) {
    let newest = |a: Option<f64>, b: Option<f64>| a.into_iter().chain(b).min_by(f64::total_cmp);
    let plus =
        |a: Tally, b: Tally| Tally { succeeded: a.succeeded + b.succeeded, failed: a.failed + b.failed };
    all.just_now = plus(all.just_now, one.just_now);
    all.last_minute = plus(all.last_minute, one.last_minute);
    all.last_success_s = newest(all.last_success_s, one.last_success_s);
    all.last_failure_s = newest(all.last_failure_s, one.last_failure_s);
    all.retrying += one.retrying;
    all.retrying_again += one.retrying_again;
    all.error = all.error.take().or_else(|| one.error.clone());
}

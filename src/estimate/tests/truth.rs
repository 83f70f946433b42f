//! Compares a sample's figures with the jobs. Each is true, or old with its date, or unknown.

use std::collections::HashMap;

use chrono::{DateTime, Utc};

use super::reads::{PAGES_WINDOW_S, at};
use super::world::{REPORTS_EVERY_S, World};
use crate::model::{Attempts, Quality, Reading, Sample};

/// An estimate may be off for this long after a change.
const SETTLES_S: i64 = 30;
/// The ends may be read this long ago, and a job may be seen to go one sample later.
const EXPORT_LAGS_S: i64 = 80;

type Outcome = Result<(), String>;

/// Follows the samples of one watcher.
#[derive(Default)]
pub(super) struct Audit {
    /// What was true at each sample, the newest last.
    moments: Vec<Moment>,
}

struct Moment {
    second: i64,
    ready: u64,
    running: u64,
    failed: u64,
    oldest_s: Option<f64>,
    /// Whether all counts and the reports were read for it.
    is_whole: bool,
    are_ends_missed: bool,
    last_successes: HashMap<&'static str, i64>,
}

fn second_of(time: DateTime<Utc>) -> i64 {
    (time - at(0)).num_seconds()
}

impl Audit {
    pub(super) fn samples(&self) -> usize {
        self.moments.len()
    }

    pub(super) fn check(&mut self, world: &World, sample: &Sample) -> Outcome {
        let ready = world.ready();
        self.moments.push(Moment {
            second: world.now,
            ready: ready.len() as u64,
            running: world.jobs.iter().filter(|job| job.started.is_some()).count() as u64,
            failed: world.failed,
            oldest_s: ready.first().map(|job| (world.now - job.due) as f64),
            is_whole: sample.counts.failed.at() == Some(sample.taken_at)
                && sample.counts.open().is_some()
                && sample.workers.is_current(),
            are_ends_missed: sample.activity.attempts.missed().is_some(),
            last_successes: world.log.last_successes.clone(),
        });
        let (counts, flow, log) = (&sample.counts, &sample.flow, &world.log);
        self.same("ready", &counts.ready, |then| then.ready)?;
        self.same("running", &counts.running, |then| then.running)?;
        self.same("failed", &counts.failed, |then| then.failed)?;
        // That statement may run late, which only adds to the age.
        let oldest = sample.vitals.oldest_ready.map(|age| age.map(|seconds| seconds - world.delay_s));
        if oldest.is_current() {
            self.same("oldest", &oldest, |then| then.oldest_s)?;
        }
        self.rate("in", &flow.arrived, &log.arrivals, world)?;
        self.rate("done", &flow.done, &log.successes, world)?;
        self.rate("failed", &flow.failed, &log.failures, world)?;
        self.last_successes(world, sample)
    }

    fn same<T: PartialEq + std::fmt::Debug>(
        &self,
        name: &str,
        shown: &Reading<T>,
        of: fn(&Moment) -> T,
    ) -> Outcome {
        let Some((value, date)) = shown.value().zip(shown.at()) else { return Ok(()) };
        let truth = self.moments.iter().rfind(|then| at(then.second) == date).map(of);
        if truth.as_ref() == Some(value) {
            Ok(())
        } else {
            Err(format!("{name} is {truth:?}, and not {shown:?}"))
        }
    }

    /// The times before `end` that a rate may be the mean of.
    fn windows(&self, end: i64, world: &World) -> Vec<i64> {
        let mut windows = vec![Attempts::RATE_SPAN_S as i64];
        // A difference of two reads goes back to the last that worked.
        for then in self.moments.iter().rev().filter(|then| then.second < end) {
            windows.push(end - then.second);
            if then.is_whole {
                break;
            }
        }
        windows.extend(world.setting.is_estimated.then_some(PAGES_WINDOW_S));
        windows
    }

    /// `times` are those of the events that the rate counts.
    fn rate(&self, name: &str, shown: &Reading<f64>, times: &[i64], world: &World) -> Outcome {
        let Some((rate, end)) = shown.value().zip(shown.at().map(second_of)) else { return Ok(()) };
        if shown.quality() == Quality::Estimate
            && world.log.changes.iter().any(|at| (0..SETTLES_S).contains(&(end - at)))
        {
            return Ok(());
        }
        let between = |from: i64, to: i64| {
            times.partition_point(|at| *at <= to).saturating_sub(times.partition_point(|at| *at < from))
                as f64
        };
        // The server counts an insert up to that much later.
        let lag_s = if world.setting.counts_inserts { REPORTS_EVERY_S } else { 0 };
        let mut truths = Vec::new();
        for seconds in self.windows(end, world) {
            let jobs = rate * seconds as f64;
            let (least, most) =
                (between(end - seconds + 1, end - lag_s), between(end - seconds - lag_s, end));
            let slack = |jobs: f64| (jobs / 4.0).max(2.0) + 1e-6;
            let is_true = match shown.quality() {
                Quality::Exact => (least..=most).contains(&jobs),
                Quality::AtLeast => jobs <= most + 1e-6,
                Quality::Estimate => (least - slack(least)..=most + slack(most)).contains(&jobs),
            };
            if is_true {
                return Ok(());
            }
            truths.push(format!("{least} to {most} in {seconds} s"));
        }
        Err(format!("{name} is {}, and not {}{rate:.2}/s", truths.join(" or "), shown.quality().mark()))
    }

    fn last_successes(&self, world: &World, sample: &Sample) -> Outcome {
        let a_while_ago = self.moments.iter().rfind(|then| then.second <= world.now - EXPORT_LAGS_S);
        for (name, exported) in sample.last_successes() {
            let truth = a_while_ago.and_then(|then| then.last_successes.get(name.as_str()).copied());
            if truth > Some(second_of(*exported) + EXPORT_LAGS_S) {
                return Err(format!(
                    "the last success of {name} was at {truth:?}, but {} is exported",
                    second_of(*exported)
                ));
            }
        }
        // A run that's only watched ends with the first sample that lacks it.
        let gap_s = self.moments.windows(2).map(|pair| pair[1].second - pair[0].second).max().unwrap_or(0);
        // The manual names both limits: a success that was pruned unread, and a release by somebody else.
        let may_be_pruned =
            world.setting.prunes_after_s.is_some() && self.moments.iter().any(|then| then.are_ends_missed);
        let release = if sample.may_miss_successes() { world.log.release } else { None };
        for (name, shown) in sample.activity.successes.dated() {
            let truth = world.log.last_successes.get(name.as_str()).copied();
            let second = second_of(*shown);
            let is_too_new = truth.max(release).is_none_or(|truth| second > truth + gap_s);
            let is_too_old =
                truth > Some(second + SETTLES_S) && !sample.may_miss_successes() && !may_be_pruned;
            if is_too_new || is_too_old {
                return Err(format!("the last success of {name} was at {truth:?}, and not at {second}"));
            }
        }
        Ok(())
    }
}

//! Keeps the history, and what the samples get from it between two reads.

use chrono::{DateTime, Utc};

use super::inherited::Inherited;
use super::seen_successes::SeenSuccesses;
use super::surge::weigh_surges;
use super::total_failure::TotalFailures;
use super::{History, NEWEST, time};
use crate::estimate::account::{RecordedRate, Vanished};
use crate::estimate::runs::EndedRun;
use crate::estimate::times::seconds_before;
use crate::model::{Attempts, ByType, FailedFirst, LastJobs, Reading, Sample, Served, Trail, Trouble};
use crate::queue::{End, Ends, EndsOfType, timings};

#[derive(Default)]
pub(in crate::estimate) struct Sums {
    history: Option<History>,
    pub attempts: Reading<Attempts>,
    /// `None` if the table dates no success. A failed read doesn't change that.
    pub recorded_rate: Option<RecordedRate>,
    /// Whether the last read that worked had every success.
    pub has_all_successes: bool,
    /// The newest done jobs, with their times.
    pub done: Reading<ByType>,
    /// A job has succeeded after this time, although the table doesn't say when.
    pub succeeded_after: Option<DateTime<Utc>>,
    /// Several jobs have ended that became due after this time.
    pub served_after: Option<DateTime<Utc>>,
    last_jobs: Reading<LastJobs>,
    seen: SeenSuccesses,
    total_failures: TotalFailures,
    /// Until the first read.
    inherited: Option<Inherited>,
    /// The time of the read that the last trail had.
    told_until: Option<f64>,
}

impl Sums {
    /// `Ok(None)`: the table says nothing about ends. `last_id` is the value of the ids' sequence.
    pub(in crate::estimate) fn add(
        &mut self,
        read: Result<Option<Ends>, Trouble>,
        sample: &Sample,
        last_id: Option<i64>,
        may_date_successes: bool,
    ) {
        let at = sample.taken_at;
        match read {
            Ok(Some(read)) => {
                let mut history = match self.history.take() {
                    Some(known) => known.with(read),
                    None => History::new(read),
                };
                if let Some(inherited) = self.inherited.take() {
                    inherited.add_to(&mut history);
                }
                history.unbroken_from = history.find_unbroken_ids(last_id);
                let jobs: Vec<_> = history.ends.types.iter().map(|of| history.jobs_of(of)).collect();
                let attempts = history.attempts(&jobs);
                self.total_failures.are_retries_cut = history.are_retries_cut();
                self.total_failures.types.clear();
                for (of, jobs) in history.ends.types.iter().zip(&jobs) {
                    if !attempts.has_successes && !of.is_of_other_types() {
                        self.total_failures.types.push(history.failed_of_type(of, jobs));
                    }
                }
                self.recorded_rate = attempts.rates().map(|rates| RecordedRate {
                    rate: Reading::estimate(rates.done, at),
                    is_partial: !rates.is_whole,
                    has_unused_ids: history.has_unused_ids(&attempts),
                });
                self.has_all_successes = attempts.is_whole && attempts.has_all_successes;
                self.attempts = Reading::exact(attempts, at);
                self.last_jobs = history
                    .last_jobs(&jobs, sample)
                    .map(|last| Reading::exact(last, at))
                    .unwrap_or_default();
                self.done = Reading::exact(timings(&history.ends.types, history.ends.record, NEWEST), at);
                self.succeeded_after =
                    history.worked_within_s().and_then(|seconds| seconds_before(at, seconds));
                self.served_after = history.served_after(history.ends.types.iter());
                self.history = Some(history);
            }
            Ok(None) => *self = Self { done: Reading::exact(ByType::default(), at), ..Self::default() },
            Err(why) => {
                if !self.last_jobs.is_unread() {
                    self.last_jobs = Reading::unknown(why.clone());
                }
                if !may_date_successes {
                    self.recorded_rate = None;
                    self.has_all_successes = false;
                } else if self.history.is_none() {
                    self.recorded_rate = Some(RecordedRate::default());
                }
                if let Some(recorded) = &mut self.recorded_rate {
                    recorded.rate = Reading::unknown(why.clone()).or_last(&recorded.rate);
                }
                self.done = Reading::unknown(why.clone()).or_last(&self.done);
                self.attempts = Reading::unknown(why);
            }
        }
    }

    pub(in crate::estimate) fn leave_trail(&mut self, trail: &mut Trail) {
        self.total_failures.leave_trail(trail);
        if let Some(history) = &self.history {
            history.leave_trail(trail, self.told_until.replace(history.ends.now));
        }
    }

    pub(in crate::estimate) fn resume(
        &mut self,
        sample: &Sample,
        trail: &Trail,
        vanished: &Vanished,
        runs: Vec<EndedRun>,
    ) {
        let inherited = self.inherited.get_or_insert_default();
        inherited.follow(sample, trail);
        if sample.activity.attempts.current().is_some_and(|attempts| attempts.has_successes) {
            self.seen = SeenSuccesses::default();
        } else if !sample.activity.attempts.is_unread() {
            self.seen.add(sample, &[inherited.failed_jobs()], runs, vanished.just_succeeded());
        }
        self.total_failures.resume(trail);
    }

    /// Its age at the last read.
    pub(in crate::estimate) fn oldest_success_s(&self) -> Option<f64> {
        self.history.as_ref()?.oldest_success_s()
    }

    pub(in crate::estimate) fn types(&self) -> &[EndsOfType] {
        self.history.as_ref().map_or(&[], |history| &history.ends.types)
    }

    /// Like `served_after`, for some of the types.
    pub(in crate::estimate) fn served_after_among<'a>(
        &self,
        types: impl Iterator<Item = &'a EndsOfType>,
    ) -> Option<DateTime<Utc>> {
        self.history.as_ref()?.served_after(types)
    }

    /// The same for a named queue.
    pub(in crate::estimate) fn served_after_in(&self, served: Served, name: &str) -> Option<DateTime<Utc>> {
        if served.is_table() {
            return self.served_after;
        }
        let is_own = |of: &&EndsOfType| served.name(&of.job_type, of.named_queue.as_deref()) == Some(name);
        self.served_after_among(self.types().iter().filter(|of| !of.is_of_other_types()).filter(is_own))
    }

    /// The jobs that have succeeded within this time of the last read.
    pub(in crate::estimate) fn succeeded_within(&self, seconds: f64) -> u64 {
        self.succeeded_among(self.types().iter(), seconds)
    }

    /// The same for some of the types.
    pub(in crate::estimate) fn succeeded_among<'a>(
        &self,
        types: impl Iterator<Item = &'a EndsOfType>,
        within_s: f64,
    ) -> u64 {
        types.flat_map(|of| self.successes(of, within_s)).map(End::jobs).sum()
    }

    /// The same for the jobs of one type that had become due by then.
    pub(in crate::estimate) fn succeeded_of_due(
        &self,
        of: &EndsOfType,
        within_s: f64,
        due_by: DateTime<Utc>,
    ) -> u64 {
        let due_by = due_by.timestamp_millis() as f64 / 1e3;
        self.successes(of, within_s)
            .filter(|end| end.due.is_some_and(|due| due <= due_by))
            .map(End::jobs)
            .sum()
    }

    fn successes<'a>(&self, of: &'a EndsOfType, within_s: f64) -> impl Iterator<Item = &'a End> {
        let is_new =
            move |end: &&End| self.history.as_ref().is_some_and(|it| it.ago_s(time(end)) <= within_s);
        of.logged.iter().take_while(is_new).filter(|end| !end.has_failed())
    }

    /// `sample` has its line. `first_id` is that of the first ready job.
    pub(in crate::estimate) fn failed_first(
        &self,
        sample: &Sample,
        first_id: Option<&str>,
    ) -> Option<FailedFirst> {
        let history = self.history.as_ref().filter(|_| self.attempts.is_current())?;
        history.failed_first(sample, first_id.and_then(|id| id.parse().ok()))
    }

    /// `sample` has everything else.
    pub(in crate::estimate) fn last_jobs(
        &mut self,
        sample: &Sample,
        vanished: &Vanished,
        runs: Vec<EndedRun>,
    ) -> Reading<LastJobs> {
        let mut reading = self.last_jobs.clone();
        let Some(history) = &self.history else { return reading };
        if self.attempts.current().is_some_and(|attempts| attempts.has_successes) {
            self.seen = SeenSuccesses::default();
        } else {
            self.seen.add(sample, &history.ends.types, runs, vanished.just_succeeded());
        }
        if reading.is_unread() {
            self.total_failures.forget();
        }
        if let Some(read_at) = reading.at()
            && let Some(last) = reading.current_mut()
        {
            weigh_surges(last, sample, vanished);
            self.total_failures.add_shares(last, read_at, sample, &self.seen);
            history.add_failing_again(last, read_at, sample, &self.seen);
        }
        reading
    }
}

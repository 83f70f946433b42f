//! One account of the jobs that fail: by their share where successes are known, and else by their pace or by watching.

use std::cmp::Reverse;

use super::facts::Facts;
use super::series::TREND_SPAN;
use crate::diagnosis::constants::{
    BROKEN_SHARE, EVERYDAY_SHARE, FAILING_SHARE, FAILS_FOR_S, FEW_FAILED, LAST_JOBS, MANY_FAILED,
    SHARE_MARGIN, STOPPED_AFTER_S,
};
use crate::model::{Attempts, FailedJobs, FailingSpell, JobShare, Outcomes, Surge, Tally, Trouble};
use crate::text::{age, count, rate};

/// How much the failures weigh. An alert that fires keeps firing one step below its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::diagnosis) enum Weight {
    NearlyFailing,
    /// Enough to show, and too few or too young for an alarm.
    Suspicious,
    Failing,
    NearlyBroken,
    Broken,
}

#[derive(Clone, Debug)]
pub(in crate::diagnosis) struct Failures<'a> {
    /// `None` for the whole queue.
    pub job_type: Option<&'a str>,
    pub weight: Weight,
    pub evidence: String,
    /// Seconds since the first of them, and whether there may be earlier ones.
    pub since_s: f64,
    pub or_earlier: bool,
    pub does_none_succeed: bool,
}

impl<'a> Facts<'a> {
    /// The types to blame, worst first. If nothing succeeds, or no type fails by itself, that's only the queue.
    pub(in crate::diagnosis) fn failures(&self) -> Vec<Failures<'a>> {
        let activity = &self.sample.activity;
        let mut names: Vec<&str> = activity
            .last_jobs
            .current()
            .iter()
            .flat_map(|last| last.types.keys())
            .map(String::as_str)
            .collect();
        names.extend(
            activity.attempts.current().iter().flat_map(|all| &all.types).map(|of| of.job_type.as_str()),
        );
        names.sort_unstable();
        names.dedup();
        let mut types: Vec<Failures<'a>> =
            names.iter().filter_map(|name| self.failures_of(Some(name))).collect();
        types.sort_by_key(|of| {
            (
                Reverse(of.weight),
                Reverse(self.outcomes(of.job_type).map(|it| it.last_minute.failed.checked_ilog10())),
            )
        });
        let worst = types.first().map(|of| of.weight);
        if let Some(all) = self.failures_of(None) {
            let is_of_all = all.does_none_succeed && names.len() > 1 && !self.is_one_type_to_blame();
            if worst < Some(all.weight) || worst == Some(all.weight) && is_of_all {
                return vec![all];
            }
        }
        types.retain(|of| Some(of.weight) >= worst.min(Some(Weight::Failing)));
        types
    }

    pub(in crate::diagnosis) fn failures_of(&self, job_type: Option<&'a str>) -> Option<Failures<'a>> {
        let mut found = Vec::from_iter(self.by_streak(job_type));
        if let Some(failed) = self.failed_jobs(job_type) {
            found.extend(failed.surge.and_then(|surge| self.by_surge(job_type, surge)));
        }
        if job_type.is_none() {
            found.extend(self.by_watching());
        }
        found.extend(self.failed_jobs(job_type).and_then(|failed| self.by_share(job_type, failed)));
        // Of equal weights the last wins, which has the better evidence.
        found.into_iter().max_by_key(|of| of.weight)
    }

    pub(super) fn failed_jobs(&self, job_type: Option<&str>) -> Option<&'a FailedJobs> {
        let last = self.sample.activity.last_jobs.current()?;
        job_type.map_or(Some(&last.all), |name| last.types.get(name))
    }

    pub(super) fn read_ago_s(&self) -> f64 {
        self.sample.activity.last_jobs.at().map_or(0.0, |at| (self.sample.taken_at - at).as_seconds_f64())
    }

    fn is_one_type_to_blame(&self) -> bool {
        self.sample.activity.attempts.current().and_then(Attempts::only_failing_type).is_some()
    }

    pub(in crate::diagnosis) fn outcomes(&self, job_type: Option<&str>) -> Option<&'a Outcomes> {
        let attempts = self.sample.activity.attempts.current()?;
        job_type.map_or(Some(&attempts.all), |name| Some(&attempts.of_type(name)?.outcomes))
    }

    pub(in crate::diagnosis) fn most_failing_type(&self) -> Option<&'a str> {
        let types = self.sample.activity.attempts.current()?.types.iter();
        Some(&types.max_by_key(|of| of.outcomes.last_minute.failed)?.job_type)
    }

    /// The most common error. A rare type has none among the newest attempts.
    pub(in crate::diagnosis) fn usual_error(&self, job_type: Option<&str>) -> Option<String> {
        if let Some(error) = self.outcomes(job_type).and_then(|of| of.error.clone()) {
            return Some(error);
        }
        let causes = self.backlog?.causes.value()?.causes.iter();
        let own = causes.filter(|cause| {
            !cause.cause.is_empty()
                && !cause.is_given_up()
                && job_type.is_none_or(|name| cause.job_type == name)
        });
        Some(own.max_by_key(|cause| cause.newest())?.cause.clone())
    }

    fn by_share(&self, job_type: Option<&'a str>, of: &FailedJobs) -> Option<Failures<'a>> {
        let row = of.in_a_row;
        let is_rare = row.failed >= FEW_FAILED && row.since_s > STOPPED_AFTER_S;
        let mut weight = Weight::NearlyFailing;
        if is_rare || of.recent.reaches(FAILING_SHARE, LAST_JOBS) {
            let work = self.failing_work(job_type);
            weight = Weight::Failing;
            if work.is_broken() {
                weight = Weight::Broken;
            } else if work.keeps_failing(BROKEN_SHARE - SHARE_MARGIN) {
                weight = Weight::NearlyBroken;
            }
        } else if !of.recent.reaches(FAILING_SHARE - SHARE_MARGIN, LAST_JOBS) {
            return None;
        }
        let kind = kind(job_type);
        let is_every = is_rare || row.reaches(FAILING_SHARE, of.recent.jobs);
        let JobShare { jobs, failed, since_s } = if is_every { row } else { of.recent };
        let evidence = match is_every {
            true => format!("every {kind}job fails, {} in the last {}", count(failed), age(since_s)),
            false => format!("most {kind}jobs fail, {} of the last {}", count(failed), count(jobs)),
        };
        let since_s = since_s + self.read_ago_s();
        Some(Failures {
            job_type,
            weight,
            evidence,
            since_s,
            or_earlier: !is_every || !of.has_success,
            does_none_succeed: is_every,
        })
    }

    /// The newest attempts are read more often than the last jobs, and show a fault first.
    fn by_streak(&self, job_type: Option<&'a str>) -> Option<Failures<'a>> {
        let attempts = &self.sample.activity.attempts;
        let of = self.outcomes(job_type)?;
        let lasted_s = of.streak_s?;
        if !attempts.current()?.has_successes || of.streak < FEW_FAILED || lasted_s < FAILS_FOR_S {
            return None;
        }
        Some(Failures {
            job_type,
            weight: Weight::Suspicious,
            evidence: format!(
                "every {}job fails, {} in the last {}",
                kind(job_type),
                count(of.streak),
                age(lasted_s)
            ),
            since_s: lasted_s + (self.sample.taken_at - attempts.at()?).as_seconds_f64(),
            or_earlier: false,
            does_none_succeed: true,
        })
    }

    /// The jobs of all types that succeeded lately, and in how many seconds.
    fn seen_successes(&self) -> Option<FailingSpell> {
        let activity = &self.sample.activity;
        if let Some(attempts) = activity.attempts.current()
            && attempts.all.last_minute.succeeded > 0
        {
            return Some(FailingSpell {
                seconds: attempts.reach_s.unwrap_or(60.0).min(60.0),
                ends: attempts.all.last_minute,
            });
        }
        activity.seen_ends.map(|seen| FailingSpell { seconds: seen.watched_s, ends: seen.lately })
    }

    /// Whether successes outnumber a surge, or have ended it. `None`: it's too early to tell.
    fn is_outweighed(&self, job_type: Option<&str>, surge: Surge) -> Option<bool> {
        let successes = &self.sample.activity.successes;
        // A job has failed until it succeeds, so a back-off ends nothing. Only a success of its own type does.
        if let Some(name) = job_type.filter(|name| !name.is_empty())
            && self
                .outcomes(job_type)
                .is_some_and(|of| of.retrying_again >= MANY_FAILED.max(surge.jobs / 2))
            && successes
                .by_type
                .get(name)
                .is_none_or(|at| (self.sample.taken_at - *at).as_seconds_f64() > surge.since_s)
            && (surge.is_unusual || surge.paused_s.is_some())
        {
            return Some(false);
        }
        let last_success = successes.by_type.values().copied().max().max(successes.untyped);
        if let Some((paused_s, at)) = surge.paused_s.zip(last_success)
            && (self.sample.taken_at - at).as_seconds_f64() < paused_s / 2.0 + self.read_ago_s()
        {
            return Some(true);
        }
        let Some(seen) = self.seen_successes() else { return Some(false) };
        let failed = surge.jobs as f64 / surge.since_s.max(FAILS_FOR_S) * seen.seconds.max(1.0);
        // One job may be an insert that wasn't committed yet.
        let mut succeeded = seen.ends.succeeded.saturating_sub(1) as f64;
        let mut margin = if self.sample.ways.retry_adds_row { 2.0 } else { 1.0 };
        if let Some(name) = job_type.filter(|name| !name.is_empty()) {
            // A job that's gone has no type. The runs that were seen give a type's part, and favour the long ones.
            let runs =
                self.seen_types().iter().find(|seen| seen.job_type == name).map_or(0, |seen| seen.runs);
            let all: u64 = self.seen_types().iter().map(|seen| seen.runs).sum();
            if surge.stands_out {
                succeeded *= if runs >= FEW_FAILED { runs as f64 / all as f64 } else { 0.0 };
            }
            if runs == 0 || runs < all {
                margin = 4.0;
            }
        }
        if succeeded > failed * margin {
            return Some(true);
        }
        let needs_no_look = surge.stands_out && surge.paused_s.is_none();
        (needs_no_look || seen.seconds >= FAILS_FOR_S).then_some(false)
    }

    fn by_surge(&self, job_type: Option<&'a str>, surge: Surge) -> Option<Failures<'a>> {
        if self.is_outweighed(job_type, surge)? {
            return None;
        }
        let since_s = surge.since_s + self.read_ago_s();
        let jobs = format!("{} {}jobs", count(surge.jobs), kind(job_type));
        let evidence = match surge.is_unusual {
            true => format!("{jobs} failed in the last {}, far more than before", age(surge.since_s)),
            false => format!("{jobs} failed lately, and most aren't seen to succeed"),
        };
        let does_none_succeed = self.seen_successes().is_some_and(|seen| seen.ends.succeeded == 0);
        Some(Failures {
            job_type,
            weight: if self.may_be_everyday(surge) { Weight::Suspicious } else { Weight::Failing },
            evidence,
            since_s,
            or_earlier: !surge.is_unusual,
            does_none_succeed,
        })
    }

    /// During a deploy no job is seen to succeed. But the waiting jobs may show that far more arrive than fail.
    fn may_be_everyday(&self, surge: Surge) -> bool {
        let waiting = self.awaited_ready().unwrap_or(0);
        let arrive = waiting as f64 / self.oldest().max(FAILS_FOR_S);
        let fail = surge.jobs as f64 / surge.since_s.max(FAILS_FOR_S);
        let is_seen = self.sample.activity.seen_ends.is_some_and(|seen| seen.last_minute.failed > 0);
        !surge.is_unusual && !is_seen && waiting >= FEW_FAILED && fail < arrive * EVERYDAY_SHARE
    }

    /// Whether many jobs have failed, and only a longer look can show how many succeed.
    pub(in crate::diagnosis) fn awaits_successes(&self) -> bool {
        let Some(last) = self.sample.activity.last_jobs.current() else { return false };
        let mut each =
            last.types.iter().map(|(name, of)| (Some(name.as_str()), of)).chain([(None, &last.all)]);
        each.any(|(name, of)| of.surge.is_some_and(|surge| self.is_outweighed(name, surge).is_none()))
    }

    /// Whether failures count only because too few successes were seen. At a job a second, 5 s may show none by chance.
    pub(in crate::diagnosis) fn may_show_successes(&self) -> bool {
        if self.sample.activity.seen_ends.is_none_or(|seen| seen.failing.is_some()) {
            return false;
        }
        self.failures().iter().any(|of| {
            let surge = self.failed_jobs(of.job_type).and_then(|failed| failed.surge);
            surge.is_some_and(|surge| !surge.stands_out)
        })
    }

    /// Goes by what changed between the samples, where the table lacks the successes or the times of the failures.
    fn by_watching(&self) -> Option<Failures<'a>> {
        let attempts = self.sample.activity.attempts.current();
        if attempts.is_some_and(|it| {
            it.has_successes && it.all.last_success_s.is_some() && it.all.last_minute.failed > 0
        }) {
            return None;
        }
        let watched_s = self.sample.activity.seen_ends.map_or(0.0, |seen| seen.watched_s);
        let found = |evidence: String, FailingSpell { seconds, ends }: FailingSpell| {
            let weight = if ends.failed >= MANY_FAILED { Weight::Failing } else { Weight::Suspicious };
            let or_earlier = seconds + FAILS_FOR_S >= watched_s;
            Failures {
                job_type: None,
                weight,
                evidence,
                since_s: seconds,
                or_earlier,
                does_none_succeed: ends.succeeded == 0,
            }
        };
        if !self.reports_no_workers() {
            let spell = self.reported_failures().filter(|spell| spell.ends.failed >= FEW_FAILED)?;
            return Some(found(format!("every job fails, {}", rate(self.trend.longer.failed?)), spell));
        }
        let seen = self.sample.activity.seen_ends?;
        if let Some(spell @ FailingSpell { seconds, ends: Tally { succeeded, failed } }) = seen.failing {
            if succeeded == 0 && failed >= FEW_FAILED {
                return Some(found(
                    format!("every job fails, {} in the last {}", count(failed), age(seconds)),
                    spell,
                ));
            }
            if failed >= MANY_FAILED {
                let part = format!("{} of about {}", count(failed), count(failed + succeeded));
                return Some(found(
                    format!("most jobs fail, {part} attempts in the last {}", age(seconds)),
                    spell,
                ));
            }
        }
        let pile = seen.unfinished.filter(|pile| pile.ends.failed >= MANY_FAILED)?;
        let started = format!("{} started in the last {}", count(pile.ends.failed), age(pile.seconds));
        Some(found(format!("probably every job fails, {started} and haven't ended"), pile))
    }

    fn reported_failures(&self) -> Option<FailingSpell> {
        // A worker that doesn't report might be succeeding.
        let all_report = self.sample.holders.current()?.iter().all(|holder| holder.heartbeat.is_some());
        let is_on_record =
            self.sample.activity.attempts.current().is_some_and(|attempts| attempts.has_successes);
        if !all_report || is_on_record || !self.trend.is_long || self.trend.longer.done != Some(0.0) {
            return None;
        }
        let seconds = TREND_SPAN.as_secs_f64();
        Some(FailingSpell {
            seconds,
            ends: Tally { succeeded: 0, failed: (self.trend.longer.failed? * seconds) as u64 },
        })
    }

    pub(in crate::diagnosis) fn are_ends_reported(&self) -> bool {
        !self.reports_no_workers() && self.sample.flow.failed.is_current()
    }

    /// Why it means nothing if no failures were found.
    pub(in crate::diagnosis) fn why_failures_are_unseen(&self) -> Option<Trouble> {
        let activity = &self.sample.activity;
        if self.awaits_successes() {
            return Some(Trouble::NotApplicable("a short look can't tell".to_owned()));
        }
        if !activity.last_jobs.is_unread() {
            return activity.last_jobs.trouble().cloned();
        }
        let is_missed = self.reports_no_workers() && activity.why_attempts_missed().is_some();
        if (self.sample.flow.failed.is_current() || activity.seen_ends.is_some()) && !is_missed {
            return None;
        }
        if activity.attempts.is_unread() {
            return Some(Trouble::NotApplicable("the table doesn't say how attempts ended".to_owned()));
        }
        activity.attempts.trouble().cloned()
    }

    /// Whether other jobs of this type succeed, as far as the table can show.
    pub(in crate::diagnosis) fn succeeds(&self, job_type: &str) -> bool {
        let activity = &self.sample.activity;
        if activity.successes.by_type.contains_key(job_type) {
            return true;
        }
        // Its successes may be deleted, or older than the rows that were read.
        let is_cut = activity.attempts.current().is_some_and(|all| all.reach_s.is_some());
        let is_recorded = self.outcomes(None).is_some_and(|all| all.last_success_s.is_some());
        let lacks_jobs = activity.pace.as_ref().is_some_and(|pace| pace.lacks_jobs);
        is_cut && is_recorded || activity.successes.untyped.is_some() || lacks_jobs && !is_recorded
    }
}

fn kind(job_type: Option<&str>) -> String {
    job_type.filter(|name| !name.is_empty()).map_or_else(String::new, |name| format!("{name} "))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Thresholds;
    use crate::diagnosis::findings::calm;
    use crate::diagnosis::{Level, Tracker};
    use crate::model::{LastJobs, Reading, SeenEnds, TypeOutcomes};

    #[test]
    fn jobs_that_back_off_fail_until_their_own_type_succeeds() {
        for (succeeds, level) in [("mail", Level::Warn), ("sync", Level::Ok)] {
            let mut sample = calm("delayed-job");
            let now = sample.taken_at;
            let surge = Surge {
                jobs: 40,
                since_s: 240.0,
                is_unusual: true,
                stands_out: true,
                paused_s: Some(100.0),
            };
            let failed = FailedJobs { surge: Some(surge), last_failure_s: 100.0, ..FailedJobs::default() };
            let last = LastJobs { types: [("sync".to_owned(), failed)].into(), ..LastJobs::default() };
            sample.activity.last_jobs = Reading::exact(last, now);
            let outcomes = Outcomes { retrying: 40, retrying_again: 40, ..Outcomes::default() };
            let types =
                vec![TypeOutcomes { job_type: "sync".to_owned(), outcomes, ..TypeOutcomes::default() }];
            sample.activity.attempts = Reading::exact(Attempts { types, ..Attempts::default() }, now);
            sample.activity.successes.by_type.insert(succeeds.to_owned(), now);
            assert_eq!(
                Tracker::new(Thresholds::default(), 30.0).diagnose(&sample).level,
                level,
                "{succeeds}"
            );
        }
    }

    #[test]
    fn a_look_goes_on_while_successes_may_yet_outweigh_the_failures() {
        let looks_on = |stands_out: bool, seen: SeenEnds| {
            let mut sample = calm("laravel");
            let surge = Some(Surge { jobs: 12, since_s: 500.0, stands_out, ..Surge::default() });
            let all = FailedJobs { surge, last_failure_s: 40.0, ..FailedJobs::default() };
            sample.activity.last_jobs =
                Reading::exact(LastJobs { all, ..LastJobs::default() }, sample.taken_at);
            sample.activity.seen_ends = Some(seen);
            let tracker = Tracker::new(Thresholds::default(), 30.0);
            let verdict = tracker.diagnose(&sample);
            assert_eq!((verdict.name, verdict.level), ("failing", Level::Warn));
            tracker.facts(&sample).needs_longer_look(verdict.level)
        };
        let seen = SeenEnds { watched_s: 5.0, ..SeenEnds::default() };
        assert!(looks_on(false, seen));
        assert!(!looks_on(true, seen));
        assert!(!looks_on(false, SeenEnds { failing: Some(FailingSpell::default()), ..seen }));
    }
}

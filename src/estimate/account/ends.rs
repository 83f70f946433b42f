//! Shows how attempts end where the table doesn't record that, by the turnover of the last minutes.

use std::collections::{HashMap, VecDeque};

use chrono::{DateTime, Utc};

use crate::model::{Attempts, FailingSpell, OnFailure, Sample, SeenEnds, Tally, Turnover};

const MINUTE_S: f64 = 60.0;
/// Over less than this many seconds, an insert that isn't committed yet may outweigh the failures.
pub(super) const SHORTEST_SPELL_S: f64 = 5.0;
/// Failures within this many seconds may be one bad batch, or a person's action.
const ONE_BATCH_S: f64 = 2.0;
/// Without new jobs, it takes failures in this many samples to rule out a person who releases or gives up jobs.
const STEADY_SAMPLES: u32 = 5;
/// Most attempts fail if there are this many failures for each success.
const MOST: f64 = 1.5;
/// A job with more tries than this may only have been put off.
const MOST_TRIES: i64 = 5;
/// This many successes show how long a run usually takes.
const USUAL_FROM: f64 = 5.0;
/// Running jobs pile up if none has ended for this many usual runs, and for [`SHORTEST_PILE_S`] seconds.
const USUAL_RUNS: f64 = 10.0;
const SHORTEST_PILE_S: f64 = 10.0;

#[derive(Default)]
pub(in crate::estimate) struct Ends {
    before: Option<Stock>,
    /// The last minutes, oldest first.
    steps: VecDeque<Step>,
    /// The types that were seen running in those minutes.
    types: HashMap<String, SeenType>,
}

struct SeenType {
    /// The highest attempt, and when it was last seen.
    tries: i64,
    at: DateTime<Utc>,
}

/// The attempts that are under way in one sample.
struct Stock {
    running: f64,
    retrying: Option<f64>,
    /// The attempts of each running job, by its id.
    attempts: HashMap<String, i64>,
}

/// What happened between two samples, or the sum of that.
#[derive(Clone, Copy, Default)]
pub(super) struct Step {
    pub seconds: f64,
    /// New rows, which may be retries.
    pub inserted: f64,
    /// Rows that left, and not for the failed jobs.
    pub gone: f64,
    /// Those of them that a retry has probably replaced.
    pub retry_rows: f64,
    pub failed_attempts: f64,
    more_running: f64,
    /// The seconds that all jobs have run.
    run_s: f64,
}

impl Stock {
    fn of(sample: &Sample) -> Self {
        let leases = sample.leases.current().into_iter().flatten();
        Self {
            running: sample.counts.running.current().map_or(0.0, |jobs| *jobs as f64),
            retrying: sample.activity.attempts.current().map(|attempts| attempts.all.retrying as f64),
            attempts: leases.filter_map(|lease| Some((lease.id.clone(), lease.attempts?))).collect(),
        }
    }

    /// Jobs that were claimed again. A lost run looks the same, so a table that has all attempts knows better.
    fn claimed_again(&self, before: &Self, sample: &Sample) -> usize {
        if sample
            .activity
            .attempts
            .current()
            .is_some_and(|all| all.is_whole && all.all.just_now.succeeded > 0)
        {
            return 0;
        }
        self.attempts.iter().filter(|(id, is)| before.attempts.get(*id).is_some_and(|was| was < is)).count()
    }
}

impl Step {
    fn add(&mut self, other: &Self) {
        self.seconds += other.seconds;
        self.inserted += other.inserted;
        self.gone += other.gone;
        self.retry_rows += other.retry_rows;
        self.failed_attempts += other.failed_attempts;
        self.more_running += other.more_running;
        self.run_s += other.run_s;
    }

    fn ends(&self) -> Tally {
        Tally {
            succeeded: (self.gone - self.retry_rows).round() as u64,
            failed: self.failed_attempts.round() as u64,
        }
    }
}

/// Failed attempts per second, by the table's own times.
pub(super) fn logged_failures(sample: &Sample) -> Option<f64> {
    Some(sample.activity.attempts.current()?.all.just_now.failed as f64 / Attempts::RATE_SPAN_S)
}

impl Ends {
    /// Takes the sample's turnover, and adds what was seen to end.
    pub(in crate::estimate) fn update(&mut self, sample: &mut Sample) {
        let turnover = sample.activity.turnover.take();
        // pgwake's own workers report how their attempts end.
        if sample.ways.is_foreign {
            self.note_types(sample);
            let now = Stock::of(sample);
            match turnover.and_then(|turnover| self.step(turnover, &now, sample)) {
                Some(step) => self.steps.push_back(step),
                None => self.steps.clear(),
            }
            while self.steps.len() > 1 && self.sum(f64::INFINITY).seconds > Attempts::LATELY_S {
                self.steps.pop_front();
            }
            let is_first = self.before.replace(now).is_none();
            if !self.steps.is_empty() || is_first && sample.counts.ready.exact_value().is_some() {
                sample.activity.seen_ends = Some(self.seen_ends(sample));
            }
        }
    }

    /// About this many jobs succeeded since the sample before.
    pub(in crate::estimate) fn just_succeeded(&self) -> Option<f64> {
        self.steps.back().map(|step| step.gone - step.retry_rows)
    }

    fn note_types(&mut self, sample: &Sample) {
        let at = sample.taken_at;
        self.types.retain(|_, seen| (at - seen.at).as_seconds_f64() < Attempts::LATELY_S);
        for lease in sample.leases.current().into_iter().flatten() {
            let tries = lease.attempts.unwrap_or(1).clamp(1, MOST_TRIES);
            if self.types.get(&lease.job_type).is_none_or(|seen| seen.tries <= tries) {
                self.types.insert(lease.job_type.clone(), SeenType { tries, at });
            }
        }
    }

    fn step(&self, turnover: Turnover, now: &Stock, sample: &Sample) -> Option<Step> {
        let before = self.before.as_ref()?;
        let mut gone = turnover.gone as f64;
        let mut failed_for_good = turnover.failed.unwrap_or(0) as f64;
        // If nothing is retried, each failure in the log is final.
        if turnover.failed.is_none() && now.retrying == Some(0.0) {
            failed_for_good = logged_failures(sample)? * turnover.seconds;
            gone -= failed_for_good;
        }
        let to_retry = now.retrying.zip(before.retrying).map_or(0.0, |(is, was)| is - was);
        Some(Step {
            seconds: turnover.seconds,
            inserted: turnover.inserted as f64,
            gone,
            retry_rows: failed_for_good.max(0.0) * self.replaced_rows(sample),
            failed_attempts: (failed_for_good + to_retry).max(now.claimed_again(before, sample) as f64),
            more_running: now.running - before.running,
            run_s: now.running * turnover.seconds,
        })
    }

    /// How many earlier rows a job has had when it fails for good, by the tries of the types that fail.
    fn replaced_rows(&self, sample: &Sample) -> f64 {
        if sample.ways.on_failure() != OnFailure::Replaces {
            return 0.0;
        }
        let mut jobs = 0.0;
        let mut rows = 0.0;
        for of in sample.activity.attempts.current().into_iter().flat_map(|attempts| &attempts.types) {
            let failed = of.outcomes.last_minute.failed as f64;
            jobs += failed;
            rows += failed * self.types.get(&of.job_type).map_or(0, |seen| seen.tries - 1) as f64;
        }
        rows / f64::max(jobs, 1.0)
    }

    /// The newest steps that cover this many seconds.
    pub(super) fn sum(&self, seconds: f64) -> Step {
        let mut sum = Step::default();
        for step in self.steps.iter().rev() {
            if sum.seconds >= seconds {
                break;
            }
            sum.add(step);
        }
        sum
    }

    fn seen_ends(&self, sample: &Sample) -> SeenEnds {
        let minute = self.sum(MINUTE_S);
        SeenEnds {
            watched_s: self.sum(f64::INFINITY).seconds.floor(),
            last_minute: minute.ends(),
            arrived: minute.inserted as u64,
            failing: self.failing_spell(),
            one_type_failing: None,
            lately: self.sum(f64::INFINITY).ends(),
            unfinished: self.pile(sample),
        }
    }

    /// Goes back to the last job that left, and compares the time since with the runs before.
    fn pile(&self, sample: &Sample) -> Option<FailingSpell> {
        if sample.ways.on_failure() != OnFailure::Waits {
            return None;
        }
        let mut since = Step::default();
        let mut pile = Step::default();
        let mut samples = 0;
        for step in self.steps.iter().rev() {
            since.add(step);
            // One job may be an insert that wasn't committed yet.
            if since.gone > 1.0 {
                break;
            }
            if step.more_running > 0.0 {
                samples += 1;
                pile = since;
            }
        }
        let all = self.sum(f64::INFINITY);
        if samples < STEADY_SAMPLES || all.gone < USUAL_FROM {
            return None;
        }
        let usual_run_s = (all.run_s - pile.run_s) / all.gone;
        let allowed_s =
            sample.ways.limit(None, |limits| limits.longest_run_s).unwrap_or(usual_run_s * USUAL_RUNS);
        let ends = Tally { succeeded: 0, failed: pile.more_running as u64 };
        (pile.seconds >= allowed_s.max(SHORTEST_PILE_S))
            .then_some(FailingSpell { seconds: pile.seconds.round(), ends })
    }

    /// Goes back in time for as long as most attempts failed.
    fn failing_spell(&self) -> Option<FailingSpell> {
        let mut sum = Step::default();
        let mut spell = None;
        let mut last_failure_s = None;
        let mut samples = 0;
        let mut is_spread = false;
        for step in self.steps.iter().rev() {
            let has_failures = step.failed_attempts > 0.0;
            if has_failures {
                samples += 1;
                is_spread = sum.seconds - *last_failure_s.get_or_insert(sum.seconds) >= ONE_BATCH_S;
            }
            sum.add(step);
            let ends = sum.ends();
            if sum.seconds < SHORTEST_SPELL_S {
                continue;
            }
            if ends.succeeded as f64 * MOST > sum.failed_attempts {
                break;
            }
            let is_steady = samples >= STEADY_SAMPLES || sum.inserted * 2.0 >= sum.failed_attempts;
            if is_spread && is_steady && (has_failures || spell.is_none()) {
                spell = Some(FailingSpell { seconds: sum.seconds.round(), ends });
            }
        }
        spell
    }
}

#[cfg(test)]
mod tests {
    use chrono::TimeDelta;

    use super::*;
    use crate::model::{Outcomes, Reading, TypeOutcomes};

    /// The last sample of a table that deletes finished jobs. Each second has (new rows, failures), and nothing waits.
    fn watch(mut ends: Ends, seconds: &[(u32, u64)], mut change: impl FnMut(&mut Sample)) -> Sample {
        let mut sample = Sample::empty("jobs", DateTime::UNIX_EPOCH);
        for (rows, failures) in [(0, 0)].iter().chain(seconds) {
            sample = Sample::empty("jobs", sample.taken_at + TimeDelta::seconds(1));
            sample.ways.is_foreign = true;
            let inserted = i64::from(*rows);
            let failed = *failures as i64;
            sample.activity.turnover =
                Some(Turnover { seconds: 1.0, inserted, gone: inserted - failed, failed: Some(failed) });
            change(&mut sample);
            ends.update(&mut sample);
        }
        sample
    }

    fn on_failure(sample: &mut Sample, way: &str) {
        sample.ways.rescue =
            serde_json::from_value(serde_json::json!({ "by": "claim", "on_failure": way })).unwrap();
    }

    /// Only invoices are in the log of failures, and `running` was seen in this try.
    fn failing_invoices(running: &str, tries: i64, each_second: (u32, u64)) -> SeenEnds {
        let mut ends = Ends::default();
        ends.types.insert(running.to_owned(), SeenType { tries, at: DateTime::UNIX_EPOCH });
        let sample = watch(ends, &[each_second; 20], |sample| {
            on_failure(sample, "replaces");
            let all = Outcomes { last_minute: Tally { succeeded: 0, failed: 20 }, ..Outcomes::default() };
            let of = TypeOutcomes {
                job_type: "invoice".to_owned(),
                outcomes: all.clone(),
                ..TypeOutcomes::default()
            };
            sample.activity.attempts =
                Reading::exact(Attempts { all, types: vec![of], ..Attempts::default() }, sample.taken_at);
        });
        sample.activity.seen_ends.unwrap()
    }

    #[test]
    fn rows_that_a_retry_replaced_are_no_successes() {
        assert_eq!(
            failing_invoices("invoice", 3, (3, 1)).failing.unwrap().ends,
            Tally { succeeded: 0, failed: 20 }
        );
        assert_eq!(failing_invoices("mail", 3, (3, 1)).failing, None);
    }

    #[test]
    fn running_jobs_pile_up_only_if_earlier_ones_were_quick() {
        for (mut running, expected) in [(0, Some(15)), (20, None)] {
            let sample = watch(Ends::default(), &[(1, 0); 34], |sample| {
                on_failure(sample, "waits");
                if sample.taken_at.timestamp() > 20 {
                    running += 1;
                    sample.activity.turnover.as_mut().unwrap().gone = 0;
                }
                sample.counts.running = Reading::exact(running, sample.taken_at);
            });
            assert_eq!(
                sample.activity.seen_ends.unwrap().unfinished.map(|pile| pile.ends.failed),
                expected
            );
        }
    }

    fn spell(parts: &[&[(u32, u64)]]) -> Option<FailingSpell> {
        watch(Ends::default(), &parts.concat(), |_| ()).activity.seen_ends.unwrap().failing
    }

    #[test]
    fn a_spell_begins_with_the_first_failure_and_ends_with_successes() {
        let ends = Tally { succeeded: 0, failed: 16 };
        assert_eq!(spell(&[&[(2, 0); 30], &[(2, 2); 8]]), Some(FailingSpell { seconds: 8.0, ends }));
        assert_eq!(spell(&[&[(2, 2); 100], &[(2, 0); 3]]), None);
    }

    #[test]
    fn some_failures_one_bad_batch_and_jobs_that_were_given_up_are_no_spell() {
        assert_eq!(spell(&[&[(10, 3); 30]]), None);
        assert_eq!(spell(&[&[(50, 50)], &[(0, 0); 20]]), None);
        assert_eq!(spell(&[&[(0, 9)], &[(0, 0); 9], &[(0, 9)], &[(0, 0); 9]]), None);
    }
}

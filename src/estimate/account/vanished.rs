//! How many jobs have succeeded in a table that deletes its successes?
//!
//! 1. The balance says how many rows have left between two samples. Those that joined the failed jobs are taken off.
//! 2. Some libraries put each retry into a new row. The rows that a failed job has had before are taken off, too.
//! 3. The steps of the last five minutes are summed up.
//!
//! That's an upper bound, because a job that was purged or rolled back looks the same.
//!
//! Example: each second, two rows leave and an invoice fails for good. If invoices were seen in their third try, those two rows were
//! its earlier tries, and none has succeeded. If not, 40 jobs have succeeded in 20 s.

use std::collections::{HashMap, VecDeque};

use chrono::{DateTime, Utc};

use crate::model::{Attempts, OnFailure, Sample, SeenEnds, Tally, Turnover};
use crate::queue::SinceVacuum;

const MINUTE_S: f64 = 60.0;
/// A job with more tries than this may only have been put off.
pub(in crate::estimate) const MOST_TRIES: i64 = 5;

#[derive(Default)]
pub(in crate::estimate) struct Vanished {
    has_begun: bool,
    /// The last minutes, oldest first.
    steps: VecDeque<Step>,
    /// The types that were seen running in those minutes.
    types: HashMap<String, SeenType>,
    pub since_vacuum: Option<SinceVacuum>,
}

struct SeenType {
    /// The highest attempt, and when it was last seen.
    tries: i64,
    at: DateTime<Utc>,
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
    pub failed_for_good: f64,
}

/// About this many jobs succeeded in that time.
pub(in crate::estimate) struct SeenSuccesses {
    pub jobs: f64,
    pub seconds: f64,
}

impl Step {
    fn succeeded(&self) -> f64 {
        self.gone - self.retry_rows
    }

    fn tally(&self) -> Tally {
        Tally { succeeded: self.succeeded().round() as u64, failed: 0 }
    }
}

impl Vanished {
    /// `None` while the counts can't be compared, and for pgwake's own workers, which report how their attempts end.
    pub(in crate::estimate) fn update(
        &mut self,
        turnover: Option<Turnover>,
        sample: &Sample,
    ) -> Option<SeenEnds> {
        if !sample.ways.is_foreign {
            return None;
        }
        self.note_types(sample);
        match turnover.and_then(|turnover| self.step(turnover, sample)) {
            Some(step) => self.steps.push_back(step),
            None => self.steps.clear(),
        }
        while self.steps.len() > 1 && self.sum(f64::INFINITY).seconds > Attempts::LATELY_S {
            self.steps.pop_front();
        }
        let is_first = !std::mem::replace(&mut self.has_begun, true);
        if self.steps.is_empty() && !(is_first && sample.counts.ready.exact_value().is_some()) {
            return None;
        }
        let minute = self.sum(MINUTE_S);
        let all = self.sum(f64::INFINITY);
        Some(SeenEnds {
            watched_s: all.seconds.floor(),
            last_minute: minute.tally(),
            arrived: minute.inserted as u64,
            lately: all.tally(),
        })
    }

    /// About this many jobs succeeded since the sample before.
    pub(in crate::estimate) fn just_succeeded(&self) -> Option<f64> {
        self.steps.back().map(Step::succeeded)
    }

    /// The jobs that have left as if they had succeeded, in up to this time.
    pub(in crate::estimate) fn departures(&self, seconds: f64) -> SeenSuccesses {
        let sum = self.sum(seconds);
        SeenSuccesses { jobs: sum.succeeded(), seconds: sum.seconds }
    }

    /// The successes of all types in up to this time, by the best evidence. `None` if nothing shows them.
    pub(in crate::estimate) fn successes(&self, seconds: f64, sample: &Sample) -> Option<SeenSuccesses> {
        if let Some(attempts) = sample.activity.attempts.current()
            && attempts.all.last_minute.succeeded > 0
        {
            let seconds = attempts.reach_s.unwrap_or(MINUTE_S).min(MINUTE_S);
            return Some(SeenSuccesses { jobs: attempts.all.last_minute.succeeded as f64, seconds });
        }
        if sample.activity.seen_ends.is_none() {
            let rate = sample.flow.done.current()?;
            let seconds = seconds.min(MINUTE_S);
            return Some(SeenSuccesses { jobs: rate * seconds, seconds });
        }
        let sum = self.sum(seconds);
        // One job may be an insert that wasn't committed yet, and retries that weren't seen look like successes.
        let jobs =
            (sum.succeeded().round() - 1.0).max(0.0) / if sample.ways.retry_adds_row { 2.0 } else { 1.0 };
        Some(SeenSuccesses { jobs, seconds: sum.seconds })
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

    fn step(&self, turnover: Turnover, sample: &Sample) -> Option<Step> {
        let attempts = sample.activity.attempts.current();
        let mut gone = turnover.gone as f64;
        let mut failed_for_good = turnover.failed.unwrap_or(0) as f64;
        // If nothing is retried, each failure in the history is final.
        if turnover.failed.is_none()
            && let Some(attempts) = attempts.filter(|attempts| attempts.all.retrying == 0)
        {
            failed_for_good = attempts.failure_rate()? * turnover.seconds;
            gone -= failed_for_good;
        }
        Some(Step {
            seconds: turnover.seconds,
            inserted: turnover.inserted as f64,
            gone,
            retry_rows: failed_for_good.max(0.0) * self.replaced_rows(sample),
            failed_for_good: failed_for_good.max(0.0),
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
            sum.seconds += step.seconds;
            sum.inserted += step.inserted;
            sum.gone += step.gone;
            sum.retry_rows += step.retry_rows;
            sum.failed_for_good += step.failed_for_good;
        }
        sum
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{Outcomes, Reading, TypeOutcomes};

    #[test]
    fn the_example() {
        // Each second, an invoice fails for good in its third row.
        for (seen_in_third_try, successes) in [("invoice", 0), ("mail", 40)] {
            let mut sample = Sample::empty("jobs", DateTime::UNIX_EPOCH);
            sample.ways.is_foreign = true;
            sample.ways.rescue =
                serde_json::from_value(serde_json::json!({ "by": "claim", "on_failure": "replaces" }))
                    .unwrap();
            let outcomes =
                Outcomes { last_minute: Tally { succeeded: 0, failed: 20 }, ..Outcomes::default() };
            let types =
                vec![TypeOutcomes { job_type: "invoice".to_owned(), outcomes, ..TypeOutcomes::default() }];
            sample.activity.attempts =
                Reading::exact(Attempts { types, ..Attempts::default() }, sample.taken_at);
            let mut vanished = Vanished::default();
            vanished.types.insert(seen_in_third_try.to_owned(), SeenType { tries: 3, at: sample.taken_at });
            let turnover = Turnover { seconds: 1.0, inserted: 3, gone: 2, failed: Some(1) };
            let seen = (0..20).filter_map(|_| vanished.update(Some(turnover), &sample)).last().unwrap();
            assert_eq!(seen.lately.succeeded, successes);
        }
    }
}

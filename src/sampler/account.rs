//! The account of a queue's flow: arrived = succeeded + failed for good + growth of the rest. It shows how attempts end
//! where the table doesn't record that, and gives each rate its best source.

use std::collections::{HashMap, VecDeque};

use chrono::{DateTime, Utc};

use crate::model::{Attempts, FailingSpell, Quality, Reading, Sample, SeenEnds, Tally, Trouble};

const MINUTE_S: f64 = 60.0;
/// Over less than this many seconds, an insert that isn't committed yet may outweigh the failures.
const SHORTEST_SPELL_S: f64 = 5.0;
/// Failures within this many seconds may be one bad batch, or a person's action.
const ONE_BATCH_S: f64 = 2.0;
/// Without new jobs, it takes failures in this many samples to rule out a person who releases or gives up jobs.
const STEADY_SAMPLES: u32 = 5;
/// Most attempts fail if there are this many failures for each success.
const MOST: f64 = 1.5;
/// From this share of the new rows, retries make the rate of arrivals wrong.
const MANY_RETRIES: f64 = 0.15;

#[derive(Default)]
pub(super) struct Account {
    before: Option<Stock>,
    /// The last minutes, oldest first.
    steps: VecDeque<Step>,
    /// Whether the last two samples couldn't be compared.
    is_blind: bool,
}

/// The jobs of one sample.
struct Stock {
    at: DateTime<Utc>,
    /// Jobs that are neither done nor failed.
    rest: f64,
    /// `None` if there are too many to count.
    failed: Option<f64>,
    retrying: Option<f64>,
    /// The attempts of each running job, by its id.
    attempts: HashMap<String, i64>,
}

/// What happened between two samples, or the sum of that.
#[derive(Clone, Copy, Default)]
struct Step {
    seconds: f64,
    /// New rows, which may be retries.
    inserted: f64,
    /// Of the jobs that aren't done.
    growth: f64,
    failed_attempts: f64,
}

impl Stock {
    fn of(sample: &Sample) -> Option<Self> {
        let counts = &sample.counts;
        let mut rest = 0.0;
        let optional = counts.optional().map(|(_, count)| count);
        for count in [&counts.ready, &counts.scheduled, &counts.running].into_iter().chain(optional) {
            rest += exact(count)?;
        }
        let leases = sample.leases.current().into_iter().flatten();
        Some(Self {
            at: sample.taken_at,
            rest,
            failed: exact(&counts.failed),
            retrying: sample.activity.attempts.current().map(|attempts| attempts.all.retrying as f64),
            attempts: leases.filter_map(|lease| Some((lease.id.clone(), lease.attempts?))).collect(),
        })
    }
}

/// A state that the table doesn't have has no jobs.
fn exact(count: &Reading<u64>) -> Option<f64> {
    if matches!(count.trouble(), Some(Trouble::NotApplicable(_))) {
        return Some(0.0);
    }
    count.exact_value().map(|jobs| *jobs as f64)
}

impl Step {
    fn between(before: &Stock, now: &Stock, sample: &Sample) -> Option<Self> {
        let seconds = (now.at - before.at).as_seconds_f64();
        let inserted = (sample.flow.arrived.current()? * seconds).round();
        let failed_for_good = match (before.failed, now.failed) {
            (Some(was), Some(is)) => is - was,
            // If nothing is retried, each failure in the log is final.
            _ if now.retrying == Some(0.0) => logged_failures(sample)? * seconds,
            _ => 0.0,
        };
        let to_retry = now.retrying.zip(before.retrying).map_or(0.0, |(is, was)| is - was);
        let claimed_again =
            now.attempts.iter().filter(|(id, is)| before.attempts.get(*id).is_some_and(|was| was < is));
        Some(Self {
            seconds,
            inserted,
            growth: now.rest - before.rest + failed_for_good,
            failed_attempts: (failed_for_good + to_retry).max(claimed_again.count() as f64),
        })
    }

    fn add(&mut self, other: &Self) {
        self.seconds += other.seconds;
        self.inserted += other.inserted;
        self.growth += other.growth;
        self.failed_attempts += other.failed_attempts;
    }

    fn ends(&self) -> Tally {
        Tally {
            succeeded: (self.inserted - self.growth).round() as u64,
            failed: self.failed_attempts.round() as u64,
        }
    }
}

/// Failed attempts per second, by the table's own times.
fn logged_failures(sample: &Sample) -> Option<f64> {
    Some(sample.activity.attempts.current()?.all.just_now.failed as f64 / Attempts::RATE_SPAN_S)
}

impl Account {
    /// Takes a sample with its counted rates, and corrects them.
    pub(super) fn update(&mut self, sample: &mut Sample) {
        // pgwake's own workers report how their attempts end.
        if sample.ways.is_foreign {
            self.add_step(sample);
            sample.activity.seen_ends = self.seen_ends();
            self.leave_out_retries(sample);
        }
        use_table_rates(sample);
        self.add_failure_rate(sample);
    }

    fn add_step(&mut self, sample: &Sample) {
        let before = std::mem::replace(&mut self.before, Stock::of(sample));
        let both = before.as_ref().zip(self.before.as_ref());
        match both.and_then(|(before, now)| Step::between(before, now, sample)) {
            Some(step) => {
                self.steps.push_back(step);
                self.is_blind = false;
            }
            None if before.is_some() => {
                self.steps.clear();
                self.is_blind = true;
            }
            None => {}
        }
        while self.sum(f64::INFINITY).seconds > Attempts::LATELY_S {
            self.steps.pop_front();
        }
    }

    /// The newest steps that cover this many seconds.
    fn sum(&self, seconds: f64) -> Step {
        let mut sum = Step::default();
        for step in self.steps.iter().rev() {
            if sum.seconds >= seconds {
                break;
            }
            sum.add(step);
        }
        sum
    }

    fn seen_ends(&self) -> Option<SeenEnds> {
        if self.is_blind || self.before.is_none() {
            return None;
        }
        let minute = self.sum(MINUTE_S);
        Some(SeenEnds {
            watched_s: self.sum(f64::INFINITY).seconds.floor(),
            last_minute: minute.ends(),
            arrived: minute.inserted as u64,
            failing: self.failing_spell(),
        })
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

    /// A retry in a new row looks like one job that arrived and another that's done.
    fn leave_out_retries(&self, sample: &mut Sample) {
        if !sample.ways.retry_adds_row {
            return;
        }
        let span = self.sum(Attempts::RATE_SPAN_S);
        let failures = span.failed_attempts.max(logged_failures(sample).unwrap_or(0.0) * span.seconds);
        if failures <= span.inserted * MANY_RETRIES || span.inserted <= 0.0 {
            return;
        }
        let growth = span.growth / span.seconds;
        let unknown = Reading::unknown(Trouble::NotApplicable("retries look like new jobs".to_owned()));
        sample.flow.arrived = match sample.table_rates() {
            Some(rates) if rates.is_whole => {
                Reading::estimate((rates.done + growth).max(0.0), sample.taken_at)
            }
            _ if growth > 0.0 => Reading::at_least(growth, sample.taken_at),
            _ => unknown.clone(),
        };
        sample.flow.done = unknown;
    }

    /// Failures count even if successes leave no trace. An attempt that fails between two samples may be missed.
    fn add_failure_rate(&self, sample: &mut Sample) {
        let mut failed = logged_failures(sample).unwrap_or(0.0);
        let span = self.sum(Attempts::RATE_SPAN_S);
        if span.seconds >= SHORTEST_SPELL_S {
            failed = failed.max(span.failed_attempts / span.seconds);
        }
        if sample.ways.is_foreign
            && failed > 0.0
            && sample.flow.failed.current().is_none_or(|known| *known <= 0.0)
        {
            sample.flow.failed = Reading::at_least(failed, sample.taken_at);
        }
    }
}

/// Differences between counts take a failed job that's deleted for a finished one, and need two samples.
fn use_table_rates(sample: &mut Sample) {
    let (Some(rates), at) = (sample.table_rates(), sample.taken_at) else { return };
    let is_foreign = sample.ways.is_foreign;
    let is_surveyed = sample.survey.is_some();
    for (counted, of_table) in
        [(&mut sample.flow.done, rates.done), (&mut sample.flow.failed, rates.failed)]
    {
        if !rates.is_whole && is_surveyed {
            // In a large table, the newest rows may be far from those that finish.
            if of_table > counted.current().copied().unwrap_or(0.0) {
                let quality = if counted.is_current() { counted.quality() } else { Quality::AtLeast };
                *counted = Reading::new(of_table, quality, at);
            }
        } else if rates.is_whole
            || counted.current().is_none_or(|counted| is_foreign && *counted < of_table)
        {
            *counted = Reading::estimate(of_table, at);
        }
    }
}

#[cfg(test)]
mod tests {
    use chrono::TimeDelta;

    use super::*;

    /// The last sample of a table that deletes finished jobs. Each second has (new rows, failures), and nothing waits.
    fn watch(seconds: &[(u32, u64)], retry_adds_row: bool) -> Sample {
        let mut account = Account::default();
        let mut sample = Sample::empty("jobs", DateTime::UNIX_EPOCH);
        let mut failed = 0;
        for (rows, failures) in [(0, 0)].iter().chain(seconds) {
            let at = sample.taken_at + TimeDelta::seconds(1);
            sample = Sample::empty("jobs", at);
            sample.ways.is_foreign = true;
            sample.ways.retry_adds_row = retry_adds_row;
            failed += failures;
            let counts = &mut sample.counts;
            for count in [&mut counts.ready, &mut counts.scheduled, &mut counts.running] {
                *count = Reading::exact(0, at);
            }
            counts.failed = Reading::exact(failed, at);
            sample.flow.arrived = Reading::estimate(f64::from(*rows), at);
            account.update(&mut sample);
        }
        sample
    }

    fn spell(parts: &[&[(u32, u64)]]) -> Option<FailingSpell> {
        watch(&parts.concat(), false).activity.seen_ends.unwrap().failing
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

    #[test]
    fn retries_are_no_arrivals_and_failures_have_a_rate() {
        // Two jobs a second, with three rows each.
        let flow = watch(&[(6, 2); 20], true).flow;
        assert_eq!(
            [flow.arrived.current(), flow.done.current(), flow.failed.current()],
            [Some(&2.0), None, Some(&2.0)]
        );
    }
}

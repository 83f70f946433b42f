//! How quickly a backlog is worked off, over minutes. The rates of the last seconds say little where jobs are slow.

use std::collections::VecDeque;

use chrono::{DateTime, Utc};

use crate::model::constants::{JUST_NOW_S, STOPPED_AFTER_S};
use crate::model::{Lease, Sample};

const MINUTE_S: f64 = 60.0;
/// A look that doubts a trend goes on for longer than this.
const FIRST_SAMPLES_S: f64 = 5.0;

struct Count {
    at: DateTime<Utc>,
    ready: u64,
    oldest_s: Option<f64>,
}

/// What happens to the jobs that are first in line.
pub(super) struct Front<'a> {
    /// Since the last sample.
    pub has_any_left: bool,
    pub is_overtaken: bool,
    /// The runs of jobs that became due together with them.
    pub runs: Vec<&'a Lease>,
}

#[derive(Default)]
pub(super) struct Shrinking {
    /// The last minutes, oldest first.
    counts: VecDeque<Count>,
    last_departure: Option<DateTime<Utc>>,
}

impl Shrinking {
    /// Jobs per second by which the backlog shrinks, by its size or by its age. `None` unless the first of them take part.
    pub(super) fn update(&mut self, sample: &Sample, front: &Front<'_>) -> Option<f64> {
        let now = sample.taken_at;
        if front.has_any_left {
            self.last_departure = Some(now);
        }
        let Some(&ready) = sample.counts.ready.exact_value().filter(|jobs| **jobs > 0) else {
            self.counts.clear();
            return None;
        };
        let oldest_s = sample.vitals.oldest_ready.exact_value().copied().flatten();
        self.counts.retain(|count| (0.0..=STOPPED_AFTER_S).contains(&(now - count.at).as_seconds_f64()));
        if self.counts.back().is_none_or(|last| (now - last.at).as_seconds_f64() >= JUST_NOW_S) {
            self.counts.push_back(Count { at: now, ready, oldest_s });
        }
        let first = self.counts.front()?;
        let span_s = (now - first.at).as_seconds_f64();
        let mut rate: f64 = 0.0;
        // The backlog may have grown until a minute ago.
        for then in &self.counts {
            let ago_s = (now - then.at).as_seconds_f64();
            if ago_s >= span_s.min(MINUTE_S) && self.last_departure > Some(then.at) {
                let mut fewer = then.ready.saturating_sub(ready) as f64;
                if ago_s < FIRST_SAMPLES_S {
                    // That many jobs start early by chance.
                    fewer -= fewer.sqrt();
                }
                rate = rate.max(fewer / ago_s);
                // While the late jobs are worked off, as many new ones may wait in their place. The age falls in jumps,
                // so it takes a minute to show a trend.
                if let Some((was_s, is_s)) = then.oldest_s.zip(oldest_s)
                    && is_s > 0.0
                    && ago_s >= MINUTE_S
                {
                    rate = rate.max(ready as f64 * (was_s - is_s) / is_s / ago_s);
                }
            }
        }
        if span_s < MINUTE_S {
            // A few arrivals more or fewer decide what the count shows in so short a time.
            let has_seen_them_go = span_s >= FIRST_SAMPLES_S && self.last_departure > Some(first.at);
            if let Some(done) = done_in_turn(sample, front, has_seen_them_go)
                && let Some(became_due) = sample.activity.became_due.current()
            {
                rate = rate.max(done - became_due);
            }
        }
        (rate > 0.0).then_some(rate)
    }
}

/// Jobs per second that get done, without those that flow past the first in line.
fn done_in_turn(sample: &Sample, front: &Front<'_>, has_seen_them_go: bool) -> Option<f64> {
    let Some(attempts) = sample.activity.attempts.current().filter(|attempts| attempts.has_successes)
    else {
        let are_in_turn = has_seen_them_go && !front.is_overtaken;
        return if are_in_turn { sample.flow.done.current().copied() } else { None };
    };
    let mut succeeded = attempts.all.last_minute.succeeded;
    if front.is_overtaken {
        // Later jobs flow past, so only the types count whose first jobs run, too.
        let is_young =
            |run: &&&Lease| run.since.is_some_and(|at| (sample.taken_at - at).as_seconds_f64() <= MINUTE_S);
        let is_served = |name: &str| front.runs.iter().filter(is_young).any(|run| run.job_type == name);
        let served = attempts.types.iter().filter(|of| is_served(&of.job_type));
        succeeded = served.map(|of| of.outcomes.last_minute.succeeded).sum();
    }
    let span_s = attempts.reach_s.unwrap_or(MINUTE_S).clamp(1.0, MINUTE_S);
    Some(succeeded as f64 / span_s)
}

#[cfg(test)]
mod tests {
    use chrono::TimeDelta;

    use super::*;
    use crate::model::Reading;

    /// A look of 6 s at a table that deletes its jobs. Two a second get done, and as many happen to arrive, though one is usual.
    fn rate_after_a_look(is_overtaken: bool) -> Option<f64> {
        let mut shrinking = Shrinking::default();
        let mut rate = None;
        for second in 0..=6 {
            let now = DateTime::UNIX_EPOCH + TimeDelta::seconds(second);
            let mut sample = Sample { taken_at: now, ..Sample::default() };
            sample.counts.ready = Reading::exact(2_000, now);
            sample.flow.done = Reading::estimate(2.0, now);
            sample.activity.became_due = Reading::exact(1.0, now);
            let front = Front { has_any_left: second > 0, is_overtaken, runs: Vec::new() };
            rate = shrinking.update(&sample, &front);
        }
        rate
    }

    #[test]
    fn a_burst_of_arrivals_during_a_short_look_hides_no_progress() {
        assert_eq!(rate_after_a_look(false), Some(1.0));
    }

    #[test]
    fn jobs_that_flow_past_the_backlog_do_not_shrink_it() {
        assert_eq!(rate_after_a_look(true), None);
    }
}

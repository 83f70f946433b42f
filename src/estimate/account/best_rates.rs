//! Corrects the rates of the first round with what the second has read: the history of ends, and the pace.

use super::done_rate::{DoneSources, Objection, Recorded, done_rate, retries_look_like_jobs};
use super::vanished::Vanished;
use crate::estimate::times::seconds_between;
use crate::model::constants::{JUST_NOW_S, WAITS_S};
use crate::model::{Attempts, Flow, Quality, Reading, Sample};

/// From this share of the new rows, retries make the rate of arrivals wrong.
const MANY_RETRIES: f64 = 0.15;

/// `sample.flow` has the rates of the first round, and `done` their sources.
pub(in crate::estimate) fn best_rates(sample: &Sample, mut done: DoneSources, vanished: &Vanished) -> Flow {
    let mut flow = sample.flow.clone();
    let read_at = sample.activity.attempts.at().unwrap_or(sample.taken_at);
    done.recorded = sample.table_rates().map(|rates| Recorded {
        rate: rates.done,
        at: read_at,
        is_whole: rates.is_whole,
        is_of_large_table: sample.survey.is_some(),
    });
    if let Some(growth) = growth_among_retries(sample, vanished) {
        done.objection = Some(Objection::RetriesAddRows);
        flow.arrived = match done.recorded {
            Some(all) if all.is_whole => Reading::estimate((all.rate + growth).max(0.0), sample.taken_at),
            _ if growth > 0.0 => Reading::at_least(growth, sample.taken_at),
            _ => Reading::unknown(retries_look_like_jobs()),
        };
    } else if do_only_ids_move(sample) {
        done.objection = Some(Objection::NothingMoves(sample.taken_at));
    }
    flow.done = done_rate(&done);
    // Failures count even if successes leave no trace. An attempt that's retried between two reads may then be missed.
    if let Some(rate) = sample.failure_rate() {
        let quality = if done.recorded.is_some() { Quality::Estimate } else { Quality::AtLeast };
        flow.failed = Reading::new(rate, quality, read_at);
    }
    flow
}

/// Upserts and rollbacks use up ids, too. So missing ids aren't finished jobs while jobs wait and none is seen to move.
fn do_only_ids_move(sample: &Sample) -> bool {
    let Some(pace) = &sample.activity.pace else { return false };
    let waited_s = match (sample.activity.held_back.current(), &sample.activity.line) {
        (Some(held), _) if !held.blocked.is_empty() || !held.unclaimable.is_empty() => held.oldest_free_s,
        (_, Some(line)) => line.others_s,
        _ => sample.vitals.oldest_ready.current().copied().flatten(),
    };
    let do_jobs_wait = waited_s.is_some_and(|seconds| seconds >= WAITS_S);
    let is_quiet = pace.last_progress.is_none_or(|at| seconds_between(at, sample.taken_at) >= JUST_NOW_S);
    let is_by_ids = sample.survey.is_none() && !sample.flow.failed.is_current();
    let do_ids_move = is_by_ids && sample.flow.done.current().is_some_and(|rate| *rate > 0.0);
    do_ids_move && do_jobs_wait && is_quiet && !pace.may_move
}

/// A retry in a new row looks like one job that arrived and another that's done. If there are many, only the growth of the
/// queue is known. Returns that, in jobs per second.
fn growth_among_retries(sample: &Sample, vanished: &Vanished) -> Option<f64> {
    let span = vanished.sum(Attempts::RATE_SPAN_S);
    if !sample.ways.retry_adds_row || span.inserted <= 0.0 {
        return None;
    }
    let failures = sample.failure_rate().unwrap_or(0.0) * span.seconds;
    let are_many = failures.max(span.retry_rows) > span.inserted * MANY_RETRIES;
    are_many.then(|| (span.inserted - span.gone) / span.seconds)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::Turnover;

    #[test]
    fn retries_are_no_arrivals_and_failures_have_a_rate() {
        // Two jobs a second, with three rows each.
        let turnover = Turnover { seconds: 1.0, inserted: 6, gone: 4, failed: Some(2) };
        let mut vanished = Vanished::default();
        let mut sample = Sample::default();
        sample.ways.is_foreign = true;
        sample.ways.retry_adds_row = true;
        let mut attempts = Attempts::default();
        attempts.all.just_now.failed = 20;
        sample.activity.attempts = Reading::exact(attempts, sample.taken_at);
        for _ in 0..20 {
            vanished.update(Some(turnover), &sample);
        }
        let flow = best_rates(&sample, DoneSources::default(), &vanished);
        assert_eq!(
            [flow.arrived.current(), flow.done.current(), flow.failed.current()],
            [Some(&2.0), None, Some(&2.0)]
        );
    }
}

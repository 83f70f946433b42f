//! Gives each rate its one source: the history of ends, or else the hint that the account has.

use super::vanished::Vanished;
use crate::model::constants::{JUST_NOW_S, WAITS_S};
use crate::model::{Attempts, Flow, Quality, Reading, Sample, Trouble};

/// From this share of the new rows, retries make the rate of arrivals wrong.
const MANY_RETRIES: f64 = 0.15;

/// `sample.flow` has the hints.
pub(in crate::estimate) fn best_rates(sample: &Sample, vanished: &Vanished) -> Flow {
    let mut flow = sample.flow.clone();
    if is_hint_disproved(sample) {
        flow.done = Reading::at_least(0.0, sample.taken_at);
    }
    if sample.ways.retry_adds_row {
        leave_out_retries(&mut flow, sample, vanished);
    }
    let at = sample.activity.attempts.at().unwrap_or(sample.taken_at);
    let recorded = sample.table_rates();
    // The newest rows by key miss old jobs that ended just now, so they only raise a hint.
    if let Some(rates) = recorded
        && (rates.is_whole || flow.done.current().is_none_or(|hinted| *hinted < rates.done))
    {
        let is_bound = !rates.is_whole && sample.survey.is_some() && !flow.done.is_current();
        if !is_bound || rates.done > 0.0 {
            flow.done =
                Reading::new(rates.done, if is_bound { Quality::AtLeast } else { Quality::Estimate }, at);
        }
    }
    // Failures count even if successes leave no trace. An attempt that's retried between two reads may then be missed.
    if let Some(rate) = sample.failure_rate() {
        flow.failed =
            Reading::new(rate, if recorded.is_some() { Quality::Estimate } else { Quality::AtLeast }, at);
    }
    flow
}

/// Upserts and rollbacks use up ids, too. So missing ids aren't finished jobs while jobs wait and none is seen to move.
fn is_hint_disproved(sample: &Sample) -> bool {
    let Some(pace) = &sample.activity.pace else { return false };
    let waited_s = match (sample.activity.held_back.current(), &sample.activity.line) {
        (Some(held), _) if !held.blocked.is_empty() || !held.unclaimable.is_empty() => held.oldest_free_s,
        (_, Some(line)) => line.others_s,
        _ => sample.vitals.oldest_ready.current().copied().flatten(),
    };
    let is_quiet =
        pace.last_progress.is_none_or(|at| (sample.taken_at - at).as_seconds_f64() >= JUST_NOW_S);
    let is_by_ids = sample.survey.is_none() && !sample.flow.failed.is_current();
    waited_s >= Some(WAITS_S)
        && is_quiet
        && is_by_ids
        && !pace.may_move
        && sample.flow.done.current() > Some(&0.0)
}

/// A retry in a new row looks like one job that arrived and another that's done.
fn leave_out_retries(flow: &mut Flow, sample: &Sample, vanished: &Vanished) {
    let span = vanished.sum(Attempts::RATE_SPAN_S);
    let failures = sample.failure_rate().unwrap_or(0.0) * span.seconds;
    if failures.max(span.retry_rows) <= span.inserted * MANY_RETRIES || span.inserted <= 0.0 {
        return;
    }
    let growth = (span.inserted - span.gone) / span.seconds;
    flow.done = Reading::unknown(Trouble::NotApplicable("retries look like new jobs".to_owned()));
    flow.arrived = match sample.table_rates().filter(|rates| rates.is_whole) {
        Some(rates) => Reading::estimate((rates.done + growth).max(0.0), sample.taken_at),
        None if growth > 0.0 => Reading::at_least(growth, sample.taken_at),
        None => flow.done.clone(),
    };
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
        let flow = best_rates(&sample, &vanished);
        assert_eq!(
            [flow.arrived.current(), flow.done.current(), flow.failed.current()],
            [Some(&2.0), None, Some(&2.0)]
        );
    }
}

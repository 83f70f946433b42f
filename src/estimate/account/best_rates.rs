//! Gives each rate its best source: the table's own times, or else the account.

use super::ends::{Ends, SHORTEST_SPELL_S, Step, logged_failures};
use crate::config::Thresholds;
use crate::diagnosis::Facts;
use crate::diagnosis::constants::{JUST_NOW_S, WAITS_S};
use crate::model::{Attempts, Quality, Reading, Sample, Trouble};

/// From this share of the new rows, retries make the rate of arrivals wrong.
const MANY_RETRIES: f64 = 0.15;
/// Seconds in which a wave of retries shows first.
const ONSET_S: f64 = 0.5;

pub(in crate::estimate) fn correct_rates(sample: &mut Sample, ends: &Ends) {
    let span = ends.sum(Attempts::RATE_SPAN_S);
    if sample.ways.retry_adds_row {
        leave_out_retries(sample, span, ends.sum(ONSET_S));
    }
    use_table_rates(sample);
    if sample.ways.is_foreign {
        leave_out_deleted_failures(sample);
        add_failure_rate(sample, span);
    }
}

/// Upserts and rollbacks use up ids, too. So missing ids aren't finished jobs while jobs wait and none is seen to move.
pub(in crate::estimate) fn doubt_done_rate(sample: &mut Sample, limits: &Thresholds) {
    let Some(pace) = &sample.activity.pace else { return };
    let facts = Facts::new(sample, None, limits, 0.0);
    let stands_still =
        facts.oldest_free() >= WAITS_S && facts.quiet_s().is_none_or(|quiet| quiet >= JUST_NOW_S);
    let is_by_ids = sample.survey.is_none() && !sample.flow.failed.is_current();
    if stands_still && is_by_ids && !pace.may_move && sample.flow.done.current() > Some(&0.0) {
        sample.flow.done = Reading::at_least(0.0, sample.taken_at);
    }
}

/// A retry in a new row looks like one job that arrived and another that's done.
fn leave_out_retries(sample: &mut Sample, span: Step, newest: Step) {
    let on_record = sample.table_rates().filter(|rates| rates.is_whole);
    let failures = span.failed_attempts.max(logged_failures(sample).unwrap_or(0.0) * span.seconds);
    let are_many = failures.max(span.retry_rows) > span.inserted * MANY_RETRIES
        || on_record.is_some() && newest.failed_attempts > newest.inserted * MANY_RETRIES;
    if !are_many || span.inserted <= 0.0 {
        return;
    }
    let growth = (span.inserted - span.gone) / span.seconds;
    let unknown = Reading::unknown(Trouble::NotApplicable("retries look like new jobs".to_owned()));
    sample.flow.arrived = match on_record {
        Some(rates) => Reading::estimate((rates.done + growth).max(0.0), sample.taken_at),
        None if growth > 0.0 => Reading::at_least(growth, sample.taken_at),
        None => unknown.clone(),
    };
    sample.flow.done = unknown;
}

/// Differences between counts take a failed job that's deleted for a finished one, and need two samples.
fn use_table_rates(sample: &mut Sample) {
    let Some(rates) = sample.table_rates() else { return };
    let at = sample.activity.attempts.at().unwrap_or(sample.taken_at);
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

/// While most attempts fail, even an old reading of the log is better than the counts.
fn leave_out_deleted_failures(sample: &mut Sample) {
    let attempts = &sample.activity.attempts;
    if let Some(rates) = attempts.current().and_then(Attempts::rates)
        && let Some(at) = attempts.at()
        && rates.is_whole
        && rates.failed > rates.done
    {
        sample.flow.done = Reading::estimate(rates.done, at);
    }
}

/// Failures count even if successes leave no trace. An attempt that fails between two samples may be missed.
fn add_failure_rate(sample: &mut Sample, span: Step) {
    let mut failed = logged_failures(sample).unwrap_or(0.0);
    if span.seconds >= SHORTEST_SPELL_S {
        failed = failed.max(span.failed_attempts / span.seconds);
    }
    if failed > 0.0 && sample.flow.failed.current().is_none_or(|known| *known <= 0.0) {
        sample.flow.failed = Reading::at_least(failed, sample.taken_at);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::Turnover;

    #[test]
    fn retries_are_no_arrivals_and_failures_have_a_rate() {
        // Two jobs a second, with three rows each.
        let turnover = Turnover { seconds: 1.0, inserted: 6, gone: 4, failed: Some(2) };
        let mut ends = Ends::default();
        let mut sample = Sample::default();
        sample.ways.is_foreign = true;
        sample.ways.retry_adds_row = true;
        for _ in 0..20 {
            sample.activity.turnover = Some(turnover);
            ends.update(&mut sample);
        }
        correct_rates(&mut sample, &ends);
        let flow = sample.flow;
        assert_eq!(
            [flow.arrived.current(), flow.done.current(), flow.failed.current()],
            [Some(&2.0), None, Some(&2.0)]
        );
    }
}

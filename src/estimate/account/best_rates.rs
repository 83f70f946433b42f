//! Corrects the rates of the first round with what the second has read: the history of ends, and the pace.

use super::done_rate::DoneSources;
use super::vanished::Vanished;
use crate::estimate::times::seconds_between;
use crate::model::constants::{JUST_NOW_S, WAITS_S};
use crate::model::{Attempts, DoneSource, Quality, Reading, Sample, Trouble};

/// From this share of the new rows, retries make the rate of arrivals wrong.
const MANY_RETRIES: f64 = 0.15;

/// What the table's own times say about the successes.
#[derive(Clone, Default)]
pub(in crate::estimate) struct RecordedRate {
    pub rate: Reading<f64>,
    /// Whether only the newest rows by key can be read.
    pub is_partial: bool,
    /// Whether many ids among those rows never became a job.
    pub has_unused_ids: bool,
}

/// `sample.flow` has the rates of the first round, and `done` their sources. `recorded` is `None` if the table dates no success.
pub(in crate::estimate) fn set_rates(
    sample: &mut Sample,
    mut done: DoneSources,
    recorded: Option<&RecordedRate>,
    vanished: &Vanished,
) {
    let now = sample.taken_at;
    done.is_own_queue = !sample.ways.is_foreign;
    match recorded {
        Some(RecordedRate { rate, is_partial: true, .. }) => {
            // The newest rows of a large table may be far from those that finish.
            done.newest_rows = Some(rate.clone().bound_if(sample.survey.is_some()));
            done.are_rows_fresh = sample.table_rates().is_some();
        }
        all => done.end_times = all.map(|it| it.rate.clone()),
    }
    let unused = why_ids_are_unused(sample, recorded);
    if let Some(why) = unused.clone().or_else(|| why_retries_hide_jobs(sample, vanished)) {
        let span = vanished.sum(Attempts::RATE_SPAN_S);
        let growth = (span.seconds > 0.0).then(|| (span.inserted - span.gone) / span.seconds);
        let is_complete =
            |it: &&RecordedRate| (!it.is_partial || it.has_unused_ids) && sample.table_rates().is_some();
        sample.flow.arrived = match (recorded.filter(is_complete).and_then(|it| it.rate.current()), growth)
        {
            (Some(rate), Some(growth)) => Reading::estimate((rate + growth).max(0.0), now),
            (None, Some(growth)) if growth > 0.0 => Reading::at_least(growth, now),
            _ => Reading::unknown(why.clone()),
        };
        if unused.is_some() {
            done.pages = None;
            done.drop_ids(why);
        } else {
            done.withhold_counts(&why);
        }
    } else if done.choose() == Some(DoneSource::Ids) && do_only_ids_move(sample) {
        done.ids = Reading::at_least(0.0, now);
    }
    // The pace has gone by all missing ids, so that an open transaction changes no level.
    if let Some(settled) = done.settled_ids.take().filter(|_| done.ids.is_current())
        && (!done.ids.is_bound() || !settled.is_current())
    {
        done.ids = settled;
    }
    sample.flow.done = done.rate();
    sample.activity.done_source = done.choose();
    // Failures count even if successes leave no trace. An attempt that's retried between two reads may then be missed.
    if let Some((rate, read_at)) = sample.failure_rate().zip(sample.activity.attempts.at()) {
        let quality = if recorded.is_some() { Quality::Estimate } else { Quality::AtLeast };
        sample.flow.failed = Reading::new(rate, quality, read_at);
    } else if sample.ways.is_foreign {
        sample.flow.failed = sample.flow.failed.clone().bound_if(sample.flow.failed.is_current());
    }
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
    let do_ids_move = sample.survey.is_none() && sample.flow.done.current().is_some_and(|rate| *rate > 0.0);
    do_ids_move && do_jobs_wait && is_quiet && !pace.may_move
}

/// An id without a job looks like one job that arrived and another that's done. If there are many, only the growth of the queue is
/// known.
fn why_ids_are_unused(sample: &Sample, recorded: Option<&RecordedRate>) -> Option<Trouble> {
    let are_many = recorded?.has_unused_ids && !sample.ways.arrivals_lag && sample.survey.is_none();
    are_many.then(|| Trouble::NotApplicable("many ids never became a job".to_owned()))
}

/// So does a retry in a new row, for as long as many jobs fail.
fn why_retries_hide_jobs(sample: &Sample, vanished: &Vanished) -> Option<Trouble> {
    let span = vanished.sum(Attempts::RATE_SPAN_S);
    if !sample.ways.retry_adds_row || span.inserted <= 0.0 {
        return None;
    }
    if let Some(why) = sample.activity.attempts.missed() {
        return Some(why.clone());
    }
    let failures = sample.failure_rate().unwrap_or(0.0) * span.seconds;
    let are_many = failures.max(span.retry_rows) > span.inserted * MANY_RETRIES;
    are_many.then(|| Trouble::NotApplicable("retries look like new jobs".to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::Turnover;

    /// The rates in, done and failed, if six rows are added in each second, and the queue grows by two.
    fn rates(change: impl Fn(&mut Sample), recorded: Option<RecordedRate>) -> [Option<f64>; 3] {
        let flow = estimated(change, recorded).flow;
        [flow.arrived, flow.done, flow.failed].map(|rate| rate.current().copied())
    }

    fn estimated(change: impl Fn(&mut Sample), recorded: Option<RecordedRate>) -> Sample {
        let turnover = Turnover { seconds: 1.0, inserted: 6, gone: 4, failed: Some(2) };
        let mut vanished = Vanished::default();
        let mut sample = Sample::default();
        sample.ways.is_foreign = true;
        sample.flow.arrived = Reading::estimate(6.0, sample.taken_at);
        change(&mut sample);
        for _ in 0..20 {
            vanished.update(Some(turnover), &sample);
        }
        let done = DoneSources { ids: Reading::estimate(4.0, sample.taken_at), ..DoneSources::default() };
        set_rates(&mut sample, done, recorded.as_ref(), &vanished);
        sample
    }

    #[test]
    fn retries_are_no_arrivals_also_while_they_cannot_be_read() {
        let mut attempts = Attempts::default();
        attempts.all.just_now.failed = 20;
        let read = Reading::exact(attempts, Sample::default().taken_at);
        for (attempts, failed) in [(read, Some(2.0)), (Reading::unknown(Trouble::TimedOut), None)] {
            let with_retries = |sample: &mut Sample| {
                sample.ways.retry_adds_row = true;
                sample.activity.attempts = attempts.clone();
            };
            assert_eq!(rates(with_retries, None), [Some(2.0), None, failed]);
            assert_eq!(estimated(with_retries, None).activity.done_source, Some(DoneSource::Ids));
        }
    }

    #[test]
    fn ids_that_the_rows_show_to_be_unused_are_neither_in_nor_done() {
        let at = Sample::default().taken_at;
        let with_successes = |sample: &mut Sample| {
            sample.activity.attempts =
                Reading::exact(Attempts { has_successes: true, ..Attempts::default() }, at);
        };
        let recorded =
            RecordedRate { rate: Reading::estimate(1.0, at), is_partial: true, has_unused_ids: true };
        assert_eq!(rates(with_successes, Some(recorded)), [Some(3.0), Some(1.0), Some(0.0)]);
    }
}

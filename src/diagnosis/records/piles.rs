//! How many jobs are ready, and which way does their number go?

use super::evidence::Pile;
use super::queues::Waiting;
use super::record::WorkRecord;
use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::jobs::forecast::{describe_end, direction, is_backlog_shrinking};
use crate::diagnosis::state::jobs::type_flow::outflow;
use crate::model::constants::{
    GROWTH_JOBS, GROWTH_SHARE, MOVES_WITHIN_S, RATE_NOISE, SMALLEST_BACKLOG, WORKED_OFF_WITHIN_S,
};
use crate::model::{Attempts, InAndOut, Quality};

pub(super) fn of_table(facts: Facts<'_>, record: &WorkRecord) -> Pile {
    let sample = facts.sample;
    let done = facts.trend.now.done.filter(|_| !sample.flow.done.is_bound());
    let rates = facts.inflow().zip(done).map(|(arrived, done)| InAndOut { arrived, done });
    Pile {
        jobs: sample.counts.ready.current().copied().unwrap_or(0),
        quality: sample.counts.ready.quality(),
        age_quality: sample.vitals.oldest_ready.quality(),
        rates,
        added: facts.trend.now.arrived,
        grows: does_table_grow(facts, rates),
        is_worked_off: is_backlog_shrinking(facts)
            && record.worked_off_in_s.is_none_or(|seconds| seconds <= WORKED_OFF_WITHIN_S),
        direction: direction(facts),
        flood: sample.activity.flood.current().cloned(),
    }
}

/// If no other queue has a backlog, the table's number goes the same way. That shows sooner than the queue's own pace.
pub(super) fn of_queue(facts: Facts<'_>, record: &WorkRecord, queue: &Waiting<'_>, table: &Pile) -> Pile {
    let jobs = queue.jobs();
    let rates = queue.pace.and_then(|pace| pace.rates);
    let is_overloaded = queue.pace.is_some_and(|pace| pace.is_overloaded)
        && record.oldest_due_s > Some(facts.shortest_patience(None));
    if jobs >= SMALLEST_BACKLOG && table.jobs < jobs + SMALLEST_BACKLOG {
        let grows = if is_overloaded && !facts.trend.has_shrunk { Some(true) } else { table.grows };
        return Pile { jobs, rates, grows, ..table.clone() };
    }
    let quality = match table.quality {
        Quality::Exact => Quality::of_list(queue.left_out.is_none() && jobs > 0),
        _ => Quality::Estimate,
    };
    let has_declined = rates.is_some_and(|it| it.done > it.arrived * (1.0 + RATE_NOISE))
        || facts.trend.has_declined && jobs * 2 > table.jobs;
    Pile {
        jobs,
        quality,
        age_quality: table.age_quality,
        rates,
        added: table.added,
        grows: Some(is_overloaded && record.worked_off_in_s.is_none()),
        is_worked_off: record.worked_off_in_s.is_some_and(|seconds| seconds <= WORKED_OFF_WITHIN_S),
        direction: record.worked_off_in_s.filter(|_| has_declined).map(describe_end),
        flood: table.flood.clone(),
    }
}

/// By the rates of the last seconds.
fn does_table_grow(facts: Facts<'_>, rates: Option<InAndOut>) -> Option<bool> {
    let (sample, trend, waits) = (facts.sample, facts.trend, facts.waits());
    let usual_s = facts.usual_pause().unwrap_or(0.0);
    let patience_s =
        facts.patience_of_latest(Some(usual_s)).max(facts.poll_patience(waits.latest.job_type.as_deref()));
    let are_few = sample.counts.ready.exact_value().is_some_and(|jobs| *jobs < SMALLEST_BACKLOG);
    if waits.latest.seconds.min(waits.longest_free_s) <= patience_s || are_few {
        return Some(false);
    }
    let InAndOut { arrived, done } = rates?;
    let ended = outflow(facts).unwrap_or(done);
    let moves = done > 0.0
        && facts.quiet_s().map_or(sample.flow.done.current() != Some(&0.0), |it| it < MOVES_WITHIN_S);
    // The inflow includes the jobs that arrive in a pause, so the ready ones must be seen to grow.
    let may_only_pause_grow = sample.counts.paused.is_some() && trend.ready_growth < Some(GROWTH_JOBS);
    let is_steady =
        moves && !trend.has_stood && !trend.has_shrunk && !trend.is_burst && !may_only_pause_grow;
    Some(is_steady && arrived - ended > (GROWTH_SHARE * ended).max(GROWTH_JOBS / Attempts::RATE_SPAN_S))
}

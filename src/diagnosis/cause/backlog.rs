//! Work gets done in this queue, so why do its jobs wait?
//!
//! A type *floods* the queue with 1,000 jobs that are four fifths of the backlog, unless they came in a steady overload. That's
//! when more jobs arrive than get done, but not four times as many. An overload grows in fits and starts, so it's over only once
//! the backlog has shrunk for 30 s and by ten jobs, or is gone.
//!
//! Example: 3 jobs a second arrive, and 1.5 get done. No type is blamed, although most of the waiting jobs are mails.

use super::answer::{Blame, FLOOD_JOBS, Growth};
use super::line::Line;
use super::slower;
use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::jobs::forecast::is_backlog_shrinking;
use crate::diagnosis::state::jobs::type_flow::{outflow, types_that_ran};
use crate::model::constants::{
    GROWTH_JOBS, GROWTH_SHARE, LINGERS_S, MOVES_WITHIN_S, SKIPPED_TYPE, SMALLEST_BACKLOG, WAITS_S,
};
use crate::model::{Attempts, InAndOut, Slowed, TypeCount};

const FLOOD_SHARE: f64 = 0.8;
/// If this many times as many jobs arrive as get done, that's more than an overload.
const FLOOD_RATE: f64 = 4.0;

pub(super) fn growth(line: &Line<'_>) -> Option<Growth> {
    let facts = line.facts;
    let is_only_backlog = line.is_only_backlog();
    let pace = facts.sample.activity.named_queues.iter().find(|pace| Some(&*pace.name) == line.name());
    let grows = is_only_backlog && does_table_grow(facts) == Ok(true)
        || pace.is_some_and(|pace| pace.is_overloaded) && line.waited_s() > facts.shortest_patience(None);
    let rates = pace.and_then(|pace| pace.rates).or(rates_of_table(facts).filter(|_| is_only_backlog));
    let now = Growth { rates, jobs: line.jobs(), at: facts.sample.taken_at };
    if grows {
        return Some(now);
    }
    let last = line.earlier?.growth?;
    if now.jobs < SMALLEST_BACKLOG || line.waited_s().min(facts.waits().longest_free_s) <= WAITS_S {
        return None;
    }
    let shrinks = match facts.sample.counts.ready.exact_value() {
        Some(_) => {
            now.jobs < last.jobs && (!is_only_backlog || facts.trend.ready_growth < Some(GROWTH_JOBS))
        }
        None => is_backlog_shrinking(facts),
    };
    if !shrinks {
        return Some(now);
    }
    (facts.ago_s(last.at) < LINGERS_S || now.jobs + SMALLEST_BACKLOG > last.jobs)
        .then_some(Growth { rates, ..last })
}

fn rates_of_table(facts: Facts<'_>) -> Option<InAndOut> {
    let done = facts.trend.now.done.filter(|_| !facts.sample.flow.done.is_bound())?;
    Some(InAndOut { arrived: facts.inflow()?, done })
}

/// By the rates of the last seconds. The error says why that can't be told.
pub(in crate::diagnosis) fn does_table_grow(facts: Facts<'_>) -> Result<bool, &'static str> {
    let s = facts.sample;
    let late = &facts.waits().latest;
    let usual = facts.usual_pause().unwrap_or(0.0);
    let patience = facts.patience_of_latest(Some(usual)).max(facts.poll_patience(late.job_type.as_deref()));
    let are_few = s.counts.ready.exact_value().is_some_and(|jobs| *jobs < SMALLEST_BACKLOG);
    if late.seconds.min(facts.waits().longest_free_s) <= patience || are_few {
        return Ok(false);
    }
    if s.flow.done.is_bound() {
        return Err("more jobs may get done than were seen");
    }
    let InAndOut { arrived, done } = rates_of_table(facts).ok_or("the rates aren't known")?;
    let ended = outflow(facts).unwrap_or(done);
    let moves = done > 0.0
        && facts.quiet_s().map_or(s.flow.done.current() != Some(&0.0), |quiet| quiet < MOVES_WITHIN_S);
    // The inflow includes the jobs that arrive in a pause, so the ready ones must be seen to grow.
    let may_only_pause_grow = s.counts.paused.is_some() && facts.trend.ready_growth < Some(GROWTH_JOBS);
    Ok(moves
        && !may_only_pause_grow
        && !facts.trend.has_shrunk
        && !facts.trend.is_burst
        && arrived - ended > (GROWTH_SHARE * ended).max(GROWTH_JOBS / Attempts::RATE_SPAN_S))
}

/// A long line behind a slow type is no flood, and giving it up wouldn't help. Nor is a line that grows only because its own jobs
/// have become slow.
pub(super) fn slower_type_or_flood(line: &Line<'_>, growth: Option<&Growth>) -> Option<Blame> {
    let slower = slower::find(line);
    // At their usual pace, the workers would keep up with these arrivals.
    let explains_growth = |slowed: Slowed| {
        let rates = growth.and_then(|growth| growth.rates);
        rates.is_some_and(|rates| rates.arrived * slowed.usual_s < rates.done * slowed.run_s)
    };
    if let Some(flood) = flood(line, growth)
        && slower.as_ref().is_none_or(|it| {
            it.slowed.run_s < WAITS_S || it.job_type == flood.job_type && !explains_growth(it.slowed)
        })
    {
        return Some(Blame::Flood { job_type: flood.job_type.clone() });
    }
    let slower = slower?;
    Some(Blame::Slower { job_type: slower.job_type.to_owned(), slowed: slower.slowed })
}

fn flood<'a>(line: &Line<'a>, growth: Option<&Growth>) -> Option<&'a TypeCount> {
    let largest = largest_type(line).filter(|of| of.jobs as f64 >= line.jobs() as f64 * FLOOD_SHARE)?;
    let is_overload = growth.is_some_and(|growth| {
        let was_overload = line.earlier.is_some_and(|earlier| {
            earlier.blame == Blame::Overload && line.jobs() < earlier.jobs + FLOOD_JOBS
        });
        was_overload || growth.rates.is_some_and(|rates| rates.arrived < rates.done * FLOOD_RATE)
    });
    // A flood that has only just come is no reason why a job is hours late.
    let is_late = lateness(line.facts, largest) * 2.0 >= line.waited_s() / line.record.wait_limit_s;
    (!is_overload && is_late).then_some(largest)
}

/// The type with most jobs of a very large backlog.
pub(super) fn largest_type<'a>(line: &Line<'a>) -> Option<&'a TypeCount> {
    let all: u64 = line.types.iter().map(|of| of.jobs).sum();
    line.types.iter().copied().find(|of| of.jobs >= FLOOD_JOBS && of.jobs * 2 > all)
}

/// The latest type, if the others get done and hardly wait.
pub(super) fn only_waiting_type(line: &Line<'_>) -> Option<String> {
    let facts = line.facts;
    let latest = line.types.iter().max_by(|a, b| lateness(facts, a).total_cmp(&lateness(facts, b)))?;
    let is_other = |job_type: &&str| *job_type != latest.job_type && line.has_type(job_type);
    let hardly_waits = |of: &&TypeCount| lateness(facts, of) * SKIPPED_TYPE < lateness(facts, latest);
    let gets_done = |job_type: &str| {
        facts.flow_of(job_type).ran_ago_s.is_some_and(|ago_s| ago_s < line.waited_s() / 2.0)
    };
    let mut others = line.types.iter().filter(|of| of.job_type != latest.job_type);
    // Among a few jobs, the order of the types is chance.
    let is_overtaken = others.clone().any(|of| of.jobs >= SMALLEST_BACKLOG)
        || latest.jobs >= SMALLEST_BACKLOG && types_that_ran(facts).filter(is_other).any(gets_done);
    let waits_alone = is_overtaken && others.all(hardly_waits);
    waits_alone.then(|| latest.job_type.clone())
}

/// Above 1, its oldest job is late.
fn lateness(facts: Facts<'_>, of: &TypeCount) -> f64 {
    of.edge.unwrap_or(0.0) / facts.wait_limit(Some(&of.job_type))
}

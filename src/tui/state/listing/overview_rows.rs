//! The lease holders and the types of the Overview: which there are, and which of them matter most.

use std::cmp::Reverse;

use super::ranking::Candidate;
use super::type_list::TypeLine;
use super::worker_list::WorkerLine;

use super::table::{Row, Table};
use crate::model::{Holder, Sample};
use crate::tui::state::App;

/// A worker that has been idle for this many seconds gives its line to one with a job.
const IDLE_S: f64 = 15.0;
const LASTING_LOCK_S: f64 = 10.0;
/// Up to this many rows of a list get a line before anything else grows.
pub(crate) const FEW_ROWS: usize = 4;

/// The sick workers come first, and the others go by name. Clients follow the holders, unless the workers have rows of their own.
pub(super) fn arrange_holders(app: &App, table: &mut Table) {
    let mut rows = Vec::new();
    for (at, line) in app.workers.iter().enumerate() {
        let was_watched =
            app.queue().is_some_and(|queue| queue.row_history.holders.of(&line.name).is_some());
        let has_story = Holder::is_name(&line.name) && (was_watched || !line.status.is_missing());
        let is_listed = if line.is_only_client {
            app.has_unnamed_leases()
                || app.lacks_heartbeats() && app.has_leases()
                || app.worker_mark(&line.name).is_some()
        } else if app.names_no_workers() {
            false
        } else if app.holds_by_lock() {
            has_lasting_lock(app, line)
        } else {
            line.holds_leases() || has_story && line.other_role().is_none()
        };
        if is_listed {
            rows.push((at, line));
        }
    }
    rows.sort_by_cached_key(|(_, line)| {
        (Reverse(app.worker_mark(&line.name)), line.is_only_client, &line.name)
    });
    table.arrange_indexed(rows);
    rank(table, &app.workers, |line| Candidate {
        name: &line.name,
        is_sick: app.worker_mark(&line.name).is_some(),
        weight: weight_of_holder(app, line),
    });
}

/// Where row locks are the leases, a holder is a session of some pool. Only one that keeps its locks is worth a line.
fn has_lasting_lock(app: &App, line: &WorkerLine) -> bool {
    let held = app.sample().zip(line.holds_since).map(|(sample, since)| sample.taken_at - since);
    app.worker_mark(&line.name).is_some()
        || held.is_some_and(|held| held.as_seconds_f64() >= LASTING_LOCK_S)
}

/// Busy, idle or gone. The steps are wide enough for one to overtake the next.
fn weight_of_holder(app: &App, line: &WorkerLine) -> u64 {
    let was_busy = app.queue().is_some_and(|queue| queue.row_history.holders.was_busy(&line.name, IDLE_S));
    if line.holds_leases() || was_busy && !line.status.is_missing() {
        100
    } else if line.is_missing() {
        0
    } else {
        10
    }
}

pub(super) fn arrange_types(app: &App, table: &mut Table) {
    table.arrange(app.types.iter(), |line| !line.is_only_remembered);
    rank(table, &app.types, |line| {
        let is_sick = app.type_mark(&line.job_type).is_some();
        Candidate {
            name: &line.key,
            is_sick,
            weight: app.sample().map_or(0, |sample| weight_of_type(sample, line)),
        }
    });
}

/// Its attempts in the last minute, and the jobs that wait or run.
fn weight_of_type(sample: &Sample, line: &TypeLine) -> u64 {
    let attempts = sample.activity.attempts.value().and_then(|all| all.of_type(&line.job_type));
    let ended = attempts.map(|of| of.outcomes.last_minute).unwrap_or_default();
    let [ready, _, running, _] = line.jobs;
    ended.succeeded + ended.failed + ready.unwrap_or(0) + running.unwrap_or(0)
}

/// Ranks the rows of an arranged table.
fn rank<'a, R: Row>(table: &mut Table, all: &'a [R], candidate: impl Fn(&'a R) -> Candidate<'a>) {
    let rows = Vec::from_iter(table.order.iter().map(|at| candidate(&all[*at])));
    table.ranking.update(&rows);
    // A person who sorts wants the first rows.
    if table.sort.is_some() || table.reverse {
        table.ranking.rows.sort_unstable();
    }
    // The cursor's row always gets a line, so in a long list it rests on the one that matters most.
    if let Some(row) = table.ranking.rows.first().copied().filter(|_| rows.len() > FEW_ROWS) {
        table.selection.rest_on(row, all[table.order[row]].key());
    }
}

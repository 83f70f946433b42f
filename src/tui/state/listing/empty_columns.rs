//! The columns that a queue can never fill.

use super::table::TREND;
use crate::model::{JobRow, JobState, Reading, Sample, Trouble};
use crate::tui::state::App;

const TIMES: [&str; 4] = ["wait p50", "wait p95", "run p50", "run p95"];
/// Only pgwake's own workers report these.
const REPORTED: [&str; 7] =
    ["claims ok", "done", "wake p95", "claim p95", "by timer", "throttled", "reconnects"];

type Heads = Vec<&'static str>;

/// The heads whose condition holds.
fn heads(all: &[(bool, &[&'static str])]) -> Heads {
    all.iter().filter(|(is_empty, _)| *is_empty).flat_map(|(_, heads)| heads.iter().copied()).collect()
}

fn is_unrecorded<T>(reading: &Reading<T>) -> bool {
    reading.value().is_none() && matches!(reading.trouble(), Some(Trouble::NotApplicable(_)))
}

fn lacks_reports(sample: &Sample) -> bool {
    is_unrecorded(&sample.workers)
        || sample.ways.is_foreign && sample.workers.value().is_none_or(Vec::is_empty)
}

pub(super) fn lacks_heartbeats(sample: &Sample) -> bool {
    lacks_reports(sample) && (sample.library_workers.is_unread() || is_unrecorded(&sample.library_workers))
}

pub(super) fn of_types(app: &App) -> Heads {
    let Some((queue, sample)) = app.queue().zip(app.sample()) else { return Heads::new() };
    let unrecorded = sample.ways.unrecorded;
    let has_times = app.types.iter().any(|line| line.times.wait.p50.or(line.run_ms()).is_some());
    heads(&[
        (sample.ways.lacks_due_times && sample.pauses.value().is_none_or(Vec::is_empty), &["oldest"]),
        (is_unrecorded(&sample.counts.running) || app.holds_by_lock(), &["running"]),
        (unrecorded.failed_jobs || is_unrecorded(&sample.counts.failed), &["failed"]),
        (unrecorded.scheduled_jobs || is_unrecorded(&sample.counts.scheduled), &["scheduled"]),
        (unrecorded.times && !has_times, &TIMES),
        (!queue.type_trends.has_successes, &["done/s"]),
        (!queue.type_trends.has_attempts, &["fail/s", TREND]),
    ])
}

pub(super) fn of_causes(app: &App) -> Heads {
    let causes =
        app.backlog().and_then(|backlog| backlog.causes.value()).map_or(&[][..], |found| &found.causes);
    let is_undated =
        !causes.is_empty() && causes.iter().all(|cause| cause.first.or(cause.newest()).is_none());
    heads(&[
        (app.sample().is_some_and(|sample| sample.ways.unrecorded.types), &["type"]),
        (is_undated, &["since", "last"]),
    ])
}

pub(super) fn of_jobs(app: &App) -> Heads {
    let Some(Sample { ways, .. }) = app.sample() else { return Heads::new() };
    let jobs = app.jobs.as_ref().and_then(|view| view.list.as_ref()?.0.jobs.value());
    let has_errors = jobs.into_iter().flatten().any(|job| job.error.is_some());
    let none = |has: fn(&JobRow) -> bool| jobs.is_some_and(|jobs| !jobs.iter().any(has));
    let is_of_one_type = app.jobs.as_ref().is_some_and(|view| view.query.key.is_some());
    let are_all_finished = none(|job| !job.state.is_some_and(JobState::is_finished));
    heads(&[
        (ways.unrecorded.types || is_of_one_type, &["type"]),
        (none(|job| job.ended.is_some()), &["ended"]),
        (none(|job| job.ran_s.is_some()), &["ran"]),
        (are_all_finished || ways.lacks_due_times && ways.lacks_lease_ends, &["due"]),
        (ways.unrecorded.attempts, &["attempts"]),
        (ways.unrecorded.errors && !has_errors, &["error"]),
        (app.names_no_workers(), &["worker"]),
    ])
}

pub(super) fn of_leases(app: &App) -> Heads {
    let Some(sample) = app.sample() else { return Heads::new() };
    heads(&[
        (sample.ways.unrecorded.types, &["type"]),
        (sample.ways.unrecorded.attempts || app.holds_by_lock(), &["attempts"]),
        (sample.ways.lacks_lease_ends, &["expiry"]),
        (app.names_no_workers(), &["worker", "heartbeat"]),
        (lacks_heartbeats(sample), &["heartbeat"]),
        (lacks_reports(sample), &["backend"]),
    ])
}

pub(super) fn of_workers(app: &App) -> Heads {
    let Some(sample) = app.sample() else { return Heads::new() };
    heads(&[
        (sample.ways.lacks_lease_ends, &["expiry"]),
        (lacks_heartbeats(sample), &["state", "host"]),
        (lacks_reports(sample), &REPORTED),
    ])
}

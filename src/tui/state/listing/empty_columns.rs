//! The columns that a list leaves out: those that its queue has never filled.

use super::column_names::ColumnName;
use super::rows::{CauseColumn, JobColumn, LeaseColumn, TypeColumn, WorkerColumn};
use super::type_list::TypeLine;
use super::unrecorded::{is_unrecorded, lacks_heartbeats, lacks_reports};
use crate::model::{JobRow, JobState, Sample};
use crate::tui::state::{App, Screen};

/// Only pgwake's own workers report these.
const REPORTED: [WorkerColumn; 7] = [
    WorkerColumn::ClaimsOk,
    WorkerColumn::Done,
    WorkerColumn::WakeP95,
    WorkerColumn::ClaimP95,
    WorkerColumn::ByTimer,
    WorkerColumn::Throttled,
    WorkerColumn::Reconnects,
];

type Heads = Vec<&'static str>;

/// The heads of the columns whose condition holds.
fn heads<C: ColumnName>(all: &[(bool, &[C])]) -> Heads {
    all.iter()
        .filter(|(is_empty, _)| *is_empty)
        .flat_map(|(_, columns)| *columns)
        .map(|column| column.head())
        .collect()
}

pub(super) fn of_types(app: &App) -> Heads {
    let Some((queue, sample)) = app.queue().zip(app.sample()) else { return Heads::new() };
    let unrecorded = sample.ways.unrecorded;
    let none = |figure: fn(&TypeLine) -> Option<f64>| app.types.iter().all(|line| figure(line).is_none());
    let never_had = |state| queue.seen_states.has_never_had(sample, state);
    heads(&[
        (never_had(JobState::Running), &[TypeColumn::Running]),
        (never_had(JobState::Failed), &[TypeColumn::Failed]),
        (never_had(JobState::Scheduled), &[TypeColumn::Scheduled]),
        (
            sample.ways.lacks_due_times && sample.pauses.value().is_none_or(Vec::is_empty),
            &[TypeColumn::Oldest],
        ),
        (is_unrecorded(&sample.counts.running) || app.holds_by_lock(), &[TypeColumn::Running]),
        (unrecorded.failed_jobs || is_unrecorded(&sample.counts.failed), &[TypeColumn::Failed]),
        (unrecorded.scheduled_jobs || is_unrecorded(&sample.counts.scheduled), &[TypeColumn::Scheduled]),
        (unrecorded.times && none(|line| line.times.wait.p50), &[TypeColumn::WaitP50, TypeColumn::WaitP95]),
        (
            unrecorded.times && none(|line| line.run_ms().or(line.longest_usual_run_s)),
            &[TypeColumn::RunP50],
        ),
        (unrecorded.times && none(|line| line.times.run.p95), &[TypeColumn::RunP95]),
        (
            !queue.row_history.has_successes
                && (app.screen == Screen::Overview || none(|line| line.least_done)),
            &[TypeColumn::DoneRate],
        ),
        (!queue.row_history.has_failures, &[TypeColumn::FailRate]),
    ])
}

pub(super) fn of_causes(app: &App) -> Heads {
    let causes = app.causes_read().map_or(&[][..], |found| &found.causes);
    let is_undated =
        !causes.is_empty() && causes.iter().all(|cause| cause.first.or(cause.newest()).is_none());
    heads(&[
        (app.sample().is_some_and(|sample| sample.ways.unrecorded.types), &[CauseColumn::Type]),
        (is_undated, &[CauseColumn::Since, CauseColumn::Last]),
    ])
}

pub(super) fn of_jobs(app: &App) -> Heads {
    let Some(Sample { ways, .. }) = app.sample() else { return vec![JobColumn::Payload.head()] };
    let jobs = app.jobs.as_ref().and_then(|view| view.list.as_ref()?.0.jobs.value());
    let has_errors = jobs.into_iter().flatten().any(|job| job.error.is_some());
    let none = |has: fn(&JobRow) -> bool| jobs.is_some_and(|jobs| !jobs.iter().any(has));
    let is_of_one_type = app.jobs.as_ref().is_some_and(|view| view.query.key.is_some());
    let are_all_finished = none(|job| !job.state.is_some_and(JobState::is_finished));
    heads(&[
        (ways.unrecorded.types || is_of_one_type, &[JobColumn::Type]),
        (none(|job| job.ended.is_some()), &[JobColumn::Ended]),
        (none(|job| job.ran_s.is_some()), &[JobColumn::Ran]),
        (are_all_finished || ways.lacks_due_times && ways.lacks_lease_ends, &[JobColumn::Due]),
        (ways.unrecorded.attempts, &[JobColumn::Attempts]),
        (ways.unrecorded.errors && !has_errors, &[JobColumn::Error]),
        (app.names_no_workers(), &[JobColumn::Worker]),
        (!app.shows_payloads(), &[JobColumn::Payload]),
    ])
}

pub(super) fn of_leases(app: &App) -> Heads {
    let Some(sample) = app.sample() else { return vec![LeaseColumn::Payload.head()] };
    heads(&[
        (sample.ways.unrecorded.types, &[LeaseColumn::Type]),
        (sample.ways.unrecorded.attempts || app.holds_by_lock(), &[LeaseColumn::Attempts]),
        (sample.ways.lacks_lease_ends, &[LeaseColumn::Expiry]),
        (app.names_no_workers(), &[LeaseColumn::Worker]),
        (lacks_reports(sample), &[LeaseColumn::Backend]),
        (!app.shows_payloads(), &[LeaseColumn::Payload]),
    ])
}

pub(super) fn of_workers(app: &App) -> Heads {
    let Some(sample) = app.sample() else { return Heads::new() };
    let has_clients = app.workers.iter().any(|line| line.client.is_some() || line.is_only_client);
    heads(&[
        (sample.ways.lacks_lease_ends, &[WorkerColumn::Expiry]),
        // There, the state has the last claim.
        (lacks_heartbeats(sample) && !app.names_no_workers() && !has_clients, &[WorkerColumn::LastClaim]),
        (lacks_heartbeats(sample) && app.names_no_workers() && !has_clients, &[WorkerColumn::State]),
        (app.workers.iter().all(|line| line.origin().is_none()), &[WorkerColumn::Origin]),
        (app.workers.iter().all(|line| line.host().is_none()), &[WorkerColumn::Host]),
        (lacks_reports(sample), &REPORTED),
    ])
}

//! The rows for another problem that keeps these jobs waiting. Each has a finding of its own.

use super::answer::Blame;
use super::line::Line;
use super::types::is_passed_over;
use crate::diagnosis::harm::Weight;
use crate::diagnosis::records::evidence::{FirstFailures, Runs};
use crate::diagnosis::records::record::{Wait, WorkRecord};
use crate::model::constants::{MANY_STUCK, STOPPED_AFTER_S};

/// Work has stopped because the jobs fail, or the late jobs are those that fail again and again.
pub(super) fn failures(line: Line<'_>) -> bool {
    if let Some(first) = first_failures(line) {
        return first.are_tried && do_failures_go_on(line);
    }
    if line.has_stopped() {
        return do_failures_go_on(line);
    }
    let keeps_failing = |wait: &Wait| {
        wait.do_retry_in_line
            && failing(line, Weight::Failing)
                .any(|it| it.job_type.is_none() || it.job_type == wait.job_type)
    };
    line.is_late() && line.late().all(keeps_failing)
}

/// The first jobs have failed. They're too few for an alert of their own, or their worker may have died since.
pub(super) fn failed_first(line: Line<'_>) -> Option<Blame> {
    first_failures(line).cloned().map(Blame::FailedFirst)
}

fn first_failures(line: Line<'_>) -> Option<&FirstFailures> {
    if line.record.named_queue.is_some() || !line.is_late() {
        return None;
    }
    line.records.obstacles.failed_first.as_ref()
}

pub(super) fn do_failures_go_on(line: Line<'_>) -> bool {
    failing(line, Weight::Suspicious)
        .any(|it| it.last_failure_s.is_some_and(|ago_s| ago_s < STOPPED_AFTER_S))
}

fn failing(line: Line<'_>, least: Weight) -> impl Iterator<Item = &WorkRecord> {
    let own = line.records.all().filter(move |record| line.is_own(Some(record.queue_name())));
    own.filter(move |record| record.weight_of_failures() >= Some(least))
}

/// Their workers are gone, so they fill no worker's place. But while other jobs succeed, they may fill a limit of their type that
/// the library counts in the table.
pub(super) fn abandoned_leases(line: Line<'_>) -> bool {
    match line.is_late() {
        true => line.works() && are_all_of_latest_type(line, |runs| runs.abandoned),
        false => line.has_stopped() && line.runs().any(|runs| runs.abandoned > 0),
    }
}

pub(super) fn overdue_jobs(line: Line<'_>) -> bool {
    line.records.obstacles.has_overdue_jobs
        && !line.is_late()
        && (line.has_stopped() || line.ruling.is_very_late())
}

/// They may fill all places that the latest type has.
pub(super) fn long_runs(line: Line<'_>) -> bool {
    match line.is_late() {
        true => are_all_of_latest_type(line, |runs| runs.overrun),
        false => {
            line.has_stopped() && line.runs().map(|runs| runs.overrun).sum::<u64>() >= MANY_STUCK as u64
        }
    }
}

/// Newer jobs of their type are late, too, until the next job of another type overtakes them.
pub(super) fn leftovers(line: Line<'_>) -> bool {
    let is_behind_leftovers = |wait: &Wait| {
        let oldest_row_s = wait.count.as_ref().and_then(|count| count.edge).unwrap_or(0.0);
        is_passed_over(line, wait, oldest_row_s)
    };
    line.record.has_leftovers
        && line.is_late()
        && !line.has_stopped()
        && line.late().all(is_behind_leftovers)
}

/// Whether the stuck leases are all that the latest type holds. If its type wasn't read, they must be all leases of the queue.
fn are_all_of_latest_type(line: Line<'_>, stuck: fn(&Runs) -> u64) -> bool {
    let latest = line.late().next().and_then(|wait| wait.job_type.as_ref());
    let mut holders =
        line.runs().filter(|runs| runs.leases > 0 && latest.is_none_or(|it| *it == runs.job_type));
    holders.clone().count() > 0 && holders.all(|runs| stuck(runs) == runs.leases)
}

//! The part of a record that's about failures. A share is unknown unless the successes of the same time are known.

use super::record::WorkRecord;
use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::jobs::failures::read_ago_s;
use crate::model::constants::LAST_JOBS;
use crate::model::{FailedJobs, JobShare};

/// `name` is that of a type or a named queue, and empty for the table.
pub(super) fn with_failures(facts: Facts<'_>, name: &str, failed: Option<&FailedJobs>) -> WorkRecord {
    let mut record = WorkRecord {
        is_paused: facts.pauses().iter().any(|pause| pause.covers(name)),
        resumed_s: facts.sample.resumed_s(name),
        ..WorkRecord::default()
    };
    let has_failures = |of: &&FailedJobs| {
        of.recent.failed + of.in_a_row.failed > 0
            || of.surge.is_some()
            || of.without_any_success.is_some()
            || of.failing_again.is_some()
    };
    let Some(of) = failed.filter(has_failures) else { return record };
    let share = |of: JobShare| of.failed as f64 / of.jobs.max(LAST_JOBS) as f64;
    record.failed_share = (of.recent.failed > 0).then(|| share(of.recent));
    record.lasting_failed_share = of.lasting.map(share);
    record.failed_in_a_row = Some(of.in_a_row.failed).filter(|jobs| *jobs > 0);
    record.failed_in_a_row_s = record.failed_in_a_row.map(|_| of.in_a_row.since_s + read_ago_s(facts));
    record.probable_failed_share =
        of.surge.filter(|surge| !surge.is_too_early).and_then(|surge| surge.failed_share);
    record.deaths_without_success = of.without_any_success.map_or(0, |deaths| deaths.failed);
    record.jobs_failing_again = of.failing_again.filter(|it| !it.is_too_early).map_or(0, |it| it.jobs);
    record.last_failure_s = Some(of.last_failure_s + read_ago_s(facts));
    record.failure_gap_s = of.failure_gap_s;
    record
}

//! The rows of the list of job types.

use std::collections::HashMap;

use chrono::{DateTime, TimeDelta, Utc};

use super::type_rates::TypeRates;
use crate::diagnosis::RareJobs;
use crate::model::{JobGroups, JobState, JobTimes, TypeRecord};
use crate::tui::state::App;

/// The Overview has a type for this long after its last job.
const MATTERS_FOR: TimeDelta = TimeDelta::minutes(10);
const RARE_TYPE_MATTERS_FOR: TimeDelta = TimeDelta::hours(1);

/// Job states in the order of `TypeLine::jobs`.
pub const COUNTED: [JobState; 4] =
    [JobState::Ready, JobState::Scheduled, JobState::Running, JobState::Failed];

#[derive(Clone, Debug, Default, PartialEq)]
pub struct TypeLine {
    /// Identifies the type in queries.
    pub key: String,
    /// Name on the screen, `queue/type` if there are several queues.
    pub job_type: String,
    pub named_queue: Option<String>,
    /// Number of jobs in each state of [`COUNTED`], without those that were given up. `None`: no jobs found.
    pub jobs: [Option<u64>; 4],
    pub(crate) given_up: Option<u64>,
    /// The jobs whose last attempt has failed, and that will run again.
    pub(crate) retrying: u64,
    /// The waiting jobs that have no attempt left.
    pub(crate) at_limit: u64,
    pub blocked: Option<u64>,
    pub cancelled: Option<u64>,
    /// Seconds since the oldest ready job became due.
    pub oldest: Option<f64>,
    pub times: JobTimes,
    pub(crate) rates: Option<TypeRates>,
    /// Where the table keeps no finished jobs: how many a second pgwake has seen to end, and how long most runs take at most.
    pub(crate) least_done: Option<f64>,
    pub(crate) longest_usual_run_s: Option<f64>,
    pub(crate) record: Option<TypeRecord>,
    pub(crate) last_success: Option<DateTime<Utc>>,
    /// Whether it has no open or failed job, and none has ended lately.
    pub(crate) is_only_remembered: bool,
}

/// One line per type, sorted by name.
pub fn type_lines(groups: &JobGroups) -> Vec<TypeLine> {
    let mut lines: Vec<TypeLine> = Vec::new();
    let mut at = HashMap::new();
    let others = [JobState::Done, JobState::Blocked, JobState::Cancelled];
    for (column, state) in COUNTED.into_iter().chain(others).enumerate() {
        let Some(looked) = groups.jobs_in(state).value() else { continue };
        for t in &looked.types {
            let i = *at.entry(t.key.as_str()).or_insert_with(|| {
                lines.push(TypeLine {
                    key: t.key.clone(),
                    job_type: t.job_type.clone(),
                    named_queue: t.named_queue.clone(),
                    ..TypeLine::default()
                });
                lines.len() - 1
            });
            let Some(line) = lines.get_mut(i) else { continue };
            if let Some(jobs) = line.jobs.get_mut(column) {
                *jobs = Some(t.jobs.saturating_sub(t.given_up));
            }
            match state {
                JobState::Ready => line.oldest = t.edge,
                JobState::Failed => line.given_up = Some(t.given_up).filter(|jobs| *jobs > 0),
                JobState::Blocked => line.blocked = Some(t.jobs),
                JobState::Cancelled => line.cancelled = Some(t.jobs),
                _ => {}
            }
            line.retrying += t.retrying.saturating_sub(t.at_limit);
            line.at_limit += t.at_limit;
            line.times = t.times.unwrap_or(line.times);
        }
    }
    lines.sort_by(|a, b| a.job_type.cmp(&b.job_type));
    lines
}

/// Failing types come first, then the other sick ones and the paused ones. Within each group, they go by name,
/// and a library's own types, such as `__pgboss__send-it`, come last.
pub(super) fn shown_types(app: &App) -> Vec<TypeLine> {
    let Some((queue, groups)) = app.queue().zip(app.groups()) else { return Vec::new() };
    let mut lines = type_lines(groups);
    lines.extend(queue.seen_types.missing_from(&lines));
    if let Some(sample) = app.sample() {
        for record in sample.activity.past.value().into_iter().flat_map(|past| &past.types) {
            let at = lines.iter().position(|line| line.key == record.key).unwrap_or_else(|| {
                let TypeRecord { key, job_type, named_queue, .. } = record.clone();
                lines.push(TypeLine { key, job_type, named_queue, ..TypeLine::default() });
                lines.len() - 1
            });
            lines[at].record = Some(record.clone());
        }
        let matters_for = if RareJobs::of(sample).is_some() { RARE_TYPE_MATTERS_FOR } else { MATTERS_FOR };
        let facts = queue.sample.as_ref().and_then(|(_, at)| queue.facts(&app.setup, *at));
        let (waits, starts) = (queue.seen_waits.by_type(), queue.seen_waits.starts_per_second());
        for line in &mut lines {
            line.rates = TypeRates::of_type(sample, &line.job_type);
            if line.times.wait.p50.is_none() {
                line.times.wait = waits.get(line.job_type.as_str()).copied().unwrap_or_default();
            }
            if line.run_ms().is_none() {
                line.longest_usual_run_s = facts.and_then(|facts| facts.usual_run(&line.job_type));
            }
            if !queue.row_history.has_successes {
                let failed = line.rates.map_or(0.0, |rates| rates.failed);
                line.least_done =
                    starts.get(line.job_type.as_str()).map(|starts| (starts - failed).max(0.0));
            }
            let seen = sample.activity.successes.time_of(&line.job_type);
            line.last_success = seen.or(line.record.as_ref().and_then(|record| record.last_success));
            let has_jobs =
                line.jobs.iter().chain([&line.blocked]).any(|jobs| jobs.is_some_and(|jobs| jobs > 0));
            let done_after = line.record.as_ref().and_then(|record| record.succeeded_after);
            let is_over =
                line.last_success.or(done_after).is_some_and(|at| sample.taken_at - at > matters_for);
            let is_marked =
                app.type_mark(&line.job_type).is_some() || app.pause_of(&line.job_type).is_some();
            line.is_only_remembered = line.record.is_some() && is_over && !has_jobs && !is_marked;
        }
    }
    lines.sort_by_cached_key(|line| {
        let name = &line.job_type;
        let is_failing = app.marks.blamed.failing_types.contains(name);
        let is_internal = name.starts_with("__");
        (
            !is_failing,
            app.type_mark(name).is_none(),
            app.pause_of(name).is_none(),
            is_internal,
            name.clone(),
        )
    });
    lines
}

impl TypeLine {
    /// The mean of the last runs on record, as in the verdict, or else the median of the newest.
    pub(crate) fn run_ms(&self) -> Option<f64> {
        self.record.as_ref().and_then(|record| Some(record.run_s? * 1e3)).or(self.times.run.p50)
    }
}

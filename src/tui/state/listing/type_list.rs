//! The rows of the list of job types.

use std::collections::HashMap;

use super::type_trends::TypeRates;
use crate::model::{Backlog, JobState, JobTimes, Sample};
use crate::tui::state::App;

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
    /// Number of jobs in each state of [`COUNTED`]. `None`: no jobs found.
    pub jobs: [Option<u64>; 4],
    pub blocked: Option<u64>,
    pub cancelled: Option<u64>,
    /// Seconds since the oldest ready job became due.
    pub oldest: Option<f64>,
    pub times: JobTimes,
    pub(crate) rates: Option<TypeRates>,
    /// The states whose counts are exact and come from the newest sample.
    pub(crate) of_sample: Vec<JobState>,
}

/// One line per type, sorted by name.
pub fn type_lines(backlog: &Backlog) -> Vec<TypeLine> {
    let mut lines: Vec<TypeLine> = Vec::new();
    let mut at = HashMap::new();
    let others = [JobState::Done, JobState::Blocked, JobState::Cancelled];
    for (column, state) in COUNTED.into_iter().chain(others).enumerate() {
        let Some(looked) = backlog.jobs_in(state).value() else { continue };
        for t in looked.types.iter().chain(&looked.beyond) {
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
                *jobs = Some(t.jobs);
            }
            match state {
                JobState::Ready => line.oldest = t.edge,
                JobState::Blocked => line.blocked = Some(t.jobs),
                JobState::Cancelled => line.cancelled = Some(t.jobs),
                _ => {}
            }
            line.times = t.times.unwrap_or(line.times);
        }
    }
    lines.sort_by(|a, b| a.job_type.cmp(&b.job_type));
    lines
}

/// Failing types come first, then the other sick ones and the paused ones. Within each group, they go by name.
pub(super) fn shown_types(app: &App) -> Vec<TypeLine> {
    let Some((queue, backlog)) = app.queue().zip(app.backlog()) else { return Vec::new() };
    let mut lines = type_lines(backlog);
    lines.extend(queue.seen_types.missing_from(&lines));
    if let Some(sample) = app.sample() {
        count_running(&mut lines, sample);
        for line in &mut lines {
            line.rates = TypeRates::of_type(sample, &line.job_type);
            // The total leaves out paused jobs.
            if sample.counts.ready.exact_value() == Some(&0) && app.pause_of(&line.job_type).is_none() {
                line.jobs[0] = None;
                line.oldest = None;
                line.of_sample.push(JobState::Ready);
            }
        }
    }
    lines.sort_by_cached_key(|line| {
        let name = &line.job_type;
        let is_failing = app.marks.blamed.failing_types.contains(name);
        (!is_failing, app.type_mark(name).is_none(), app.pause_of(name).is_none(), name.clone())
    });
    lines
}

/// Counts the running jobs by the sample's leases, if it has them all, so that they add up to its total.
fn count_running(lines: &mut [TypeLine], sample: &Sample) {
    let Some(leases) = sample.leases.exact_value() else { return };
    if !sample.has_all_leases()
        || sample.activity.are_leases_cut
        || sample.counts.running.exact_value().is_none()
    {
        return;
    }
    let mut running: HashMap<&str, u64> = HashMap::new();
    for lease in leases {
        *running.entry(&lease.job_type).or_default() += 1;
    }
    for line in lines {
        line.jobs[2] = running.remove(line.job_type.as_str());
        line.of_sample.push(JobState::Running);
    }
}

impl App {
    /// The rates of a type in the last five minutes, in at most `cells` steps.
    pub(crate) fn trend_of(&self, job_type: &str, cells: usize) -> Vec<Option<TypeRates>> {
        let Some((queue, sample)) = self.queue().zip(self.sample()) else { return Vec::new() };
        queue.type_trends.steps(job_type, sample.taken_at, cells)
    }
}

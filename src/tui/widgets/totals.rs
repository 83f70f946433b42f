//! The totals that stand beside a list. They come from the list's own rows where those are complete and recent, so that one
//! screen doesn't give two counts for one thing.

use crate::model::{ByType, JobState, Reading, Sample};
use crate::tui::Ui;

/// Counts by type that are further than this many seconds from the sample don't stand in for it.
const RECENT_S: f64 = 5.0;
/// Nor do they after a jump by more than this many jobs and a tenth. That's news, and the list says how old it is.
const JUMP: u64 = 20;

pub(in crate::tui) fn running(sample: &Sample) -> Reading<u64> {
    let counted = &sample.counts.running;
    let is_whole = sample.has_all_leases() && !sample.activity.are_leases_cut;
    match (counted.exact_value(), sample.leases.exact_value()) {
        (Some(jobs), Some(leases)) if is_whole && is_near(*jobs, leases.len() as u64) => {
            counted.map(|_| leases.len() as u64)
        }
        _ => counted.clone(),
    }
}

/// For ready and scheduled jobs. `counted` is the sample's figure.
pub(in crate::tui) fn waiting(ui: Ui<'_>, state: JobState, counted: &Reading<u64>) -> Reading<u64> {
    match listed(ui, state, counted) {
        Some(by_type) => counted.map(|_| sum(by_type)),
        None => counted.clone(),
    }
}

pub(in crate::tui) fn oldest_ready(ui: Ui<'_>, sample: &Sample) -> Reading<Option<f64>> {
    let measured = &sample.vitals.oldest_ready;
    let Some(by_type) = listed(ui, JobState::Ready, &sample.counts.ready) else { return measured.clone() };
    let of_list = by_type.types.iter().filter_map(|of| of.edge).max_by(f64::total_cmp);
    match measured.exact_value() {
        Some(Some(seconds)) if (seconds - of_list.unwrap_or(0.0)).abs() <= RECENT_S => {
            measured.map(|_| of_list)
        }
        _ => measured.clone(),
    }
}

fn listed<'a>(ui: Ui<'a>, state: JobState, counted: &Reading<u64>) -> Option<&'a ByType> {
    let sample = ui.app.sample()?;
    let reading = ui.app.backlog()?.jobs_in(state);
    let by_type = reading.exact_value()?;
    let jobs = *counted.exact_value()?;
    let is_recent = (sample.taken_at - reading.at()?).as_seconds_f64().abs() <= RECENT_S;
    // The sample leaves out paused jobs, and the list follows the sample when none is ready.
    let is_comparable = jobs > 0 && sample.pauses.value().is_none_or(Vec::is_empty);
    let is_whole = !by_type.more && sum(by_type) == by_type.seen;
    (is_recent && is_comparable && is_whole && is_near(jobs, by_type.seen)).then_some(by_type)
}

fn sum(by_type: &ByType) -> u64 {
    by_type.types.iter().map(|of| of.jobs).sum()
}

fn is_near(counted: u64, listed: u64) -> bool {
    counted.abs_diff(listed) <= JUMP.max(counted / 10)
}

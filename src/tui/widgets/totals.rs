//! The figures of the tiles, taken from the lists below them where those are complete and recent.

use crate::diagnosis::TOTALS_RECENT_S;
use crate::model::{JobState, Reading, Sample};
use crate::tui::Ui;

pub(in crate::tui) fn running(sample: &Sample) -> Reading<u64> {
    let counted = &sample.counts.running;
    let is_whole = sample.has_all_leases() && !sample.activity.are_leases_cut;
    match (counted.exact_value(), sample.leases.exact_value()) {
        (Some(_), Some(leases)) if is_whole => counted.map(|_| leases.len() as u64),
        _ => counted.clone(),
    }
}

/// For ready and scheduled jobs. `counted` is the sample's figure.
pub(in crate::tui) fn waiting(ui: Ui<'_>, state: JobState, counted: &Reading<u64>) -> Reading<u64> {
    ui.app.finding_facts(ui.now).map_or_else(|| counted.clone(), |facts| facts.total(state, counted))
}

pub(in crate::tui) fn oldest_ready(ui: Ui<'_>, sample: &Sample) -> Reading<Option<f64>> {
    let measured = &sample.vitals.oldest_ready;
    let listed =
        ui.app.finding_facts(ui.now).and_then(|facts| facts.listed(JobState::Ready, &sample.counts.ready));
    let Some(by_type) = listed else { return measured.clone() };
    let of_list = by_type.types.iter().filter_map(|of| of.edge).max_by(f64::total_cmp);
    match measured.exact_value() {
        Some(Some(seconds)) if (seconds - of_list.unwrap_or(0.0)).abs() <= TOTALS_RECENT_S => {
            measured.map(|_| of_list)
        }
        _ => measured.clone(),
    }
}

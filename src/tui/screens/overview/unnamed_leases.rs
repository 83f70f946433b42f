//! The leases of a table that names no holder. They share one row, above the clients.

use crate::diagnosis::Level;
use crate::model::{Lease, Sample, Trouble};
use crate::text::count;
use crate::tui::Ui;
use crate::tui::paint::Piece;
use crate::tui::state::lists::WorkerColumn;
use crate::tui::widgets::grid::{self, Widths};
use crate::tui::widgets::lease::{held_text, sampled_at};
use crate::tui::widgets::reading::{format_count, format_reading, row_role};

pub(super) fn mark(ui: Ui<'_>) -> Option<Level> {
    ui.app.queue()?.holders().iter().filter_map(|holder| ui.app.worker_mark(&holder.name)).max()
}

pub(super) fn why_no_client(sample: &Sample) -> String {
    match sample.clients.followed.trouble() {
        None if !sample.clients.poolers.is_empty() => {
            "no client is known: a pooler hides the workers' connections".to_owned()
        }
        None | Some(Trouble::NotYet) => {
            "no session was seen to claim or listen; a COMMIT hides the claim before it".to_owned()
        }
        Some(why) => format!("no client is known: {why}"),
    }
}

pub(super) fn cells(
    ui: Ui<'_>,
    sample: &Sample,
    mark: Option<Level>,
    widths: Widths<'_, WorkerColumn>,
) -> Vec<Vec<Piece>> {
    let role = grid::marked_role(ui, mark, row_role(ui, Sample::shown_running));
    let running = sample.shown_running();
    let held = match running.value() {
        Some(0) => count(0),
        _ => format_reading(ui, running, format_count(running)).value,
    };
    let leases = sample.shown_leases().value().into_iter().flatten();
    let oldest =
        leases.filter(|lease| lease.shown_start().is_some()).min_by_key(|lease| lease.shown_start());
    let time = |lease: &Lease| {
        held_text(lease.shown_start(), lease.is_start_known() && sample.has_all_leases(), sampled_at(ui))
    };
    let name = if ui.app.holds_by_lock() { "locked rows" } else { "not recorded" };
    widths.row(|column, cells| match column {
        WorkerColumn::Name => grid::text_cell(ui, name, cells, role),
        WorkerColumn::Held => grid::right_cell(ui, &held, cells, role),
        WorkerColumn::Longest => grid::right_cell(ui, &oldest.map(time).unwrap_or_default(), cells, role),
        _ => Vec::new(),
    })
}

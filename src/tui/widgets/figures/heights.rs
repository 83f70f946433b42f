//! Spare lines go to the graph of the leading problem, and Done keeps a third to compare with.

use crate::diagnosis::figures::CLAIM_SUCCESS;
use crate::tui::Ui;
use crate::tui::state::Tile;

#[derive(Clone, Copy)]
pub(in crate::tui) struct Heights {
    pub lead: Tile,
    /// The lines that these graphs have beyond their first.
    pub more_for_lead: u16,
    more_for_done: u16,
}

impl Heights {
    pub(in crate::tui) fn new(ui: Ui<'_>, spare: u16) -> Self {
        let more_for_done = spare / 3;
        Self { lead: leading_tile(ui), more_for_lead: spare - more_for_done, more_for_done }
    }

    pub(super) fn of(self, tile: Tile) -> u16 {
        let as_lead = if tile == self.lead { self.more_for_lead } else { 0 };
        1 + as_lead + if tile == Tile::Done { self.more_for_done } else { 0 }
    }
}

fn leading_tile(ui: Ui<'_>) -> Tile {
    let rows = ui.app.problem_rows(ui.now);
    match rows.first().filter(|worst| !worst.is_quiet()).map(|worst| worst.finding) {
        Some(finding) if finding.is_about_leases() => Tile::Leases,
        Some(finding) if finding.is_about_waiting_jobs() => Tile::Queue,
        Some(finding) if finding.rates(CLAIM_SUCCESS) => Tile::Claims,
        _ => Tile::Done,
    }
}

//! The first screen: the five figures, the lease holders and the job types. More room brings details and events.
//!
//! No height follows the number of lease holders, so that nothing jumps as jobs start and end.

use ratatui::buffer::Buffer;
use ratatui::layout::Constraint::{Fill, Length};
use ratatui::layout::{Layout, Rect};

use super::{events, jobs, workers};
use crate::tui::state::DETAILS_BESIDE_FROM;
use crate::tui::state::lists::List;
use crate::tui::widgets::figures;
use crate::tui::{Ui, panes};

/// The lines of a list that aren't rows: its frame and its heads.
const CHROME: u16 = 3;
/// The lease holders get no more rows than these while something else can use the room.
const HOLDERS: u16 = 8;
/// The smallest panels that are worth drawing.
const LEAST_DETAILS: u16 = 6;
const LEAST_EVENTS: u16 = 5;
/// Lists and details that stand side by side have at least this height before the events get any.
const LEAST_MIDDLE: u16 = 12;

pub(in crate::tui) fn draw(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    let height = figures_height(buf.area.height).min(area.height / 2).max(figures::SMALLEST);
    let [top, mut rest] = Layout::vertical([Length(height), Fill(1)]).areas(area);
    figures::draw(ui, buf, top);
    let lists = Lists::of(ui);
    let wanted = lists.holders + lists.types;
    if area.width >= DETAILS_BESIDE_FROM {
        if rest.height >= LEAST_MIDDLE + LEAST_EVENTS {
            let middle = wanted.max(rest.height * 2 / 3).clamp(LEAST_MIDDLE, rest.height - LEAST_EVENTS);
            rest = draw_events_below(ui, buf, rest, middle);
        }
        if wanted == 0 {
            return panes::draw(ui, buf, rest);
        }
        rest = panes::draw_beside(ui, buf, rest);
    } else if rest.height >= wanted + LEAST_DETAILS {
        if rest.height >= wanted + LEAST_MIDDLE + LEAST_EVENTS {
            rest = draw_events_below(ui, buf, rest, wanted + LEAST_MIDDLE);
        }
        let details;
        [rest, details] = Layout::vertical([Length(wanted), Fill(1)]).areas(rest);
        panes::draw(ui, buf, details);
    }
    lists.draw(ui, buf, rest);
}

/// It depends only on the terminal.
fn figures_height(rows: u16) -> u16 {
    match rows.saturating_sub(22) / 7 {
        0 => figures::SMALLEST,
        lines => figures::height_for(lines.min(5)),
    }
}

/// Returns the first `lines` of `area`.
fn draw_events_below(ui: Ui<'_>, buf: &mut Buffer, area: Rect, lines: u16) -> Rect {
    let [above, below] = Layout::vertical([Length(lines), Fill(1)]).areas(area);
    events::draw_panel(ui, buf, below);
    above
}

/// The lines that each list wants. 0 for one that has never had a row.
struct Lists {
    holders: u16,
    types: u16,
}

impl Lists {
    fn of(ui: Ui<'_>) -> Self {
        let (holders, types) = (ui.app.table(List::Workers), ui.app.table(List::Types));
        let has_types = types.most_rows > 0 || !types.filter.is_empty() || ui.app.is_typing();
        Self {
            holders: if holders.most_rows > 0 { CHROME + HOLDERS } else { 0 },
            types: if has_types { CHROME + types.total.clamp(1, 1_000) as u16 } else { 0 },
        }
    }

    fn draw(&self, ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
        let has_room_for_both = area.height >= 2 * (CHROME + 1);
        let holders = match (self.holders, self.types) {
            (0, _) => 0,
            (_, 0) => area.height,
            // Then the list with the cursor replaces the other.
            _ if !has_room_for_both && ui.app.list() == List::Workers => area.height,
            _ if !has_room_for_both => 0,
            (holders, types) => area.height.saturating_sub(types).max(holders.min(area.height / 2)),
        };
        let [above, below] = Layout::vertical([Length(holders), Fill(1)]).areas(area);
        workers::draw(ui, buf, above);
        if self.types > 0 {
            jobs::draw_types(ui, buf, below);
        }
    }
}

//! The first screen: five tiles, job types and lease holders. More room brings the causes of failure, a chart and events.
//!
//! Heights depend only on the terminal, so that nothing jumps when a type or a worker comes or goes.

use ratatui::buffer::Buffer;
use ratatui::layout::Constraint::{Fill, Length};
use ratatui::layout::{Layout, Rect};

use super::{events, jobs, workers};
use crate::tui::state::PANE_FROM;
use crate::tui::state::lists::List;
use crate::tui::widgets::{flow, tiles};
use crate::tui::{Ui, panes};

/// Columns for two panels side by side.
const TWO_ABREAST: u16 = 110;
/// Rows for two lists, and for three, above each other.
const TWO_LISTS: u16 = 11;
const THREE_LISTS: u16 = 20;
/// Rows below the tiles from which there's a chart, and from which a narrow terminal has the events too.
const CHART_FROM: u16 = 22;
const EVENTS_FROM: u16 = 38;

pub(in crate::tui) fn draw(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    let [top, mut lists] = Layout::vertical([Length(tiles::HEIGHT), Fill(1)]).areas(area);
    tiles::draw(ui, buf, top);
    if lists.height >= CHART_FROM {
        lists = draw_history(ui, buf, lists);
    }
    if area.width >= PANE_FROM {
        lists = panes::draw_beside(ui, buf, lists);
    }
    draw_lists(ui, buf, lists);
}

/// Draws the chart and the events at the bottom of `area`, and returns the rest.
fn draw_history(ui: Ui<'_>, buf: &mut Buffer, area: Rect) -> Rect {
    let height = (area.height / 3).clamp(9, 18);
    let [mut rest, mut chart] = Layout::vertical([Fill(1), Length(height)]).areas(area);
    let mut log = Rect::ZERO;
    if area.width >= TWO_ABREAST {
        [chart, log] = Layout::horizontal([Fill(1), Length(panes::width(ui, area.width))]).areas(chart);
    } else if area.height >= EVENTS_FROM {
        [rest, chart, log] =
            Layout::vertical([Fill(1), Length(area.height / 4), Length(area.height / 5)]).areas(area);
    }
    flow::draw(ui, buf, chart);
    events::draw_panel(ui, buf, log);
    rest
}

/// A list that doesn't fit replaces another while it has the focus.
fn draw_lists(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    let focus = ui.app.list();
    if area.height < TWO_LISTS {
        return match focus {
            List::Workers => workers::draw(ui, buf, area),
            List::Causes => jobs::draw_causes(ui, buf, area),
            _ => jobs::draw_types(ui, buf, area),
        };
    }
    let has_three = area.height >= THREE_LISTS;
    let shares = if has_three { [2, 3] } else { [4, 3] };
    let [types, rest] = Layout::vertical(shares.map(Fill)).areas(area);
    jobs::draw_types(ui, buf, types);
    let [holders, causes] = if has_three {
        Layout::vertical([Fill(1); 2]).areas(rest)
    } else if area.width >= TWO_ABREAST {
        Layout::horizontal([Fill(1); 2]).areas(rest)
    } else if focus == List::Causes {
        return jobs::draw_causes(ui, buf, rest);
    } else {
        return workers::draw(ui, buf, rest);
    };
    workers::draw(ui, buf, holders);
    jobs::draw_causes(ui, buf, causes);
}

//! The first screen: vital signs, charts of the last few minutes, job types, causes of failure, workers and events.

use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Layout, Rect};

use super::{events, jobs, workers};
use crate::tui::Ui;
use crate::tui::state::lists::List;
use crate::tui::widgets::{flow, vitals};

pub(in crate::tui) fn draw(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    // Heights depend only on the terminal, so that nothing jumps when a type or a worker comes or goes.
    let charts = (area.height * 2 / 5).clamp(5, 24);
    let rows = [Constraint::Length(1), Constraint::Length(charts), Constraint::Min(0)];
    let [signs, charts, lists] = Layout::vertical(rows).areas(area);
    vitals::draw(ui, buf, signs);
    let [left, right] = Layout::horizontal([Constraint::Fill(1), Constraint::Fill(1)]).areas(charts);
    flow::draw_waiting(ui, buf, left);
    flow::draw_rates(ui, buf, right);
    // A list that doesn't fit replaces another list while it has the focus.
    let cursor = ui.app.list();
    if area.width < 80 {
        let draw = match cursor {
            List::Workers => workers::draw,
            List::Causes => jobs::draw_causes,
            _ => jobs::draw_types,
        };
        return draw(ui, buf, lists);
    }
    let right = if area.width < 100 { 34 } else { (area.width * 2 / 5).max(51) };
    let [left, right] = Layout::horizontal([Constraint::Min(0), Constraint::Length(right)]).areas(lists);
    let halves = if lists.height < 14 { [1, 0] } else { [1, 1] };
    let lefts = if lists.height < 14 && cursor == List::Causes { [0, 1] } else { halves };
    let [types, causes] = Layout::vertical(lefts.map(Constraint::Fill)).areas(left);
    let [crew, log] = Layout::vertical(halves.map(Constraint::Fill)).areas(right);
    jobs::draw_types(ui, buf, types);
    jobs::draw_causes(ui, buf, causes);
    workers::draw(ui, buf, crew);
    events::draw_panel(ui, buf, log);
}

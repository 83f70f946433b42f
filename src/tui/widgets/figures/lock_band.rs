//! A lock on the table, as a band across the graphs that it hides.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::axis::Axis;
use super::graphs::dim;
use crate::tui::{Role, Ui, paint};

/// Fills the columns of a graph that the last lock has left without a value. A band that's wide enough gets the label.
pub(super) fn draw(ui: Ui<'_>, buf: &mut Buffer, graph: Rect, axis: Axis, label: Option<&str>) {
    let Some(roster) = ui.app.queue().map(|queue| queue.roster()) else { return };
    let graph = graph.intersection(buf.area);
    let Some(lock) = roster.last_lock.filter(|_| !graph.is_empty()) else { return };
    let is_current = roster.current_lock().is_some() && !ui.app.is_stale(ui.now);
    let until = if is_current { ui.app.server_now(ui.now) } else { lock.until };
    let mut blank = Vec::from_iter(axis.between(ui, lock.from, until).map(|column| graph.x + column));
    blank.retain(|x| *x < graph.right() && buf[(*x, graph.bottom() - 1)].symbol() == " ");
    for x in &blank {
        for y in graph.top()..graph.bottom() {
            buf[(*x, y)].set_symbol("░").set_style(dim(ui, Role::Critical));
        }
    }
    if let Some(label) = label.filter(|label| label.len() + 2 <= blank.len()) {
        let text = Rect::new(blank[(blank.len() - label.len()) / 2], graph.y, label.len() as u16, 1);
        paint::clear(buf, text);
        paint::draw_text(buf, text.x, text.y, text.width, label, ui.style(Role::Critical));
    }
}

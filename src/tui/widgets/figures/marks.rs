//! Marks on the top border of the figures, where an alert fired or ended, or somebody acted.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::axis::Axis;
use crate::tui::screens::events::tone_style;
use crate::tui::state::events::Tone;
use crate::tui::{Ui, paint};

/// In a shared column, the action shows.
pub(in crate::tui) fn draw(ui: Ui<'_>, buf: &mut Buffer, row: Rect, axis: Axis) {
    let Some(queue) = ui.app.queue() else { return };
    let now = ui.app.shown_now(ui.now);
    let lines = ui.app.world().log.newest().rev();
    let mut lines: Vec<_> =
        lines.filter(|line| line.alert.is_some() || line.tone == Tone::Action).collect();
    lines.retain(|line| line.queue.as_ref().is_none_or(|name| *name == queue.name));
    lines.sort_by_key(|line| line.tone == Tone::Action);
    for line in lines {
        let mut at_s = line.at.as_secs_f64();
        // The monotonic clock doesn't reach back before pgwake started.
        if line.at.is_zero() {
            at_s = now.mono.as_secs_f64() - (now.wall - line.wall).as_seconds_f64();
        }
        if let Some(column) = axis.column_of(at_s) {
            let (symbol, role) = tone_style(line.tone);
            paint::draw_text(buf, row.x + column, row.y, 1, symbol, ui.style(role));
        }
    }
}

//! The graph of the wake-ups, and the line of a listener.

use chrono::{DateTime, Utc};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Modifier;

use super::axis::Axis;
use super::graphs::dim;
use crate::diagnosis::series::Curve;
use crate::tui::widgets::chart::{Bar, draw_bars, scale};
use crate::tui::{Role, Ui, paint};

pub(in crate::tui) fn draw_wake_ups(ui: Ui<'_>, buf: &mut Buffer, area: Rect, axis: Axis) {
    let values = Vec::from_iter(axis.read(ui, Curve::WakeUps).iter().map(|column| column.value));
    let top = scale(&values);
    let bar = |value: f64| {
        let style = if value > 0.0 { dim(ui, Role::Spark) } else { ui.style(Role::Border) };
        Bar { share: value / top, failed: 0.0, style }
    };
    draw_bars(
        buf,
        area,
        &Vec::from_iter(values.iter().map(|value| value.map(bar))),
        ui.style(Role::Failed),
    );
}

/// A line for the time in which it was connected, with a stroke for each reconnect.
pub(in crate::tui) fn draw_listener(
    ui: Ui<'_>,
    buf: &mut Buffer,
    line: Rect,
    axis: Axis,
    connected: std::ops::Range<DateTime<Utc>>,
    reconnects: &[DateTime<Utc>],
) {
    for column in axis.between(ui, connected.start, connected.end) {
        paint::draw_text(buf, line.x + column, line.y, 1, "━", dim(ui, Role::Spark));
    }
    for column in reconnects.iter().flat_map(|at| axis.between(ui, *at, *at)) {
        paint::draw_text(
            buf,
            line.x + column,
            line.y,
            1,
            "╻",
            ui.style(Role::Accent).remove_modifier(Modifier::DIM),
        );
    }
}

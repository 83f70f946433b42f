//! The graphs of the Wake-ups screen, and the line of a listener.

use chrono::{DateTime, Utc};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Modifier;

use super::axis::Axis;
use super::graphs::dim;
use crate::diagnosis::series::Curve;
use crate::text::{count, millis};
use crate::tui::widgets::chart::{Bar, draw_bars, scale};
use crate::tui::{Role, Ui, paint};

/// Returns the top of its scale.
pub(in crate::tui) fn draw_rate(
    ui: Ui<'_>,
    buf: &mut Buffer,
    area: Rect,
    axis: Axis,
    curve: Curve,
) -> Option<String> {
    let values = Vec::from_iter(axis.read(ui, curve).iter().map(|column| column.value));
    draw_values(ui, buf, area, &values).map(|top| format!("{}/s", count(top as u64)))
}

/// The longest wait of each moment. Returns the top of its scale.
pub(in crate::tui) fn draw_waits(ui: Ui<'_>, buf: &mut Buffer, area: Rect, axis: Axis) -> Option<String> {
    let watched = ui.app.queue()?.row_history.waits.total.read(axis.columns());
    let mut waits_ms = Vec::new();
    for (load, oldest) in watched.iter().zip(axis.read(ui, Curve::OldestReady)) {
        waits_ms.push(load.map(|load| f64::from(load.usual)).or(oldest.value).map(|seconds| seconds * 1e3));
    }
    // Round milliseconds would be odd minutes.
    let unit = if scale(&waits_ms) > 60e3 { 60e3 } else { 1.0 };
    let waits = Vec::from_iter(waits_ms.iter().map(|ms| Some((*ms)? / unit)));
    let top = draw_values(ui, buf, area, &waits)?;
    let has_waits = waits.iter().flatten().any(|wait| *wait > 0.0);
    has_waits.then(|| if unit > 1.0 { format!("{top:.0}m") } else { millis(Some(top)) })
}

fn draw_values(ui: Ui<'_>, buf: &mut Buffer, area: Rect, values: &[Option<f64>]) -> Option<f64> {
    let top = scale(values);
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
    values.iter().any(Option::is_some).then_some(top)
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

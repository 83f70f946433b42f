//! The row of the server's notification queue. While that's nearly empty, it's only a note beside Queue.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::axis::Axis;
use super::graphs::{PROBED_COLUMNS, alert_style, dim};
use crate::diagnosis::series::Curve;
use crate::tui::widgets::chart::{Bar, draw_bars, scale};
use crate::tui::{Role, Ui};

pub(super) const NAME: &str = "Notify queue";
const SHOWN_FROM: f64 = 0.01;

/// Whether it has been in use at any time on the axis.
pub(super) fn has_row(ui: Ui<'_>) -> bool {
    let columns = Axis::new(ui, PROBED_COLUMNS).read(ui, Curve::NotifyQueue);
    columns.iter().any(|column| column.value > Some(SHOWN_FROM))
}

/// Returns the top of its scale, which goes at least up to the limit.
pub(in crate::tui) fn draw_graph(ui: Ui<'_>, buf: &mut Buffer, area: Rect, axis: Axis) -> String {
    let columns = axis.read(ui, Curve::NotifyQueue);
    let percents = Vec::from_iter(columns.iter().map(|column| Some(column.value? * 100.0)));
    let top = scale(&percents).max(ui.app.setup().thresholds.queue_usage_warn * 100.0).clamp(1.0, 100.0);
    let mut bars = Vec::new();
    for (at, percent) in (0..).zip(percents) {
        let style = match alert_style(ui, axis, at, |marks| marks.notify_queue, None) {
            Some(style) => style,
            None if percent == Some(0.0) => ui.style(Role::Border),
            None => dim(ui, Role::Spark),
        };
        bars.push(percent.map(|percent| Bar { share: percent / top, failed: 0.0, style }));
    }
    draw_bars(buf, area, &bars, ui.style(Role::Failed));
    format!("{top:.0}%")
}

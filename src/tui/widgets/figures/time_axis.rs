//! The time axis of a chart, drawn on the bottom border of its panel.

use std::time::Duration;

use chrono::{DateTime, TimeDelta};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::tui::{Role, Ui, paint};

/// Seconds between two labels. The shortest that leaves room is used.
const STEPS: [i64; 8] = [10, 30, 60, 120, 300, 600, 1200, 1800];
const LEGEND: &str = " before pgwake started ";
/// Dots between the legend and the times beside it.
const GAP: usize = 2;
const NOW: &str = " now";

/// `axis` is the border below the plot. The columns in `rebuilt` get dots, and a legend if there's room.
pub(in crate::tui) fn draw(ui: Ui<'_>, buf: &mut Buffer, axis: Rect, span: Duration, rebuilt: &[bool]) {
    let mut write = |at: usize, text: &str, role| {
        let x = axis.x + at as u16;
        paint::draw_text(buf, x, axis.y, axis.right().saturating_sub(x), text, ui.style(role));
    };
    let width = usize::from(axis.width);
    let mut is_free = vec![true; width];
    let mut take = |at: usize, cells: usize| {
        let room = is_free.get_mut(at..at + cells).filter(|room| room.iter().all(|is_free| *is_free));
        room.map(|room| room.fill(false)).is_some()
    };
    (0..width).filter(|at| rebuilt.get(*at) == Some(&true)).for_each(|at| write(at, "·", Role::Accent));
    if let Some(at) = width.checked_sub(NOW.len()).filter(|at| take(*at, NOW.len())) {
        write(at, NOW, Role::Dim);
    }
    let labels = labels(ui, width, span);
    // The legend must leave room for one time.
    if let Some((at, label)) = labels.first().filter(|(at, label)| take(*at, label.chars().count())) {
        write(*at, label, Role::Dim);
    }
    let cells = LEGEND.len() + 2 * GAP;
    let mut fitting = rebuilt.windows(cells).enumerate().filter(|(_, is)| !is.contains(&false));
    if let Some((at, _)) = fitting.find(|(at, _)| take(*at, cells)) {
        write(at + GAP, LEGEND, Role::Accent);
    }
    for (at, label) in labels {
        if take(at, label.chars().count()) {
            write(at, &label, Role::Dim);
        }
    }
}

/// Round times with their columns. Each label starts with the tick at its time.
fn labels(ui: Ui<'_>, width: usize, span: Duration) -> Vec<(usize, String)> {
    let column_s = span.as_secs_f64() / width.max(1) as f64;
    let cells = |step: i64| if step < 60 { 11.0 } else { 8.0 };
    let step = STEPS.into_iter().find(|step| *step as f64 / column_s >= cells(*step)).unwrap_or(1800);
    let offset = TimeDelta::seconds(i64::from(ui.app.setup().utc_offset_s));
    let end = (ui.app.shown_now(ui.now).wall + offset).timestamp();
    let start = end - span.as_secs().cast_signed();
    let label = |time: i64| {
        let at = DateTime::from_timestamp(time, 0)? - offset;
        let text = if step < 60 { ui.clock(at) } else { ui.app.short_clock(at, ui.now.wall) };
        Some((((time - start) as f64 / column_s) as usize, format!("└{text} ")))
    };
    (start.div_euclid(step) + 1..=end.div_euclid(step)).filter_map(|n| label(n * step)).collect()
}

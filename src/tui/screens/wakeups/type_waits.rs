//! How long the new jobs of each type wait, where no worker reports that. The graph of the longest wait shows the rhythm of polls.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::diagnosis::series::Curve;
use crate::text::{fit_middle, millis, pad_left};
use crate::tui::widgets::chart::{Bar, draw_bars, scale};
use crate::tui::widgets::figures::Axis;
use crate::tui::widgets::reading::whole_seconds;
use crate::tui::widgets::rows::Rows;
use crate::tui::{Role, Ui, paint};

const NAME: usize = 22;
const FIGURE: usize = 9;
const GRAPH_S: u64 = 120;
/// The caption and one line of bars.
const LEAST_GRAPH: u16 = 2;

pub(super) fn draw(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    let title = [
        ui.piece("How long new jobs wait", Role::Title),
        ui.piece(" · until a worker claims them", Role::Dim),
    ];
    let inner = paint::draw_padded_panel(ui, buf, area, &title, Role::Border);
    let mut rows = rows(ui, usize::from(inner.width).saturating_sub(NAME + 2 * FIGURE + 2));
    rows.truncate(usize::from((inner.height / 2).max(4).min(inner.height)));
    paint::draw_lines(buf, inner, &rows);
    let used = rows.len() as u16;
    if inner.height >= used + LEAST_GRAPH {
        draw_graph(ui, buf, Rect { y: inner.y + used, height: inner.height - used, ..inner });
    }
}

/// By the table's finished jobs, or else by the leases that pgwake has seen.
fn rows(ui: Ui<'_>, bar_cells: usize) -> Rows {
    let mut waits = ui.app.queue().map(|queue| queue.seen_waits.by_type()).unwrap_or_default();
    for line in ui.app.types().into_iter().filter(|line| line.times.wait.p50.is_some()) {
        waits.insert(&line.job_type, line.times.wait);
    }
    if waits.is_empty() {
        return vec![vec![ui.piece("— no job was seen with both its due time and its start", Role::Dim)]];
    }
    let longest_ms = waits.values().filter_map(|wait| wait.p95.or(wait.p50)).fold(1.0, f64::max);
    let cells = |ms: Option<f64>| (ms.unwrap_or(0.0) / longest_ms * bar_cells as f64).round() as usize;
    let columns = |name: &str, median: &str, high: &str| {
        format!("{}{}{}  ", fit_middle(name, NAME), pad_left(median, FIGURE), pad_left(high, FIGURE))
    };
    let mut rows = vec![vec![ui.piece(columns("type", "median", "p95"), Role::Dim)]];
    for (name, wait) in waits {
        let median = cells(wait.p50).max(1);
        rows.push(vec![
            ui.piece(
                columns(
                    if name.is_empty() { "all jobs" } else { ui.app.short_type(name, None) },
                    &millis(wait.p50),
                    &millis(wait.p95),
                ),
                Role::Text,
            ),
            ui.piece("━".repeat(median), Role::Accent),
            ui.piece("─".repeat(cells(wait.p95).saturating_sub(median)), Role::Dim),
        ]);
    }
    rows
}

fn draw_graph(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    let columns = Axis::with_span(ui, GRAPH_S, area.width).read(ui, Curve::OldestReady);
    let waits = Vec::from_iter(columns.iter().map(|column| column.value));
    if waits.iter().all(Option::is_none) {
        return;
    }
    // A peak is what matters here, so it sets the scale.
    let top = scale(&[waits.iter().flatten().copied().reduce(f64::max)]);
    let caption =
        format!("the longest wait at each moment of the last two minutes, 0 to {}", whole_seconds(top));
    paint::draw_text(buf, area.x, area.y, area.width, &caption, ui.style(Role::Dim));
    let bar = |seconds: f64| Bar {
        share: seconds / top,
        failed: 0.0,
        style: ui.style(if seconds > 0.0 { Role::Spark } else { Role::Border }),
    };
    let bars = Vec::from_iter(waits.into_iter().map(|wait| wait.map(bar)));
    draw_bars(buf, Rect { y: area.y + 1, height: area.height - 1, ..area }, &bars, ui.style(Role::Failed));
}

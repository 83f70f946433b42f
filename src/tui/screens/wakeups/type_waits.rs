//! How long the new jobs of each type wait, where no worker reports that.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::text::{fit_middle, millis, pad_left};
use crate::tui::widgets::rows::Rows;
use crate::tui::{Role, Ui, paint};

const NAME: usize = 22;
const FIGURE: usize = 9;

/// With the frame.
pub(super) fn height(ui: Ui<'_>) -> u16 {
    rows(ui, 0).len().min(1_000) as u16 + 2
}

pub(super) fn draw(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    let title = [
        ui.piece("How long new jobs wait", Role::Title),
        ui.piece(" · until a worker claims them", Role::Dim),
    ];
    let area = Rect { height: height(ui).min(area.height), ..area };
    let inner = paint::draw_padded_panel(ui, buf, area, &title, Role::Border);
    let rows = rows(ui, usize::from(inner.width).saturating_sub(NAME + 2 * FIGURE + 2));
    paint::draw_lines(buf, inner, &rows);
}

/// By the table's finished jobs, or else by the leases that pgwake has seen.
fn rows(ui: Ui<'_>, bar_cells: usize) -> Rows {
    let mut waits = ui.app.queue().map(|queue| queue.seen_waits.by_type()).unwrap_or_default();
    for line in ui.app.types().into_iter().filter(|line| line.times.wait.p50.is_some()) {
        waits.insert(&line.job_type, line.times.wait);
    }
    if waits.is_empty() {
        return vec![vec![ui.piece("— the rows don't show yet how long each type waits", Role::Dim)]];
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
                    &if name.is_empty() { "all jobs".into() } else { ui.app.short_type(name, None) },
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

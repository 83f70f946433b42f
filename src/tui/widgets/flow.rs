//! The chart of up to an hour: waiting, done and failed jobs, with marks for alerts and actions.

use std::time::Duration;

use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Layout, Rect};

use super::chart::{SCALE, draw_columns, scale};
use super::time_axis;
use crate::config::keys::Scope;
use crate::diagnosis::series::{Column, Curve};
use crate::tui::screens::events::tone_style;
use crate::tui::state::events::Tone;
use crate::tui::{Role, Ui, paint};

/// Time spans in seconds. Charts use the shortest span that covers the whole history, or else the longest span. That
/// keeps them from being mostly empty in the first minutes.
const SPANS: [u64; 8] = [30, 60, 120, 300, 600, 1200, 1800, 3600];

/// The axis for waiting jobs goes up to at least this value, because a few waiting jobs are normal.
const FEW: f64 = 20.0;

fn span(ui: Ui<'_>) -> Duration {
    let now = ui.app.shown_now(ui.now).mono;
    let known = match ui.app.series() {
        None => 0,
        // The demo's only past is the runs that its recurring job starts with.
        Some(series) if ui.app.offers(Scope::Demo) => series.length(now).as_secs(),
        Some(series) => series.known_s(now) as u64,
    };
    let fitting = SPANS.into_iter().find(|span| *span >= known).unwrap_or(SPANS[SPANS.len() - 1]);
    Duration::from_secs(ui.app.chart_span().unwrap_or(fitting))
}

/// Draws the times below `plot`, and marks the columns in which any of the curves was rebuilt from the table.
fn draw_axis(ui: Ui<'_>, buf: &mut Buffer, plot: Rect, curves: &[Vec<Column>]) {
    if plot.height == 0 || plot.width <= SCALE {
        return;
    }
    let axis = Rect::new(plot.x + SCALE, plot.bottom(), plot.width - SCALE, 1);
    let is_rebuilt = |at: usize| curves.iter().any(|curve| curve.get(at).is_some_and(|c| c.is_rebuilt));
    let rebuilt: Vec<bool> = (0..usize::from(axis.width)).map(is_rebuilt).collect();
    time_axis::draw(ui, buf, axis, span(ui), &rebuilt);
}

fn columns(ui: Ui<'_>, curve: Curve, area: Rect) -> Vec<Column> {
    let columns = usize::from(area.width.saturating_sub(SCALE)).max(1);
    let now = ui.app.shown_now(ui.now).mono;
    let series = ui.app.series();
    series.map_or_else(Vec::new, |s| s.chart(curve, columns, span(ui) / columns as u32, now))
}

fn values(columns: &[Column]) -> Vec<Option<f64>> {
    columns.iter().map(|column| column.value).collect()
}

pub(in crate::tui) fn draw(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    let title = [ui.piece("Jobs over time", Role::Title), ui.piece(" · ▲ alert ◆ action", Role::Dim)];
    let inner = paint::draw_padded_panel(ui, buf, area, &title, Role::Border);
    let curves = [Curve::Ready, Curve::Done, Curve::Failed].map(|curve| columns(ui, curve, inner));
    draw_axis(ui, buf, inner, &curves);
    let [waiting, done, failed] = curves.map(|curve| values(&curve));
    let band = Constraint::Length((inner.height / 4).max(1));
    let [marks, backlog, of_done, of_failed] =
        Layout::vertical([Constraint::Length(1), Constraint::Fill(1), band, band]).areas(inner);
    draw_marks(ui, buf, marks);
    draw_waiting(ui, buf, backlog, waiting);
    let top = scale(&done).max(scale(&failed));
    let bars: Vec<_> = done.into_iter().map(|rate| (rate, Role::Done)).collect();
    draw_columns(ui, buf, of_done, ("done/s", top), &bars);
    draw_failed(ui, buf, of_failed, failed, top);
}

/// The columns change colour while the oldest job is late.
fn draw_waiting(ui: Ui<'_>, buf: &mut Buffer, area: Rect, waiting: Vec<Option<f64>>) {
    let limit = ui.app.setup().thresholds.oldest_ready_s;
    let ages = columns(ui, Curve::OldestReady, area);
    let roles = ages.iter().map(|oldest| if oldest.value > Some(limit) { Role::Warn } else { Role::Spark });
    let top = scale(&waiting).max(FEW);
    draw_columns(ui, buf, area, ("ready", top), &waiting.into_iter().zip(roles).collect::<Vec<_>>());
}

fn draw_failed(ui: Ui<'_>, buf: &mut Buffer, area: Rect, failed: Vec<Option<f64>>, top: f64) {
    // A few failures must be higher than the line that stands for none.
    let least = top / f64::from(area.height.max(1)) / 3.9;
    let bars = failed.into_iter().map(|value| match value {
        Some(rate) if rate > 0.0 => (Some(rate.max(least)), Role::Failed),
        _ => (value, Role::Dim),
    });
    draw_columns(ui, buf, area, ("fail/s", top), &bars.collect::<Vec<_>>());
}

/// Marks the columns in which an alert fired or ended, or somebody acted. In a shared column, the action shows.
fn draw_marks(ui: Ui<'_>, buf: &mut Buffer, row: Rect) {
    let Some(queue) = ui.app.queue() else { return };
    let columns = f64::from(row.width.saturating_sub(SCALE));
    let column_s = span(ui).as_secs_f64() / columns.max(1.0);
    let now = ui.app.shown_now(ui.now);
    let newest = (now.mono.as_secs_f64() / column_s).floor();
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
        let back = newest - (at_s / column_s).floor();
        if (0.0..columns).contains(&back) {
            let (symbol, role) = tone_style(line.tone);
            paint::draw_text(buf, row.right() - 1 - back as u16, row.y, 1, symbol, ui.style(role));
        }
    }
}

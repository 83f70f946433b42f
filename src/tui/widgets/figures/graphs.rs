//! The graph of the done jobs, and that of each figure. A figure's is dim, except for the time of its alert.

use std::time::Duration;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::{Modifier, Style};

use super::axis::Axis;
use super::texts::rare_jobs;
use crate::diagnosis::Level;
use crate::diagnosis::series::{Column, Curve};
use crate::text::count;
use crate::tui::paint::Badge;
use crate::tui::state::{FigureMarks, Tile};
use crate::tui::widgets::chart::{Bar, draw_bars, scale};
use crate::tui::widgets::reading::whole_seconds;
use crate::tui::{Role, Ui, paint};

/// A few ready jobs or leases are normal, so their scales go at least this high.
const FEW_READY: f64 = 20.0;
const FEW_HELD: f64 = 4.0;
/// A curve is read in this many columns to choose the shape of its row.
pub(super) const PROBED_COLUMNS: u16 = 60;
/// By this time, a dashboard has judged its first samples.
const OPENING: Duration = Duration::from_secs(10);

struct Graph {
    curve: Curve,
    /// Its scale goes at least this high.
    least_top: f64,
    label: fn(f64) -> String,
    mark: fn(FigureMarks) -> Option<Level>,
}

fn per_second(top: f64) -> String {
    format!("{}/s", count(top as u64))
}

fn round_time(top_s: f64) -> String {
    if top_s > 60.0 && top_s % 60.0 == 0.0 {
        format!("{}m", count(top_s as u64 / 60))
    } else {
        whole_seconds(top_s)
    }
}

fn knows_claim_success(ui: Ui<'_>) -> bool {
    let Some(sample) = ui.app.sample() else { return false };
    sample.vitals.claim_success.value().or(sample.clients.claim_success.value()).is_some()
}

/// Whether the graph of the claims is more than a flat 100 %.
pub(super) fn do_claims_vary(ui: Ui<'_>) -> bool {
    let shares = Axis::new(ui, PROBED_COLUMNS).read(ui, Curve::ClaimSuccess);
    let has_dip = shares.iter().filter_map(|column| column.value).any(|share| share < 0.995);
    has_dip || !knows_claim_success(ui)
}

/// Says where the past could have come from, if it's blank and there's room.
pub(super) fn mention_history(ui: Ui<'_>, buf: &mut Buffer, line: Rect, axis: Axis) {
    const TEXTS: [&str; 2] =
        ["nobody watched; pgwake metrics keeps a history", "pgwake metrics keeps a history"];
    if ui.app.sample().is_none() || ui.app.playing().is_some() || ui.app.has_history() {
        return;
    }
    let blank = axis.read(ui, Curve::Done).iter().take_while(|column| column.value.is_none()).count();
    let is_all_blank = blank >= line.width.into();
    if let Some(text) = TEXTS.into_iter().find(|text| text.len() < blank).filter(|_| !is_all_blank) {
        paint::draw_text(buf, line.x, line.y, line.width, text, ui.style(Role::Dim));
    }
}

/// Draws the graph of a figure. Notes the columns that come from the table's past. Returns the top of its scale.
pub(super) fn draw(
    ui: Ui<'_>,
    buf: &mut Buffer,
    area: Rect,
    tile: Tile,
    axis: Axis,
    is_rebuilt: &mut [bool],
) -> Option<String> {
    let jobs = |top: f64| count(top as u64);
    let graph = match tile {
        Tile::Done => return draw_done(ui, buf, area, axis, is_rebuilt),
        Tile::Queue => {
            Graph { curve: Curve::Ready, least_top: FEW_READY, label: jobs, mark: |it| it.oldest }
        }
        Tile::Oldest => Graph {
            curve: Curve::OldestReady,
            least_top: ui.app.finding_facts(ui.now).map_or(1.0, |facts| facts.thresholds().oldest_ready_s),
            label: round_time,
            mark: |it| it.oldest,
        },
        Tile::Leases => {
            Graph { curve: Curve::Held, least_top: FEW_HELD, label: jobs, mark: |it| it.leases }
        }
        Tile::Claims if knows_claim_success(ui) => Graph {
            curve: Curve::ClaimSuccess,
            least_top: 1.0,
            label: |_| "100%".to_owned(),
            mark: |it| it.claims,
        },
        Tile::Claims => {
            Graph { curve: Curve::Claimed, least_top: 1.0, label: per_second, mark: |it| it.claims }
        }
        Tile::Reconnects => {
            draw_reconnects(ui, buf, area, axis);
            return None;
        }
    };
    let mut columns = axis.read(ui, graph.curve);
    if graph.curve == Curve::ClaimSuccess {
        for (column, earlier) in columns.iter_mut().zip(earlier_claims(ui, axis)) {
            column.value = column.value.or(earlier);
        }
    }
    let by_rows = match tile {
        Tile::Leases => add_held_leases(ui, axis, &mut columns),
        Tile::Queue | Tile::Oldest => late_before_start(ui, axis),
        _ => Vec::new(),
    };
    let values: Vec<Option<f64>> = columns.iter().map(|column| column.value).collect();
    // Round seconds would be odd minutes.
    let unit = if tile == Tile::Oldest && scale(&values) > 60.0 { 60.0 } else { 1.0 };
    let top = (scale(&Vec::from_iter(values.iter().map(|value| Some((*value)? / unit)))) * unit)
        .max(graph.least_top);
    let mut bars = Vec::new();
    for ((at, column), is_rebuilt) in (0..).zip(&columns).zip(is_rebuilt) {
        *is_rebuilt |= column.is_rebuilt;
        let style =
            match alert_style(ui, axis, at, graph.mark, by_rows.get(usize::from(at)).copied().flatten()) {
                Some(style) => style,
                None if column.value == Some(0.0) => ui.style(Role::Border),
                None => dim(ui, Role::Spark),
            };
        bars.push(column.value.map(|value| Bar { share: value / top, failed: 0.0, style }));
    }
    draw_bars(buf, area, &bars, ui.style(Role::Failed));
    values.iter().any(Option::is_some).then(|| (graph.label)(top))
}

/// The colour of a column in which a figure had an alert. `by_rows` is the level that the rows give that time.
pub(super) fn alert_style(
    ui: Ui<'_>,
    axis: Axis,
    column: u16,
    mark: fn(FigureMarks) -> Option<Level>,
    by_rows: Option<Level>,
) -> Option<Style> {
    let queue = ui.app.queue().filter(|_| !ui.app.is_stale(ui.now))?;
    let level = axis.end_of(column).and_then(|end| mark(queue.mark_history.at(end))).max(by_rows)?;
    (level > Level::Ok).then(|| ui.style(Badge::of_mark(level).role))
}

/// For each column, what workers have reported of the time before the first sample.
fn earlier_claims(ui: Ui<'_>, axis: Axis) -> Vec<Option<f64>> {
    let loads = ui.app.queue().map(|queue| queue.row_history.earlier_claims.total.read(axis.columns()));
    loads.into_iter().flatten().map(|load| Some(load?.usual.into())).collect()
}

/// Draws each lease back to its start. Returns the level of those that were stuck or blamed in each column.
fn add_held_leases(ui: Ui<'_>, axis: Axis, columns: &mut [Column]) -> Vec<Option<Level>> {
    let Some(queue) = ui.app.queue() else { return Vec::new() };
    let held = queue.row_history.leases.read(axis.columns(), |_| true);
    for ((at, column), then) in (0..).zip(columns).zip(&held) {
        if then.leases > 0 && (column.is_rebuilt || column.value.is_none()) {
            *column.value.get_or_insert(0.0) += f64::from(then.leases);
            column.is_rebuilt |= axis.end_of(at).is_none();
        }
    }
    held.iter().map(|then| then.level).collect()
}

/// The columns of the table's past in which a job was late, if the dashboard has opened on late jobs.
fn late_before_start(ui: Ui<'_>, axis: Axis) -> Vec<Option<Level>> {
    let has_opened_late =
        ui.app.queue().is_some_and(|it| it.mark_history.at(OPENING).oldest > Some(Level::Ok));
    if !has_opened_late {
        return Vec::new();
    }
    let limit_s = ui.app.finding_facts(ui.now).map(|facts| facts.thresholds().oldest_ready_s);
    axis.read(ui, Curve::OldestReady)
        .iter()
        .map(|then| (then.is_rebuilt && then.value > limit_s).then_some(Level::Warn))
        .collect()
}

/// Draws the jobs that succeeded, with the failed attempts on top.
fn draw_done(
    ui: Ui<'_>,
    buf: &mut Buffer,
    area: Rect,
    axis: Axis,
    is_rebuilt: &mut [bool],
) -> Option<String> {
    let (done, failed) = (axis.read(ui, Curve::Done), axis.read(ui, Curve::Failed));
    let mut totals = Vec::new();
    for ((done, failed), is_rebuilt) in done.iter().zip(&failed).zip(is_rebuilt) {
        // Failures alone would look as if no job had succeeded.
        let total = done.value.map(|done| done + failed.value.unwrap_or(0.0));
        *is_rebuilt |= total.is_some() && (done.is_rebuilt || failed.is_rebuilt);
        totals.push(total);
    }
    let are_rare = rare_jobs(ui).is_some();
    let top = scale(&totals);
    let mut bars = Vec::new();
    for (total, failed) in totals.iter().zip(&failed) {
        bars.push(total.map(|total| Bar {
            // Each rare job is a tick.
            share: if are_rare && total > 0.0 { 1.0 } else { total / top },
            failed: if total > 0.0 { failed.value.unwrap_or(0.0) / total } else { 0.0 },
            style: ui.style(if total > 0.0 { Role::Done } else { Role::Border }),
        }));
    }
    draw_bars(buf, area, &bars, ui.style(Role::Failed));
    (totals.iter().any(Option::is_some) && !are_rare).then(|| per_second(top))
}

pub(super) fn dim(ui: Ui<'_>, role: Role) -> Style {
    ui.style(role).add_modifier(Modifier::DIM)
}

/// Dots for the time that was watched, and a stroke for each reconnect.
fn draw_reconnects(ui: Ui<'_>, buf: &mut Buffer, area: Rect, axis: Axis) {
    let Some((queue, sample)) = ui.app.queue().zip(ui.app.sample()) else { return };
    if queue.reconnects.of_workers == 0 && !sample.watches_reconnects() {
        return;
    }
    for ((x, column), earlier) in (area.x..).zip(axis.read(ui, Curve::Ready)).zip(earlier_claims(ui, axis))
    {
        if column.value.is_some() && !column.is_rebuilt || earlier.is_some() {
            paint::draw_text(buf, x, area.y, 1, "·", ui.style(Role::Dim));
        }
    }
    for (one, _) in queue.reconnects.recent_of_workers() {
        if let Some(column) = axis.column_of(one.noticed.as_secs_f64()) {
            paint::draw_text(buf, area.x + column, area.y, 1, "╻", ui.style(Role::Accent));
        }
    }
}

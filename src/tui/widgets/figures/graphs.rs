//! The graph of each figure. It's dim, except for the time of its alert.

use std::time::Duration;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::{Modifier, Style};

use crate::diagnosis::Level;
use crate::diagnosis::series::{Column, Curve};
use crate::text::{count, width};
use crate::tui::paint::Badge;
use crate::tui::state::{FigureMarks, Tile};
use crate::tui::widgets::chart::{draw_bar, scale};
use crate::tui::widgets::reading::whole_seconds;
use crate::tui::{Role, Ui, paint};

/// Seconds that the axis can show. It takes the shortest that covers the data.
const SPANS: [u64; 13] = [60, 90, 120, 180, 240, 300, 420, 600, 900, 1200, 1800, 2700, 3600];
/// A few ready jobs or leases are normal, so their scales go at least this high.
const FEW_READY: f64 = 20.0;
const FEW_HELD: f64 = 4.0;

/// The time that all graphs show.
#[derive(Clone, Copy)]
pub(super) struct Axis {
    pub span: Duration,
    columns: u16,
    /// By the monotonic clock.
    now: Duration,
}

impl Axis {
    /// It covers the samples. It goes further back only to the start of a problem, because the table remembers just a few
    /// of the figures.
    pub(super) fn new(ui: Ui<'_>, columns: u16) -> Self {
        let now = ui.app.shown_now(ui.now).mono;
        let mut seconds = 0.0;
        if let Some(series) = ui.app.series() {
            let rows = ui.app.problem_rows(ui.now);
            let start =
                rows.first().filter(|worst| worst.level() > Level::Ok).and_then(|worst| worst.since);
            let lasted_s =
                start.map_or(0.0, |since| (ui.app.server_now(ui.now) - since.at).as_seconds_f64());
            seconds = series.length(now).as_secs_f64().max(lasted_s.min(series.known_s(now)));
        }
        let fitting =
            SPANS.into_iter().find(|span| *span as f64 >= seconds).unwrap_or(SPANS[SPANS.len() - 1]);
        Self { span: Duration::from_secs(ui.app.chart_span().unwrap_or(fitting)), columns, now }
    }

    fn step(self) -> Duration {
        self.span / u32::from(self.columns.max(1))
    }

    fn newest(self) -> f64 {
        (self.now.as_secs_f64() / self.step().as_secs_f64()).floor()
    }

    /// `at_s` is by the monotonic clock, and negative before pgwake started.
    pub(super) fn column_of(self, at_s: f64) -> Option<u16> {
        let back = self.newest() - (at_s / self.step().as_secs_f64()).floor();
        (0.0..f64::from(self.columns)).contains(&back).then(|| self.columns - 1 - back as u16)
    }

    /// `None` before pgwake started.
    fn end_of(self, column: u16) -> Option<Duration> {
        let steps = self.newest() + 1.0 - f64::from(self.columns - 1 - column);
        (steps > 0.0).then(|| self.step().mul_f64(steps).min(self.now))
    }

    fn read(self, ui: Ui<'_>, curve: Curve) -> Vec<Column> {
        let series = ui.app.series();
        series.map_or_else(Vec::new, |it| it.chart(curve, self.columns.into(), self.step(), self.now))
    }
}

struct Graph {
    curve: Curve,
    /// Its scale goes at least this high.
    least_top: f64,
    label: fn(f64) -> String,
    mark: fn(FigureMarks) -> Option<Level>,
}

/// Draws the graph of a figure, or with `None` that of the done jobs. Notes the columns that come from the table's past.
pub(super) fn draw(
    ui: Ui<'_>,
    buf: &mut Buffer,
    area: Rect,
    tile: Option<Tile>,
    axis: Axis,
    is_rebuilt: &mut [bool],
) {
    let jobs = |top: f64| count(top as u64);
    let per_second = |top: f64| format!("{}/s", count(top as u64));
    let limit_s = ui.app.finding_facts(ui.now).map_or(1.0, |facts| facts.thresholds().oldest_ready_s);
    let graph = match tile {
        Some(Tile::Queue) => {
            Graph { curve: Curve::Ready, least_top: FEW_READY, label: jobs, mark: |it| it.oldest }
        }
        Some(Tile::Oldest) => Graph {
            curve: Curve::OldestReady,
            least_top: limit_s,
            label: whole_seconds,
            mark: |it| it.oldest,
        },
        Some(Tile::Leases) => {
            Graph { curve: Curve::Held, least_top: FEW_HELD, label: jobs, mark: |it| it.leases }
        }
        Some(Tile::Claims) => {
            Graph { curve: Curve::Claimed, least_top: 1.0, label: per_second, mark: |it| it.claims }
        }
        Some(Tile::Reconnects) => return draw_reconnects(ui, buf, area, axis),
        None => Graph { curve: Curve::Done, least_top: 1.0, label: per_second, mark: |_| None },
    };
    let columns = axis.read(ui, graph.curve);
    let values: Vec<Option<f64>> = columns.iter().map(|column| column.value).collect();
    let top = scale(&values).max(graph.least_top);
    for ((at, column), is_rebuilt) in (0..).zip(&columns).zip(is_rebuilt) {
        let Some(value) = column.value else { continue };
        *is_rebuilt |= column.is_rebuilt;
        let marks = ui.app.queue().zip(axis.end_of(at)).map(|(queue, end)| queue.mark_history.at(end));
        let style = match marks.and_then(graph.mark) {
            Some(level) if level > Level::Ok && !ui.app.is_stale(ui.now) => {
                ui.style(Badge::of_mark(level).role)
            }
            _ => dim(ui, if tile.is_some() { Role::Spark } else { Role::Done }),
        };
        draw_bar(buf, Rect { x: area.x + at, width: 1, ..area }, value / top, style);
    }
    if tile.is_none() {
        draw_failures(ui, buf, area, axis, &values);
    }
    if area.height > 1 && values.iter().any(Option::is_some) {
        draw_scale(ui, buf, area, &(graph.label)(top));
    }
}

/// The line to the left of a graph, with its highest value.
fn draw_scale(ui: Ui<'_>, buf: &mut Buffer, area: Rect, top: &str) {
    let cells = width(top) as u16;
    paint::draw_text(buf, area.x.saturating_sub(cells + 1), area.y, cells, top, ui.style(Role::Dim));
    for y in area.top()..area.bottom() {
        paint::draw_text(
            buf,
            area.x - 1,
            y,
            1,
            if y == area.y { "┐" } else { "│" },
            ui.style(Role::Border),
        );
    }
}

fn dim(ui: Ui<'_>, role: Role) -> Style {
    ui.style(role).add_modifier(Modifier::DIM)
}

/// Puts `×` on top of each column in which attempts failed. In a single line, they must outnumber the successes.
fn draw_failures(ui: Ui<'_>, buf: &mut Buffer, area: Rect, axis: Axis, done: &[Option<f64>]) {
    for ((x, failed), done) in (area.x..).zip(axis.read(ui, Curve::Failed)).zip(done) {
        let are_most = failed.value > Some(done.unwrap_or(0.0));
        if are_most || failed.value > Some(0.0) && area.height > 1 {
            let style = if are_most { ui.style(Role::Failed) } else { dim(ui, Role::Failed) };
            paint::draw_text(buf, x, area.y, 1, "×", style);
        }
    }
}

/// Dots for the time that was watched, and a stroke for each reconnect.
fn draw_reconnects(ui: Ui<'_>, buf: &mut Buffer, area: Rect, axis: Axis) {
    let Some((queue, sample)) = ui.app.queue().zip(ui.app.sample()) else { return };
    if queue.reconnects.total() == 0 && !sample.watches_reconnects() {
        return;
    }
    for (x, column) in (area.x..).zip(axis.read(ui, Curve::Ready)) {
        if column.value.is_some() && !column.is_rebuilt {
            paint::draw_text(buf, x, area.y, 1, "·", ui.style(Role::Dim));
        }
    }
    for one in &queue.reconnects.recent {
        if let Some(column) = axis.column_of(one.noticed.as_secs_f64()) {
            paint::draw_text(buf, area.x + column, area.y, 1, "╻", ui.style(Role::Accent));
        }
    }
}

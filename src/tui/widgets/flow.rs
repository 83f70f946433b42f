//! Charts of up to an hour: waiting jobs, and jobs per second.

use std::time::Duration;

use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Layout, Rect};

use super::chart::{SCALE, draw_columns, scale};
use super::reading::{format_count, format_reading};
use super::time_axis;
use crate::diagnosis::series::{Column, Curve};
use crate::model::Reading;
use crate::text::{age, count, rate};
use crate::tui::{Role, Ui, paint};

/// Time spans in seconds. Charts use the shortest span that covers the whole history, or else the longest span. That
/// keeps them from being mostly empty in the first minutes.
const SPANS: [u64; 8] = [30, 60, 120, 300, 600, 1200, 1800, 3600];

/// The axis for waiting jobs goes up to at least this value, because a few waiting jobs are normal.
const FEW: f64 = 20.0;

fn span(ui: Ui<'_>) -> Duration {
    let known = ui.app.series().map_or(0.0, |s| s.known_s(ui.app.shown_now(ui.now).mono)) as u64;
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

/// Waiting jobs. The columns change colour while the oldest job is late.
pub(in crate::tui) fn draw_waiting(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    let mut title = vec![ui.piece("Waiting jobs", Role::Title)];
    if let Some(s) = ui.app.sample() {
        let ready = format_reading(ui, &s.counts.ready, format_count(&s.counts.ready));
        title.push(ui.piece(format!(" · {}", ready.value), ready.role));
        let scheduled = s.counts.scheduled.value().filter(|n| **n > 0);
        let scheduled = scheduled.map(|n| format!("{} scheduled", s.counts.scheduled.quality().count(*n)));
        let blocked = s.counts.blocked.as_ref().filter(|jobs| jobs.value().is_some_and(|n| *n > 0));
        let blocked =
            blocked.map(|jobs| format!("{} blocked", format_reading(ui, jobs, format_count(jobs)).value));
        let mark = s.vitals.oldest_ready.quality().mark();
        let oldest =
            s.vitals.oldest_ready.current().copied().flatten().map(|s| format!("oldest {mark}{}", age(s)));
        let types = ui.app.types().into_iter().filter(|line| ui.app.pause_of(&line.job_type).is_some());
        let paused: u64 = types.filter_map(|line| line.jobs[0]).sum();
        let paused = (paused > 0).then(|| format!("{} paused", count(paused)));
        let more = [ready.note, paused, oldest, blocked, scheduled].into_iter().flatten();
        title.extend(more.map(|text| ui.piece(format!(" · {text}"), Role::Dim)));
    }
    let inner = paint::draw_padded_panel(ui, buf, area, &title, Role::Border);
    let curves = [columns(ui, Curve::Ready, inner)];
    draw_axis(ui, buf, inner, &curves);
    let waiting = values(&curves[0]);
    let limit = ui.app.setup().thresholds.oldest_ready_s;
    let late = values(&columns(ui, Curve::OldestReady, inner));
    let role =
        |oldest: &Option<f64>| if oldest.is_some_and(|s| s > limit) { Role::Warn } else { Role::Spark };
    let top = scale(&waiting).max(FEW);
    let bars: Vec<_> = waiting.into_iter().zip(late.iter().map(role)).collect();
    draw_columns(ui, buf, inner, ("0", top), &bars);
}

/// New and finished jobs per second, and failed attempts if there were any, on the same scale.
pub(in crate::tui) fn draw_rates(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    let now = ui.app.shown_now(ui.now).mono;
    let mut title = Vec::new();
    for (curve, name, role) in [
        (Curve::Arrived, "in", Role::Arrived),
        (Curve::Done, "done", Role::Done),
        (Curve::Failed, "attempts fail", Role::Failed),
    ] {
        let value = ui.app.series().and_then(|s| s.rate(curve, now));
        if curve == Curve::Failed && value.is_none_or(|v| v == 0.0) {
            continue;
        }
        let value = value.map_or_else(|| "—".to_owned(), rate);
        let gap = if title.is_empty() { "" } else { " · " };
        title.push(ui.piece(format!("{gap}{value} {name}"), role));
    }
    title.extend(missing_rate(ui).map(|why| ui.piece(format!(" · {why}"), Role::Unknown)));
    let inner = paint::draw_padded_panel(ui, buf, area, &title, Role::Border);
    let curves = [Curve::Arrived, Curve::Done, Curve::Failed].map(|curve| columns(ui, curve, inner));
    draw_axis(ui, buf, inner, &curves);
    let rates = curves.map(|curve| values(&curve));
    let has_failures = rates[2].iter().flatten().any(|rate| *rate > 0.0);
    let count = if has_failures { 3 } else { 2 };
    // The first band gets the spare rows, so that the scale stands at the top.
    let height = |at: u16| Constraint::Length((inner.height + count - 1 - at) / count);
    let bands = Layout::vertical((0..count).map(height)).split(inner);
    let top = rates.iter().map(|r| scale(r)).fold(1.0, f64::max);
    let names = [("in", Role::Arrived), ("done", Role::Done), ("fail", Role::Failed)];
    for ((band, rates), (name, role)) in bands.iter().zip(rates).zip(names) {
        // A few failures must be higher than the line that stands for none.
        let least = top / f64::from(band.height.max(1)) / 3.9;
        let bar = |value: Option<f64>| match value {
            Some(rate) if role == Role::Failed && rate > 0.0 => (Some(rate.max(least)), role),
            _ if role == Role::Failed => (value, Role::Dim),
            _ => (value, role),
        };
        draw_columns(ui, buf, *band, (name, top), &rates.into_iter().map(bar).collect::<Vec<_>>());
    }
}

/// Why a rate is missing: `done: no privilege`.
fn missing_rate(ui: Ui<'_>) -> Option<String> {
    let flow = &ui.app.sample()?.flow;
    let why = |name: &str, r: &Reading<f64>| match r.value() {
        Some(_) => None,
        None => r.trouble().map(|why| format!("{name}: {why}")),
    };
    why("in", &flow.arrived).or_else(|| why("done", &flow.done))
}

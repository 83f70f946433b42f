//! Charts of the last few minutes: waiting jobs, and jobs per second.

use std::time::Duration;

use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Layout, Rect};

use super::chart::{SCALE, draw_columns, scale};
use super::reading::{format_count, format_reading};
use crate::diagnosis::series::Curve;
use crate::model::Reading;
use crate::text::{age, count, rate};
use crate::tui::paint::{self, Piece};
use crate::tui::{Role, Ui};

/// Time spans in seconds. Charts use the shortest span that covers the whole history, or else the longest span. That
/// keeps them from being mostly empty in the first minutes.
const SPANS: [u64; 4] = [30, 60, 120, 300];

/// The axis for waiting jobs goes up to at least this value, because a few waiting jobs are normal.
const FEW: f64 = 20.0;

fn span(ui: Ui<'_>) -> Duration {
    let length = ui.app.series().map_or(0, |s| s.length(ui.app.shown_now(ui.now).mono).as_secs());
    Duration::from_secs(SPANS.into_iter().find(|span| *span >= length).unwrap_or(SPANS[SPANS.len() - 1]))
}

/// Draws a panel with the charts' start time on its bottom border.
fn draw_panel(ui: Ui<'_>, buf: &mut Buffer, area: Rect, title: &[Piece]) -> Rect {
    let inner = paint::draw_padded_panel(ui, buf, area, title, Role::Border);
    let since = format!(" since {} ", ui.app.clock(ui.app.shown_now(ui.now).wall - span(ui)));
    if inner.height > 0 {
        paint::draw_text(
            buf,
            inner.x + SCALE - 1,
            area.bottom() - 1,
            inner.width,
            &since,
            ui.style(Role::Dim),
        );
    }
    inner
}

fn columns(ui: Ui<'_>, curve: Curve, area: Rect) -> Vec<Option<f64>> {
    let columns = usize::from(area.width.saturating_sub(SCALE)).max(1);
    let now = ui.app.shown_now(ui.now).mono;
    let series = ui.app.series();
    series.map_or_else(Vec::new, |s| s.columns(curve, columns, span(ui) / columns as u32, now))
}

/// Waiting jobs. The columns change colour while the oldest job is late.
pub(in crate::tui) fn draw_waiting(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    let mut title = vec![ui.piece("Waiting jobs", Role::Title)];
    if let Some(s) = ui.app.sample() {
        let ready = format_reading(ui, &s.counts.ready, format_count(&s.counts.ready));
        title.push(ui.piece(format!(" · {}", ready.value), ready.role));
        let scheduled =
            s.counts.scheduled.value().filter(|n| **n > 0).map(|n| format!("{} scheduled", count(*n)));
        let blocked = s.counts.blocked.as_ref().filter(|jobs| jobs.value().is_some_and(|n| *n > 0));
        let blocked =
            blocked.map(|jobs| format!("{} blocked", format_reading(ui, jobs, format_count(jobs)).value));
        let oldest =
            s.vitals.oldest_ready.current().copied().flatten().map(|s| format!("oldest {}", age(s)));
        let types = ui.app.types().into_iter().filter(|line| ui.app.pause_of(&line.job_type).is_some());
        let paused: u64 = types.filter_map(|line| line.jobs[0]).sum();
        let paused = (paused > 0).then(|| format!("{} paused", count(paused)));
        let more = [ready.note, paused, oldest, blocked, scheduled].into_iter().flatten();
        title.extend(more.map(|text| ui.piece(format!(" · {text}"), Role::Dim)));
    }
    let inner = draw_panel(ui, buf, area, &title);
    let waiting = columns(ui, Curve::Ready, inner);
    let limit = ui.app.setup().thresholds.oldest_ready_s;
    let late = columns(ui, Curve::OldestReady, inner);
    let role =
        |oldest: &Option<f64>| if oldest.is_some_and(|s| s > limit) { Role::Warn } else { Role::Spark };
    let top = scale(&waiting).max(FEW);
    let bars: Vec<_> = waiting.into_iter().zip(late.iter().map(role)).collect();
    draw_columns(ui, buf, inner, ("0", top), &bars);
}

/// New and finished jobs per second, on the same scale.
pub(in crate::tui) fn draw_rates(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    let now = ui.app.shown_now(ui.now).mono;
    let mut title = Vec::new();
    for (curve, name, role) in [
        (Curve::Arrived, "in", Role::Arrived),
        (Curve::Done, "done", Role::Done),
        (Curve::Failed, "failed", Role::Failed),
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
    let inner = draw_panel(ui, buf, area, &title);
    let halves: [Rect; 2] = Layout::vertical([Constraint::Fill(1), Constraint::Fill(1)]).areas(inner);
    let rates = [Curve::Arrived, Curve::Done].map(|curve| columns(ui, curve, inner));
    let top = rates.iter().map(|r| scale(r)).fold(1.0, f64::max);
    for ((half, rates), (name, role)) in
        halves.into_iter().zip(rates).zip([("in", Role::Arrived), ("done", Role::Done)])
    {
        let bars: Vec<_> = rates.into_iter().map(|value| (value, role)).collect();
        draw_columns(ui, buf, half, (name, top), &bars);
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

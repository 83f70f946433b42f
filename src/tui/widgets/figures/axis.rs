//! The time that all graphs of a screen show.

use std::ops::Range;
use std::time::Duration;

use chrono::{DateTime, Utc};

use super::texts::rare_jobs;
use crate::diagnosis::series::{Column, Curve};
use crate::tui::Ui;
use crate::tui::state::Columns;

/// Seconds that the axis can show.
const SPANS: [u64; 12] = [30, 60, 120, 180, 300, 420, 600, 900, 1200, 1800, 2700, 3600];
/// It goes further back only for a problem, or where jobs are rare.
const USUAL_S: f64 = 900.0;
/// The start of a problem has this much of its age before it, to compare with.
const BEFORE_START: f64 = 0.1;

#[derive(Clone, Copy)]
pub(in crate::tui) struct Axis {
    pub span: Duration,
    columns: u16,
    /// By the monotonic clock.
    now: Duration,
}

impl Axis {
    /// The longest span that the data fill, or the shortest that has the start of the leading problem. A person's choice wins.
    pub(in crate::tui) fn new(ui: Ui<'_>, columns: u16) -> Self {
        let now = ui.app.shown_now(ui.now).mono;
        let mut known_s = ui.app.series().map_or(0.0, |series| series.known_s(now));
        // Further back than the workers' own past, only some rows would be filled.
        if let Some(start_s) = ui.app.queue().and_then(|queue| queue.row_history.reported_from_s) {
            known_s = known_s.min(now.as_secs_f64() - start_s);
        }
        let wanted_s = if rare_jobs(ui).is_some() { known_s } else { known_s.min(USUAL_S) };
        let filled = SPANS.into_iter().rfind(|span| *span as f64 <= wanted_s).unwrap_or(SPANS[0]);
        let rows = ui.app.problem_rows(ui.now);
        let start = rows.first().filter(|worst| !worst.is_quiet()).and_then(|worst| worst.since);
        let lasted_s = start.map_or(0.0, |since| (ui.app.server_now(ui.now) - since.at).as_seconds_f64());
        let mut needed_s = lasted_s * (1.0 + BEFORE_START);
        let longest = SPANS[SPANS.len() - 1];
        // No span has that start, so a longer one is only worth what it shows.
        if lasted_s > longest as f64 {
            let first_lease_s = ui.app.queue().and_then(|queue| queue.row_history.leases.start_s());
            needed_s = known_s.max(first_lease_s.map_or(0.0, |at_s| now.as_secs_f64() - at_s));
        }
        let with_start = SPANS.into_iter().find(|span| *span as f64 >= needed_s).unwrap_or(longest);
        Self::with_span(ui, ui.app.chart_span().unwrap_or(filled.max(with_start)), columns)
    }

    pub(in crate::tui) fn with_span(ui: Ui<'_>, seconds: u64, columns: u16) -> Self {
        Self { span: Duration::from_secs(seconds), columns, now: ui.app.shown_now(ui.now).mono }
    }

    fn step(self) -> Duration {
        self.span / u32::from(self.columns.max(1))
    }

    fn newest(self) -> f64 {
        (self.now.as_secs_f64() / self.step().as_secs_f64()).floor()
    }

    pub(super) fn columns(self) -> Columns {
        let width_s = self.step().as_secs_f64();
        let from_s = (self.newest() + 1.0 - f64::from(self.columns)) * width_s;
        Columns { from_s, width_s, count: self.columns.into(), now_s: self.now.as_secs_f64() }
    }

    /// `at_s` is by the monotonic clock, and negative before pgwake started.
    pub(super) fn column_of(self, at_s: f64) -> Option<u16> {
        let back = self.newest() - (at_s / self.step().as_secs_f64()).floor();
        (0.0..f64::from(self.columns)).contains(&back).then(|| self.columns - 1 - back as u16)
    }

    /// The columns that this time touches. It's by the server's clock.
    pub(in crate::tui) fn between(
        self,
        ui: Ui<'_>,
        from: DateTime<Utc>,
        until: DateTime<Utc>,
    ) -> Range<u16> {
        let server_now = ui.app.server_now(ui.now);
        let at_s = |at: DateTime<Utc>| self.now.as_secs_f64() - (server_now - at).as_seconds_f64().max(0.0);
        let columns = self.columns().between(at_s(from), at_s(until));
        columns.start as u16..columns.end as u16
    }

    /// `None` before pgwake started.
    pub(super) fn end_of(self, column: u16) -> Option<Duration> {
        let steps = self.newest() + 1.0 - f64::from(self.columns - 1 - column);
        (steps > 0.0).then(|| self.step().mul_f64(steps).min(self.now))
    }

    pub(in crate::tui) fn read(self, ui: Ui<'_>, curve: Curve) -> Vec<Column> {
        let series = ui.app.series();
        series.map_or_else(Vec::new, |it| it.chart(curve, self.columns.into(), self.step(), self.now))
    }
}

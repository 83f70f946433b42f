//! How long new jobs wait, with and without a wake-up.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::model::Counters;
use crate::text::{count, counted, fit, millis, pad_left, width};
use crate::tui::{Role, Ui, paint};

pub(super) const HEIGHT: u16 = 5;

fn sum_of_counters(ui: Ui<'_>) -> Option<Counters> {
    let rows = ui.app.sample()?.workers.value()?;
    Some(rows.iter().fold(Counters::default(), |sum, row| sum.plus(&row.counters)))
}

pub(super) fn draw(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    let title = [
        ui.piece("How long new jobs wait", Role::Title),
        ui.piece(" · median time until a worker claims them", Role::Dim),
    ];
    let inner = paint::draw_padded_panel(ui, buf, area, &title, Role::Border);
    let Some(queue) = ui.app.queue() else { return };
    let waits = queue.steps.median_waits();
    let counters = sum_of_counters(ui);
    let found = counters.map(|c| [c.found_notify, c.found_fallback - c.found_timed]);
    let longest = waits.iter().flatten().copied().fold(1.0, f64::max);
    let mut lines = Vec::new();
    for (i, (name, role)) in
        [("found by a wake-up", Role::Ok), ("found by the timer", Role::Warn)].into_iter().enumerate()
    {
        let jobs = found.map_or("—".to_owned(), |n| counted(n[i].max(0).unsigned_abs(), "job"));
        let bar = usize::from(inner.width).saturating_sub(19 + 9 + 16).min(60);
        let cells = waits[i].map_or(0, |ms| ((ms / longest * bar as f64).round() as usize).max(1));
        lines.push(vec![
            ui.piece(fit(name, 19), Role::Text),
            ui.piece(pad_left(&millis(waits[i]), 8), Role::Text),
            ui.piece(format!(" {}", fit(&"█".repeat(cells), bar)), role),
            ui.piece(format!(" {jobs}"), Role::Dim),
        ]);
    }
    let fresh = ui.app.sample().filter(|_| !ui.app.is_stale(ui.now));
    let waiting = fresh.and_then(|s| s.counts.ready.current()).map(|n| count(*n));
    let waiting = waiting.unwrap_or_else(|| "—".to_owned());
    let text = "If a wake-up gets lost, its job is late, but not lost.";
    let mut last =
        vec![ui.piece(format!("{}{}", fit("not found yet", 19), pad_left(&waiting, 8)), Role::Text)];
    if usize::from(inner.width) > 30 + width(text) {
        last.push(ui.piece(format!(" {text}"), Role::Dim));
    }
    lines.push(last);
    paint::draw_lines(buf, inner, &lines);
}

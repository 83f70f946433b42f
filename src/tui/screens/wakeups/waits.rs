//! How long new jobs wait, with and without a wake-up.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::config::keys::Action;
use crate::model::Counters;
use crate::text::{count, counted, fit, millis, pad_left, width};
use crate::tui::{Role, Ui, paint};

pub(super) const HEIGHT: u16 = 5;
const LABEL: usize = 27;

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
    let reported = counters
        .map(|c| [c.found_notify, c.found_fallback - c.found_timed].map(|n| n.max(0).unsigned_abs()));
    let found = queue.steps.jobs_found().or(reported);
    let longest = waits.iter().flatten().copied().fold(1.0, f64::max);
    let mut lines = Vec::new();
    for (i, (name, role)) in
        [("with a wake-up", Role::Ok), ("wake-up lost, by the timer", Role::Warn)].into_iter().enumerate()
    {
        let jobs = found.map_or("—".to_owned(), |n| counted(n[i], "job"));
        let bar = usize::from(inner.width).saturating_sub(LABEL + 9 + 16).min(60);
        let cells = waits[i].map_or(0, |ms| ((ms / longest * bar as f64).round() as usize).max(1));
        let mut shown = ui.piece(format!(" {}", fit(&"█".repeat(cells), bar)), role);
        if i == 1 && waits[i].is_none() && !ui.app.setup().faults.is_empty() {
            let hint = format!("none yet; {} can mute them", ui.app.keys().key_text(Action::Faults));
            shown = ui.piece(format!(" {}", fit(&hint, bar)), Role::Dim);
        }
        lines.push(vec![
            ui.piece(fit(name, LABEL), Role::Text),
            ui.piece(pad_left(&millis(waits[i]), 8), Role::Text),
            shown,
            ui.piece(format!(" {jobs}"), Role::Dim),
        ]);
    }
    let fresh = ui.app.sample().filter(|_| !ui.app.is_stale(ui.now));
    let waiting = fresh.and_then(|s| s.counts.ready.current()).map(|n| count(*n));
    let waiting = waiting.unwrap_or_else(|| "—".to_owned());
    let text = "If a wake-up gets lost, its job is late, but not lost.";
    let mut last =
        vec![ui.piece(
            format!("{}{}", fit("jobs still waiting now", LABEL), pad_left(&waiting, 8)),
            Role::Text,
        )];
    if usize::from(inner.width) > LABEL + 11 + width(text) {
        last.push(ui.piece(format!(" {text}"), Role::Dim));
    }
    lines.push(last);
    paint::draw_lines(buf, inner, &lines);
}

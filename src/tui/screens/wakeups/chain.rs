//! The four links from a commit to its claim. A broken one is marked.

use std::time::Duration;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::listeners::Listeners;
use crate::diagnosis::series::Curve;
use crate::diagnosis::{Break, describe_links};
use crate::text::{fit, rate, width};
use crate::tui::{Role, Ui, paint};

pub(super) const LINES: u16 = 2;
/// What the screen says about claims and waits is about this many seconds.
pub(super) const LATELY_S: u64 = 30;
const NAMES: [&str; 4] = ["jobs added", "wake-ups heard", "workers listening", "claimed"];
const SHORT_NAMES: [&str; 4] = ["added", "heard", "listening", "claimed"];
const ARROW: &str = "  ──▶  ";
/// The names are short in a panel that's narrower than this.
const WIDE_FROM: u16 = 76;

pub(super) fn rate_of(ui: Ui<'_>, curve: Curve) -> String {
    let now = ui.app.shown_now(ui.now).mono;
    ui.app.series().and_then(|series| series.rate(curve, now)).map_or("—".to_owned(), rate)
}

/// Whether a rate has been above 0.
pub(super) fn has_lately(ui: Ui<'_>, curve: Curve) -> bool {
    let span = Duration::from_secs(LATELY_S);
    let now = ui.app.shown_now(ui.now).mono;
    ui.app.series().and_then(|series| series.mean(curve, span, now)).is_some_and(|rate| rate > 0.0)
}

pub(super) fn draw(ui: Ui<'_>, buf: &mut Buffer, area: Rect, listeners: &Listeners) {
    let Some(links) = ui.app.finding_facts(ui.now).map(describe_links) else { return };
    let figure = |text: String, is_broken: bool| match is_broken {
        true => (format!("▲ {text}"), Role::Warn),
        false => (text, Role::Text),
    };
    let is_unanswered = links.missing == Some(Break::Unanswered);
    let mut listening = listeners.describe_count();
    // The sessions of pgwake's own workers aren't among the listeners.
    let reporting = ui.app.sample().filter(|it| it.workers.current().is_some_and(|all| !all.is_empty()));
    if let Some(alive @ 1..) = reporting.and_then(|it| it.workers_alive().current().copied())
        && !listeners.are_any_there()
    {
        listening = format!("{alive} alive");
    }
    if is_unanswered {
        listening = if listeners.are_any_there() { "none answers" } else { "none" }.to_owned();
    }
    let heard = if links.missing == Some(Break::Unsent) {
        "none is sent".to_owned()
    } else {
        rate_of(ui, Curve::WakeUps)
    };
    let figures = [
        figure(rate_of(ui, Curve::Arrived), false),
        figure(heard, links.is_fault && links.missing == Some(Break::Unsent)),
        figure(listening, links.is_fault && is_unanswered || listeners.has_any_left()),
        if links.claimed.is_empty() { ("—".to_owned(), Role::Dim) } else { figure(links.claimed, false) },
    ];
    let names = if area.width >= WIDE_FROM { NAMES } else { SHORT_NAMES };
    let mut lines = [Vec::new(), Vec::new()];
    for (at, (name, (text, role))) in names.into_iter().zip(figures).enumerate() {
        let is_last = at + 1 == NAMES.len();
        lines[0]
            .extend([ui.piece(name, Role::Text), ui.piece(if is_last { "" } else { ARROW }, Role::Dim)]);
        lines[1].push(ui.piece(if is_last { text } else { fit(&text, width(name) + width(ARROW)) }, role));
    }
    paint::draw_lines(buf, area, &lines);
}

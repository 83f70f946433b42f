//! Details of an event, and the events that mention a worker or a type.

use super::page::Page;
use crate::diagnosis::find;
use crate::text::ago;
use crate::tui::Role;
use crate::tui::screens::events::{pieces, tone_style};
use crate::tui::state::events::{Kind, Line};
use crate::tui::widgets::alerts::runbook_rows;

/// Only this many of the newest events are searched for a name.
const SEARCHED: usize = 200;

pub(super) fn event(page: &mut Page<'_>, line: &Line) -> String {
    let ui = page.ui;
    let (symbol, role) = tone_style(line.tone);
    page.text(&format!("{symbol} {}", line.on_screen()), if role == Role::Dim { Role::Text } else { role });
    page.gap();
    let since = (ui.app.shown_now(ui.now).wall - line.wall).as_seconds_f64();
    let workers = match &line.kind {
        Kind::Workers(_, names) if names.len() > 1 => names.join(", "),
        _ => String::new(),
    };
    page.fields([
        ("time", format!("{}, {}", ui.clock(line.wall), ago(since))),
        ("workers", workers),
        ("job", line.job.as_ref().map(|(queue, id)| format!("{id} of {queue}")).unwrap_or_default()),
    ]);
    if let Some((_, alert)) = line.alert.and_then(find) {
        page.heading("This alert now");
        page.rows.extend(runbook_rows(ui, alert, page.cells));
    }
    "Event".to_owned()
}

pub(super) fn list_about(page: &mut Page<'_>, name: &str) {
    let ui = page.ui;
    let newest = ui.app.world().log.newest().take(SEARCHED);
    let about = newest.filter(|line| mentions(&line.text, name));
    page.list("Recent events", about, 10, |line| pieces(ui, line, line.on_screen()));
}

pub(super) fn list_recent(page: &mut Page<'_>) {
    let ui = page.ui;
    page.list("Recent events", ui.app.world().log.newest().take(10), 10, |line| {
        pieces(ui, line, line.on_screen())
    });
}

/// Whether `text` has the whole name: `mail-1` isn't in `mail-12`.
fn mentions(text: &str, name: &str) -> bool {
    let continues = |c: char| c.is_alphanumeric() || "-_./".contains(c);
    let is_whole =
        |(at, _)| !text[..at].ends_with(continues) && !text[at + name.len()..].starts_with(continues);
    !name.is_empty()
        && text.contains(name)
        && text.match_indices(name).any(|found: (usize, &str)| is_whole(found))
}

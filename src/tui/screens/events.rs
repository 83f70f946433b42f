//! The log of events, newest first: the whole screen, and its latest lines for the Overview.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::text::{count, width};
use crate::tui::paint::{self, Piece};
use crate::tui::state::events::{Line, Tone};
use crate::tui::state::lists::{ColumnName, EventColumn, List};
use crate::tui::widgets::grid::{self, Grid, Look, Widths, Wrapped, filter_title};
use crate::tui::{Role, Ui};

pub(in crate::tui) fn tone_style(tone: Tone) -> (&'static str, Role) {
    match tone {
        Tone::Info => ("·", Role::Dim),
        Tone::Good => ("✔", Role::Ok),
        Tone::Back => ("↻", Role::Accent),
        Tone::Warn => ("▲", Role::Warn),
        Tone::Bad => ("✖", Role::Critical),
        Tone::Action => ("◆", Role::Accent),
    }
}

/// Cells before the text of an event: clock, symbol and gaps.
fn indent(ui: Ui<'_>, line: &Line) -> usize {
    width(&ui.clock(line.wall)) + 3
}

pub(in crate::tui) fn draw(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    let mut title = vec![
        ui.piece("Events", Role::Title),
        ui.piece(
            format!(" · {} · newest first", count(ui.app.world().log.story().count() as u64)),
            Role::Dim,
        ),
    ];
    title.extend(filter_title(ui, List::Events));
    if ui.app.table(List::Events).selection.row() > 0 {
        title.push(ui.piece(" · g jumps to the newest", Role::Accent));
    }
    let inner = paint::draw_padded_panel(ui, buf, area, &title, Role::Focus);
    let empty = ("no events yet".to_owned(), Role::Dim);
    let events = ui.app.events();
    let columns = grid::columns_fitting(EventColumn::Time, events.iter().map(|line| ui.clock(line.wall)));
    let grid = Grid { list: List::Events, columns: &columns, rows: events, empty };
    let wrapped = Some(Wrapped { column: EventColumn::Event.index(), text: Line::on_screen, indent: 2 });
    grid.draw(ui, buf, inner, Look { mark: None, wrapped, graphs: None }, |line, w| row(ui, line, w));
}

fn row(ui: Ui<'_>, line: &Line, w: Widths<'_, EventColumn>) -> Vec<Vec<Piece>> {
    w.row(|column, _| match column {
        EventColumn::Time => vec![ui.piece(ui.clock(line.wall), Role::Dim)],
        EventColumn::Event => pieces(ui, line, line.on_screen()).split_off(1),
    })
}

pub(in crate::tui) fn pieces(ui: Ui<'_>, line: &Line, text: &str) -> Vec<Piece> {
    let (symbol, role) = tone_style(line.tone);
    let text_role = match line.tone {
        Tone::Warn | Tone::Bad => role,
        _ if line.is_routine => Role::Dim,
        _ => Role::Text,
    };
    vec![
        ui.piece(format!("{} ", ui.clock(line.wall)), Role::Dim),
        ui.piece(format!("{symbol} "), role),
        ui.piece(text, text_role),
    ]
}

pub(in crate::tui) fn draw_latest(ui: Ui<'_>, buf: &mut Buffer, inner: Rect) {
    let height = usize::from(inner.height);
    let cells = |line| usize::from(inner.width).saturating_sub(indent(ui, line)).max(8);
    // The verdict has the problems that last.
    let firing = ui.app.queue().map(|queue| queue.alerts.firing()).unwrap_or_default();
    let is_in_verdict = |line: &&Line| {
        let is_own =
            line.queue.as_ref().is_none_or(|name| ui.app.queue().is_some_and(|it| it.name == *name));
        is_own && line.tone != Tone::Good && firing.iter().any(|alert| line.alert == Some(alert.name))
    };
    // The demo's panel says what its fault has done.
    let guide_since = ui.app.world().guide.as_ref().map(|(_, since)| *since);
    let is_in_guide = |line: &&Line| line.is_fault && guide_since.is_some_and(|since| line.at >= since);
    let story = ui.app.world().log.story();
    let newest =
        story.filter(|line| !line.is_routine && !is_in_verdict(line) && !is_in_guide(line)).take(height);
    let lines: Vec<(&Line, Vec<String>)> =
        newest.map(|l| (l, paint::wrap(l.on_screen(), cells(l)))).collect();
    // at most two rows per event, unless everything fits; the Events screen has the full text
    let all: usize = lines.iter().map(|(_, wrapped)| wrapped.len()).sum();
    let most = if all <= height { usize::MAX } else { 2 };
    let mut rows = Vec::new();
    for (line, wrapped) in &lines {
        for (i, part) in wrapped.iter().take(most).enumerate() {
            let is_cut = i + 1 < wrapped.len() && (i + 1 == most || rows.len() + 1 == height);
            let text = format!("{part}{}", if is_cut { "…" } else { "" });
            let mut row = pieces(ui, line, &text);
            if i > 0 {
                row.splice(..2, [ui.piece(" ".repeat(indent(ui, line)), Role::Text)]);
            }
            rows.push(row);
        }
    }
    paint::draw_lines(buf, inner, &rows);
}

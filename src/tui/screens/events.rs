//! The log of events, newest first: the whole screen, and its latest lines for the Overview.

use chrono::TimeDelta;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::diagnosis::{Level, Problem};
use crate::text::{count, width};
use crate::tui::paint::{self, Piece};
use crate::tui::state::events::{Kind, Line, Tone};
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
            format!(" · {} · newest first", count(ui.app.world().log.newest().len() as u64)),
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
        _ => Role::Text,
    };
    vec![
        ui.piece(format!("{} ", ui.clock(line.wall)), Role::Dim),
        ui.piece(format!("{symbol} "), role),
        ui.piece(text, text_role),
    ]
}

/// Without an incident, it's all entries. What the screen says elsewhere is left out.
fn of_open_incident(ui: Ui<'_>) -> Vec<&Line> {
    /// What caused an incident may have happened just before it.
    const LEAD: TimeDelta = TimeDelta::minutes(1);
    let rows = ui.app.problem_rows(ui.now);
    let open = Vec::from_iter(rows.iter().filter(|row| row.level() > Level::Ok));
    let to_wall = ui.app.shown_now(ui.now).wall - ui.app.server_now(ui.now);
    let start = open.iter().filter_map(|row| Some(row.since?.at + to_wall - LEAD)).min();
    let guide_since = ui.app.world().guide.as_ref().map(|(_, since)| *since);
    let mut lines = Vec::new();
    for line in ui.app.world().log.newest().take_while(|line| Some(line.wall) >= start) {
        let is_own =
            line.queue.as_ref().is_none_or(|name| ui.app.queue().is_some_and(|it| it.name == *name));
        let is_left_out = match line.kind {
            _ if !is_own => start.is_some(),
            Kind::Problem => open
                .iter()
                .copied()
                .flat_map(Problem::with_consequences)
                .any(|row| line.alert == Some(row.finding.name)),
            Kind::Fault => guide_since.is_some_and(|since| line.at >= since),
            _ => false,
        };
        if !is_left_out {
            lines.push(line);
        }
    }
    lines
}

pub(in crate::tui) fn draw_latest(ui: Ui<'_>, buf: &mut Buffer, inner: Rect) {
    let height = usize::from(inner.height);
    let cells = |line| usize::from(inner.width).saturating_sub(indent(ui, line)).max(8);
    let newest = of_open_incident(ui).into_iter().take(height);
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

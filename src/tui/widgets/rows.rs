//! Rows of a popup: fields, key hints, wrapped text, and the frame around them.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::text::{fit, width};
use crate::tui::paint::{self, Piece, shorten};
use crate::tui::{Role, Ui};

pub(in crate::tui) type Rows = Vec<Vec<Piece>>;

/// `Enter yes   Esc no`. An action without a key is left out.
pub(in crate::tui) fn key_hints(ui: Ui<'_>, list: &[(&str, &str)]) -> Vec<Piece> {
    let bound = list.iter().filter(|(key, _)| !key.is_empty());
    bound
        .flat_map(|(key, word)| [ui.piece(*key, Role::Key), ui.piece(format!(" {word}   "), Role::Dim)])
        .collect()
}

/// Width of a field's label, in cells.
const NAME: usize = 11;

pub(in crate::tui) fn field(ui: Ui<'_>, name: &str, value: Vec<Piece>) -> Vec<Piece> {
    let mut row = vec![ui.piece(format!("{} ", fit(name, NAME)), Role::Dim)];
    row.extend(value);
    row
}

pub(in crate::tui) fn fields(
    ui: Ui<'_>,
    all: impl IntoIterator<Item = (&'static str, String)>,
    cells: usize,
) -> Rows {
    let mut rows = Rows::new();
    for (name, text) in all.into_iter().filter(|(_, text)| !text.is_empty()) {
        if NAME + 1 + width(&text) <= cells {
            rows.push(field(ui, name, plain_text(ui, text)));
        } else {
            push_field(ui, &mut rows, name, &shorten(&text, cells * 3), Role::Text, cells);
        }
    }
    rows
}

/// Adds a field whose text may take several rows.
pub(in crate::tui) fn push_field(
    ui: Ui<'_>,
    rows: &mut Rows,
    name: &str,
    text: &str,
    role: Role,
    cells: usize,
) {
    for (i, line) in paint::wrap(text, cells.saturating_sub(NAME + 1)).into_iter().enumerate() {
        rows.push(field(ui, if i == 0 { name } else { "" }, vec![ui.piece(line, role)]));
    }
}

pub(in crate::tui) fn push_wrapped(ui: Ui<'_>, rows: &mut Rows, text: &str, role: Role, cells: usize) {
    rows.extend(paint::wrap(text, cells).into_iter().map(|l| vec![ui.piece(l, role)]));
}

/// Adds a text whose further rows are indented past its mark.
pub(super) fn push_marked(ui: Ui<'_>, rows: &mut Rows, mark: &str, text: &str, role: Role, cells: usize) {
    for (at, line) in paint::wrap(text, cells.saturating_sub(2)).into_iter().enumerate() {
        rows.push(vec![ui.piece(format!("{} {line}", if at == 0 { mark } else { " " }), role)]);
    }
}

/// The rows that fit into `room`, starting at `top`, with `keys` below. Hidden rows also count towards the width, so
/// that the popup doesn't jump while you scroll.
pub(super) fn scroll(ui: Ui<'_>, rows: Rows, top: usize, room: usize, mut keys: Vec<Piece>) -> Rows {
    let room = room.saturating_sub(2).max(1);
    let last = rows.len().saturating_sub(room);
    ui.zones.borrow_mut().last_top = last;
    let top = top.min(last);
    let widest = rows.iter().map(|r| paint::pieces_width(r)).max().unwrap_or(0);
    keys.push(ui.piece(" ".repeat(widest.saturating_sub(paint::pieces_width(&keys))), Role::Text));
    let mut visible: Rows = rows.into_iter().skip(top).take(room).collect();
    visible.extend([Vec::new(), keys]);
    visible
}

pub(in crate::tui) fn plain_text(ui: Ui<'_>, text: impl Into<String>) -> Vec<Piece> {
    vec![ui.piece(text, Role::Text)]
}

/// Shortens `text` to fit as a field value in a popup that is `cells` wide.
pub(super) fn field_text(ui: Ui<'_>, text: &str, cells: usize) -> Vec<Piece> {
    plain_text(ui, shorten(text, cells.saturating_sub(NAME + 1)))
}

/// The note that a details popup shows once its row has left the list.
pub(super) fn no_longer_listed(ui: Ui<'_>) -> Vec<Piece> {
    field(ui, "", vec![ui.piece("no longer in the list", Role::Warn)])
}

pub(super) fn draw_popup(ui: Ui<'_>, buf: &mut Buffer, area: Rect, title: &str, rows: &Rows, role: Role) {
    let widest = rows.iter().map(|r| paint::pieces_width(r)).max().unwrap_or(0).max(width(title) + 2);
    let width = (widest as u16).saturating_add(4).clamp(24, area.width.max(24));
    let height = (rows.len() as u16).saturating_add(2).min(area.height);
    let at = Rect::new(
        area.x + area.width.saturating_sub(width) / 2,
        area.y + area.height.saturating_sub(height) / 2,
        width.min(area.width),
        height,
    );
    // Beside the frame, only scraps of words would be left.
    paint::clear(buf, Rect { x: area.x, width: area.width, ..at });
    let inner = paint::draw_padded_panel(ui, buf, at, &[ui.piece(title, Role::Title)], role);
    paint::draw_lines(buf, inner, rows);
}

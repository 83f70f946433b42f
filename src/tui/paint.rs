//! Drawing primitives: text, lines and panels. They clip at the edge and never panic.

use std::borrow::Cow;

use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::style::Style;
use ratatui::widgets::{Block, BorderType, Clear, Padding, Widget};

use super::{Role, Ui};
use crate::diagnosis::Level;
pub(super) use crate::text::wrap;
use crate::text::{fit, fit_middle, width};

pub(super) type Piece = (String, Style);

/// Writes `text` at (x, y), at most `cells` wide. Returns the column after the text.
pub(super) fn draw_text(buf: &mut Buffer, x: u16, y: u16, cells: u16, text: &str, style: Style) -> u16 {
    if !buf.area.contains(Position::new(x, y)) {
        return x;
    }
    let cells = usize::from(cells.min(buf.area.right() - x));
    // avoid a copy in the common case where the text fits
    let text = if width(text) > cells { Cow::Owned(fit(text, cells)) } else { Cow::Borrowed(text) };
    if !text.bytes().all(|byte| byte == b' ' || byte.is_ascii_graphic()) {
        return buf.set_stringn(x, y, text, cells, style).0;
    }
    // Most text has one byte for each cell, and needn't be split into graphemes.
    let mut end = x;
    for symbol in text.chars().take(cells) {
        buf[(end, y)].set_char(symbol).set_style(style);
        end += 1;
    }
    end
}

/// Writes `pieces` side by side, at most `cells` wide in total. Returns the column after the last piece.
pub(super) fn draw_line(buf: &mut Buffer, x: u16, y: u16, cells: u16, pieces: &[Piece]) -> u16 {
    let end = x.saturating_add(cells);
    let mut at = x;
    for (piece, style) in pieces {
        if at >= end {
            break;
        }
        at = draw_text(buf, at, y, end - at, piece, *style);
    }
    at
}

/// Writes one line per row of `area`, as many as fit.
pub(super) fn draw_lines(buf: &mut Buffer, area: Rect, lines: &[Vec<Piece>]) {
    for (y, pieces) in (area.y..area.bottom()).zip(lines) {
        draw_line(buf, area.x, y, area.width, pieces);
    }
}

pub(super) fn shorten(text: &str, cells: usize) -> String {
    fit(text, width(text).min(cells))
}

pub(super) fn shorten_middle(text: &str, cells: usize) -> String {
    fit_middle(text, width(text).min(cells))
}

pub(super) fn pieces_width(pieces: &[Piece]) -> usize {
    pieces.iter().map(|(t, _)| width(t)).sum()
}

/// Draws a frame with a title. Returns the inner area, minus one column of padding on each side.
pub(super) fn draw_padded_panel(
    ui: Ui<'_>,
    buf: &mut Buffer,
    area: Rect,
    title: &[Piece],
    border: Role,
) -> Rect {
    let area = area.intersection(buf.area);
    if area.width < 2 || area.height < 2 {
        return Rect::new(area.x, area.y, 0, 0);
    }
    let style = ui.style(border);
    let block = Block::bordered()
        .border_type(BorderType::Rounded)
        .border_style(style)
        .padding(Padding::horizontal(1));
    let inner = block.inner(area);
    block.render(area, buf);
    draw_title(buf, area, title);
    inner
}

/// Writes a title into the top line of a frame. The last pieces matter least, and are left out if they don't fit.
pub(super) fn draw_title(buf: &mut Buffer, frame: Rect, title: &[Piece]) {
    if title.is_empty() || frame.width <= 6 {
        return;
    }
    let room = usize::from(frame.width) - 5;
    let shown = (1..title.len()).rev().find(|n| pieces_width(&title[..=*n]) <= room).unwrap_or(0);
    let cells = pieces_width(&title[..=shown]).min(room) as u16;
    let border = buf[(frame.x, frame.y)].style();
    // plain text must not take the colour of the frame
    buf.set_style(Rect::new(frame.x + 1, frame.y, cells + 2, 1), Style::reset());
    draw_text(buf, frame.x + 1, frame.y, 1, " ", border);
    let end = draw_line(buf, frame.x + 2, frame.y, cells, &title[..=shown]);
    draw_text(buf, end, frame.y, 1, " ", border);
}

/// Draws `├───┤`, which begins a section of a frame.
pub(super) fn draw_rule(buf: &mut Buffer, line: Rect, style: Style) {
    let rule = "─".repeat(line.width.saturating_sub(2).into());
    draw_text(buf, line.x, line.y, line.width, &format!("├{rule}┤"), style);
}

/// Highlights the selected row. Coloured text keeps its colour if it can be read there.
pub(super) fn select(ui: Ui<'_>, buf: &mut Buffer, row: Rect) {
    let style = ui.style(Role::Selection);
    for at in row.intersection(buf.area).positions() {
        let cell = &mut buf[at];
        let fg = style.fg.filter(|_| !ui.theme.keeps_when_selected(cell.fg));
        cell.set_style(Style { fg, ..style });
    }
}

/// Takes all colour and emphasis out of what's drawn there.
pub(super) fn dim(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    buf.set_style(area, Style::reset().patch(ui.style(Role::Dim)));
}

pub(super) fn clear(buf: &mut Buffer, area: Rect) {
    let area = area.intersection(buf.area);
    Clear.render(area, buf);
    for y in area.y..area.bottom() {
        // a wide character that reaches in from the left would swallow the first column
        if area.x > buf.area.x
            && let Some(cell) = buf.cell_mut((area.x - 1, y))
            && width(cell.symbol()) > 1
        {
            cell.set_symbol(" ");
        }
    }
}

/// Replaces non-ASCII characters: frames and symbols with lookalikes, other text with `?`.
pub(super) fn to_ascii(buf: &mut Buffer) {
    for cell in buf.content.iter_mut().filter(|cell| !cell.symbol().is_ascii()) {
        let symbol = ascii_for(cell.symbol());
        cell.set_symbol(symbol);
    }
}

fn ascii_for(symbol: &str) -> &'static str {
    match symbol {
        "─" | "—" | "–" => "-",
        "━" => "=",
        "│" | "┃" | "╻" => "|",
        "╭" | "╮" | "╰" | "╯" | "└" | "┐" | "├" | "┤" => "+",
        "✔" => "v",
        "▲" => "!",
        "✖" => "x",
        "●" => "*",
        "◉" => "!",
        "◷" => "t",
        "○" => "o",
        "↻" => "@",
        "▶" | "≥" | "→" => ">",
        "≤" => "<",
        "◆" => "#",
        "·" | "…" | "░" => ".",
        "←" => "<",
        "×" => "x",
        "↑" => "^",
        "↓" => "v",
        "▁" => "_",
        "▂" => ".",
        "▃" => ":",
        "▄" => "-",
        "▅" => "=",
        "▆" => "+",
        "▇" => "*",
        "█" => "#",
        "▏" => "|",
        "▓" => "=",
        "▒" => "%",
        _ => "?",
    }
}

pub(super) fn level_symbol(level: Level) -> &'static str {
    match level {
        Level::Ok => "✔",
        Level::Unknown => "?",
        Level::Warn => "▲",
        Level::Critical => "✖",
    }
}

/// The symbol and the colour of a verdict.
#[derive(Clone, Copy)]
pub(super) struct Badge {
    pub symbol: &'static str,
    pub role: Role,
}

impl Badge {
    /// The mark of a sick row or figure. At the level ok, its problem raises no alarm yet.
    pub(super) fn of_mark(level: Level) -> Self {
        Self::of(level, true)
    }

    /// What's pending is ok, but mustn't look healthy.
    pub(super) fn of(level: Level, is_pending: bool) -> Self {
        if is_pending && level == Level::Ok {
            return Self { symbol: "○", role: Role::Warn };
        }
        Self { symbol: level_symbol(level), role: Role::for_level(level) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn in_ascii_nothing_else_is_left_and_columns_stay() {
        let mut buf = Buffer::empty(Rect::new(0, 0, 12, 1));
        draw_text(&mut buf, 0, 0, 12, "│✔ 担x ≥10k…", Style::new());
        to_ascii(&mut buf);
        let row: String = buf.content().iter().map(|c| c.symbol()).collect();
        assert_eq!(row, "|v ? x >10k.");
    }
}

//! A list with columns, a cursor and a scroll position. Column widths change only for a text that would be cut.
//! ratatui's `Table` isn't used because it can't drop the least useful columns in a narrow terminal,
//! shorten text in the middle, or mark where a removed row was.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::symbols::scrollbar::Set;
use ratatui::widgets::{Scrollbar, ScrollbarOrientation, ScrollbarState, StatefulWidget};

use crate::diagnosis::Level;
use crate::text::{count, pad_left, width};
use crate::tui::paint::{self, Piece, level_symbol, shorten};
use crate::tui::state::Msg;
use crate::tui::state::lists::List;
use crate::tui::state::selection::Selection;
use crate::tui::state::table::{Column, Row, Table};
use crate::tui::{Role, Ui};

/// Width of each column; 0 if it is hidden.
fn column_widths<R>(
    columns: &[Column<R>],
    room: usize,
    is_wanted: impl Fn(&Column<R>) -> bool,
) -> Vec<usize> {
    let mut out = vec![0; columns.len()];
    let mut by_rank: Vec<usize> = (0..columns.len()).filter(|i| is_wanted(&columns[*i])).collect();
    by_rank.sort_by_key(|i| (columns[*i].rank, *i));
    // 2 cells for the cursor; the last column needs no gap
    let room = (room + 1).saturating_sub(2);
    let mut used = 0;
    for i in by_rank {
        let need = columns[i].cells + 1;
        if columns[i].rank == 0 || used + need <= room {
            out[i] = columns[i].cells;
            used += need;
        }
    }
    for _ in used..room {
        let can_grow = |i: &usize| out[*i] > 0 && out[*i] < columns[*i].most;
        let least = (0..out.len()).filter(can_grow).min_by_key(|i| out[*i] - columns[*i].cells);
        let Some(i) = least else { break };
        out[i] += 1;
    }
    out
}

/// Widens the columns whose text is cut: first into the free room, then into what other columns don't need.
fn widen_cut_columns<R>(columns: &[Column<R>], widest: &[usize], widths: &mut [usize], room: usize) {
    let mut needs = widths.to_vec();
    for ((need, column), widest) in needs.iter_mut().zip(columns).zip(widest) {
        if *need > 0 && column.text.is_some() {
            *need = width(column.head).max(*widest);
        }
    }
    let used: usize = widths.iter().filter(|cells| **cells > 0).map(|cells| cells + 1).sum();
    let mut free = (room + 1).saturating_sub(used + usize::from(CURSOR));
    while let Some(cut) = (0..widths.len()).filter(|i| widths[*i] < needs[*i]).min_by_key(|i| widths[*i]) {
        if free > 0 {
            free -= 1;
        } else {
            let roomy = (0..widths.len()).filter(|i| widths[*i] > needs[*i]);
            let Some(roomiest) = roomy.max_by_key(|i| widths[*i] - needs[*i]) else { return };
            widths[roomiest] -= 1;
        }
        widths[cut] += 1;
    }
}

/// Cells of the cursor and the gap after it.
const CURSOR: u16 = 2;

/// Says how sick a row is.
type Mark<'a, R> = &'a dyn Fn(&R) -> Option<Level>;

const SCROLLBAR: Set<'_> = Set { track: "│", thumb: "┃", begin: "│", end: "│" };

pub(in crate::tui) struct Grid<'a, R: 'static> {
    pub list: List,
    pub columns: &'a [Column<R>],
    pub rows: Vec<&'a R>,
    /// Text for a list without rows.
    pub empty: (String, Role),
}

impl<R: Row> Grid<'_, R> {
    /// Draws the headers and the visible rows. `cells` builds a row's cells for the given column widths.
    pub(in crate::tui) fn draw(
        self,
        ui: Ui<'_>,
        buf: &mut Buffer,
        inner: Rect,
        cells: impl Fn(&R, &[usize]) -> Vec<Vec<Piece>>,
    ) {
        self.draw_rows(ui, buf, inner, None, cells);
    }

    /// Draws the list with a mark before each sick row.
    pub(in crate::tui) fn draw_marked(
        self,
        ui: Ui<'_>,
        buf: &mut Buffer,
        inner: Rect,
        mark: impl Fn(&R) -> Option<Level>,
        cells: impl Fn(&R, &[usize]) -> Vec<Vec<Piece>>,
    ) {
        self.draw_rows(ui, buf, inner, Some(&mark), cells);
    }

    fn draw_rows(
        self,
        ui: Ui<'_>,
        buf: &mut Buffer,
        inner: Rect,
        mark_of: Option<Mark<'_, R>>,
        cells: impl Fn(&R, &[usize]) -> Vec<Vec<Piece>>,
    ) {
        if inner.height < 2 || inner.width < 4 {
            return;
        }
        let table = ui.app.table(self.list);
        let indent = u16::from(mark_of.is_some());
        let body = Rect { x: inner.x + indent, width: inner.width - indent, ..inner };
        let mut widths = column_widths(self.columns, body.width.into(), |c| table.shows_column(c.head));
        widen_cut_columns(self.columns, &table.widest, &mut widths, body.width.into());
        self.draw_heads(ui, buf, body, &widths);
        if self.rows.is_empty() {
            let (text, role) = match ui.app.table(self.list).filter.as_str() {
                "" => self.empty,
                filter => (format!("no row matches /{filter}"), Role::Dim),
            };
            let cells = body.width.saturating_sub(CURSOR);
            paint::draw_text(buf, body.x + CURSOR, inner.y + 1, cells, &text, ui.style(role));
            return;
        }
        // only one list of a screen has the cursor
        let is_current = ui.app.list() == self.list;
        let selection = if is_current { &ui.app.table(self.list).selection } else { &Selection::default() };
        let (len, rows) = (self.rows.len(), usize::from(inner.height - 1));
        let top = selection.top(len, rows);
        let area = Rect { y: inner.y + 1, height: inner.height - 1, ..inner };
        ui.zones.borrow_mut().add_list(self.list, area, top, len);
        if len > rows {
            let bar = Scrollbar::new(ScrollbarOrientation::VerticalRight).symbols(SCROLLBAR);
            let mut at = ScrollbarState::new(len - rows + 1).position(top).viewport_content_length(rows);
            // draw the scrollbar on the frame, past the padding
            bar.style(ui.style(Role::Dim)).render(Rect { width: area.width + 2, ..area }, buf, &mut at);
        }
        for (i, row) in self.rows.iter().enumerate().skip(top).take(rows) {
            let y = inner.y + 1 + (i - top) as u16;
            let at_cursor = i == selection.row();
            let selected = at_cursor && selection.key().is_some();
            let mark = match (selected, at_cursor && selection.is_gone()) {
                (true, _) => "▶ ",
                (_, true) => "· ",
                _ => "  ",
            };
            paint::draw_text(buf, inner.x, y, CURSOR, mark, ui.style(Role::Accent));
            if let Some(level) = mark_of.and_then(|mark_of| mark_of(row)) {
                let style = ui.style(marked_role(ui, Some(level), Role::Dim));
                paint::draw_text(buf, body.x, y, 1, level_symbol(level), style);
            }
            let mut x = body.x + CURSOR;
            let cells = cells(row, &widths);
            // a single cell spans all columns
            let whole = [usize::from(inner.width)];
            for (cell, w) in cells.iter().zip(if cells.len() == 1 { &whole[..] } else { &widths }) {
                let Ok(w) = u16::try_from(*w) else { break };
                if w == 0 {
                    continue;
                }
                let room = w.min(inner.right().saturating_sub(x));
                paint::draw_line(buf, x, y, room, cell);
                x = x.saturating_add(w + 1).min(inner.right());
            }
            if selected {
                paint::select(ui, buf, Rect::new(inner.x, y, inner.width, 1));
            }
        }
    }

    fn draw_heads(&self, ui: Ui<'_>, buf: &mut Buffer, inner: Rect, widths: &[usize]) {
        let Table { sort: by, reverse, .. } = *ui.app.table(self.list);
        let mut x = inner.x + 2;
        for (i, (c, w)) in self.columns.iter().zip(widths).enumerate().filter(|(_, (_, w))| **w > 0) {
            let (mark, role) = match (by == Some(i), reverse) {
                (false, _) => ("", Role::Dim),
                (true, false) => ("↑", Role::Accent),
                (true, true) => ("↓", Role::Accent),
            };
            let text = format!("{}{mark}", shorten(c.head, w - width(mark)));
            let text = if c.right { pad_left(&text, *w) } else { text };
            let cells = (*w as u16).min(inner.right().saturating_sub(x));
            paint::draw_text(buf, x, inner.y, cells, &text, ui.style(role));
            if c.value.is_some() {
                ui.zones.borrow_mut().add(Rect::new(x, inner.y, cells, 1), Msg::Head(self.list, i));
            }
            x = x.saturating_add(*w as u16 + 1).min(inner.right());
        }
        // name the sort column here if it is hidden at this width
        let hidden = by.filter(|at| widths.get(*at).is_none_or(|w| *w == 0));
        if let (Some(at), Some(first)) = (hidden, widths.first()) {
            let head = R::COLUMNS[at].head;
            let text = format!(" (by {head}{})", if reverse { "↓" } else { "↑" });
            let before = self.columns.first().map_or(0, |c| width(c.head)) as u16;
            let room = (*first as u16).saturating_sub(before);
            paint::draw_text(buf, inner.x + 2 + before, inner.y, room, &text, ui.style(Role::Accent));
        }
    }
}

/// The filter of a list for its title: `/mail▏ 3 of 200`.
pub(in crate::tui) fn filter_title(ui: Ui<'_>, list: List) -> Vec<Piece> {
    let table = ui.app.table(list);
    let typing = ui.app.is_typing() && ui.app.list() == list;
    if table.filter.is_empty() && !typing {
        return Vec::new();
    }
    let cursor = if typing { "▏" } else { "" };
    vec![
        ui.piece(" · ", Role::Dim),
        ui.piece(format!("/{}{cursor}", shorten(&table.filter, 24)), Role::Accent),
        ui.piece(
            format!(" {} of {}", count(table.order.len() as u64), count(table.total as u64)),
            Role::Dim,
        ),
    ]
}

/// The colour of a row's mark. Without one, or while the data is stale, it's `usual`.
pub(in crate::tui) fn marked_role(ui: Ui<'_>, mark: Option<Level>, usual: Role) -> Role {
    match mark {
        Some(level) if !ui.app.is_stale(ui.now) => Role::for_level(level),
        _ => usual,
    }
}

/// A text cell. Text that's too long is shortened in the middle.
pub(in crate::tui) fn text_cell(ui: Ui<'_>, text: &str, cells: usize, role: Role) -> Vec<Piece> {
    vec![ui.piece(crate::text::fit_middle(text, cells), role)]
}

pub(in crate::tui) fn right_cell(ui: Ui<'_>, text: &str, cells: usize, role: Role) -> Vec<Piece> {
    vec![ui.piece(pad_left(&shorten(text, cells), cells), role)]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tui::state::table::{fixed, growing};

    const COLUMNS: [Column<()>; 3] =
        [growing("name", 8, 20, 0), fixed("held", 5, true, 1), fixed("age", 6, true, 2)];

    #[test]
    fn columns_hide_by_rank_and_text_takes_the_rest() {
        assert_eq!(column_widths(&COLUMNS, 12, |_| true), [10, 0, 0]);
        assert_eq!(column_widths(&COLUMNS, 18, |_| true), [10, 5, 0]);
        assert_eq!(column_widths(&COLUMNS, 26, |_| true), [11, 5, 6]);
        assert_eq!(column_widths(&COLUMNS, 99, |_| true), [20, 5, 6]);
        assert_eq!(column_widths(&COLUMNS, 0, |_| true), [8, 0, 0]);
    }
}

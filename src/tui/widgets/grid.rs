//! A list with columns, a cursor and a scroll position. Column widths change only for a text that would be cut.
//! ratatui's `Table` isn't used because it can't drop the least useful columns in a narrow terminal,
//! shorten text in the middle, or mark where a removed row was.

use std::marker::PhantomData;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::symbols::scrollbar::Set;
use ratatui::widgets::{Scrollbar, ScrollbarOrientation, ScrollbarState, StatefulWidget};

use super::column_widths::{CURSOR, Layout, lay_out};
use super::figures;
use crate::diagnosis::Level;
use crate::text::{count, fit_middle, pad_left, width, wrap};
use crate::tui::paint::{self, Badge, Piece, shorten};
use crate::tui::state::Msg;
use crate::tui::state::lists::{ColumnName, List};
use crate::tui::state::selection::Selection;
use crate::tui::state::table::{Column, Row, Table};
use crate::tui::{Role, Ui};

/// The cells that each column has got.
#[derive(Clone, Copy)]
pub(in crate::tui) struct Widths<'a, C> {
    cells: &'a [usize],
    names: PhantomData<C>,
}

impl<'a, C: ColumnName> Widths<'a, C> {
    pub(in crate::tui) fn new(cells: &'a [usize]) -> Self {
        Self { cells, names: PhantomData }
    }
    /// 0 for a hidden column.
    pub(in crate::tui) fn of(self, column: C) -> usize {
        self.cells.get(column.index()).copied().unwrap_or(0)
    }

    /// Builds a row. `cell` gets each visible column with its width.
    pub(in crate::tui) fn row(self, cell: impl Fn(C, usize) -> Vec<Piece>) -> Vec<Vec<Piece>> {
        let visible_cell = |column: &C| match self.of(*column) {
            0 => Vec::new(),
            cells => cell(*column, cells),
        };
        C::ALL.iter().map(visible_cell).collect()
    }
}

/// A column whose text goes on in further lines, as long as the list has rows to spare.
pub(in crate::tui) struct Wrapped<R> {
    pub column: usize,
    pub text: fn(&R) -> &str,
    /// The cells before the text, in which the column's first piece stays.
    pub indent: u16,
}

impl<R> Wrapped<R> {
    /// For each row, its text in the lines that it gets. Empty for a row of one line. The first rows are served first.
    fn lines(&self, rows: &[&R], cells: usize, mut spare: usize) -> Vec<Vec<String>> {
        let cells = cells.saturating_sub(self.indent.into());
        let mut all = Vec::new();
        for row in rows {
            let text = (self.text)(row);
            let mut lines =
                if spare > 0 && cells > 0 && width(text) > cells { wrap(text, cells) } else { Vec::new() };
            if lines.len() > spare + 1 {
                let rest = lines.split_off(spare).join(" ");
                lines.push(fit_middle(&rest, cells));
            }
            spare -= lines.len().saturating_sub(1);
            all.push(lines);
        }
        all
    }
}

/// What a list has besides its cells.
pub(in crate::tui) struct Look<'a, R> {
    pub mark: Option<Mark<'a, R>>,
    pub wrapped: Option<Wrapped<R>>,
    pub graphs: Option<Graphs<'a, R>>,
}

/// A graph to the right of each row.
pub(in crate::tui) struct Graphs<'a, R> {
    /// It may have no width.
    pub area: Rect,
    /// Returns the top of the graph's scale, if it has one.
    pub draw: &'a dyn Fn(&mut Buffer, Rect, &R) -> Option<String>,
    /// Whether the rows share the list's spare lines.
    pub may_grow: bool,
    /// A row whose graph is empty leaves its share to the others.
    pub is_empty: &'a dyn Fn(&R) -> bool,
}

/// From this many lines, a row begins with a rule that has its graph's scale.
const RULE_FROM: u16 = 4;
const FURTHER_FIGURE: usize = 6;

/// The lines of each row, if so many rows share so many lines.
pub(in crate::tui) fn row_height(rows: usize, lines: u16) -> u16 {
    (usize::from(lines) / rows.max(1)).max(1) as u16
}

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
    pub(in crate::tui) fn draw<C: ColumnName<Row = R>>(
        self,
        ui: Ui<'_>,
        buf: &mut Buffer,
        inner: Rect,
        Look { mark: mark_of, wrapped, graphs }: Look<'_, R>,
        cells: impl Fn(&R, Widths<'_, C>) -> Vec<Vec<Piece>>,
    ) {
        if inner.height == 0 || inner.width < 4 {
            return;
        }
        let table = ui.app.table(self.list);
        let indent = u16::from(mark_of.is_some());
        let body = Rect { x: inner.x + indent, width: inner.width - indent, ..inner };
        let Layout { widths, gap } = lay_out(self.columns, table, body.width.into());
        let undrawn = (0..R::COLUMNS.len()).filter(|at| widths.get(*at).is_none_or(|cells| *cells == 0));
        ui.zones.borrow_mut().undrawn.push((self.list, undrawn.collect()));
        // A single line is for a row. An empty list needs no heads either.
        let heads = u16::from(inner.height > 1 && (!self.rows.is_empty() || ui.app.list() == self.list));
        if heads > 0 {
            self.draw_heads(ui, buf, body, &widths, gap);
        }
        if self.rows.is_empty() {
            let (text, role) = match ui.app.table(self.list).filter.as_str() {
                "" => self.empty,
                filter => (format!("no row matches /{filter}"), Role::Dim),
            };
            let cells = body.width.saturating_sub(CURSOR);
            paint::draw_text(buf, body.x + CURSOR, inner.y + heads, cells, &text, ui.style(role));
            return;
        }
        // only one list of a screen has the cursor
        let is_current = ui.app.list() == self.list;
        let selection = if is_current { &ui.app.table(self.list).selection } else { &Selection::default() };
        let (len, rows) = (self.rows.len(), usize::from(inner.height - heads));
        let top = selection.top(len, rows);
        let graphs = graphs.filter(|it| it.area.width > 0);
        let right = graphs.as_ref().map_or(inner.right(), |it| it.area.right());
        let area = Rect::new(inner.x, inner.y + heads, right - inner.x, inner.height - heads);
        ui.zones.borrow_mut().add_list(self.list, area, top, len);
        if len > rows {
            let bar = Scrollbar::new(ScrollbarOrientation::VerticalRight).symbols(SCROLLBAR);
            let mut at = ScrollbarState::new(len - rows + 1).position(top).viewport_content_length(rows);
            // draw the scrollbar on the frame, past the padding
            bar.style(ui.style(Role::Dim)).render(Rect { width: area.width + 2, ..area }, buf, &mut at);
        }
        let spare = rows.saturating_sub(len);
        let wrapped =
            wrapped.filter(|_| spare > 0).map(|it| (it.lines(&self.rows, widths[it.column], spare), it));
        let tall =
            if graphs.as_ref().is_some_and(|it| it.may_grow) { row_height(len, area.height) } else { 1 };
        let rule = u16::from(tall >= RULE_FROM);
        let low = tall.min(rule + 2);
        let is_low = |row: &R| low < tall && graphs.as_ref().is_some_and(|it| (it.is_empty)(row));
        let lows = self.rows.iter().filter(|row| is_low(row)).count();
        let high = if lows > 0 { row_height(len - lows, area.height - lows as u16 * low) } else { tall };
        let taken = lows as u16 * low + (len - lows).min(1_000) as u16 * high;
        let mut odd_lines = if tall > 1 { area.height.saturating_sub(taken) } else { 0 };
        let mut y = area.y;
        for (i, row) in self.rows.iter().enumerate().skip(top).take(rows) {
            let lines = wrapped.as_ref().map_or(&[][..], |(lines, _)| &lines[i]);
            // The line of the heads is the first row's rule.
            let own_rule = if i > 0 { rule } else { 0 };
            if own_rule > 0 {
                paint::draw_rule(buf, Rect::new(area.x - 2, y, area.width + 4, 1), ui.style(Role::Border));
            }
            y += own_rule;
            let odd_line = u16::from(odd_lines > 0 && !is_low(row));
            odd_lines -= odd_line;
            let share = if is_low(row) { low } else { high + odd_line };
            let height = (lines.len() as u16).max(share - own_rule);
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
                paint::draw_text(buf, body.x, y, 1, Badge::of_mark(level).symbol, style);
            }
            let mut x = body.x + CURSOR;
            if tall > 1 {
                let below = Rect::new(x + 2, y + 1, inner.right().saturating_sub(x + 2), height - 1);
                self.draw_further(ui, buf, below, &widths, |widths| cells(row, Widths::new(widths)));
            }
            let cells = cells(row, Widths::new(&widths));
            // a single cell spans all columns
            let whole = [usize::from(inner.width)];
            for (at, (cell, w)) in
                cells.iter().zip(if cells.len() == 1 { &whole[..] } else { &widths }).enumerate()
            {
                let Ok(w) = u16::try_from(*w) else { break };
                if w == 0 {
                    continue;
                }
                let room = w.min(inner.right().saturating_sub(x));
                match wrapped.as_ref().filter(|(_, it)| it.column == at && !lines.is_empty()) {
                    Some((_, it)) => {
                        let indent = it.indent.min(room);
                        let style = cell.last().map(|(_, style)| *style).unwrap_or_default();
                        paint::draw_line(buf, x, y, indent, &cell[..cell.len().min(1)]);
                        for (y, line) in (y..).zip(lines) {
                            paint::draw_text(buf, x + indent, y, room - indent, line, style);
                        }
                    }
                    None => _ = paint::draw_line(buf, x, y, room, cell),
                }
                x = x.saturating_add(w + gap).min(inner.right());
            }
            let own = Rect::new(inner.x, y, inner.width, height);
            if selected {
                paint::select(ui, buf, Rect { height: lines.len().max(1) as u16, ..own });
            }
            if let Some(graphs) = &graphs
                && let Some(top) = (graphs.draw)(buf, Rect { y, height, ..graphs.area }, row)
                && rule > 0
            {
                figures::draw_scale(ui, buf, Rect { y: y - 1, height: 1, ..graphs.area }, &top);
            }
            if wrapped.is_some() || tall > 1 {
                let whole = Rect { width: area.width, ..own };
                ui.zones.borrow_mut().add(whole, Msg::Row { list: self.list, row: i, top });
            }
            y += height;
        }
    }

    /// The columns that have no room in a row's first line, each behind its head.
    fn draw_further(
        &self,
        ui: Ui<'_>,
        buf: &mut Buffer,
        area: Rect,
        drawn: &[usize],
        cells: impl Fn(&[usize]) -> Vec<Vec<Piece>>,
    ) {
        let table = ui.app.table(self.list);
        let mut widths = Vec::new();
        for (column, drawn) in self.columns.iter().zip(drawn) {
            widths.push(if *drawn == 0 && table.shows_column(column) { column.most } else { 0 });
        }
        let mut lines: Vec<Vec<Piece>> = vec![Vec::new()];
        for (column, cell) in self.columns.iter().zip(cells(&widths)) {
            let Some((text, style)) = cell.first().filter(|(text, _)| !["", "—"].contains(&text.trim()))
            else {
                continue;
            };
            // Each keeps its column's width, so that the next one stays where it is.
            let text = format!("{:cells$}  ", text.trim(), cells = column.cells.min(FURTHER_FIGURE));
            let pair = [ui.piece(format!("{} ", column.head), Role::Dim), (text, *style)];
            match lines.last_mut() {
                Some(line)
                    if paint::pieces_width(line) + paint::pieces_width(&pair)
                        <= usize::from(area.width) + 2 =>
                {
                    line.extend(pair)
                }
                _ => lines.push(pair.into()),
            }
        }
        // Padding that doesn't fit would read as a figure that's cut.
        for (text, _) in lines.iter_mut().filter_map(|line| line.last_mut()) {
            text.truncate(text.trim_end().len());
        }
        paint::draw_lines(buf, area, &lines);
    }

    fn draw_heads(&self, ui: Ui<'_>, buf: &mut Buffer, inner: Rect, widths: &[usize], gap: u16) {
        let Table { sort: by, reverse, .. } = *ui.app.table(self.list);
        let mut x = inner.x + 2;
        let mut last_end = None;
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
            // With only one space between them, two heads would read as one.
            if cells > 0 && last_end == Some(x - 1) && !text.starts_with(' ') {
                paint::draw_text(buf, x - 1, inner.y, 1, "│", ui.style(Role::Border));
            }
            last_end = Some(x + width(&text) as u16);
            if c.value.is_some() {
                ui.zones.borrow_mut().add(Rect::new(x, inner.y, cells, 1), Msg::Head(self.list, i));
            }
            x = x.saturating_add(*w as u16 + gap).min(inner.right());
        }
    }
}

/// The filter of a list for its title: `/mail 3 of 200`.
pub(in crate::tui) fn filter_title(ui: Ui<'_>, list: List) -> Vec<Piece> {
    let table = ui.app.table(list);
    let typing = ui.app.is_typing() && ui.app.list() == list;
    if table.filter.is_empty() && !typing {
        return Vec::new();
    }
    vec![
        ui.piece(" · ", Role::Dim),
        ui.piece(format!("/{}", shorten(&table.filter, 24)), Role::Accent),
        ui.piece(
            format!(" {} of {}", count(table.order.len() as u64), count(table.total as u64)),
            Role::Dim,
        ),
    ]
}

/// The colour of a row's mark. Without one, or while the data is stale, it's `usual`.
pub(in crate::tui) fn marked_role(ui: Ui<'_>, mark: Option<Level>, usual: Role) -> Role {
    match mark {
        Some(level) if !ui.app.is_stale(ui.now) => Badge::of_mark(level).role,
        _ => usual,
    }
}

/// A text cell. Text that's too long is shortened in the middle.
pub(in crate::tui) fn text_cell(ui: Ui<'_>, text: &str, cells: usize, role: Role) -> Vec<Piece> {
    vec![ui.piece(fit_middle(text, cells), role)]
}

pub(in crate::tui) fn right_cell(ui: Ui<'_>, text: &str, cells: usize, role: Role) -> Vec<Piece> {
    vec![ui.piece(pad_left(&shorten(text, cells), cells), role)]
}

/// The columns of a list, in which `name` is at least as wide as each of `texts`.
pub(in crate::tui) fn columns_fitting<C: ColumnName>(
    name: C,
    texts: impl Iterator<Item = String>,
) -> Vec<Column<C::Row>> {
    let mut columns = C::columns();
    let column = &mut columns[name.index()];
    column.cells = texts.map(|text| width(&text)).fold(column.cells, usize::max);
    columns
}

/// An id that's too long first loses the job's type, which some libraries put in front.
pub(in crate::tui) fn fit_id(id: &str, job_type: &str, cells: usize) -> String {
    match id.strip_prefix(job_type) {
        Some(rest) if rest.starts_with('/') && width(id) > cells => fit_middle(&format!("…{rest}"), cells),
        _ => fit_middle(id, cells),
    }
}

//! The lease holders and the types, each with its graph. Those without a line share one.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::budget::RowCount;
use super::unnamed_leases;
use crate::diagnosis::Level;
use crate::model::WorkerState;
use crate::text::{count, pad_left};
use crate::tui::paint::{self, Badge, Piece};
use crate::tui::screens::job_types;
use crate::tui::screens::workers_page::workers;
use crate::tui::state::Msg;
use crate::tui::state::lists::{ColumnName, List, TypeColumn, TypeLine, WorkerColumn, WorkerLine};
use crate::tui::state::table::{Row, Table};
use crate::tui::widgets::figures::row_graphs::{self, RowGraph, Subject};
use crate::tui::widgets::figures::{Axis, Picture};
use crate::tui::widgets::grid::{Widths, filter_title, marked_role};
use crate::tui::widgets::reading::title_note;
use crate::tui::{Role, Ui};

/// Cells of a row's mark and the gap after it.
const MARK: u16 = 2;
const GAP: usize = 2;
/// Columns are added only while names keep this many cells, or all that they need.
const LONG_NAME: usize = 18;
/// The same for clients, whose state and last claim both have to fit into 120 columns.
const LONG_CLIENT_NAME: usize = 16;
const SHORTEST_NAME: usize = 12;

type Cells = Vec<Vec<Piece>>;

/// One list of the picture.
struct Section<'a, C: ColumnName> {
    list: List,
    title: &'static str,
    notes: Vec<Piece>,
    /// The names, and then the columns that matter most. All but the first two need room.
    columns: &'a [C],
    long_name: usize,
    rows: Vec<&'a C::Row>,
    name: fn(&C::Row) -> &str,
    mark: fn(Ui<'_>, &C::Row) -> Option<Level>,
    cells: fn(Ui<'_>, &C::Row, Widths<'_, C>) -> Cells,
    graph: fn(Ui<'_>, Axis, Subject<'_>) -> RowGraph,
    /// What's true of the rows without a line, such as `, all active`.
    about_others: fn(&[&C::Row]) -> String,
}

/// A list with a filter keeps a line, to say that nothing matches.
pub(super) fn rows_of(ui: Ui<'_>, list: List) -> RowCount {
    let table = ui.app.table(list);
    let is_filtered = !table.filter.is_empty() || ui.app.is_typing() && ui.app.list() == list;
    let all = table.total.max(usize::from(is_filtered));
    RowCount { all: all.min(1_000) as u16, sick: table.ranking.sick.min(1_000) as u16 }
}

/// Leases without a holder have a row. Without a client, another one says why there's none.
pub(super) fn rows_of_holders(ui: Ui<'_>) -> RowCount {
    let listed = rows_of(ui, List::Workers);
    if !ui.app.has_unnamed_leases() {
        return listed;
    }
    RowCount {
        all: 1 + listed.all.max(1),
        sick: listed.sick + u16::from(unnamed_leases::mark(ui).is_some()),
    }
}

pub(super) fn draw_holders(ui: Ui<'_>, buf: &mut Buffer, picture: Picture) {
    use WorkerColumn::{Expiry, Held, LastClaim, Longest, Name, State};
    let rows = ui.app.workers();
    let has_claims = rows.iter().any(|line| line.client.is_some() && line.last_claim.is_some());
    let mut notes = filter_title(ui, List::Workers);
    notes.extend(ui.app.sample().into_iter().flat_map(|sample| title_note(ui, sample.shown_holders())));
    let section = Section {
        list: List::Workers,
        title: "Lease holders",
        notes,
        columns: match (ui.app.has_unnamed_leases(), has_claims) {
            (true, true) => &[Name, Held, LastClaim, State, Longest],
            (true, false) => &[Name, Held, Longest, State],
            (false, true) => &[Name, Held, Longest, State, LastClaim, Expiry],
            (false, false) => &[Name, Held, Longest, State, Expiry],
        },
        long_name: if has_claims { LONG_CLIENT_NAME } else { LONG_NAME },
        rows,
        name: |line: &WorkerLine| &line.name,
        mark: |ui, line| ui.app.worker_mark(&line.name),
        cells: workers::row,
        graph: row_graphs::of_holder,
        about_others: about_other_workers,
    };
    let Some(sample) = ui.app.sample().filter(|_| ui.app.has_unnamed_leases()) else {
        return section.draw(ui, buf, picture);
    };
    let Picture { texts, graphs, axis } = picture;
    if texts.height < 2 || texts.width <= MARK {
        return;
    }
    let widths = section.widths(ui.app.table(List::Workers), usize::from(texts.width - MARK));
    section.draw_heading(ui, buf, picture, &widths);
    // The sick rows come first, such as a session that keeps its locks, or a client that hangs.
    let mark = unnamed_leases::mark(ui);
    let is_last = texts.height > 2
        && rows_of(ui, List::Workers).sick > 0
        && (mark.is_none() || ui.app.holds_by_lock());
    let rest = Rect { y: texts.y + if is_last { 1 } else { 2 }, height: texts.height - 2, ..texts };
    let y = if is_last { rest.y + rest.height.min(section.rows.len() as u16) } else { texts.y + 1 };
    let line = Rect { y, height: 1, ..texts };
    draw_mark(ui, buf, line, mark);
    draw_cells(buf, line, &unnamed_leases::cells(ui, sample, mark, Widths::new(&widths)), &widths);
    let bars = row_graphs::of_holder(ui, axis, Subject::AllBut(&[]));
    row_graphs::draw(ui, buf, Rect { y, height: 1, ..graphs }, axis, bars);
    if rest.is_empty() {
        return;
    }
    if rows_of(ui, List::Workers).all == 0 {
        let (x, why) = (texts.x + MARK, unnamed_leases::why_no_client(sample));
        paint::draw_text(buf, x, rest.y, graphs.right() - x, &why, ui.style(Role::Dim));
    } else {
        section.draw_rows(ui, buf, Picture { texts: rest, ..picture }, &widths);
    }
}

fn about_other_workers(others: &[&WorkerLine]) -> String {
    let missing = others.iter().filter(|line| line.is_missing()).count();
    if missing > 0 {
        format!(", {} gone or silent", count(missing as u64))
    } else if others.iter().all(|line| line.status.state() == WorkerState::Active) {
        ", all active".to_owned()
    } else {
        String::new()
    }
}

pub(super) fn draw_types(ui: Ui<'_>, buf: &mut Buffer, picture: Picture) {
    use TypeColumn::{DoneRate, FailRate, Failed, Name, Oldest, Ready, Running};
    // The column of the oldest job says that a type is paused.
    let has_pause =
        ui.app.sample().and_then(|sample| sample.pauses.value()).is_some_and(|all| !all.is_empty());
    let section = Section {
        list: List::Types,
        title: "Jobs",
        notes: job_types::title_notes(ui),
        columns: if has_pause {
            &[Name, Ready, Oldest, Failed, Running, FailRate, DoneRate]
        } else {
            &[Name, Ready, Failed, Running, Oldest, FailRate, DoneRate]
        },
        long_name: LONG_NAME,
        rows: ui.app.types(),
        name: |line: &TypeLine| &line.job_type,
        mark: |ui, line| ui.app.type_mark(&line.job_type),
        cells: job_types::type_row,
        graph: row_graphs::of_type,
        about_others: |_| String::new(),
    };
    section.draw(ui, buf, picture);
}

impl<C: ColumnName> Section<'_, C>
where
    C::Row: Row,
{
    fn draw(&self, ui: Ui<'_>, buf: &mut Buffer, picture: Picture) {
        let texts = picture.texts;
        if texts.height < 2 || texts.width <= MARK {
            return;
        }
        let widths = self.widths(ui.app.table(self.list), usize::from(texts.width - MARK));
        self.draw_heading(ui, buf, picture, &widths);
        let below = Rect { y: texts.y + 1, height: texts.height - 1, ..texts };
        self.draw_rows(ui, buf, Picture { texts: below, ..picture }, &widths);
    }

    fn draw_rows(
        &self,
        ui: Ui<'_>,
        buf: &mut Buffer,
        Picture { texts, graphs, axis }: Picture,
        widths: &[usize],
    ) {
        let table = ui.app.table(self.list);
        let undrawn = (0..widths.len()).filter(|at| widths[*at] == 0);
        ui.zones.borrow_mut().undrawn.push((self.list, undrawn.collect()));
        let line_at = |y: u16| Rect { y, height: 1, ..texts };
        let mut y = texts.y;
        if self.rows.is_empty() {
            let text = format!("no row matches /{}", table.filter);
            paint::draw_text(buf, texts.x + MARK, y, texts.width - MARK, &text, ui.style(Role::Dim));
            return;
        }
        let cursor =
            table.selection.key().filter(|_| ui.app.list() == self.list).map(|_| table.selection.row());
        let shown = self.choose(table, cursor, usize::from(texts.height));
        for row in &shown {
            let line = self.rows[*row];
            let mark = (self.mark)(ui, line);
            draw_mark(ui, buf, line_at(y), mark);
            draw_cells(buf, line_at(y), &(self.cells)(ui, line, Widths::new(widths)), widths);
            if cursor == Some(*row) {
                paint::draw_text(buf, texts.x - 1, y, 1, "▶", ui.style(Role::Accent));
                paint::select(ui, buf, line_at(y));
            }
            let bars = (self.graph)(ui, axis, Subject::One((self.name)(line)));
            row_graphs::draw(ui, buf, Rect { y, height: 1, ..graphs }, axis, bars);
            let whole = Rect { width: graphs.right() - texts.x, ..line_at(y) };
            ui.zones.borrow_mut().add(whole, Msg::Row { list: self.list, row: *row, top: 0 });
            y += 1;
        }
        if shown.len() < self.rows.len() && y < texts.bottom() {
            self.draw_others(
                ui,
                buf,
                Picture { texts: line_at(y), graphs: Rect { y, height: 1, ..graphs }, axis },
                &shown,
            );
        }
    }

    /// The rows that get a line, in the list's order. The cursor's row is always among them.
    fn choose(&self, table: &Table, cursor: Option<usize>, lines: usize) -> Vec<usize> {
        let room = if self.rows.len() > lines { (lines - 1).max(1) } else { lines };
        let ranked = table.ranking.rows.iter().copied().filter(|row| *row < self.rows.len());
        let mut shown: Vec<usize> = ranked.take(room).collect();
        if let Some(row) = cursor.filter(|row| !shown.contains(row) && *row < self.rows.len()) {
            shown.truncate(room - 1);
            shown.push(row);
        }
        shown.sort_unstable();
        shown
    }

    /// The cells of each column. One that may appear later keeps its room, so that it pushes no other one out.
    fn widths(&self, table: &Table, room: usize) -> Vec<usize> {
        let all = <C::Row as Row>::COLUMNS;
        let name = self.columns[0].index();
        let for_name = table.widest.get(name).copied().unwrap_or(0).clamp(SHORTEST_NAME, self.long_name);
        let mut widths = vec![0; all.len()];
        let mut reserved = for_name;
        for (rank, column) in self.columns.iter().enumerate().skip(1) {
            let cells = all[column.index()].cells;
            reserved += cells + GAP;
            if (rank <= 2 || reserved <= room) && table.shows_column(&all[column.index()]) {
                widths[column.index()] = cells;
            }
        }
        widths[name] =
            room.saturating_sub(widths.iter().filter(|cells| **cells > 0).map(|cells| cells + GAP).sum());
        widths
    }

    /// `├ Jobs ──── ready  failed ───┤`, with the list's notes above its graphs.
    fn draw_heading(
        &self,
        ui: Ui<'_>,
        buf: &mut Buffer,
        Picture { texts, graphs, .. }: Picture,
        widths: &[usize],
    ) {
        let table = ui.app.table(self.list);
        let border = ui.style(if ui.app.list() == self.list { Role::Focus } else { Role::Border });
        paint::draw_rule(buf, Rect::new(texts.x - 2, texts.y, graphs.right() - texts.x + 4, 1), border);
        let mut write = |x: u16, pieces: &[Piece]| {
            let cells = (paint::pieces_width(pieces) as u16).min(graphs.right().saturating_sub(x));
            paint::clear(buf, Rect::new(x - 1, texts.y, cells + 2, 1));
            paint::draw_line(buf, x, texts.y, cells, pieces);
        };
        let head = |at: usize, text: &str, usual: Role| match (table.sort == Some(at), table.reverse) {
            (false, _) => ui.piece(text, usual),
            (true, is_reversed) => {
                ui.piece(format!("{text}{}", if is_reversed { "↓" } else { "↑" }), Role::Accent)
            }
        };
        let mut x = texts.x + MARK;
        for (at, (column, cells)) in
            <C::Row as Row>::COLUMNS.iter().zip(widths).enumerate().filter(|(_, (_, cells))| **cells > 0)
        {
            if at == self.columns[0].index() {
                write(texts.x, &[head(at, self.title, Role::Title)]);
            } else {
                let (text, style) = head(at, column.head, Role::Dim);
                let text = paint::shorten(&text, *cells);
                write(
                    x,
                    &[(
                        if column.right { pad_left(&text, *cells) } else { format!("{text:cells$}") },
                        style,
                    )],
                );
            }
            if column.value.is_some() {
                ui.zones
                    .borrow_mut()
                    .add(Rect::new(x, texts.y, *cells as u16, 1), Msg::Head(self.list, at));
            }
            x += (cells + GAP) as u16;
        }
        if !self.notes.is_empty() {
            write(graphs.x, &self.notes);
        }
    }

    fn draw_others(
        &self,
        ui: Ui<'_>,
        buf: &mut Buffer,
        Picture { texts, graphs, axis }: Picture,
        shown: &[usize],
    ) {
        let others = Vec::from_iter(
            (0..self.rows.len()).filter(|row| !shown.contains(row)).map(|row| self.rows[row]),
        );
        draw_mark(ui, buf, texts, others.iter().filter_map(|line| (self.mark)(ui, line)).max());
        let text = format!("{} others{}", count(others.len() as u64), (self.about_others)(&others));
        paint::draw_text(buf, texts.x + MARK, texts.y, texts.width - MARK, &text, ui.style(Role::Dim));
        // The sum would include the rows that a filter hides.
        let is_summed_up = self.list == List::Workers && ui.app.has_unnamed_leases();
        if ui.app.table(self.list).filter.is_empty() && !is_summed_up {
            let names = Vec::from_iter(shown.iter().map(|row| (self.name)(self.rows[*row])));
            row_graphs::draw(ui, buf, graphs, axis, (self.graph)(ui, axis, Subject::AllBut(&names)));
        }
    }
}

fn draw_cells(buf: &mut Buffer, line: Rect, row: &Cells, widths: &[usize]) {
    let mut x = line.x + MARK;
    for (cell, cells) in row.iter().zip(widths).filter(|(_, cells)| **cells > 0) {
        paint::draw_line(buf, x, line.y, *cells as u16, cell);
        x += (cells + GAP) as u16;
    }
}

fn draw_mark(ui: Ui<'_>, buf: &mut Buffer, line: Rect, mark: Option<Level>) {
    if let Some(level) = mark {
        let style = ui.style(marked_role(ui, mark, Role::Dim));
        paint::draw_text(buf, line.x, line.y, 1, Badge::of_mark(level).symbol, style);
    }
}

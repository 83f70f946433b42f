//! The table of all queues, worst first, with the whole verdict of the selected row below it.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::diagnosis::Level;
use crate::diagnosis::views::queue_row::{QueueRow, RowKind, count_levels};
use crate::model::Reading;
use crate::text::{age, rate, width};
use crate::tui::paint::{self, Badge, Piece, level_symbol, shorten};
use crate::tui::state::lists::{ColumnName, List, QueueColumn};
use crate::tui::state::table::Column;
use crate::tui::state::{Board, QueueLine};
use crate::tui::widgets::grid::{self, Grid, Look, Widths, filter_title};
use crate::tui::widgets::reading::{format_count, with_quality};
use crate::tui::{Role, Ui, panes};

/// Rows for the selected row's verdict.
const VERDICT_ROWS: u16 = 3;
/// From this width, the column "why" also has the verdict's detail.
const DETAIL_FROM: usize = 44;
/// From this width, the table has the column "done/s".
const RATES_FROM: u16 = 110;
/// Cells of the level's symbol before a name.
const MARK: usize = 2;

pub(in crate::tui) fn draw(ui: Ui<'_>, buf: &mut Buffer, area: Rect, board: &Board) {
    paint::draw_line(buf, area.x + 1, area.y, area.width - 1, &counts(ui, board));
    let rule = area.bottom() - VERDICT_ROWS - 1;
    let columns = columns(ui, board, area.width);
    let empty = match &board.fleet {
        Some(fleet) if fleet.awaited == 0 => ("no database has a job queue".to_owned(), Role::Unknown),
        _ => ("no data yet".to_owned(), Role::Unknown),
    };
    let grid = Grid { list: List::Queues, columns: &columns, rows: ui.app.queue_lines(), empty };
    // The last two columns are for the scrollbar.
    let table = Rect::new(area.x, area.y + 1, area.width - 2, rule - area.y - 1);
    grid.draw(ui, buf, table, Look { mark: None, wrapped: None, graphs: None }, |line, widths| {
        cells(ui, &line.row, board, widths)
    });
    paint::draw_text(buf, area.x, rule, area.width, &"─".repeat(area.width.into()), ui.style(Role::Border));
    let below = Rect::new(area.x + 1, rule + 1, area.width - 2, VERDICT_ROWS);
    panes::draw_verdict_of_row(ui, buf, below);
}

/// `✖ 2 broken   ▲ 5 in trouble   ✔ 204 healthy`.
fn counts(ui: Ui<'_>, board: &Board) -> Vec<Piece> {
    let piece = |(at, (level, text)): (usize, (Level, String))| {
        let gap = if at == 0 { "" } else { "   " };
        ui.piece(format!("{gap}{} {text}", level_symbol(level)), Role::for_level(level))
    };
    let levels = count_levels(&board.rows).into_iter().enumerate().map(piece);
    levels.chain(filter_title(ui, List::Queues)).collect()
}

/// The names get no more room than the longest needs.
fn columns(ui: Ui<'_>, board: &Board, room: u16) -> Vec<Column<QueueLine>> {
    let longest = board.rows.iter().map(|row| width(&row.name)).max().unwrap_or(0) + MARK;
    let mut columns = QueueColumn::columns();
    let names = &mut columns[QueueColumn::Name.index()];
    names.most = longest.clamp(10, names.most.max(usize::from(room / 2)));
    names.cells = names.cells.min(names.most);
    // A narrow table needs its room for the verdicts.
    if room < RATES_FROM && ui.app.table(List::Queues).sort != Some(QueueColumn::DoneRate.index()) {
        columns[QueueColumn::DoneRate.index()].cells = usize::from(room);
    }
    columns
}

fn cells(ui: Ui<'_>, row: &QueueRow, board: &Board, w: Widths<'_, QueueColumn>) -> Vec<Vec<Piece>> {
    let badge = Badge::of(row.level(), row.verdict.is_pending);
    let level = badge.role;
    let verdict = &row.verdict;
    if row.kind == RowKind::Healthy {
        let sign = if board.is_folded { "+" } else { "-" };
        let detail =
            if verdict.detail.is_empty() { String::new() } else { format!(": {}", verdict.detail) };
        return vec![vec![
            ui.piece(format!("{sign} {}", verdict.headline), level),
            ui.piece(detail, Role::Text),
        ]];
    }
    let bar = ui.theme.bar(row.bar.as_deref());
    let mark = ui.piece(format!("{} ", badge.symbol), level);
    let mut name = vec![mark];
    let room = w.of(QueueColumn::Name).saturating_sub(MARK);
    name.extend(grid::text_cell(ui, &compact(&row.name, room), room, Role::Text));
    // Without room for the label, the target's colour takes the gap after the symbol.
    if let Some(bar) = bar.filter(|_| w.of(QueueColumn::Label) == 0 || row.label.is_none()) {
        name.splice(..1, [ui.piece(badge.symbol, level), (" ".to_owned(), bar)]);
    }
    let label = row
        .label
        .iter()
        .map(|label| (shorten(label, w.of(QueueColumn::Label)), bar.unwrap_or(ui.style(Role::Label))));
    let mut why = vec![ui.piece(&verdict.headline, level)];
    if w.of(QueueColumn::Why) >= DETAIL_FROM && !verdict.detail.is_empty() {
        why.push(ui.piece(format!(" · {}", verdict.detail), Role::Dim));
    }
    let figures = row.figures.as_ref();
    let jobs = |reading: Option<&Reading<u64>>, cells| {
        figure(ui, row, reading, |n| reading.map(|it| format_count(it)(n)).unwrap_or_default(), cells)
    };
    let oldest = |oldest: &Option<f64>| oldest.map_or_else(|| "none".to_owned(), age);
    w.row(|column, cells| match column {
        QueueColumn::Name => name.clone(),
        QueueColumn::Label => label.clone().collect(),
        QueueColumn::Why => why.clone(),
        QueueColumn::Oldest => figure(ui, row, figures.map(|it| &it.oldest), oldest, cells),
        QueueColumn::Ready => jobs(figures.map(|it| &it.ready), cells),
        QueueColumn::Failed => jobs(figures.map(|it| &it.failed), cells),
        QueueColumn::Workers => jobs(figures.map(|it| &it.workers), cells),
        QueueColumn::DoneRate => rate_cell(ui, row, cells),
        QueueColumn::Age => age_cell(ui, row, cells),
    })
}

/// Leaves out what doesn't tell rows apart, if the name is too long. The rows below the table have all of
/// it.
fn compact(name: &str, cells: usize) -> String {
    if width(name) <= cells {
        return name.to_owned();
    }
    name.trim_end_matches(" (guessed)").trim_start_matches("server ").replacen(" / ", "/", 1)
}

fn figure<T>(
    ui: Ui<'_>,
    row: &QueueRow,
    reading: Option<&Reading<T>>,
    text: impl Fn(&T) -> String,
    cells: usize,
) -> Vec<Piece> {
    let Some((reading, value)) = reading.and_then(|it| Some((it, it.value()?))) else {
        return grid::right_cell(ui, "—", cells, Role::Unknown);
    };
    let role = if row.is_stale || !reading.is_current() { Role::Dim } else { Role::Text };
    grid::right_cell(ui, &with_quality(reading.quality(), &text(value)), cells, role)
}

fn rate_cell(ui: Ui<'_>, row: &QueueRow, cells: usize) -> Vec<Piece> {
    let Some(done) = row.figures.as_ref().and_then(|it| it.done_per_second) else {
        return grid::right_cell(ui, "—", cells, Role::Unknown);
    };
    let role = if row.is_stale { Role::Dim } else { Role::Text };
    grid::right_cell(ui, rate(done).trim_end_matches("/s"), cells, role)
}

fn age_cell(ui: Ui<'_>, row: &QueueRow, cells: usize) -> Vec<Piece> {
    let text = match row.age_s {
        None => return grid::right_cell(ui, "—", cells, Role::Unknown),
        Some(seconds @ ..60.0) => format!("{}s", seconds.floor()),
        Some(seconds @ ..6_000.0) => format!("{}m", (seconds / 60.0).floor()),
        Some(seconds) => format!("{}h", (seconds / 3_600.0).floor()),
    };
    let is_old = row.is_stale || matches!(row.kind, RowKind::Outage(_));
    grid::right_cell(ui, &text, cells, if is_old { Role::Warn } else { Role::Dim })
}

/// The top line of a fleet: what was asked for, how much of it is read, and the time.
pub(in crate::tui) fn draw_fleet_status(ui: Ui<'_>, buf: &mut Buffer, area: Rect, board: &Board) {
    let clock = ui.app.clock(ui.now.wall);
    let room = area.width.saturating_sub(width(&clock) as u16 + 3);
    let mut pieces = vec![ui.piece("pgwake fleet  ", Role::Title)];
    if let Some(fleet) = &board.fleet {
        if !fleet.title.is_empty() {
            let title = paint::shorten_middle(&fleet.title, usize::from(area.width / 5));
            pieces.push(ui.piece(format!("{title}  "), Role::Accent));
        }
        // The last parts matter least.
        let (mut parts, left) =
            (fleet.describe(), usize::from(room).saturating_sub(paint::pieces_width(&pieces)));
        while parts.len() > 1 && width(&parts.join(" · ")) > left {
            parts.pop();
        }
        pieces.push(ui.piece(parts.join(" · "), Role::Text));
    }
    paint::draw_line(buf, area.x + 1, area.y, room, &pieces);
    paint::draw_text(buf, area.x + room + 2, area.y, area.width, &clock, ui.style(Role::Text));
}

//! The leases, with the stuck ones at the top.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::{Section, age_note, dim_lines};
use crate::model::{Lease, RowLocks, Sample, Screen};
use crate::text::{count, counted, fit};
use crate::tui::paint::{self, Piece, shorten_middle};
use crate::tui::state::lists::{ColumnName, LeaseColumn, List};
use crate::tui::state::table::Column;
use crate::tui::widgets::column_widths::favour;
use crate::tui::widgets::figures::{Axis, Picture};
use crate::tui::widgets::grid::{self, Graphs, Grid, Look, Widths, filter_title};
use crate::tui::widgets::lease::{expiry, held_text, sampled_at};
use crate::tui::widgets::reading::{empty_list, format_count, format_reading, is_old, row_role};
use crate::tui::{Role, Ui};

/// Workers take the first due rows, and none of those is locked.
pub(super) const NO_LOCK: &str = "none right now";
/// During a problem, the section gives up its room once no lease was held for this many seconds.
const EMPTY_FOR_S: f64 = 10.0;

pub(super) fn section(ui: Ui<'_>, cells: u16) -> Section {
    let none = if ui.app.holds_by_lock() {
        NO_LOCK
    } else if ui.app.only_holder().is_some() {
        "this worker has no leases now"
    } else {
        // The title has the count.
        ""
    };
    Section {
        screen: Screen::Leases,
        notes: title_notes(ui, ui.app.table(List::Leases).order.len()),
        rows: kept_rows(ui),
        empty: empty_list(ui.app.sample().map(Sample::shown_leases), none),
        footnotes: assumption(ui).map(|text| dim_lines(ui, text, cells)).unwrap_or_default(),
    }
}

pub(super) fn has_problem(ui: Ui<'_>) -> bool {
    ui.app.problem_rows(ui.now).first().is_some_and(|worst| !worst.is_quiet())
}

/// Short jobs come and go, so the room follows the most leases so far, in steps.
fn kept_rows(ui: Ui<'_>) -> usize {
    const STEP: usize = 3;
    let table = ui.app.table(List::Leases);
    let was_any_held = ui.app.queue().is_some_and(|it| it.row_history.holders.was_any_busy(EMPTY_FOR_S));
    if table.most_rows == 0 || table.total == 0 && has_problem(ui) && !was_any_held {
        return 0;
    }
    table.most_rows.next_multiple_of(STEP)
}

pub(super) fn columns(ui: Ui<'_>, room: u16) -> Vec<Column<Lease>> {
    let mut columns = LeaseColumn::columns();
    favour(&mut columns, LeaseColumn::Type, room / 3, ui.app.table(List::Leases), room);
    columns
}

pub(super) fn draw(ui: Ui<'_>, buf: &mut Buffer, place: Picture, empty: (String, Role)) {
    let columns = columns(ui, place.texts.width);
    let grid = Grid { list: List::Leases, columns: &columns, rows: ui.app.leases(), empty };
    let draw = |buf: &mut Buffer, line, lease: &Lease| {
        draw_bar(ui, buf, line, place.axis, lease);
        None
    };
    let graphs = Graphs { area: place.graphs, draw: &draw, may_grow: false, is_empty: &|_| false };
    let mark = |lease: &Lease| ui.app.lease_mark(lease);
    let look = Look { mark: Some(&mark), wrapped: None, graphs: Some(graphs) };
    grid.draw(ui, buf, place.texts, look, |lease, w| row(ui, lease, w));
}

/// From the lease's start until it was last read.
fn draw_bar(ui: Ui<'_>, buf: &mut Buffer, line: Rect, axis: Axis, lease: &Lease) {
    let read_at = ui.app.sample().and_then(|sample| sample.shown_leases().at());
    let is_old = is_old(ui, Sample::shown_leases);
    let until = read_at.filter(|_| is_old).unwrap_or_else(|| ui.app.server_now(ui.now));
    let columns = axis.between(ui, lease.shown_start().unwrap_or(until), until);
    let role =
        if is_old { Role::Dim } else { grid::marked_role(ui, ui.app.lease_mark(lease), Role::Spark) };
    paint::draw_text(
        buf,
        line.x + columns.start,
        line.y,
        line.width,
        &"━".repeat(columns.len()),
        ui.style(role),
    );
}

/// Says that the ends of the leases are assumed, or that they're row locks.
fn assumption(ui: Ui<'_>) -> Option<&str> {
    if ui.app.holds_by_lock() {
        return Some(RowLocks::LOWER_BOUND);
    }
    ui.app.sample()?.ways.lease_assumption.as_deref()
}

fn title_notes(ui: Ui<'_>, filtered: usize) -> Vec<Piece> {
    let mut pieces = Vec::new();
    let only = ui.app.only_holder();
    if let Some(worker) = only {
        pieces.push(
            ui.piece(format!(" of {}", shorten_middle(&ui.app.holder_title(worker), 32)), Role::Title),
        );
        pieces.push(ui.piece(format!(" · {} here · Esc shows all", count(filtered as u64)), Role::Dim));
    }
    pieces.extend(filter_title(ui, List::Leases));
    let Some(s) = ui.app.sample() else { return pieces };
    pieces.extend(held_and_expired(ui, s));
    pieces.extend(age_note(ui, s.shown_leases()));
    if filtered == 0 && ui.app.shows_payloads() {
        pieces.push(ui.piece(" · payloads are on", Role::Dim));
    }
    let listed = s.shown_leases().value().map_or(0, Vec::len) as u64;
    let is_cut = s.shown_running().current().is_some_and(|n| *n > listed);
    if is_cut && listed > 0 && only.is_none() {
        let cut = match s.has_all_leases() {
            true => format!(" · first {} listed", counted(listed, "lease")),
            false => " · more are read as you scroll".to_owned(),
        };
        pieces.push(ui.piece(cut, Role::Dim));
    }
    pieces
}

/// ` · 12 held · 2 expired`.
fn held_and_expired(ui: Ui<'_>, s: &Sample) -> Vec<Piece> {
    let [held, expired] =
        [s.shown_running(), &s.counts.expired].map(|r| format_reading(ui, r, format_count(r)).value);
    if s.row_locks.is_some() {
        let text = if s.shown_running().value() > Some(&0) {
            format!(" · {held} locked")
        } else {
            " · row locks".to_owned()
        };
        return vec![ui.piece(text, Role::Dim)];
    }
    let mut pieces = vec![ui.piece(format!(" · {held} held"), Role::Dim)];
    if !s.ways.lacks_lease_ends && s.counts.expired.value() != Some(&0) {
        pieces.push(ui.piece(format!(" · {expired} expired"), Role::Warn));
    }
    pieces
}

fn row(ui: Ui<'_>, lease: &Lease, w: Widths<'_, LeaseColumn>) -> Vec<Vec<Piece>> {
    let now = sampled_at(ui);
    let mark = ui.app.lease_mark(lease);
    let role = row_role(ui, Sample::shown_leases);
    let marked = grid::marked_role(ui, mark, role);
    let holder = ui.app.worker_named(&lease.holder);
    let queue = lease.named_queue.as_deref();
    let kind = ui.app.short_type(&lease.job_type, queue.filter(|_| w.of(LeaseColumn::Queue) > 0));
    let held = held_text(lease.shown_start(), lease.is_start_known(), now);

    let backend = match ui.app.sample().and_then(|s| s.locker_of(&lease.id)) {
        Some(locker) => locker.pid,
        None => holder.and_then(|line| line.holder.as_ref()?.backend),
    };
    let backend = backend.map_or_else(|| "—".to_owned(), |p| p.to_string());
    w.row(|column, cells| match column {
        LeaseColumn::Job => vec![ui.piece(grid::fit_id(&lease.id, &lease.job_type, cells), marked)],
        LeaseColumn::Type => grid::text_cell(ui, &kind, cells, role),
        LeaseColumn::Queue => grid::text_cell(ui, queue.unwrap_or("—"), cells, role),
        LeaseColumn::Worker => grid::text_cell(ui, &ui.app.holder_title(&lease.holder), cells, role),
        LeaseColumn::Expiry => expiry(ui, lease.expires, mark),
        LeaseColumn::Held => {
            grid::right_cell(ui, &held, cells, if lease.is_expired(now) { role } else { marked })
        }
        LeaseColumn::Attempts => grid::right_cell(ui, &lease.runs_text(), cells, role),
        LeaseColumn::Backend => grid::right_cell(ui, &backend, cells, Role::Dim),
        LeaseColumn::Payload => vec![ui.piece(fit(ui.app.payload_of(&lease.id), cells), Role::Text)],
    })
}

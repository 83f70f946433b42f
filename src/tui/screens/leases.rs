//! The leases, with the stuck ones at the top.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::model::{Lease, RowLocks, Sample, kind_within};
use crate::text::{count, counted, wrap};
use crate::tui::paint::{self, Piece, shorten_middle};
use crate::tui::state::lists::{ColumnName, LeaseColumn, List, holder_title};
use crate::tui::widgets::column_widths::favour;
use crate::tui::widgets::grid::{self, Grid, Widths, filter_title};
use crate::tui::widgets::lease::{expiry_bar, held_text, sampled_at, worker_state};
use crate::tui::widgets::reading::{empty_list, format_count, format_reading, row_role, title_note};
use crate::tui::{Role, Ui};

/// The heads and two leases.
const LEAST_LIST_ROWS: u16 = 3;
pub(super) const NO_LOCK: &str = "no row lock was seen on the first due jobs";

pub(in crate::tui) fn draw(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    let app = ui.app;
    let list = app.leases();
    let none = if app.holds_by_lock() {
        NO_LOCK
    } else if app.only_holder().is_some() {
        "this worker has no leases now"
    } else {
        "no leases now"
    };
    let inner = paint::draw_padded_panel(ui, buf, area, &title(ui, list.len()), Role::Focus);
    let inner = if list.is_empty() { inner } else { draw_assumption(ui, buf, inner) };
    let mut columns = LeaseColumn::columns();
    favour(&mut columns, LeaseColumn::Type, inner.width / 3, app.table(List::Leases), inner.width);
    let grid = Grid {
        list: List::Leases,
        columns: &columns,
        rows: list,
        empty: empty_list(app.sample().map(Sample::shown_leases), none),
    };
    grid.draw_marked(ui, buf, inner, |lease| app.lease_mark(lease), |lease, w| row(ui, lease, w));
}

/// Says at the bottom that the ends of the leases are assumed, or that they're row locks. Returns the room that is left.
fn draw_assumption(ui: Ui<'_>, buf: &mut Buffer, inner: Rect) -> Rect {
    let assumption = match ui.app.sample().and_then(|s| s.ways.lease_assumption.as_deref()) {
        _ if ui.app.holds_by_lock() => RowLocks::LOWER_BOUND,
        Some(assumption) => assumption,
        None => return inner,
    };
    let lines = wrap(assumption, usize::from(inner.width));
    let height = inner.height.saturating_sub(lines.len() as u16);
    if height < LEAST_LIST_ROWS {
        return inner;
    }
    for (y, line) in (inner.y + height..).zip(&lines) {
        paint::draw_text(buf, inner.x, y, inner.width, line, ui.style(Role::Dim));
    }
    Rect { height, ..inner }
}

fn title(ui: Ui<'_>, filtered: usize) -> Vec<Piece> {
    let mut pieces = vec![ui.piece("Leases", Role::Title)];
    let only = ui.app.only_holder();
    if let Some(worker) = only {
        pieces.push(ui.piece(format!(" of {}", shorten_middle(&holder_title(worker), 32)), Role::Title));
        pieces.push(ui.piece(format!(" · {} here · Esc shows all", count(filtered as u64)), Role::Dim));
    }
    pieces.extend(filter_title(ui, List::Leases));
    let Some(s) = ui.app.sample() else { return pieces };
    pieces.extend(held_and_expired(ui, s));
    pieces.extend(title_note(ui, s.shown_leases()));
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

/// ` · 12 running · 2 expired`.
pub(in crate::tui) fn held_and_expired(ui: Ui<'_>, s: &Sample) -> Vec<Piece> {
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
    let mut pieces = vec![ui.piece(format!(" · {held} running"), Role::Dim)];
    if !s.ways.lacks_lease_ends && s.counts.expired.current() != Some(&0) {
        pieces.push(ui.piece(format!(" · {expired} expired"), Role::Warn));
    }
    pieces
}

fn row(ui: Ui<'_>, lease: &Lease, w: Widths<'_, LeaseColumn>) -> Vec<Vec<Piece>> {
    let now = sampled_at(ui);
    let mark = ui.app.lease_mark(lease);
    let role = grid::marked_role(ui, mark, row_role(ui, Sample::shown_leases));
    let holder = ui.app.worker_named(&lease.holder);
    let queue = lease.named_queue.as_deref();
    let kind = kind_within(&lease.job_type, queue.filter(|_| w.of(LeaseColumn::Queue) > 0));
    let held = held_text(lease.known_start(), lease.is_start_known(), now);
    let reports = holder.filter(|line| line.has_heartbeats());
    let backend = match ui.app.sample().and_then(|s| s.locker_of(&lease.id)) {
        Some(locker) => locker.pid,
        None => holder.and_then(|line| line.holder.as_ref()?.backend),
    };
    let backend = backend.map_or_else(|| "—".to_owned(), |p| p.to_string());
    w.row(|column, cells| match column {
        LeaseColumn::Job => vec![ui.piece(grid::fit_id(&lease.id, &lease.job_type, cells), role)],
        LeaseColumn::Type => grid::text_cell(ui, kind, cells, role),
        LeaseColumn::Queue => grid::text_cell(ui, queue.unwrap_or("—"), cells, role),
        LeaseColumn::Worker => grid::text_cell(ui, &holder_title(&lease.holder), cells, role),
        LeaseColumn::Expiry => expiry_bar(ui, &lease.holder, lease.expires, mark),
        LeaseColumn::Held => grid::right_cell(ui, &held, cells, role),
        LeaseColumn::Attempts => grid::right_cell(ui, &lease.runs_text(), cells, role),
        LeaseColumn::Heartbeat => {
            vec![reports.map_or_else(|| ui.piece("—", Role::Unknown), |line| worker_state(ui, line))]
        }
        LeaseColumn::Backend => grid::right_cell(ui, &backend, cells, Role::Dim),
    })
}

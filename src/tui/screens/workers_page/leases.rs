//! The leases, with the stuck ones at the top.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::{dim_lines, draw_footnotes, draw_panel};
use crate::model::{Lease, RowLocks, Sample, Screen};
use crate::text::{count, counted, fit};
use crate::tui::paint::{Piece, shorten_middle};
use crate::tui::state::lists::{ColumnName, LeaseColumn, List, holder_title};
use crate::tui::widgets::column_widths::favour;
use crate::tui::widgets::grid::{self, Grid, Look, Widths, filter_title};
use crate::tui::widgets::lease::{expiry, held_bar, held_text, sampled_at};
use crate::tui::widgets::reading::{empty_list, format_count, format_reading, row_role, title_note};
use crate::tui::{Role, Ui};

/// Workers take the first due rows, and none of those is locked.
pub(super) const NO_LOCK: &str = "none right now";

pub(super) fn draw(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    let app = ui.app;
    let list = app.leases();
    let none = if app.holds_by_lock() {
        NO_LOCK
    } else if app.only_holder().is_some() {
        "this worker has no leases now"
    } else {
        "no leases now"
    };
    let mut inner = draw_panel(ui, buf, area, Screen::Leases, title_notes(ui, list.len()));
    if let Some(text) = assumption(ui).filter(|_| app.shows(Screen::Leases)) {
        inner = draw_footnotes(buf, inner, &dim_lines(ui, text, inner.width));
    }
    let mut columns = LeaseColumn::columns();
    favour(&mut columns, LeaseColumn::Type, inner.width / 3, app.table(List::Leases), inner.width);
    let grid = Grid {
        list: List::Leases,
        columns: &columns,
        rows: list,
        empty: empty_list(app.sample().map(Sample::shown_leases), none),
    };
    let look = Look { mark: Some(&|lease: &Lease| app.lease_mark(lease)), wrapped: None };
    grid.draw(ui, buf, inner, look, |lease, w| row(ui, lease, w));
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
    let kind = ui.app.short_type(&lease.job_type, queue.filter(|_| w.of(LeaseColumn::Queue) > 0));
    let held = held_text(lease.known_start(), lease.is_start_known(), now);

    let backend = match ui.app.sample().and_then(|s| s.locker_of(&lease.id)) {
        Some(locker) => locker.pid,
        None => holder.and_then(|line| line.holder.as_ref()?.backend),
    };
    let backend = backend.map_or_else(|| "—".to_owned(), |p| p.to_string());
    w.row(|column, cells| match column {
        LeaseColumn::Job => vec![ui.piece(grid::fit_id(&lease.id, &lease.job_type, cells), role)],
        LeaseColumn::Type => grid::text_cell(ui, &kind, cells, role),
        LeaseColumn::Queue => grid::text_cell(ui, queue.unwrap_or("—"), cells, role),
        LeaseColumn::Worker => grid::text_cell(ui, &holder_title(&lease.holder), cells, role),
        LeaseColumn::Expiry => expiry(ui, lease.expires, mark),
        LeaseColumn::Bar => held_bar(ui, lease, mark, cells),
        LeaseColumn::Held => grid::right_cell(ui, &held, cells, role),
        LeaseColumn::Attempts => grid::right_cell(ui, &lease.runs_text(), cells, role),
        LeaseColumn::Backend => grid::right_cell(ui, &backend, cells, Role::Dim),
        LeaseColumn::Payload => vec![ui.piece(fit(ui.app.payload_of(&lease.id), cells), Role::Text)],
    })
}

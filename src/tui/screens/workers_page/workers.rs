//! The section of the workers: the embedded worker, other workers that report, and workers known only by their leases.

use ratatui::buffer::Buffer;

use super::leases::NO_LOCK;
use super::{Section, age_note};
use crate::model::{
    BudgetState, ClientState, Death, Holder, Quality, Roster, Sample, Screen, Trouble, WorkerEvidence,
    WorkerState,
};
use crate::text::{count, millis, percent, width};
use crate::tui::paint::Piece;
use crate::tui::state::lists::{ColumnName, List, WorkerColumn, WorkerLine};
use crate::tui::state::table::Column;
use crate::tui::widgets::column_widths::favour;
use crate::tui::widgets::figures::row_graphs::{self, RowGraph, Subject};
use crate::tui::widgets::figures::{Axis, Picture};
use crate::tui::widgets::grid::{self, Graphs, Grid, Look, Widths, filter_title};
use crate::tui::widgets::lease::{
    behind_lock, expiry, held_text, last_claim_text, sampled_at, worker_state,
};
use crate::tui::widgets::reading::{empty_list, row_role, title_note};
use crate::tui::{Role, Ui};

pub(super) fn section(ui: Ui<'_>) -> Section {
    let empty = match ui.app.sample() {
        None => ("no data yet".to_owned(), Role::Unknown),
        Some(s) if s.row_locks.is_some() => empty_list(Some(s.shown_holders()), NO_LOCK),
        Some(s) if s.library_workers.is_current() => {
            ("the library lists no worker, and no job is running".to_owned(), Role::Warn)
        }
        Some(s) if ui.app.lacks_heartbeats() => empty_list(Some(s.shown_holders()), "no job is running"),
        Some(s) => match (s.workers.value(), s.workers.trouble()) {
            (None, Some(Trouble::Missing)) => {
                ("— workers can't report: there is no table pgwake.workers".to_owned(), Role::Unknown)
            }
            (None, Some(why)) if s.shown_holders().is_current() => {
                (format!("— {why}; no job is running"), Role::Unknown)
            }
            (None, Some(why)) => (format!("— {why}"), Role::Unknown),
            _ => ("no worker is reporting, and no job is running".to_owned(), Role::Warn),
        },
    };
    Section {
        screen: Screen::Workers,
        notes: title_notes(ui, &ui.app.workers()),
        rows: ui.app.table(List::Workers).total,
        empty,
        footnotes: Vec::new(),
    }
}

pub(super) fn draw(ui: Ui<'_>, buf: &mut Buffer, place: Picture, empty: (String, Role)) {
    let columns = columns(ui, place.texts.width);
    let grid = Grid { list: List::Workers, columns: &columns, rows: ui.app.workers(), empty };
    let graphs = Graphs {
        area: place.graphs,
        draw: &|buf, area, line: &WorkerLine| {
            row_graphs::draw(ui, buf, area, place.axis, graph_of(ui, place.axis, line))
        },
        may_grow: true,
        is_empty: &|line| graph_of(ui, place.axis, line).is_empty(),
    };
    let mark = |line: &WorkerLine| ui.app.worker_mark(&line.name);
    let look = Look { mark: Some(&mark), wrapped: None, graphs: Some(graphs) };
    grid.draw(ui, buf, place.texts, look, |line, w| row(ui, line, w));
}

fn graph_of(ui: Ui<'_>, axis: Axis, line: &WorkerLine) -> RowGraph {
    row_graphs::of_holder(ui, axis, Subject::One(&line.name))
}

/// Whether any worker's graph has a bar.
pub(super) fn has_bars(ui: Ui<'_>, axis: Axis) -> bool {
    ui.app.workers().iter().any(|line| !graph_of(ui, axis, line).is_empty())
}

pub(super) fn columns(ui: Ui<'_>, room: u16) -> Vec<Column<WorkerLine>> {
    let mut columns = WorkerColumn::columns();
    if ui.app.workers().iter().any(|line| line.status.evidence == WorkerEvidence::BehindLock) {
        let state = &mut columns[WorkerColumn::State.index()];
        state.cells = state.cells.max(width(&behind_lock(ui, usize::from(room / 3))));
    }
    if ui.app.lacks_heartbeats() && ui.app.workers().iter().any(|line| line.client.is_some()) {
        columns[WorkerColumn::LastClaim.index()].rank = 1;
    }
    favour(&mut columns, WorkerColumn::Name, room / 5 * 3, ui.app.table(List::Workers), room);
    columns
}

fn title_notes(ui: Ui<'_>, list: &[&WorkerLine]) -> Vec<Piece> {
    let mut pieces = filter_title(ui, List::Workers);
    let Some(s) = ui.app.sample() else { return pieces };
    if ui.app.lacks_heartbeats() {
        if !ui.app.is_stale(ui.now) {
            // The holders are probably the same workers as the clients.
            match count_of_claimers(ui, list) {
                Some(claimers) => pieces.push(claimers),
                None => pieces.extend(counts_without_heartbeats(ui, list)),
            }
        }
        pieces.extend(title_note(ui, s.shown_holders()));
        if ui.app.names_no_workers() && list.iter().all(|line| !line.is_only_client) {
            pieces.push(ui.piece(" · the table names no workers", Role::Dim));
        }
        return pieces;
    }
    // Stale reports don't show which workers are alive now.
    if let Some(queue) = ui.app.queue().filter(|_| !ui.app.is_stale(ui.now)) {
        pieces.extend(counts_by_state(ui, s, queue.roster()));
    }
    let has_own_table = !s.library_workers.is_unread();

    let silent = list
        .iter()
        .filter(|w| !w.has_heartbeats() && !w.is_only_client && Holder::is_name(&w.name))
        .count();
    if silent > 0 {
        pieces.push(ui.piece(format!(" · {silent} without heartbeats"), Role::Dim));
    }
    match has_own_table {
        true => pieces.extend(title_note(ui, &s.library_workers)),
        false if s.workers.trouble() == Some(&Trouble::Missing) => {
            pieces.push(ui.piece(" · no table for their reports", Role::Dim));
        }
        false if list.is_empty() => pieces.extend(age_note(ui, &s.workers)),
        false => pieces.extend(title_note(ui, &s.workers)),
    }
    pieces
}

/// ` · 1 of 2 claims`. A client counts if it was ever seen to claim.
fn count_of_claimers(ui: Ui<'_>, list: &[&WorkerLine]) -> Option<Piece> {
    let clients = list.iter().filter_map(|line| line.client.as_ref());
    let known = Vec::from_iter(clients.filter(|client| client.seen.last_claim.is_some()));
    let claiming = known.iter().filter(|client| client.state == ClientState::Claims).count();
    let verb = if claiming == 1 { "claims" } else { "claim" };
    let role = if known.iter().any(|client| client.is_hung()) { Role::Warn } else { Role::Dim };
    (!known.is_empty()).then(|| ui.piece(format!(" · {claiming} of {} {verb}", known.len()), role))
}

/// ` · 2 active · 1 silent`.
fn counts_without_heartbeats(ui: Ui<'_>, list: &[&WorkerLine]) -> Vec<Piece> {
    let mut pieces = Vec::new();
    let named = Vec::from_iter(
        list.iter()
            .filter(|line| Holder::is_name(&line.name) && line.client.is_none() && !line.is_only_client),
    );
    if named.iter().any(|line| line.status.state() == WorkerState::Unknown) {
        pieces.push(ui.piece(format!(" · {}", count(named.len() as u64)), Role::Dim));
    }
    for (state, word) in
        [(WorkerState::Active, "active"), (WorkerState::Silent, "silent"), (WorkerState::Gone, "gone")]
    {
        let own = Vec::from_iter(named.iter().filter(|line| line.status.state() == state));
        let is_sick =
            own.iter().any(|line| line.status.is_missing() && ui.app.worker_mark(&line.name).is_some());
        if !own.is_empty() {
            pieces.push(ui.piece(
                format!(" · {} {word}", count(own.len() as u64)),
                if is_sick { Role::Warn } else { Role::Dim },
            ));
        }
    }
    pieces
}

/// ` · 2 alive · 1 missing · 1 dead with jobs`.
fn counts_by_state(ui: Ui<'_>, sample: &Sample, roster: &Roster) -> Vec<Piece> {
    let on_record = sample.workers_alive();
    if !on_record.is_current() {
        return Vec::new();
    }
    let missing = roster.alive().filter(|worker| worker.status.is_missing()).count();
    let blocked = roster.alive().filter(|it| it.status.evidence == WorkerEvidence::BehindLock).count();
    let alive = roster.alive().count() - missing - blocked;
    let mut pieces = Vec::new();
    if alive > 0 || blocked == 0 {
        pieces.push(ui.piece(format!(" · {}{alive} alive", on_record.quality().mark()), Role::Dim));
    }
    if blocked > 0 {
        pieces.push(ui.piece(format!(" · {blocked} held up by a lock"), Role::Dim));
    }
    if missing > 0 {
        pieces.push(ui.piece(format!(" · {missing} missing"), Role::Warn));
    }
    let holds = |name: &str| ui.app.holder_named(name).is_some_and(|holder| holder.held > 0);
    let beyond_limit =
        Vec::from_iter(roster.on_record().filter(|worker| worker.is_dead() && holds(&worker.name)));
    if !beyond_limit.is_empty() {
        let is_proven =
            beyond_limit.iter().all(|worker| worker.status.death().is_some_and(Death::is_proven));
        let state = if is_proven { "dead" } else { "silent" };
        pieces.push(ui.piece(format!(" · {} {state} with jobs", beyond_limit.len()), Role::Warn));
    }
    pieces
}

fn held_cell(ui: Ui<'_>, line: &WorkerLine, cells: usize) -> Vec<Piece> {
    match &line.holder {
        None if line.is_only_client => grid::right_cell(ui, "—", cells, Role::Dim),
        None if ui.app.sample().is_some_and(|sample| sample.shown_holders().value().is_none()) => {
            grid::right_cell(ui, "—", cells, Role::Unknown)
        }
        None => grid::right_cell(ui, "0", cells, Role::Dim),
        Some(h) => {
            let is_bound = ui.app.holds_by_lock();
            grid::right_cell(ui, &Quality::of_list(is_bound).count(h.held), cells, Role::Text)
        }
    }
}

/// The Overview has no column for the origin, so there it follows the name if it fits.
fn name_text(ui: Ui<'_>, line: &WorkerLine, cells: usize) -> String {
    let name = line.short_title();
    let Some(origin) = line.origin().filter(|_| ui.app.shows(Screen::Overview)) else {
        return name.to_owned();
    };
    let whole =
        if line.client.is_some() { format!("{name} on {origin}") } else { format!("{name} ({origin})") };
    let short = format!("{name} {origin}");
    let has_namesake =
        || ui.app.workers().iter().any(|other| other.name != line.name && other.short_title() == name);
    if width(&whole) <= cells {
        whole
    } else if width(&short) <= cells && !origin.contains(' ') || has_namesake() {
        short
    } else {
        name.to_owned()
    }
}

pub(in crate::tui) fn row(ui: Ui<'_>, line: &WorkerLine, w: Widths<'_, WorkerColumn>) -> Vec<Vec<Piece>> {
    let role = match line.of_library {
        _ if line.is_missing() && !line.holds_leases() => Role::Dim,
        Some(_) => row_role(ui, |s| &s.library_workers),
        None if line.row.is_none() => row_role(ui, Sample::shown_holders),
        None => row_role(ui, |s| &s.workers),
    };
    let now = sampled_at(ui);
    // The state of a missing worker is its bad figure.
    let mark = ui.app.holder_mark(&line.name).filter(|_| !line.status.is_missing());
    let longest = if line.holder.is_some() {
        held_text(line.holds_since, line.is_start_known, now)
    } else {
        String::new()
    };
    let limits = &ui.app.setup().thresholds;
    let report = line.row.as_ref();
    let success = report.and_then(|r| r.counters.claim_success());
    let is_low = success.is_some_and(|share| share < limits.claim_success);
    let is_slow = report.and_then(|r| r.claim.p99).is_some_and(|ms| ms > limits.claim_p99_ms);
    let warn_if = |is: bool| if is && role == Role::Text { Role::Warn } else { role };
    let share = |share: Option<f64>| share.map_or_else(|| "—".to_owned(), percent);
    // A client has nothing for the columns about leases, so they stand in for that of its last claim.
    let borrows_columns = line.is_only_client
        && line.last_claim.is_some()
        && w.of(WorkerColumn::LastClaim) == 0
        && w.of(WorkerColumn::Longest) > 0;
    w.row(|column, cells| {
        let figure = |text: &str, role| grid::right_cell(ui, text, cells, role);
        match (column, report) {
            (WorkerColumn::Name, _) => grid::text_cell(
                ui,
                &name_text(ui, line, cells),
                cells,
                grid::marked_role(ui, ui.app.worker_mark(&line.name), role),
            ),
            (WorkerColumn::State, _) if !Holder::is_name(&line.name) => Vec::new(),
            (WorkerColumn::State, _) => vec![worker_state(ui, line, cells)],
            (WorkerColumn::Held, _) if borrows_columns => figure("claim", Role::Dim),
            (WorkerColumn::Longest, _) if borrows_columns => {
                let text = last_claim_text(ui, line);
                figure(if width(&text) <= cells { &text } else { "—" }, role)
            }
            (WorkerColumn::Held, _) => held_cell(ui, line, cells),
            (WorkerColumn::Longest, _) => figure(&longest, grid::marked_role(ui, mark, role)),
            (WorkerColumn::LastClaim, _) => figure(&last_claim_text(ui, line), role),
            (WorkerColumn::Expiry, _) => line
                .holder
                .as_ref()
                .map_or_else(Vec::new, |h| expiry(ui, h.next_expiry, ui.app.holder_mark(&line.name))),
            (WorkerColumn::Origin, _) => grid::text_cell(ui, line.origin().unwrap_or(""), cells, role),
            (WorkerColumn::Host, _) => grid::text_cell(ui, line.host().unwrap_or("—"), cells, Role::Dim),
            (WorkerColumn::Throttled, None) => grid::text_cell(ui, "—", cells, Role::Dim),
            (_, None) => figure("—", Role::Dim),
            (WorkerColumn::ClaimsOk, Some(_)) => figure(&share(success), warn_if(is_low)),
            (WorkerColumn::Done, Some(r)) => {
                figure(&count(u64::try_from(r.counters.jobs_done).unwrap_or(0)), role)
            }
            (WorkerColumn::WakeP95, Some(r)) => figure(&millis(r.wake_latency.p95), role),
            (WorkerColumn::ClaimP95, Some(r)) => figure(&millis(r.claim.p95), warn_if(is_slow)),
            (WorkerColumn::ByTimer, Some(r)) => figure(&share(r.counters.fallback_share()), role),
            (WorkerColumn::Throttled, Some(r)) => match r.budget {
                BudgetState::Waiting => vec![ui.piece("▲ yes", warn_if(true))],
                BudgetState::Open | BudgetState::Renewed => vec![ui.piece("no", Role::Dim)],
            },
            (WorkerColumn::Reconnects, Some(r)) => figure(
                &count(u64::try_from(r.reconnects).unwrap_or(0)),
                warn_if(r.reconnects > 0 && is_low),
            ),
        }
    })
}

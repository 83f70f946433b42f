//! The lease holders of a table that names none: all its leases in one row, and the clients that were seen to claim or listen.
//! Nothing says which of them holds what.

use std::collections::BTreeMap;

use chrono::{DateTime, Utc};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::diagnosis::Level;
use crate::model::{Lease, Sample, Trouble};
use crate::text::{ago, count, counted};
use crate::tui::paint::{self, Piece};
use crate::tui::state::lists::WorkerColumn;
use crate::tui::widgets::figures::row_graphs::{self, Subject};
use crate::tui::widgets::figures::{Axis, listener_graphs};
use crate::tui::widgets::grid::{self, Widths};
use crate::tui::widgets::lease::{held_text, sampled_at};
use crate::tui::widgets::reading::{format_count, format_reading, row_role};
use crate::tui::{Role, Ui};

pub(super) enum Line {
    Leases,
    Client(Client),
    /// Why no client is listed, or how many more there are.
    Remark(String),
}

#[derive(Clone)]
pub(super) struct Client {
    name: String,
    since: DateTime<Utc>,
    left_at: Option<DateTime<Utc>>,
}

#[derive(Default)]
pub(super) struct UnnamedHolders {
    /// False if the table names its holders, or has no leases.
    is_shown: bool,
    clients: Vec<Client>,
    pub mark: Option<Level>,
}

impl UnnamedHolders {
    pub(super) fn find(ui: Ui<'_>) -> Self {
        let Some((queue, sample)) = ui.app.queue().zip(ui.app.sample()) else { return Self::default() };
        let has_leases = sample.shown_running().value().is_some();
        if !has_leases
            || !(sample.ways.unrecorded.holders || ui.app.holds_by_lock() || ui.app.names_no_workers())
        {
            return Self::default();
        }
        let watched_since = queue.reconnects.since.unwrap_or(sample.taken_at);
        let mut clients = BTreeMap::new();
        for left in
            sample.clients.departures.iter().filter(|left| !left.uncertain && !left.is_still_connected)
        {
            let arrival = sample.clients.arrivals.iter().find(|arrival| arrival.worker == left.worker);
            let since = arrival.map_or(watched_since, |arrival| arrival.at).min(left.at);
            clients
                .insert(&left.worker, Client { name: left.worker.clone(), since, left_at: Some(left.at) });
        }
        for client in &sample.clients.working {
            clients.insert(
                &client.worker,
                Client { name: client.worker.clone(), since: client.since, left_at: None },
            );
        }
        let mark = queue.holders().iter().filter_map(|holder| ui.app.worker_mark(&holder.name)).max();
        Self { is_shown: true, clients: clients.into_values().collect(), mark }
    }

    pub(super) fn line_count(&self) -> usize {
        if self.is_shown { 1 + self.clients.len().max(1) } else { 0 }
    }

    /// As many as fit into `room`.
    pub(super) fn lines(&self, ui: Ui<'_>, room: usize) -> Vec<Line> {
        let mut lines = vec![Line::Leases];
        lines.extend(self.clients.iter().cloned().map(Line::Client));
        if self.clients.is_empty() {
            lines.extend(ui.app.sample().map(|sample| Line::Remark(why_no_client(sample))));
        } else if room > 1 && lines.len() > room {
            let rest = lines.split_off(room - 1).len() as u64;
            let text = if room > 2 { format!("{} others", count(rest)) } else { counted(rest, "client") };
            lines.push(Line::Remark(text));
        }
        lines.truncate(room.min(self.line_count()));
        lines
    }
}

fn why_no_client(sample: &Sample) -> String {
    match sample.clients.followed.trouble() {
        None | Some(Trouble::NotYet) => {
            "no session was seen to claim or listen; a COMMIT hides the claim before it".to_owned()
        }
        Some(why) => format!("no client is known: {why}"),
    }
}

impl Line {
    pub(super) fn cells(
        &self,
        ui: Ui<'_>,
        mark: Option<Level>,
        widths: Widths<'_, WorkerColumn>,
    ) -> Vec<Vec<Piece>> {
        match self {
            Self::Leases => {
                ui.app.sample().map_or_else(Vec::new, |sample| lease_cells(ui, sample, mark, widths))
            }
            Self::Client(client) => client.cells(ui, widths),
            Self::Remark(_) => Vec::new(),
        }
    }

    /// `whole` is the line with its texts, and `graph` the part for the graph.
    pub(super) fn draw_graph(&self, ui: Ui<'_>, buf: &mut Buffer, whole: Rect, graph: Rect, axis: Axis) {
        match self {
            Self::Leases => {
                row_graphs::draw(
                    ui,
                    buf,
                    graph,
                    axis,
                    &row_graphs::of_holder(ui, axis, Subject::AllBut(&[])),
                );
            }
            Self::Client(client) => {
                let until = client.left_at.unwrap_or(ui.app.server_now(ui.now));
                let all = ui.app.queue().into_iter().flat_map(|queue| queue.reconnects.recent_of_workers());
                let own = Vec::from_iter(
                    all.filter(|(_, event)| event.worker == client.name).map(|(one, _)| one.at),
                );
                // A client that has reconnected was there before its present session.
                let watched_since =
                    ui.app.queue().and_then(|queue| queue.reconnects.since).filter(|_| !own.is_empty());
                let since = watched_since.map_or(client.since, |at| at.min(client.since));
                listener_graphs::draw_listener(ui, buf, graph, axis, since..until, &own);
            }
            Self::Remark(text) => {
                paint::draw_text(buf, whole.x, whole.y, whole.width, text, ui.style(Role::Dim));
            }
        }
    }
}

fn lease_cells(
    ui: Ui<'_>,
    sample: &Sample,
    mark: Option<Level>,
    widths: Widths<'_, WorkerColumn>,
) -> Vec<Vec<Piece>> {
    let role = grid::marked_role(ui, mark, row_role(ui, Sample::shown_running));
    let running = sample.shown_running();
    let held = match running.value() {
        Some(0) => count(0),
        _ => format_reading(ui, running, format_count(running)).value,
    };
    let leases = sample.shown_leases().value().into_iter().flatten();
    let oldest =
        leases.filter(|lease| lease.known_start().is_some()).min_by_key(|lease| lease.known_start());
    let time = |lease: &Lease| {
        held_text(lease.known_start(), lease.is_start_known() && sample.has_all_leases(), sampled_at(ui))
    };
    let name = if ui.app.holds_by_lock() { "locked rows" } else { "not recorded" };
    widths.row(|column, cells| match column {
        WorkerColumn::Name => grid::text_cell(ui, name, cells, role),
        WorkerColumn::Held => grid::right_cell(ui, &held, cells, role),
        WorkerColumn::Longest => grid::right_cell(ui, &oldest.map(time).unwrap_or_default(), cells, role),
        _ => Vec::new(),
    })
}

impl Client {
    fn cells(&self, ui: Ui<'_>, widths: Widths<'_, WorkerColumn>) -> Vec<Vec<Piece>> {
        let (state, role) = match self.left_at {
            Some(at) => (format!("left {}", ago((sampled_at(ui) - at).as_seconds_f64())), Role::Dim),
            None => ("connected".to_owned(), Role::Text),
        };
        widths.row(|column, cells| match column {
            WorkerColumn::Name => grid::text_cell(ui, &self.name, cells, role),
            WorkerColumn::State => grid::text_cell(ui, &state, cells, role),
            WorkerColumn::Held | WorkerColumn::Longest => grid::right_cell(ui, "—", cells, Role::Dim),
            _ => Vec::new(),
        })
    }
}

//! Each listener as a row on the time axis. Sessions with the same host and application share a row, because a pid changes with
//! each reconnect.

use std::collections::BTreeMap;

use chrono::{DateTime, Utc};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::model::{Quality, Sample};
use crate::text::{ago, channel_after, count, counted, fit, fit_middle, pad_left};
use crate::tui::screens::sections::Sections;
use crate::tui::widgets::figures::{Picture, listener_graphs};
use crate::tui::{Role, Ui, paint};

const NAME: usize = 26;
const STATE: usize = 14;
const RECONNECTS: usize = 11;

#[derive(Default)]
struct Listener {
    sessions: u64,
    /// The earliest time at which it's known to have listened.
    since: Option<DateTime<Utc>>,
    left_at: Option<DateTime<Utc>>,
    /// Whether its client has kept another session.
    is_still_connected: bool,
    reconnects: Vec<DateTime<Utc>>,
}

pub(super) struct Listeners {
    by_name: BTreeMap<String, Listener>,
    /// Only the newest reconnects are kept.
    quality: Quality,
}

impl Listener {
    fn note_time(&mut self, at: DateTime<Utc>) {
        self.since = Some(self.since.map_or(at, |since| since.min(at)));
    }
}

impl Listeners {
    pub(super) fn find(ui: Ui<'_>) -> Self {
        let mut all = Self { by_name: BTreeMap::new(), quality: Quality::Exact };
        let Some((queue, sample)) = ui.app.queue().zip(ui.app.sample()) else { return all };
        all.add_connected(sample, &queue.channels);
        let watched_since = queue.reconnects.since.unwrap_or(sample.taken_at);
        for (_, event) in queue.reconnects.recent_of_workers() {
            if event.listens {
                let listener = all.by_name.entry(event.worker.clone()).or_default();
                listener.reconnects.push(event.at);
            }
        }
        for departure in sample.clients.departures.iter().filter(|departure| departure.listened) {
            let listener = all.by_name.entry(departure.worker.clone()).or_default();
            listener.left_at = Some(departure.at);
            listener.is_still_connected = departure.is_still_connected;
        }
        // A client that has left or reconnected was there before, unless pgwake saw it arrive.
        for (name, listener) in &mut all.by_name {
            if listener.left_at.is_some() || !listener.reconnects.is_empty() {
                let arrival = sample.clients.arrivals.iter().find(|arrival| arrival.worker == *name);
                listener.note_time(arrival.map_or(watched_since, |arrival| arrival.at));
            }
        }
        all.quality = Quality::of_list(queue.reconnects.total() > queue.reconnects.recent.len() as u64);
        all
    }

    fn add_connected(&mut self, sample: &Sample, channels: &[String]) {
        for client in &sample.clients.listeners {
            let listener = self.by_name.entry(client.worker.clone()).or_default();
            listener.sessions = client.sessions;
            listener.note_time(client.since);
        }
        if !self.by_name.is_empty() {
            return;
        }
        // The sessions aren't followed behind a pooler.
        for session in sample.sessions.value().into_iter().flatten() {
            let is_other = session.database.is_none() && !session.is_listener_of_pgwake();
            let mut statements = session.query.iter().flat_map(|query| query.split(';'));
            let is_own = |sql| channel_after("listen", sql).is_some_and(|name| channels.contains(&name));
            if is_other && statements.any(is_own) {
                let name =
                    if session.application.is_empty() { &session.user } else { &session.application };
                let listener = self.by_name.entry(name.clone()).or_default();
                listener.sessions += 1;
                listener.note_time(session.started.unwrap_or(sample.taken_at));
            }
        }
    }

    pub(super) fn are_any_there(&self) -> bool {
        self.by_name.values().any(|listener| listener.sessions > 0)
    }

    pub(super) fn has_any_left(&self) -> bool {
        self.by_name.values().any(|listener| listener.sessions == 0)
    }

    /// `2`, or `1 of 2`. A session shows only its last statement, so none that's seen isn't none.
    pub(super) fn describe_count(&self) -> String {
        let there = self.by_name.values().filter(|listener| listener.sessions > 0).count();
        match self.by_name.len() {
            0 => "none is seen".to_owned(),
            all if all == there => count(all as u64),
            all => format!("{there} of {all}"),
        }
    }

    /// With its heading. Without a listener, there's no such section.
    pub(super) fn height(&self) -> u16 {
        if self.by_name.is_empty() { 0 } else { 1 + self.by_name.len().min(1_000) as u16 }
    }

    /// Takes the lines that are left.
    pub(super) fn draw(&self, ui: Ui<'_>, buf: &mut Buffer, page: &mut Sections) {
        if self.by_name.is_empty() {
            return;
        }
        let title = [
            ui.piece("Listeners ", Role::Title),
            ui.piece("─".repeat(NAME - "Listeners  ".len()), Role::Border),
            ui.piece(" state ", Role::Dim),
            ui.piece("─".repeat(STATE + RECONNECTS - "state  reconnects".len()), Role::Border),
            ui.piece(" reconnects", Role::Dim),
        ];
        page.heading(ui, buf, &title, false);
        let Picture { texts, graphs, axis } = page.take(page.lines_left());
        let draw_row = |buf: &mut Buffer, y: u16, name: &str, state: paint::Piece, reconnects: String| {
            let pieces = [
                ui.piece(format!("{} ", fit_middle(name, NAME - 1)), Role::Text),
                (fit(&state.0, STATE), state.1),
                ui.piece(pad_left(&reconnects, RECONNECTS), Role::Text),
            ];
            paint::draw_line(buf, texts.x, y, texts.width, &pieces);
        };
        let room = usize::from(texts.height);
        let shown = self.choose(room);
        let server_now = ui.app.server_now(ui.now);
        for (y, (name, listener)) in (texts.y..).zip(&shown) {
            let last_seen = listener.left_at.max(listener.reconnects.last().copied());
            let (state, until) = match listener.left_at {
                _ if listener.sessions == 1 => (ui.piece("listens", Role::Text), None),
                _ if listener.sessions > 1 => {
                    (ui.piece(counted(listener.sessions, "session"), Role::Text), None)
                }
                Some(at) if Some(at) == last_seen => {
                    let verb = if listener.is_still_connected { "ended" } else { "left" };
                    let text = format!("▲ {verb} {}", ago((server_now - at).as_seconds_f64()));
                    (ui.piece(text, Role::Warn), last_seen)
                }
                _ => (ui.piece("▲ away", Role::Warn), last_seen),
            };
            let reconnects = listener.reconnects.len() as u64;
            draw_row(
                buf,
                y,
                name,
                state,
                if reconnects == 0 { count(0) } else { self.quality.count(reconnects) },
            );
            let connected = listener.since.unwrap_or(server_now)..until.unwrap_or(server_now);
            listener_graphs::draw_listener(
                ui,
                buf,
                Rect { y, height: 1, ..graphs },
                axis,
                connected,
                &listener.reconnects,
            );
        }
        if shown.len() < self.by_name.len().min(room) {
            let others = format!("{} others", count((self.by_name.len() - shown.len()) as u64));
            paint::draw_text(buf, texts.x, texts.bottom() - 1, texts.width, &others, ui.style(Role::Dim));
        }
    }

    /// If not all fit, those that have left or reconnect most get the rows. One line then counts the others.
    fn choose(&self, lines: usize) -> Vec<(&String, &Listener)> {
        let mut rows = Vec::from_iter(&self.by_name);
        if rows.len() > lines {
            rows.sort_by_key(|(_, it)| (it.sessions > 0, std::cmp::Reverse(it.reconnects.len())));
            rows.truncate(if lines > 1 { lines - 1 } else { lines });
            rows.sort_by_key(|(name, _)| *name);
        }
        rows
    }
}

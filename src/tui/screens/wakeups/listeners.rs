//! The wake-ups and each listener as rows on the Overview's time axis. Sessions with the same host and application share a row,
//! because a pid changes with each reconnect.

use std::collections::BTreeMap;

use chrono::{DateTime, Utc};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::diagnosis::series::Curve;
use crate::model::{Quality, Sample};
use crate::text::{ago, channel_after, count, counted, fit_middle, pad_left, rate, width};
use crate::tui::widgets::figures::{self, Axis, listener_graphs};
use crate::tui::widgets::reading::empty_list;
use crate::tui::{Role, Ui, paint};

const TITLE: &str = "Wake-ups and listeners";
const NAME: usize = 24;
const LONGEST_NAME: usize = 36;
const NOW: usize = 13;
const RECONNECTS: usize = 12;
/// The frame, and the row of the wake-ups.
const FEWEST_LINES: u16 = 3;
const TALLEST_GRAPH: u16 = 5;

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

    /// The lines that it can use.
    pub(super) fn height(&self) -> std::ops::RangeInclusive<u16> {
        let least = FEWEST_LINES + self.by_name.len().clamp(1, 1_000) as u16;
        least..=least + TALLEST_GRAPH - 1
    }

    pub(super) fn draw(&self, ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
        let inner = paint::draw_padded_panel(ui, buf, area, &[ui.piece(TITLE, Role::Title)], Role::Border);
        let longest = self.by_name.keys().map(|name| width(name)).max().unwrap_or(0);
        let name_cells = longest.min(LONGEST_NAME).min(usize::from(inner.width / 3)).max(NAME);
        let text_cells = (name_cells + NOW + RECONNECTS + 2) as u16;
        if inner.height == 0 || inner.width < text_cells {
            return;
        }
        let graphs = Rect { x: inner.x + text_cells, width: inner.width - text_cells, ..inner };
        let axis = Axis::new(ui, graphs.width);
        for (head, end) in [("now", name_cells + NOW), ("reconnects", name_cells + NOW + RECONNECTS)] {
            let x = inner.x + (end - head.len()) as u16;
            paint::clear(buf, Rect::new(x - 1, area.y, head.len() as u16 + 2, 1));
            paint::draw_text(buf, x, area.y, head.len() as u16, head, ui.style(Role::Dim));
        }
        figures::draw_time_axis(
            ui,
            buf,
            Rect { y: area.bottom() - 1, height: 1, ..graphs },
            axis.span,
            &[],
        );
        let draw_row = |buf: &mut Buffer, y: u16, name: &str, now: paint::Piece, reconnects: String| {
            let pieces = [
                ui.piece(fit_middle(name, name_cells), Role::Text),
                (pad_left(&now.0, NOW), now.1),
                ui.piece(pad_left(&reconnects, RECONNECTS), Role::Text),
            ];
            paint::draw_line(buf, inner.x, y, text_cells, &pieces);
        };

        let rows = self.by_name.len().clamp(1, 1_000) as u16;
        let graph = Rect { height: inner.height.saturating_sub(rows).max(1), ..graphs };
        let now = ui.app.shown_now(ui.now).mono;
        let heard = ui.app.series().and_then(|series| series.rate(Curve::WakeUps, now));
        draw_row(
            buf,
            inner.y,
            "wake-ups",
            ui.piece(heard.map_or("—".to_owned(), rate), Role::Text),
            String::new(),
        );
        listener_graphs::draw_wake_ups(ui, buf, graph, axis);

        let room = usize::from(inner.bottom() - graph.bottom());
        if self.by_name.is_empty() && room > 0 {
            let none = "No other listener is seen. A session shows only its last statement.";
            let (text, role) = empty_list(ui.app.sample().map(|sample| &sample.sessions), none);
            paint::draw_text(buf, inner.x, graph.bottom(), inner.width, &text, ui.style(role));
        }
        let shown = self.choose(room);
        let server_now = ui.app.server_now(ui.now);
        for (y, (name, listener)) in (graph.bottom()..).zip(&shown) {
            let last_seen = listener.left_at.max(listener.reconnects.last().copied());
            let (state, until) = match listener.left_at {
                _ if listener.sessions > 0 => {
                    (ui.piece(counted(listener.sessions, "session"), Role::Text), None)
                }
                Some(at) if Some(at) == last_seen => {
                    let verb = if listener.is_still_connected { "ended" } else { "left" };
                    let text = format!("{verb} {}", ago((server_now - at).as_seconds_f64()));
                    (ui.piece(text, Role::Warn), last_seen)
                }
                _ => (ui.piece("away", Role::Warn), last_seen),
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
            paint::draw_text(buf, inner.x, inner.bottom() - 1, inner.width, &others, ui.style(Role::Dim));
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

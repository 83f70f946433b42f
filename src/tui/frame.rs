//! The status line at the top of every screen.

use std::time::Duration;

use chrono::TimeDelta;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Modifier;

use super::paint::{self, Piece, level_symbol, pieces_width, shorten_middle};
use super::state::Playing;
use super::widgets::reading::whole_seconds;
use super::{Role, Ui};
use crate::config::keys::Action;
use crate::model::{Embedded, LinkState, ListenState, Role as ServerRole, Server};
use crate::text::{age, ago, counted, width};

/// A part of the top line. In a narrow terminal the parts with the highest `rank` are left out.
struct Part {
    pieces: Vec<Piece>,
    rank: u8,
    right: bool,
    is_address: bool,
}

/// If the local and server clocks differ by at least this much, the screen shows both.
const CLOCKS_APART: TimeDelta = TimeDelta::seconds(10);

fn full_address(ui: Ui<'_>) -> &str {
    let app = ui.app;
    app.live().server.as_ref().map_or(app.setup().target.as_str(), |s| s.address.as_str())
}

/// The top line: server, queue, and whether the numbers are live.
pub(super) fn draw_status(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    let room = usize::from(area.width);
    let mut parts = parts(ui, room);
    let gap = 2;
    let total = |parts: &[Part]| parts.iter().map(|p| pieces_width(&p.pieces) + gap).sum::<usize>();
    while total(&parts) > room {
        let Some(at) = (0..parts.len()).max_by_key(|i| parts[*i].rank).filter(|i| parts[*i].rank > 0)
        else {
            break;
        };
        parts.remove(at);
    }
    // the address gets the remaining width
    let address = full_address(ui);
    let spare = room.saturating_sub(total(&parts));
    if let Some((text, _)) = parts.iter_mut().find(|p| p.is_address).and_then(|p| p.pieces.first_mut()) {
        *text = shorten_middle(address, width(text) + spare);
    }
    let (right, left): (Vec<Part>, Vec<Part>) = parts.into_iter().partition(|p| p.right);
    let draw = |buf: &mut Buffer, mut x: u16, parts: &[Part]| {
        for part in parts {
            x = paint::draw_line(buf, x, area.y, area.right().saturating_sub(x), &part.pieces) + gap as u16;
        }
        x
    };
    let end = draw(buf, area.x + 1, &left);
    draw(buf, (area.right() + 1).saturating_sub(total(&right) as u16).max(end), &right);
    // a colour for this target, so that nobody mistakes production for a test server
    if let Some(bar) = ui.theme.bar(ui.app.setup().bar.as_deref()) {
        let frozen = ui.style(Role::Frozen).bg;
        for x in area.x..area.right() {
            if let Some(cell) = buf.cell_mut((x, area.y))
                && (frozen.is_none() || Some(cell.bg) != frozen)
            {
                cell.set_style(bar);
            }
        }
    }
}

fn parts(ui: Ui<'_>, room: usize) -> Vec<Part> {
    let app = ui.app;
    let part = |rank, right, pieces| Part { pieces, rank, right, is_address: false };
    let mut out = vec![part(8, false, vec![ui.piece("pgwake", Role::Title)])];

    let address = shorten_middle(full_address(ui), (room / 3).clamp(16, 24));
    out.push(Part { is_address: true, ..part(2, false, vec![ui.piece(address, Role::Text)]) });
    if let Some(queue) = app.queue() {
        let of = app.world().queues.len();
        let mut pieces = vec![ui.piece(queue.name.clone(), Role::Accent)];
        if app.facts().is_some_and(|facts| facts.is_guessed) {
            let text = if room >= 110 { " (guessed, watching only)" } else { " (guessed)" };
            pieces.push(ui.piece(text, Role::Warn));
        }
        out.push(part(1, false, pieces));
        if of > 1 {
            let at = app.world().queues.iter().position(|q| q.name == queue.name).unwrap_or(0) + 1;
            out.push(part(5, false, vec![ui.piece(format!("queue {at} of {of}"), Role::Dim)]));
        }
    }
    if let Some(server) = &app.live().server {
        if let Some(why) = &server.why_unencrypted {
            // The rest comes on standard error.
            let why = crate::text::fit(why.split(':').next().unwrap_or_default(), 30);
            out.push(part(
                0,
                false,
                vec![ui.piece(format!("▲ not encrypted: {}", why.trim_end()), Role::Warn)],
            ));
        }
        if server.unlisted > 0 {
            let text = format!("▲ list cut: {} not read", counted(server.unlisted, "queue"));
            out.push(part(0, false, vec![ui.piece(text, Role::Warn)]));
        }
        if let Some(names) = server.name_unread(1) {
            out.push(part(
                0,
                false,
                vec![ui.piece(format!("▲ {}", crate::text::clean(&names)), Role::Warn)],
            ));
        }
        let is_standby = server.role == ServerRole::Standby;
        out.push(part(if is_standby { 3 } else { 7 }, false, version_and_role(ui, server)));
    }
    if let Some(lasted) = app.frozen_for(ui.now) {
        let at = ui.clock(app.shown_now(ui.now).wall);
        let text = match lasted.as_secs() {
            0 => format!(" FROZEN {at} "),
            s => format!(" FROZEN {at}, {} ", ago(s as f64)),
        };
        out.push(part(0, true, vec![ui.piece(text, Role::Frozen)]));
    }
    if let Some(playing) = app.playing() {
        out.push(part(0, true, vec![ui.piece(replay(playing), Role::Frozen)]));
    }
    if let Some(pieces) = alerts(ui) {
        out.push(part(1, true, pieces));
    }
    out.push(part(4, true, listener(ui)));
    if let Some(pieces) = worker(ui) {
        // What `w` does depends on it, so it must stay visible on a narrow screen.
        out.push(part(0, true, pieces));
    }
    out.extend(sample_age(ui).map(|piece| part(6, true, vec![piece])));
    if let Some(label) = &app.setup().label {
        let style = match ui.theme.bar(app.setup().bar.as_deref()) {
            Some(bar) => bar.add_modifier(Modifier::REVERSED | Modifier::BOLD),
            None => ui.style(Role::Label),
        };
        out.push(part(0, true, vec![(format!(" {} ", paint::shorten(label, 16)), style)]));
    }
    out.push(part(3, true, clock(ui)));
    out
}

/// The local time, plus the server's if it differs, because jobs, leases and samples use the server's clock.
fn clock(ui: Ui<'_>) -> Vec<Piece> {
    let mut out = vec![ui.piece(ui.clock(ui.now.wall), Role::Text)];
    let server = ui.app.server_now(ui.now);
    if (server - ui.app.shown_now(ui.now).wall).abs() >= CLOCKS_APART {
        out.push(ui.piece(format!(" (server {})", ui.clock(server)), Role::Warn));
    }
    out
}

/// `PG 18.1 primary`, `PG 18.1 STANDBY 12.0s behind`.
fn version_and_role(ui: Ui<'_>, server: &Server) -> Vec<Piece> {
    let (name, role) = match server.role {
        ServerRole::Primary => ("primary", Role::Dim),
        ServerRole::Standby => ("STANDBY", Role::Warn),
    };
    let behind = ui.app.sample().and_then(|s| s.evidence.behind.current().copied()).filter(|b| *b >= 1.0);
    let behind = behind.map_or_else(String::new, |b| format!(" {} behind", age(b.floor())));
    vec![ui.piece(format!("PG {} ", server.version), Role::Dim), ui.piece(format!("{name}{behind}"), role)]
}

/// The problems for which alerts fire, with the key that lists the alerts.
fn alerts(ui: Ui<'_>) -> Option<Vec<Piece>> {
    let (problems, level) = ui.app.count_alarms(ui.now)?;
    let key = ui.app.keys().key_text(Action::Alerts);
    let key = if key.is_empty() { key } else { format!(" {key}") };
    let text = format!("{} {}", level_symbol(level), counted(problems as u64, "problem"));
    Some(vec![ui.piece(text, Role::for_level(level)), ui.piece(key, Role::Key)])
}

fn listener(ui: Ui<'_>) -> Vec<Piece> {
    let world = ui.app.world();
    let lasted = |since: &Duration| {
        whole_seconds(ui.app.shown_now(ui.now).mono.saturating_sub(*since).as_secs_f64())
    };
    // Without a channel, all there is to say is whether the samples come.
    let connected = || match world.link {
        LinkState::Up => vec![ui.piece("● ", Role::Ok), ui.piece("connected", Role::Text)],
        _ => Vec::new(),
    };
    match &world.listen {
        ListenState::Connecting => vec![ui.piece("○ listener connecting", Role::Dim)],
        ListenState::Up { .. } if ui.app.facts().is_some_and(|facts| !world.knows_channel(facts)) => {
            connected()
        }
        ListenState::Up { .. } => vec![ui.piece("● ", Role::Ok), ui.piece("pgwake listens", Role::Text)],
        ListenState::Down { loss, .. }
            if loss.is_connection_limit() && matches!(world.link, LinkState::Up) =>
        {
            vec![ui.piece("▲ no slot to listen", Role::Warn)]
        }
        ListenState::Down { loss, since } => {
            let code = loss.sqlstate.as_deref().map_or_else(String::new, |c| format!(" {c}"));
            vec![ui.piece(format!("✖ listener lost {}{code}", lasted(since)), Role::Critical)]
        }
        ListenState::Deaf => vec![ui.piece("▲ polling only", Role::Warn)],
        ListenState::Off => connected(),
    }
}

/// `REPLAY ▶ ×4 2:13 of 10:00`.
fn replay(playing: &Playing) -> String {
    let clock = |t: Duration| {
        let s = t.as_secs();
        match s / 3600 {
            0 => format!("{}:{:02}", s / 60, s % 60),
            h => format!("{h}:{:02}:{:02}", s / 60 % 60, s % 60),
        }
    };
    let state = match (playing.paused, playing.at >= playing.length) {
        (_, true) => "ended".to_owned(),
        (true, false) => "paused".to_owned(),
        (false, false) => format!("▶ ×{}", playing.speed),
    };
    format!(" REPLAY {state} {} of {} ", clock(playing.at), clock(playing.length))
}

fn worker(ui: Ui<'_>) -> Option<Vec<Piece>> {
    let (text, role) = match &ui.app.world().worker {
        Embedded::Off { trouble: None } if ui.app.has_worker_just_stopped => {
            ("○ worker stopped", Role::Dim)
        }
        Embedded::Off { trouble: None } => return None,
        Embedded::Off { trouble: Some(_) } => ("✖ worker failed", Role::Critical),
        Embedded::Starting => ("○ worker starting", Role::Dim),
        Embedded::Running { queues, .. } => {
            let state = ui.piece("● draining", Role::Ok);
            let names = served_queues(queues).filter(|_| ui.app.world().queues.len() > 1);
            let on = names.map(|names| ui.piece(format!(" {names}"), Role::Text));
            return Some([state].into_iter().chain(on).collect());
        }
        Embedded::Stopping => match &ui.app.world().awaited {
            Some(awaited) => {
                let text = format!("○ worker waits for {}", counted(awaited.jobs.jobs, "job"));
                return Some(vec![ui.piece(text, Role::Text)]);
            }
            None => ("○ worker stopping", Role::Dim),
        },
    };
    Some(vec![ui.piece(text, role)])
}

/// `jobs`, `jobs, outbox` or, if the names are too long, `3 queues`.
fn served_queues(queues: &[String]) -> Option<String> {
    const CELLS: usize = 18;
    let names = queues.join(", ");
    match queues.len() {
        0 => None,
        n if n > 1 && width(&names) > CELLS => Some(counted(n as u64, "queue")),
        _ => Some(shorten_middle(&names, CELLS)),
    }
}

fn sample_age(ui: Ui<'_>) -> Option<Piece> {
    let (age, cost) = (ui.app.sample_age(ui.now)?.as_secs_f64(), &ui.app.sample()?.cost);
    Some(if ui.app.is_stale(ui.now) {
        ui.piece(format!("▲ {} old", whole_seconds(age)), Role::Warn)
    } else if cost.effective_ms >= cost.interval_ms * 2 {
        let seconds = cost.effective_ms as f64 / 1e3;
        let every = if seconds < 1.0 { crate::text::age(seconds) } else { whole_seconds(seconds) };
        ui.piece(format!("▲ sampled every {every}"), Role::Warn)
    } else {
        ui.piece(format!("sampled {}", ago(age)), Role::Dim)
    })
}

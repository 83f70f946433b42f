//! What pgwake hears on a queue whose workers report nothing: each wake-up at its time, and who else listens.

use chrono::{DateTime, Utc};
use ratatui::buffer::Buffer;
use ratatui::layout::Constraint::{Fill, Length};
use ratatui::layout::{Layout, Rect};

use super::lanes::{self, Lanes, Window};
use crate::model::{ListenState, Session, SessionMark, Step, Who};
use crate::text::{ago, counted, millis, pad_left};
use crate::tui::widgets::reading::empty_list;
use crate::tui::widgets::rows::{Rows, push_wrapped};
use crate::tui::{Role, Ui, paint};

/// The wake-ups, the waiting jobs and the time axis, in their frame.
const TIMELINES: u16 = 5;
const LATEST_WIDTH: u16 = 36;

/// Why there are no wake-ups to show.
pub(super) fn why_nothing(ui: Ui<'_>) -> Option<String> {
    let (world, facts) = (ui.app.world(), ui.app.facts()?);
    let Some(channel) = facts.all_channels().next() else {
        return Some("This queue has no channel for wake-ups, so its workers poll.".to_owned());
    };
    match world.listen {
        ListenState::Deaf => {
            Some("pgwake can't hear wake-ups on this connection. Events says why.".to_owned())
        }
        ListenState::Up { .. } if !world.knows_channel(facts) => {
            Some(format!("No wake-up has come on {channel}, so these workers probably poll."))
        }
        _ => None,
    }
}

/// Returns the rest of the area, which has `wanted` lines if there's room.
pub(super) fn draw(ui: Ui<'_>, buf: &mut Buffer, area: Rect, wanted: u16) -> Rect {
    let has_heard = ui.app.queue().is_some_and(|queue| queue.steps.knows(&Who::Dashboard));
    let has_lists = area.height >= 16 && (has_heard || !other_listeners(ui).is_empty());
    let spare = area.height.saturating_sub(TIMELINES + wanted);
    let lists = if has_lists { (area.height / 3).min(8).max(spare) } else { 0 };
    let [timelines, lists, rest] =
        Layout::vertical([Length(TIMELINES), Length(lists), Fill(1)]).areas(area);
    lanes::draw_live(ui, buf, timelines, &Lanes::live(ui, Window::live(ui, area.width)));
    let [latest, listeners] = Layout::horizontal([Length(LATEST_WIDTH), Fill(1)]).areas(lists);
    draw_latest(ui, buf, latest);
    draw_listeners(ui, buf, listeners);
    rest
}

/// `09:32:15.204  +312ms`.
fn draw_latest(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    let inner =
        paint::draw_padded_panel(ui, buf, area, &[ui.piece("Latest wake-ups", Role::Title)], Role::Border);
    let Some(queue) = ui.app.queue() else { return };
    let from = ui.app.wake_ups_timed_from.unwrap_or(DateTime::<Utc>::MIN_UTC);
    let mut newest = queue.steps.of(&Who::Dashboard, from, ui.app.steps_until(ui.now)).rev().peekable();
    let mut rows = Rows::new();
    while rows.len() < inner.height.into()
        && let Some(heard) = newest.next()
    {
        let time = format!("{}.{:03}", ui.app.clock(heard.at), heard.at.timestamp_subsec_millis());
        let gap = newest
            .peek()
            .map(|before| format!("+{}", millis(Some((heard.at - before.at).as_seconds_f64() * 1e3))));
        let mut row =
            vec![ui.piece(time, Role::Text), ui.piece(pad_left(&gap.unwrap_or_default(), 9), Role::Dim)];
        if let Step::Heard(wakeups @ 2..) = heard.step {
            row.push(ui.piece(format!(" {wakeups} at once"), Role::Dim));
        }
        rows.push(row);
    }
    if rows.is_empty() {
        let text = if ui.app.wake_ups_timed_from.is_some() {
            "none since this screen opened"
        } else {
            "none so far"
        };
        rows.push(vec![ui.piece(text, Role::Dim)]);
    }
    paint::draw_lines(buf, inner, &rows);
}

fn other_listeners(ui: Ui<'_>) -> Vec<&Session> {
    let all = ui.app.sample().and_then(|sample| sample.sessions.value()).into_iter().flatten();
    all.filter(|it| {
        it.marks.contains(&SessionMark::ProbableListener)
            && it.database.is_none()
            && !it.is_listener_of_pgwake()
    })
    .collect()
}

fn draw_listeners(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    let listeners = other_listeners(ui);
    let mut title = vec![ui.piece("Who else listens", Role::Title)];
    if !listeners.is_empty() {
        title.push(ui.piece(format!(" · {}", counted(listeners.len() as u64, "session")), Role::Dim));
    }
    let inner = paint::draw_padded_panel(ui, buf, area, &title, Role::Border);
    let mut rows = Rows::new();
    for session in &listeners {
        let name = if session.application.is_empty() { &session.user } else { &session.application };
        let since = session
            .started
            .map(|at| format!("  connected {}", ago((ui.app.server_now(ui.now) - at).as_seconds_f64())));
        rows.push(vec![
            ui.piece(format!("{} ", pad_left(&session.pid.to_string(), 7)), Role::Dim),
            ui.piece(name, Role::Text),
            ui.piece(since.unwrap_or_default(), Role::Dim),
        ]);
    }
    if rows.is_empty() {
        let none =
            "None is seen. The server shows only the last statement of a session, so one may still listen.";
        let (text, role) = empty_list(ui.app.sample().map(|sample| &sample.sessions), none);
        push_wrapped(ui, &mut rows, &text, role, inner.width.into());
    }
    paint::draw_lines(buf, inner, &rows);
}

//! What pgwake hears on a queue whose workers report nothing: each wake-up at its time, and who else listens.

use ratatui::buffer::Buffer;
use ratatui::layout::Constraint::{Fill, Length};
use ratatui::layout::{Layout, Rect};

use super::lanes::{self, Lanes, Window};
use super::listeners::Listeners;
use crate::config::keys::Action;
use crate::model::ListenState;
use crate::tui::Ui;

/// The wake-ups, the waiting jobs and the time axis, in their frame.
const TIMELINES: u16 = 5;

/// Why there are no wake-ups to show.
pub(super) fn why_nothing(ui: Ui<'_>) -> Option<String> {
    let (world, facts) = (ui.app.world(), ui.app.facts()?);
    if let Some(possible) = facts.possible_channels.as_ref().filter(|_| !world.knows_channel(facts)) {
        let key = ui.app.keys().key_text(Action::Table);
        if !possible.is_empty() {
            let names = possible.join(" or ");
            return Some(format!(
                "This queue's channel is unknown. It may be {names}. Press {key} to choose."
            ));
        }
        if facts.channel.is_none() {
            return Some(format!(
                "This queue's channel is unknown. No session is seen to use one, so its workers probably poll. Press {key} to name it."
            ));
        }
    }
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
    let listeners = Listeners::find(ui);
    let (least, most) = listeners.height().into_inner();
    let below = area.height.saturating_sub(TIMELINES);
    // Where both don't fit, they share the room.
    let height = below.saturating_sub(wanted).min(most).max(least.min(below / 2 + 1)).min(below);
    let [timelines, rows, rest] =
        Layout::vertical([Length(TIMELINES), Length(height), Fill(1)]).areas(area);
    lanes::draw_live(ui, buf, timelines, &Lanes::live(ui, Window::live(ui, area.width)));
    listeners.draw(ui, buf, rows);
    rest
}

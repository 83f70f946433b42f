//! Recognizes a paste of several lines in a terminal that sends it as keys. No person types text in the instant after Enter.

use std::time::Duration;

use crossterm::event::{Event, poll};
use tokio::time::timeout;

use super::input::message;
use super::late_answer::Input;
use crate::config::keys::Key;
use crate::tui::state::Msg;

/// Enough to read what has arrived already.
const WAITING: Duration = Duration::from_millis(5);
/// The longest pause within a paste, which a network may cut into pieces.
const PAUSE: Duration = Duration::from_millis(200);

impl Input {
    /// If `first` is a line break and more text is waiting, drops all of that and returns true.
    pub(crate) async fn drop_further_lines(&mut self, first: &Event) -> bool {
        if !is_line_break(first) {
            return false;
        }
        let mut taken = Vec::new();
        let mut has_text = false;
        loop {
            let pause = if has_text || self.holds_keys() { PAUSE } else { WAITING };
            match timeout(pause, self.next()).await {
                Ok(Some(Ok(event))) => {
                    has_text |= is_text(&event);
                    taken.push(event);
                }
                Err(_) if self.holds_keys() || has_unread_event() => {}
                _ => break,
            }
        }
        if has_text {
            taken.retain(|event| !event.is_key());
        }
        self.put_back(taken);
        has_text
    }
}

/// The stream gets each event from a thread of crossterm's, which a busy machine may not run in time. This reads without it.
fn has_unread_event() -> bool {
    poll(WAITING).unwrap_or(false)
}

/// A terminal in raw mode reports a line feed as Ctrl-J.
fn is_line_break(event: &Event) -> bool {
    matches!(message(event.clone()), Some(Msg::Key(Key::Enter | Key::Ctrl('j'))))
}

fn is_text(event: &Event) -> bool {
    matches!(message(event.clone()), Some(Msg::Key(Key::Char(_))))
}

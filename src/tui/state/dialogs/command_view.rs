//! The field for the command of the dashboard's worker: a dialog of its own, or a line of a drain. It isn't saved.

use super::outcome::Outcome;
use crate::config::keys::Key;
use crate::model::Intent;
use crate::tui::state::editor::Cursor;

/// A longer command belongs in a script.
const MOST_TYPED: usize = 4096;
/// Joined, `cd app` and the next line would succeed without running the job.
const ONE_LINE: &str = "A command has one line, so that text wasn't taken. Join its lines with &&.";

#[derive(Clone, Debug, Default, PartialEq)]
pub struct CommandView {
    pub(in crate::tui) typed: String,
    pub(in crate::tui) cursor: Cursor,
    /// Why the last command can't be run.
    pub(in crate::tui) trouble: Option<String>,
}

impl CommandView {
    pub(in crate::tui::state) fn new(typed: String) -> Self {
        Self { typed, ..Self::default() }
    }

    pub(in crate::tui::state) fn paste(&mut self, text: &str) {
        self.trouble = None;
        if text.trim().contains(['\r', '\n']) {
            self.trouble = Some(ONE_LINE.to_owned());
        } else {
            self.cursor.paste(&mut self.typed, text, MOST_TYPED);
        }
    }

    /// The first line of such a paste has arrived as keys, so it's in the field already.
    pub(in crate::tui::state) fn refuse_typed_lines(&mut self) {
        *self = Self { trouble: Some(ONE_LINE.to_owned()), ..Self::default() };
    }

    pub(super) fn key(&mut self, key: Key) -> Outcome {
        match key {
            Key::Esc => return Outcome::Close,
            Key::Enter if !self.typed.trim().is_empty() => {
                self.trouble = None;
                return Outcome::Send(Intent::UseCommand(self.typed.trim().to_owned()));
            }
            _ if Cursor::takes(key) => self.cursor.press(&mut self.typed, key, MOST_TYPED),
            _ => return Outcome::Unused,
        }
        Outcome::Stay
    }
}

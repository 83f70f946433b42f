//! The field for the command of the dashboard's worker: a dialog of its own, or a line of a drain. It isn't saved.

use super::outcome::Outcome;
use crate::config::keys::Key;
use crate::model::Intent;
use crate::text::clean;

#[derive(Clone, Debug, Default, PartialEq)]
pub struct CommandView {
    pub(in crate::tui) typed: String,
    /// Why the last command can't be run.
    pub(in crate::tui) trouble: Option<String>,
}

impl CommandView {
    pub(in crate::tui::state) fn paste(&mut self, text: &str) {
        self.typed += &clean(text.trim_end_matches(['\r', '\n']));
    }

    pub(super) fn key(&mut self, key: Key) -> Outcome {
        match key {
            Key::Esc => return Outcome::Close,
            Key::Enter if !self.typed.trim().is_empty() => {
                self.trouble = None;
                return Outcome::Send(Intent::UseCommand(self.typed.trim().to_owned()));
            }
            Key::Char(c) => self.typed.push(c),
            _ if key.erases() => key.erase(&mut self.typed),
            _ => return Outcome::Unused,
        }
        Outcome::Stay
    }
}

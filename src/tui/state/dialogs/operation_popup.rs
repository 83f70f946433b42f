//! The popup for operations on jobs or sessions. It shows a preview, asks for confirmation, and reports the result.

use super::outcome::{Outcome, close_on_any_leave};
use crate::config::keys::Key;
use crate::model::{ActionEvent, Ending, Intent, JobAction, Operation, Preview, Which};

#[derive(Clone, Debug, PartialEq)]
pub enum Phase {
    Loading,
    Asking,
    Running {
        jobs: u64,
        /// Stops after the current batch.
        stopping: bool,
    },
    Over {
        ok: bool,
        text: String,
    },
}

#[derive(Clone, Debug, PartialEq)]
pub struct Popup {
    pub operation: Operation,
    pub preview: Option<Preview>,
    pub typed: String,
    pub shows_sql: bool,
    pub phase: Phase,
    /// Progress text of a careful retry, which tries a few jobs before the rest.
    pub step: String,
}

impl Popup {
    pub(in crate::tui::state) fn new(operation: Operation, preview: Option<Preview>) -> Self {
        let phase = if preview.is_some() { Phase::Asking } else { Phase::Loading };
        let (typed, step) = (String::new(), String::new());
        Self { operation, preview, typed, shows_sql: false, phase, step }
    }

    pub fn title(&self) -> String {
        match &self.operation {
            Operation::Jobs { action, which: Which::Job(id), .. } => match action {
                JobAction::Release => format!("Release job {id}"),
                JobAction::Retry => format!("Retry job {id}"),
                JobAction::GiveUp => format!("Give up job {id}"),
                JobAction::RunNow => format!("Run job {id} now"),
            },
            Operation::Jobs { action, which: Which::All(only), .. } => match action {
                JobAction::Release if only.ids.is_some() => "Release stuck jobs",
                JobAction::Release if only.live => "Release all leases of a worker",
                JobAction::Release => "Release expired leases",
                JobAction::Retry => "Retry failed jobs",
                JobAction::GiveUp => "Give up waiting jobs",
                JobAction::RunNow => "Run scheduled jobs now",
            }
            .to_owned(),
            Operation::End { how: Ending::Cancel, session, .. } => {
                format!("Cancel the statement: pid {}", session.pid)
            }
            Operation::End { session, .. } => format!("Terminate the session: pid {}", session.pid),
            Operation::Wake { .. } => "Send a wake-up".to_owned(),
            Operation::Pause { on: true, .. } => "Pause".to_owned(),
            Operation::Pause { .. } => "Resume".to_owned(),
        }
    }

    /// The preview, if Enter would confirm it now.
    pub fn confirmable(&self) -> Option<&Preview> {
        let preview = self.preview.as_ref().filter(|_| self.phase == Phase::Asking)?;
        preview.typed_confirmation.as_ref().is_none_or(|(_, text)| *text == self.typed).then_some(preview)
    }

    /// The rest of a partly typed confirmation text. Numbers aren't completed: they are short enough to type.
    pub fn completion(&self) -> Option<&str> {
        let (_, text) =
            self.preview.as_ref()?.typed_confirmation.as_ref().filter(|_| self.phase == Phase::Asking)?;
        let rest = text.strip_prefix(&self.typed).filter(|_| !self.typed.is_empty())?;
        (!rest.is_empty() && Self::is_long(text)).then_some(rest)
    }

    /// Whether the right arrow can complete this confirmation text.
    pub fn is_long(text: &str) -> bool {
        text.parse::<u64>().is_err()
    }

    /// Whether the preview ran into a time limit, so that `r` asks for it again. A second Enter would confirm it unread.
    pub(in crate::tui) fn may_try_again(&self) -> bool {
        self.preview.as_ref().is_some_and(|preview| preview.may_try_again)
    }

    pub(in crate::tui::state) fn key(&mut self, key: Key) -> Outcome {
        if key == Key::Char('r') && self.may_try_again() {
            *self = Self::new(self.operation.clone(), None);
            return Outcome::Send(Intent::Preview(self.operation.clone()));
        }
        if let Some(rest) = self.completion().filter(|_| key == Key::Right).map(str::to_owned) {
            self.typed += &rest;
            return Outcome::Stay;
        }
        let preview = self.preview.as_ref();
        let types = preview.is_some_and(|p| p.typed_confirmation.is_some());
        let can_stop = preview.is_some_and(Preview::can_be_stopped);
        match (key, &mut self.phase) {
            (Key::Tab, _) => self.shows_sql = !self.shows_sql,
            (Key::Ctrl('y'), _) => {
                let sql = preview.map(|p| p.sql.clone()).filter(|sql| !sql.is_empty());
                return sql.map_or(Outcome::Stay, |sql| Outcome::Copy("the statement", sql));
            }
            (_, Phase::Over { .. }) => {
                return match close_on_any_leave(key) {
                    Outcome::Stay => Outcome::CloseAndHandle,
                    leave => leave,
                };
            }
            (Key::Esc, Phase::Running { stopping, .. }) if can_stop && !*stopping => {
                *stopping = true;
                return Outcome::Send(Intent::Stop);
            }
            (Key::Esc, _) => return Outcome::Close,
            (Key::Char('q'), Phase::Loading) => return Outcome::Close,
            (Key::Char('n' | 'q'), Phase::Asking) if !types => return Outcome::Close,
            (Key::Enter | Key::Char('y'), Phase::Asking) if key == Key::Enter || !types => {
                if let Some(preview) = self.confirmable().cloned() {
                    self.phase = Phase::Running { jobs: 0, stopping: false };
                    return Outcome::Send(Intent::Run(Box::new(preview)));
                }
            }
            (Key::Backspace, Phase::Asking) => drop(self.typed.pop()),
            // long enough for any id
            (Key::Char(c), Phase::Asking) if types && self.typed.chars().count() < 128 => {
                self.typed.push(c)
            }
            _ => {}
        }
        Outcome::Stay
    }

    pub(in crate::tui::state) fn answer(&mut self, event: &ActionEvent) {
        match (event, &mut self.phase) {
            (ActionEvent::Preview(preview), Phase::Loading) if preview.operation == self.operation => {
                self.phase = match &preview.refusal {
                    Some(why) => Phase::Over { ok: false, text: why.clone() },
                    None => Phase::Asking,
                };
                self.preview = Some((**preview).clone());
            }
            (ActionEvent::Progress(n), Phase::Running { jobs, .. }) => *jobs = *n,
            (ActionEvent::Step(text), Phase::Running { .. }) => self.step.clone_from(text),
            (ActionEvent::Ended(ended), Phase::Running { .. })
                if self.preview.as_ref().is_some_and(|p| p.target == ended.target) =>
            {
                self.phase = Phase::Over { ok: ended.ok, text: ended.text.clone() };
            }
            (ActionEvent::Refused { why, .. }, Phase::Loading | Phase::Running { .. }) => {
                self.phase = Phase::Over { ok: false, text: format!("nothing was changed: {why}") };
            }
            _ => {}
        }
    }
}

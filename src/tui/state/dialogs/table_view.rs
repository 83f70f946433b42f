//! The dialog that shows how a table is read, asks about what's unclear, and offers other tables.

use super::drain_plan::PlanLine;
use super::drain_view::DrainView;
use super::outcome::Outcome;
use crate::config::keys::Key;
use crate::model::{Intent, JobAction, Offer, Question, QueueFacts, TableIntent, TableReading, Which};
use crate::tui::state::editor::Cursor;

const MAX_TYPED: usize = 63;

#[derive(Clone, Debug, Default, PartialEq)]
pub struct TableView {
    pub queue: String,
    /// `None` until it has been read.
    pub reading: Option<TableReading>,
    pub offers: Vec<Offer>,
    /// The selected line. The offers follow the lines of the reading.
    pub at: usize,
    pub answer: Option<Answer>,
    /// Why the last request failed.
    pub trouble: Option<String>,
    /// Whether an answer is on its way. The lines may move when it arrives.
    pub is_waiting: bool,
    /// Whether a person asked to save while the table was read. That happens once the reading arrives.
    pub(in crate::tui) saves_next: bool,
    /// What the key that opened the dialog is for. `None` if it only shows the table.
    pub(in crate::tui) next: Option<Next>,
    /// The queue's name, once its saved profile says all that `next` needs.
    pub(in crate::tui) settled_as: Option<String>,
    /// The line of a drain's first step that a person has come to change.
    pub(in crate::tui) changes: Option<PlanLine>,
    /// What the dashboard knew of the queue when the first answer was needed. The saved profile changes that.
    pub(in crate::tui) unanswered: Option<QueueFacts>,
}

#[derive(Clone, Debug, PartialEq)]
pub(in crate::tui) enum Next {
    Preview(JobAction, Box<Which>),
    Worker(Box<DrainView>),
}

/// The answer to the selected line's question, while a person gives it.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Answer {
    pub choice: usize,
    pub typed: String,
    pub(in crate::tui) cursor: Cursor,
}

impl TableView {
    pub(crate) fn line_count(&self) -> usize {
        self.reading.as_ref().map_or(0, |reading| reading.lines.len())
    }

    pub(crate) fn question(&self) -> Option<&Question> {
        self.reading.as_ref()?.lines.get(self.at)?.question.as_ref()
    }

    pub(crate) fn offer(&self) -> Option<&Offer> {
        self.offers.get(self.at.checked_sub(self.line_count())?).filter(|_| self.reading.is_some())
    }

    pub(crate) fn can_save(&self) -> bool {
        self.reading.as_ref().is_some_and(|reading| reading.is_unsaved) && self.drain().is_none()
    }

    /// The drain that the dialog goes back to. It saves the profile itself.
    pub(in crate::tui) fn drain(&self) -> Option<&DrainView> {
        match &self.next {
            Some(Next::Worker(drain)) => Some(drain),
            _ => None,
        }
    }

    /// Whether the table is being read, for the first time or after an answer.
    pub(in crate::tui) fn is_reading(&self) -> bool {
        self.is_waiting || self.reading.is_none() && self.trouble.is_none()
    }

    /// Shows a reading, and selects the first thing that's unclear.
    pub(super) fn show(&mut self, reading: TableReading) {
        let last = (reading.lines.len() + self.offers.len()).saturating_sub(1);
        self.at = reading.lines.iter().position(|line| line.is_unclear).unwrap_or(self.at.min(last));
        let mut needed = self.next.as_ref().and(reading.needed);
        let has_choice = |at: &usize| reading.lines.get(*at).is_some_and(|line| line.question.is_some());
        if self.changes == Some(PlanLine::Holds)
            && let Some(line) = reading.hold_line
        {
            self.at = line;
            if has_choice(&line) {
                needed = needed.or(Some(line));
                self.changes = None;
            }
        }
        (self.reading, self.answer, self.trouble, self.is_waiting) = (Some(reading), None, None, false);
        if let Some(line) = needed {
            self.at = line;
            self.begin_answer();
        }
    }

    /// Whether an answer is missing for what comes next.
    pub(in crate::tui) fn needs_answer(&self) -> bool {
        self.next.is_some() && self.reading.as_ref().is_some_and(|reading| reading.needed.is_some())
    }

    fn begin_answer(&mut self) {
        self.answer =
            self.question().map(|question| Answer { choice: question.likely, ..Answer::default() });
    }

    pub(in crate::tui::state) fn key(&mut self, key: Key) -> Outcome {
        if self.answer.is_some() {
            return self.answer_key(key);
        }
        let (queue, last) = (self.queue.clone(), (self.line_count() + self.offers.len()).saturating_sub(1));
        match key {
            Key::Esc if self.drain().is_some() && self.reading.is_some() && !self.needs_answer() => {
                (self.changes, self.trouble) = (None, None);
            }
            Key::Esc | Key::Char('q' | 'e') => return Outcome::Close,
            _ if self.settled_as.is_some() => return Outcome::TooEarly,
            Key::Up | Key::Char('k') => self.at = self.at.saturating_sub(1),
            Key::Down | Key::Char('j') => self.at = (self.at + 1).min(last),
            // Some terminals keep Ctrl-S for themselves.
            Key::Ctrl('s') | Key::Char('s') if self.is_reading() && self.drain().is_none() => {
                self.saves_next = true
            }
            Key::Ctrl('s') | Key::Char('s') if self.can_save() => {
                self.is_waiting = true;
                return Outcome::Send(Intent::Table(TableIntent::Save { queue }));
            }
            Key::Enter if self.is_reading() => return Outcome::TooEarly,
            Key::Enter if self.question().is_some() => self.begin_answer(),
            Key::Enter => {
                let watch = |offer: &Offer| TableIntent::Watch { relation: offer.relation.clone() };
                let intent = self.offer().map(watch).map(Intent::Table);
                return intent.map_or(Outcome::Unused, Outcome::CloseAndSend);
            }
            _ => return Outcome::Unused,
        }
        Outcome::Stay
    }

    /// Returns whether an open question took the text.
    pub(super) fn paste(&mut self, text: &str) -> bool {
        let takes_text = self.question().is_some_and(|question| question.takes_text);
        match &mut self.answer {
            Some(answer) if takes_text => answer.cursor.paste(&mut answer.typed, text, MAX_TYPED),
            _ => return false,
        }
        true
    }

    fn answer_key(&mut self, key: Key) -> Outcome {
        let Some((question, mut answer)) = self.question().cloned().zip(self.answer.take()) else {
            return Outcome::Stay;
        };
        let last = question.choices.len().saturating_sub(1);
        match key {
            Key::Esc => return Outcome::Stay,
            _ if question.takes_text && Cursor::takes(key) => {
                answer.cursor.press(&mut answer.typed, key, MAX_TYPED)
            }
            Key::Up | Key::Down | Key::Char('j' | 'k') if answer.choice > last => answer.choice = 0,
            Key::Up | Key::Char('k') => answer.choice = answer.choice.saturating_sub(1),
            Key::Down | Key::Char('j') => answer.choice = (answer.choice + 1).min(last),
            Key::Char(digit @ '1'..='9')
                if !question.takes_text && digit as usize - '1' as usize <= last =>
            {
                let choice = question.choices.get(digit as usize - '1' as usize);
                return choice.map_or(Outcome::Unused, |choice| self.send(choice.clone()));
            }
            Key::Enter if !answer.typed.trim().is_empty() => {
                return self.send(answer.typed.trim().to_owned());
            }
            Key::Enter if answer.choice < question.choices.len() => {
                return self.send(question.choices[answer.choice].clone());
            }
            _ => {
                self.answer = Some(answer);
                return Outcome::Unused;
            }
        }
        self.answer = Some(answer);
        Outcome::Stay
    }

    fn send(&mut self, answer: String) -> Outcome {
        self.is_waiting = true;
        Outcome::Send(Intent::Table(TableIntent::Answer {
            queue: self.queue.clone(),
            line: self.at,
            answer,
        }))
    }
}

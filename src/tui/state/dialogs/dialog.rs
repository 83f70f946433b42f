//! Dialogs, and what keys do in them.

use super::command_palette::Palette;
use super::command_view::CommandView;
use super::drain_view::DrainView;
pub use super::operation_popup::Popup;
use super::outcome::{Item, Outcome, close_on_any_leave};
use super::table_view::TableView;
use crate::config::Keymap;
use crate::config::keys::{Action, Key, Scope};
use crate::diagnosis::FINDINGS;
use crate::model::{Fault, Intent, JobAction, JobDetail, Lesson, Payload, Screen};
use crate::tui::state::listing::lists::WorkerLine;
use crate::tui::state::listing::sessions::{Held, SessionLine};

#[derive(Clone, Debug, PartialEq)]
pub struct JobView {
    pub queue: String,
    pub id: String,
    pub payload: bool,
    pub detail: Option<JobDetail>,
    /// Whether a request for the job is in flight.
    pub is_asked: bool,
    pub top: usize,
}

impl JobView {
    /// Stores a newer response. A refresh doesn't include the payload, so a payload that's already loaded is kept.
    pub(in crate::tui::state) fn answer(&mut self, mut detail: JobDetail) {
        let kept = self.detail.as_ref().and_then(JobDetail::payload).filter(|p| p.text.is_some());
        if let Some(kept) = kept.filter(|_| detail.payload().is_some_and(|p| p.text.is_none())) {
            detail.set_payload(kept.clone());
        }
        (self.detail, self.is_asked) = (Some(detail), false);
    }
}

#[derive(Clone, Debug, PartialEq)]
#[expect(clippy::large_enum_variant, reason = "only one is open, and programs match on its fields")]
pub enum Dialog {
    Help {
        top: usize,
    },
    Palette(Palette),
    /// The details of the selected row.
    Details {
        top: usize,
    },
    Worker(Box<WorkerLine>),
    Session(Box<SessionLine>),
    Job(Box<JobView>),
    Operation(Box<Popup>),
    Table(Box<TableView>),
    Drain(Box<DrainView>),
    Command(CommandView),
    Text {
        title: String,
        lines: Vec<String>,
        /// If set, the dialog asks for confirmation, and Enter sends this intent.
        intent: Option<Intent>,
    },
    /// The hand-over report, as Markdown.
    Report {
        text: String,
        top: usize,
    },
    Alerts {
        /// Index of the selected alert, or `usize::MAX` for the row of the folded ones.
        at: usize,
    },
    Runbook {
        alert: usize,
        top: usize,
        /// Opened from the list of alerts, so Esc goes back there.
        listed: bool,
    },
    /// A lesson waits until the class has guessed.
    Question(Lesson),
    /// Faults or lessons of the demo.
    Menu {
        title: &'static str,
        list: Vec<Choice>,
        at: usize,
    },
}

#[derive(Clone, Debug, PartialEq)]
pub struct Choice {
    pub title: &'static str,
    /// The visible effect of a fault, or the command-line name of a lesson.
    pub expect: &'static str,
    pub intent: Intent,
}

/// Keys of the choices in a menu, in order. None of them moves the cursor or changes the screen elsewhere.
pub const MENU_KEYS: &str = "1234567890abcdefimno";

impl Dialog {
    pub(in crate::tui::state) fn of_faults(faults: &[Fault], on: &[Fault]) -> Self {
        let choice = |fault: &Fault| match fault.undo().filter(|_| on.contains(fault)) {
            Some(title) => Choice { title, expect: "the fault ends", intent: Intent::Fault(*fault) },
            None => Choice { title: fault.title(), expect: fault.expect(), intent: Intent::Fault(*fault) },
        };
        let mut faults = faults.to_vec();
        faults.sort_by_key(|fault| {
            Fault::COMMON.iter().position(|common| common == fault).unwrap_or(usize::MAX)
        });
        Self::Menu { title: "Break something", list: faults.iter().map(choice).collect(), at: 0 }
    }

    pub(in crate::tui::state) fn of_lessons() -> Self {
        let choice =
            |l: Lesson| Choice { title: l.question(), expect: l.name(), intent: Intent::Lesson(Some(l)) };
        Self::Menu { title: "Lessons", list: Lesson::ALL.map(choice).to_vec(), at: 0 }
    }

    /// First visible row of a text that scrolls.
    pub(in crate::tui::state) fn top(&mut self) -> Option<&mut usize> {
        match self {
            Self::Help { top }
            | Self::Details { top }
            | Self::Report { top, .. }
            | Self::Runbook { top, .. } => Some(top),
            Self::Drain(view) => Some(&mut view.top),
            Self::Job(view) => Some(&mut view.top),
            Self::Operation(popup) => Some(&mut popup.top),
            _ => None,
        }
    }

    /// Returns whether a field took the text.
    pub(in crate::tui::state) fn paste(&mut self, text: &str) -> bool {
        match self {
            Self::Palette(palette) => palette.paste(text),
            Self::Command(view) => view.paste(text),
            Self::Drain(view) => return view.edit_command(|command| command.paste(text)),
            Self::Operation(popup) => return popup.paste(text),
            Self::Table(view) => return view.paste(text),
            _ => return false,
        }
        true
    }

    /// Whether keys go into the field for a worker's command.
    pub(crate) fn takes_command(&self) -> bool {
        match self {
            Self::Command(_) => true,
            Self::Drain(view) => view.is_editing() && view.plan.command.is_some(),
            _ => false,
        }
    }

    pub(in crate::tui::state) fn refuse_typed_lines(&mut self) {
        match self {
            Self::Command(view) => view.refuse_typed_lines(),
            Self::Drain(view) => drop(view.edit_command(CommandView::refuse_typed_lines)),
            _ => {}
        }
    }

    pub fn key(&mut self, key: Key, keys: &Keymap) -> Outcome {
        let is = |action| keys.binding(action).is_some_and(|b| b.keys.contains(&key));
        let position = match self {
            Self::Menu { list, at, .. } if !matches!(key, Key::Char(c) if MENU_KEYS.contains(c)) => {
                Some((at, list.len().saturating_sub(1)))
            }
            Self::Drain(view) if view.is_editing() => None,
            Self::Operation(_) => None,
            // no limit here: `limit_scrolling` applies it after drawing
            _ => self.top().map(|top| (top, usize::MAX)),
        };
        if let (Some((at, last)), Some(by)) = (position, distance(key, keys)) {
            *at = at.saturating_add_signed(by).min(last);
            return Outcome::Stay;
        }
        match self {
            Self::Help { .. } if is(Action::Help) => Outcome::Close,
            Self::Palette(palette) => palette.key(key),
            Self::Report { .. } => close_on_any_leave(key),
            Self::Worker(line) if key == Key::Enter => Outcome::Run(Item::LeasesOf(line.name.clone())),
            Self::Worker(line) if is(Action::Copy) => Outcome::Copy("the worker's name", line.name.clone()),
            Self::Worker(_) if is(Action::Job(JobAction::Release)) => Outcome::CloseAndHandle,
            Self::Worker(_) => close_on_any_leave(key),
            Self::Details { .. } => match keys.lookup(key, |scope| scope != Scope::Replay) {
                Some(Action::Details) => Outcome::Close,
                Some(Action::Show(_) | Action::Causes | Action::Worker | Action::Wake) => {
                    Outcome::CloseAndHandle
                }
                Some(action) if action.is_about_a_row() || action == Action::Copy => {
                    Outcome::CloseAndHandle
                }
                _ => close_on_any_leave(key),
            },
            Self::Session(line) if is(Action::Copy) => match &line.held {
                Held::Session(s) => Outcome::Copy("the pid", s.pid.to_string()),
                Held::VacuumBlocker(p) => Outcome::Copy("the name", p.name.clone()),
            },
            Self::Job(view) => job_key(view, key, keys),
            Self::Session(_) if is(Action::CancelQuery) || is(Action::Terminate) => Outcome::CloseAndHandle,
            Self::Operation(popup) => popup.key(key),
            Self::Drain(view) => view.key(key),
            Self::Command(view) => view.key(key),
            Self::Table(view) => view.key(key),
            Self::Text { intent: Some(intent), .. } => match key {
                Key::Enter | Key::Char('y') => Outcome::CloseAndSend(intent.clone()),
                Key::Esc | Key::Char('n' | 'q') => Outcome::Close,
                _ => Outcome::Unused,
            },
            // The text is about the selected row, such as a lesson's step.
            Self::Text { .. } if is(Action::Copy) => Outcome::CloseAndHandle,
            Self::Help { .. } | Self::Session(_) | Self::Text { .. } => close_on_any_leave(key),
            Self::Alerts { at } => match key {
                Key::Enter if *at < FINDINGS.len() => {
                    *self = Self::Runbook { alert: *at, top: 0, listed: true };
                    Outcome::Stay
                }
                _ if is(Action::Alerts) => Outcome::Close,
                _ => close_on_any_leave(key),
            },
            Self::Runbook { alert, listed: true, .. } if key == Key::Esc => {
                *self = Self::Alerts { at: *alert };
                Outcome::Stay
            }
            Self::Runbook { alert, .. } => runbook_key(*alert, key, keys),
            Self::Question(_) if matches!(key, Key::Esc | Key::Char('q')) => Outcome::Close,
            Self::Question(lesson) => Outcome::CloseAndSend(Intent::Lesson(Some(*lesson))),
            Self::Menu { list, at, .. } => {
                let place = match key {
                    Key::Enter => *at,
                    Key::Char(c) if MENU_KEYS.contains(c) => MENU_KEYS.find(c).unwrap_or_default(),
                    _ if is(Action::Faults) || is(Action::Lessons) => return Outcome::Close,
                    _ => return close_on_any_leave(key),
                };
                match list.get(place).map(|choice| choice.intent.clone()) {
                    Some(Intent::Lesson(Some(lesson))) => {
                        *self = Self::Question(lesson);
                        Outcome::Stay
                    }
                    Some(intent) => Outcome::CloseAndSend(intent),
                    None if key == Key::Enter => Outcome::Close,
                    None => Outcome::Unused,
                }
            }
        }
    }
}

/// How many rows a key scrolls. The arrow keys work regardless of the keymap, because the mouse wheel sends them.
pub(in crate::tui::state) fn distance(key: Key, keys: &Keymap) -> Option<isize> {
    match (key, keys.lookup(key, |scope| scope == Scope::Everywhere)) {
        (Key::Up, _) | (_, Some(Action::Up)) => Some(-1),
        (Key::Down, _) | (_, Some(Action::Down)) => Some(1),
        (_, Some(Action::PageUp)) => Some(-10),
        (_, Some(Action::PageDown)) => Some(10),
        (_, Some(Action::Top)) => Some(isize::MIN),
        (_, Some(Action::Bottom)) => Some(isize::MAX),
        _ => None,
    }
}

fn job_key(view: &mut JobView, key: Key, keys: &Keymap) -> Outcome {
    match keys.lookup(key, |scope| scope != Scope::Replay) {
        Some(Action::Payload) => {
            view.payload = !view.payload;
            if view.payload {
                let (queue, id) = (view.queue.clone(), view.id.clone());
                return Outcome::Send(Intent::Job { queue, id, payload: true });
            }
            // don't keep a hidden payload in memory
            if let Some(detail) = &mut view.detail {
                let stored = detail.payload().and_then(|p| p.stored);
                detail.set_payload(Payload { stored, ..Payload::default() });
            }
            Outcome::Stay
        }
        Some(Action::Job(action)) => Outcome::OnJob(action),
        Some(Action::Copy) => Outcome::Copy("the job's id", view.id.clone()),
        _ => close_on_any_leave(key),
    }
}

/// Keys that a runbook mentions close it and run their action.
fn runbook_key(alert: usize, key: Key, keys: &Keymap) -> Outcome {
    let action = keys.lookup(key, |scope| scope != Scope::Replay);
    let is_named = |action: &Action| FINDINGS[alert].actions().any(|named| named == *action);
    let step = |action| Outcome::Run(Item::Step { alert, action });
    match action.filter(is_named) {
        // These actions need a selected row, so show a list instead. For a release, show the last screen that the
        // runbook mentions before the release step.
        Some(release @ Action::Job(JobAction::Release)) => {
            let before = FINDINGS[alert].actions().take_while(|action| *action != release);
            let list = before.filter(|action| matches!(action, Action::Show(_))).last();
            step(list.unwrap_or(Action::Show(Screen::Leases)))
        }
        Some(Action::CancelQuery | Action::Terminate) => step(Action::Show(Screen::Sessions)),
        Some(action) => step(action),
        None => match FINDINGS[alert].remedies.iter().find(|remedy| Some(remedy.key()) == action) {
            Some(remedy) => step(remedy.key()),
            None => close_on_any_leave(key),
        },
    }
}

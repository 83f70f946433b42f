//! Actions on many jobs, which run behind the screen: any number of careful retries, and one other.

use super::dialogs::dialog::Dialog;
use super::dialogs::operation_popup::{Phase, Popup};
use super::{App, note_result, notice};
use crate::config::keys::Action;
use crate::model::{ActionEvent, Intent, Now, Operation, Preview};
use crate::text::{count, counted};

#[derive(Clone, Debug)]
pub(super) struct LongAction {
    /// It holds the progress, and comes back with the result.
    popup: Box<Popup>,
}

impl LongAction {
    fn word(&self) -> &'static str {
        match &self.popup.operation {
            Operation::Jobs { action, .. } => action.word(),
            _ => "action",
        }
    }

    fn is_careful(&self) -> bool {
        self.popup.preview.as_ref().is_some_and(Preview::is_careful)
    }
}

impl App {
    /// The progress of the newest action behind the screen, in one line.
    pub(crate) fn long_action_text(&self) -> Option<String> {
        let running = self.long_actions.last()?;
        let all = running.popup.preview.as_ref().map_or(0, |preview| preview.jobs.len() as u64);
        let Phase::Running { jobs, stopping } = running.popup.phase else { return None };
        let mut progress = running.popup.step.clone();
        if progress.is_empty() {
            progress = format!("{} of {}", count(jobs), counted(all, "job"));
        }
        let word = if stopping { "stopping after this batch" } else { running.word() };
        match self.long_actions.len() {
            1 => Some(format!("{word}: {progress}")),
            actions => Some(format!("{actions} actions run; {word}: {progress}")),
        }
    }

    /// One session runs all actions but careful retries, so the next one would only wait.
    pub(super) fn why_busy(&self) -> Option<String> {
        let running = self.long_actions.iter().find(|running| !running.is_careful())?;
        let key = self.keys().key_text(Action::StopAction);
        Some(format!("the last action ({}) still runs; {key} stops it", running.word()))
    }
}

/// Moves the popup of an action that was just sent behind the screen, if it's on many jobs.
pub(super) fn begin(app: &mut App, preview: &Preview) {
    if preview.can_be_stopped()
        && let Some(Dialog::Operation(popup)) = app.dialog.take()
    {
        app.long_actions.push(LongAction { popup });
    }
}

/// Stops all of them.
pub(super) fn stop(app: &mut App, now: Now) -> Option<Intent> {
    if app.long_actions.is_empty() {
        notice(app, "no action is running", now);
        return None;
    }
    for running in &mut app.long_actions {
        if let Phase::Running { stopping, .. } = &mut running.popup.phase {
            *stopping = true;
        }
    }
    Some(Intent::Stop)
}

/// Returns whether the event was about an action behind the screen.
pub(super) fn on_event(app: &mut App, event: &ActionEvent, now: Now) -> bool {
    let at = match event {
        ActionEvent::Progress(_) => app.long_actions.iter().position(|running| !running.is_careful()),
        // A step doesn't say which retry it's about, and only the newest action is shown.
        ActionEvent::Step(_) => app.long_actions.iter().rposition(LongAction::is_careful),
        ActionEvent::Ended(ended) => app.long_actions.iter().position(|running| {
            running.popup.preview.as_ref().is_some_and(|preview| preview.target == ended.target)
        }),
        _ => None,
    };
    let Some(at) = at else { return false };
    app.long_actions[at].popup.answer(event);
    if let ActionEvent::Ended(ended) = event {
        let popup = app.long_actions.remove(at).popup;
        if app.dialog.is_none() && !app.typing && !popup.is_full_success() {
            app.dialog = Some(Dialog::Operation(popup));
        } else {
            note_result(app, ended, now);
        }
    }
    true
}

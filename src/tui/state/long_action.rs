//! An action on many jobs, which runs behind the screen.

use super::dialogs::dialog::Dialog;
use super::dialogs::operation_popup::{Phase, Popup};
use super::{App, notice};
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
}

impl App {
    /// The progress of the action behind the screen, in one line.
    pub(crate) fn long_action_text(&self) -> Option<String> {
        let running = self.long_action.as_ref()?;
        let all = running.popup.preview.as_ref().map_or(0, |preview| preview.jobs.len() as u64);
        let Phase::Running { jobs, stopping } = running.popup.phase else { return None };
        let mut progress = running.popup.step.clone();
        if progress.is_empty() {
            progress = format!("{} of {}", count(jobs), counted(all, "job"));
        }
        let word = if stopping { "stopping after this batch" } else { running.word() };
        Some(format!("{word}: {progress}"))
    }

    /// One session runs all actions, so the next one would only wait.
    pub(super) fn why_busy(&self) -> Option<String> {
        let key = self.keys().key_text(Action::StopAction);
        self.long_action
            .as_ref()
            .map(|running| format!("the last action ({}) still runs; {key} stops it", running.word()))
    }
}

/// Moves the popup of an action that was just sent behind the screen, if it's on many jobs.
pub(super) fn begin(app: &mut App, preview: &Preview) {
    if preview.can_be_stopped()
        && let Some(Dialog::Operation(popup)) = app.dialog.take()
    {
        app.long_action = Some(LongAction { popup });
    }
}

pub(super) fn stop(app: &mut App, now: Now) -> Option<Intent> {
    let Some(running) = &mut app.long_action else {
        notice(app, "no action is running", now);
        return None;
    };
    if let Phase::Running { stopping, .. } = &mut running.popup.phase {
        *stopping = true;
    }
    Some(Intent::Stop)
}

/// Returns whether the event was about the action behind the screen.
pub(super) fn on_event(app: &mut App, event: &ActionEvent, now: Now) -> bool {
    let Some(running) = &mut app.long_action else { return false };
    let target = running.popup.preview.as_ref().map(|preview| &preview.target);
    match event {
        ActionEvent::Progress(_) | ActionEvent::Step(_) => running.popup.answer(event),
        ActionEvent::Ended(ended) if Some(&ended.target) == target => {
            running.popup.answer(event);
            let popup = app.long_action.take().map(|running| running.popup);
            if app.dialog.is_none() && !app.typing {
                app.dialog = popup.map(Dialog::Operation);
            } else {
                notice(app, ended.text_with_undo(), now);
            }
        }
        _ => return false,
    }
    true
}

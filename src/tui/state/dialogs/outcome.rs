//! Results of a key press in a dialog.

use crate::config::keys::{Action, Key};
use crate::model::{Intent, JobAction};

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Item {
    Action(Action),
    Theme(usize),
    /// Runbook of an alert, by its index.
    Runbook(usize),
    Queue(usize),
    LeasesOf(String),
    Job(String),
    /// A key from the runbook of an alert. It selects that alert's culprit.
    Step {
        alert: usize,
        action: Action,
    },
}

#[derive(Clone, Debug, PartialEq)]
pub enum Outcome {
    Stay,
    /// The key means nothing in this dialog. The footer says so.
    Unused,
    /// The key needs an answer that the dialog still waits for. The footer says so.
    TooEarly,
    Close,
    /// Close the dialog and handle the key as if no dialog had been open.
    CloseAndHandle,
    /// Send this, unless changes aren't possible any more. The dialog stays open.
    Send(Intent),
    /// Close the dialog and send this, unless changes aren't possible any more.
    CloseAndSend(Intent),
    /// Close the job dialog and ask the user to confirm this action on the job.
    OnJob(JobAction),
    /// Close the dialog and run this.
    Run(Item),
    /// Copy the second field to the clipboard. The first field describes it in the notice.
    Copy(&'static str, String),
}

pub(super) fn close_on_any_leave(key: Key) -> Outcome {
    match key {
        Key::Esc | Key::Enter | Key::Char('q') => Outcome::Close,
        _ => Outcome::Unused,
    }
}

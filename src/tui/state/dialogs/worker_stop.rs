//! Opens a dialog when the dashboard's worker stops, and nobody has asked for that.

use super::dialog::Dialog;
use super::drain_view::{DrainStage, DrainView};
use crate::model::Embedded;
use crate::tui::state::{App, work_choices};

#[derive(Clone, Debug, Default)]
pub(in crate::tui::state) struct WorkerStop {
    /// The worker reports a failed command just before it has stopped.
    failure: Option<Box<DrainView>>,
    /// It waits while a person types, or is in another dialog.
    unseen: Option<Dialog>,
}

pub(super) fn on_failure(app: &mut App, queue: String, stage: DrainStage) {
    let mut view = match &app.dialog {
        Some(Dialog::Drain(view)) if view.stage == DrainStage::Trying => view.clone(),
        _ => {
            let queues = app.world.worker_queues.clone();
            Box::new(DrainView::new(work_choices::plan(app, &queues), queues, vec![queue]))
        }
    };
    view.enter(stage);
    app.worker_stop.failure = Some(view);
}

pub(in crate::tui::state) fn on_trouble(app: &mut App, why: &str) {
    let failure = app.worker_stop.failure.take();
    if app.playing.is_some() {
        return;
    }
    if let Some(Dialog::Drain(view)) = &mut app.dialog {
        match view.stage {
            DrainStage::Trying if app.world.worker == Embedded::Starting => return view.on_refusal(why),
            DrainStage::Trying => app.dialog = None,
            // A trial ends after its job anyway, and has shown the error.
            DrainStage::Tried(_) => return,
            _ => {}
        }
    }
    app.worker_stop.unseen = Some(match failure {
        Some(view) => Dialog::Drain(view),
        None => Dialog::Text {
            title: "The worker has stopped".to_owned(),
            lines: vec![why.to_owned()],
            intent: None,
        },
    });
}

/// Called after each message.
pub(super) fn show(app: &mut App) {
    if !matches!(app.world.worker, Embedded::Off { .. }) {
        app.worker_stop.unseen = None;
    } else if app.dialog.is_none() && !app.typing {
        app.dialog = app.worker_stop.unseen.take();
    }
}

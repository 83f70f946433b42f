//! Draws what a worker would do on a hand-written table, and what it did to its first job.

use super::rows::{Rows, key_hints, push_field, push_wrapped, scroll};
use crate::model::{FirstJob, WorkReview};
use crate::text::{clean, fit, width};
use crate::tui::state::{DrainStage, DrainView};
use crate::tui::{Role, Ui};

pub(super) fn title(view: &DrainView) -> String {
    match view.stage {
        DrainStage::Reading | DrainStage::Reviewed(_) => {
            format!("Start a worker on {}", view.queues.join(", "))
        }
        DrainStage::Failed { .. } => "The worker has stopped".to_owned(),
        DrainStage::Refused(_) => "Can't start a worker here".to_owned(),
        DrainStage::Trying | DrainStage::Tried(_) => "One job first".to_owned(),
    }
}

pub(super) fn rows(ui: Ui<'_>, view: &DrainView, cells: usize, room: usize) -> Rows {
    let mut rows = Rows::new();
    let mut keys = vec![("Esc", "back")];
    match &view.stage {
        DrainStage::Reading => {
            push_wrapped(ui, &mut rows, "comparing pgwake's writes with the rows …", Role::Dim, cells)
        }
        DrainStage::Refused(why) => push_wrapped(ui, &mut rows, why, Role::Text, cells),
        DrainStage::Failed { job, .. } => {
            let what = format!("Job {} of {} has failed: {}", clean(&job.id), job.queue, job.error);
            push_wrapped(ui, &mut rows, &what, Role::Warn, cells);
            let choice = "The table can't record that, so the row is as it was. If you skip it, it goes on waiting, and \
                          later jobs overtake it.";
            push_wrapped(ui, &mut rows, choice, Role::Text, cells);
            keys = vec![("s", "skip it for this run"), ("Esc", "stay stopped")];
        }
        DrainStage::Trying => {
            push_wrapped(ui, &mut rows, "running one job …", Role::Dim, cells);
            keys = vec![("Esc", "let it finish in the background")];
        }
        DrainStage::Reviewed(reviews) => {
            rows = review_rows(ui, view, reviews, cells);
            keys = vec![("Enter", "one job first"), ("a", "all jobs"), ("Esc", "no")];
            if reviews.iter().any(|review| !review.notes.is_empty()) {
                keys.insert(
                    2,
                    ("i", if view.shows_notes { "hide the notes" } else { "notes on settings" }),
                );
            }
        }
        DrainStage::Tried(job) => {
            rows = job_rows(ui, job, cells);
            keys = match job.is_done {
                true => vec![("Enter", "go on with all jobs"), ("o", "one more"), ("Esc", "stop")],
                false => vec![("Enter", "one more"), ("a", "go on with all jobs"), ("Esc", "stop")],
            };
        }
    }
    if rows.len() + 2 > room {
        keys.push(("j k", "more"));
    }
    scroll(ui, rows, view.top, room, key_hints(ui, &keys))
}

/// What may do harm comes first, so that it shows without scrolling.
fn review_rows(ui: Ui<'_>, view: &DrainView, reviews: &[WorkReview], cells: usize) -> Rows {
    let mut rows = Rows::new();
    push_wrapped(ui, &mut rows, WorkReview::UNKNOWN_RULES, Role::Warn, cells);
    if let Some(command) = &ui.app.setup().runs {
        push_field(
            ui,
            &mut rows,
            "runs",
            &format!("{command}; exit status 0 marks the job as done"),
            Role::Text,
            cells,
        );
    }
    for review in reviews {
        if view.queues.len() > 1 {
            push_wrapped(ui, &mut rows, &review.queue, Role::Title, cells);
        }
        for warning in &review.warnings {
            push_field(ui, &mut rows, "▲ warning", warning, Role::Warn, cells);
        }
        for (label, text) in review.terms() {
            push_field(ui, &mut rows, label, text, Role::Text, cells);
        }
        rows.push(Vec::new());
        if let Some(unchecked) = &review.unchecked {
            push_wrapped(ui, &mut rows, unchecked, Role::Warn, cells);
        }
        for note in review.notes.iter().filter(|_| view.shows_notes) {
            push_wrapped(ui, &mut rows, note, Role::Dim, cells);
        }
    }
    rows.pop_if(|row| row.is_empty());
    rows
}

fn job_rows(ui: Ui<'_>, job: &FirstJob, cells: usize) -> Rows {
    let mut rows = Rows::new();
    push_wrapped(ui, &mut rows, &job.outcome, if job.is_done { Role::Text } else { Role::Warn }, cells);
    if !job.changes.is_empty() {
        let names =
            job.changes.iter().map(|change| width(&change.column)).fold(10, usize::max).min(cells / 3);
        let values = cells.saturating_sub(names + 4) / 2;
        let line = |column: &str, before: &str, after: &str, role: Role| {
            let both = format!("  {}  {}", fit(before, values), fit(after, values));
            vec![ui.piece(fit(column, names), Role::Dim), ui.piece(both, role)]
        };
        rows.extend([Vec::new(), line("", "before", "after", Role::Dim)]);
        for change in &job.changes {
            rows.push(line(&change.column, &change.before, &change.after, Role::Text));
        }
    }
    if !job.unchanged.is_empty() {
        rows.push(Vec::new());
        push_field(ui, &mut rows, "unchanged", &job.unchanged.join(", "), Role::Text, cells);
    }
    rows
}

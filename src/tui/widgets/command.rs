//! Draws the question for the worker's command.

use super::rows::{Rows, key_hints, push_wrapped};
use super::text_field;
use crate::tui::state::{CommandView, WorkerSetup};
use crate::tui::{Role, Ui};

pub(super) fn rows(ui: Ui<'_>, view: &CommandView, cells: usize) -> Rows {
    let mut rows = Rows::new();
    let question = "Which command runs one job? It gets the payload on standard input, and exit status 0 marks the job \
                    as done. The command isn't saved.";
    push_wrapped(ui, &mut rows, question, Role::Text, cells);
    rows.push(Vec::new());
    for (at, row) in
        text_field::rows(ui, &view.typed, view.cursor, cells.saturating_sub(2)).into_iter().enumerate()
    {
        rows.push([vec![ui.piece(if at == 0 { "$ " } else { "  " }, Role::Accent)], row].concat());
    }
    if let Some(why) = &view.trouble {
        push_wrapped(ui, &mut rows, why, Role::Critical, cells);
    }
    rows.push(Vec::new());
    if let WorkerSetup::Unavailable { how } = &ui.app.setup().worker {
        for line in how.lines().filter(|line| !line.is_empty()) {
            push_wrapped(ui, &mut rows, line, Role::Dim, cells);
        }
        rows.push(Vec::new());
    }
    rows.push(key_hints(ui, &[("Enter", "go on to the preview"), ("Esc", "close")]));
    rows
}

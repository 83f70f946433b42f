//! The dialog with the hand-over report.

use super::rows::{Rows, key_hints, push_wrapped, scroll};
use crate::tui::{Role, Ui};

pub(super) fn rows(ui: Ui<'_>, report: &str, top: usize, cells: usize, room: usize) -> Rows {
    let mut rows = Rows::new();
    let saved = ui.app.about_report.as_ref().map(|text| format!("; {text}")).unwrap_or_default();
    push_wrapped(ui, &mut rows, &format!("Copied, if your terminal allows that{saved}"), Role::Dim, cells);
    for line in [""].into_iter().chain(report.lines()) {
        match line {
            "" => rows.push(Vec::new()),
            _ if line.starts_with("**") => push_wrapped(ui, &mut rows, line, Role::Title, cells),
            _ => push_wrapped(ui, &mut rows, line, Role::Text, cells),
        }
    }
    scroll(ui, rows, top, room, key_hints(ui, &[("j k", "scroll"), ("Esc", "back")]))
}

//! Whether the lists of a screen need room that the pane beside them has.

use super::job_types;
use super::sections::FRAME;
use crate::model::{Cause, JobRow};
use crate::tui::Ui;
use crate::tui::state::Screen;
use crate::tui::state::lists::List;
use crate::tui::state::table::Row;
use crate::tui::widgets::column_widths::cuts_text;

/// Whether a name or an error is cut in panels of this width. Lists remember their widest texts, so the answer is steady.
pub(in crate::tui) fn is_crowded(ui: Ui<'_>, width: u16) -> bool {
    let app = ui.app;
    let room = width.saturating_sub(FRAME);
    let types = || cuts_text(&job_types::columns(ui, room), app.table(List::Types), room);
    let causes = || cuts_text(Cause::COLUMNS, app.table(List::Causes), room);
    match app.screen() {
        Screen::Jobs if app.jobs_view().is_some() => {
            cuts_text(JobRow::COLUMNS, app.table(List::Jobs), room)
        }
        Screen::Jobs => types() || causes(),
        _ => false,
    }
}

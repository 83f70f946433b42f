//! A key acts on the row that was on the screen. Until a person moves it, the cursor follows the first row, and a sample may
//! have changed that since the last frame.

use super::App;
use super::listing::lists::{List, arrange};
use super::listing::selection::RowKey;

#[derive(Clone, Debug)]
pub(crate) struct ShownRow {
    pub(super) list: List,
    pub(super) key: RowKey,
}

impl App {
    pub(in crate::tui) fn row_at_cursor(&self) -> Option<ShownRow> {
        let list = self.list();
        Some(ShownRow { list, key: self.table(list).selection.key()?.clone() })
    }

    pub(in crate::tui) fn note_shown_row(&mut self, row: Option<ShownRow>) {
        self.shown_row = row;
    }
}

/// Puts the cursor back on the row of the last frame. Returns that row if it has left its list since.
pub(super) fn restore(app: &mut App) -> Option<ShownRow> {
    let shown = app.shown_row.take().filter(|shown| shown.list == app.list())?;
    if !app.table(shown.list).selection.is_on(&shown.key) {
        app.table_mut(shown.list).selection.aim_at(shown.key.clone());
        arrange(app, shown.list);
    }
    app.table(shown.list).selection.is_gone().then_some(shown)
}

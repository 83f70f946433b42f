//! Where a dialog would change something, for its title.

use crate::tui::Ui;

/// `outbox in shop`. It names the database, because the same table often exists in several.
pub(super) fn place(ui: Ui<'_>, queues: &str) -> String {
    match ui.app.live().server.as_ref().and_then(|server| server.address.rsplit_once('/')) {
        Some((_, database)) => format!("{queues} in {database}"),
        None => queues.to_owned(),
    }
}

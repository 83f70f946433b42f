//! Leads from a key that writes to its preview, through the dialog about the table if that's a guess or has open questions.

use super::dialog::Dialog;
use super::table_view::{Next, TableView};
use crate::model::{Intent, Role, TableIntent, WriteNeed};
use crate::tui::state::App;

/// Whether keys that write lead to the dialog, so that a guess doesn't turn them off.
pub(in crate::tui) fn may_ask(app: &App) -> bool {
    let is_standby = app.world.server.as_ref().is_some_and(|server| server.role == Role::Standby);
    app.playing.is_none() && app.setup.read_only.is_none() && !is_standby
}

/// Opens the dialog, unless the queue's profile is saved and says all that this write needs.
pub(in crate::tui::state) fn ask_first(
    app: &mut App,
    queue: &str,
    need: WriteNeed,
    next: Next,
) -> Option<Intent> {
    let facts = app.world.server.as_ref()?.queues.iter().find(|facts| facts.name == queue)?;
    let is_open = facts.is_guessed || facts.asks_before.contains(&need);
    if !is_open || !may_ask(app) || app.connection_refusal().is_some() {
        return None;
    }
    let view = TableView { queue: queue.to_owned(), next: Some(next), ..TableView::default() };
    app.dialog = Some(Dialog::Table(Box::new(view)));
    Some(Intent::Table(TableIntent::Prepare { queue: queue.to_owned(), need }))
}

/// Closes the dialog once it has done its part, and the dashboard has the saved profile. Returns the queue, and what's next.
pub(in crate::tui::state) fn take_next(app: &mut App) -> Option<(String, Next)> {
    let Some(Dialog::Table(view)) = &mut app.dialog else { return None };
    let name = view.settled_as.clone()?;
    let facts =
        app.world.server.as_ref()?.queues.iter().find(|facts| facts.name == name && !facts.is_guessed)?;
    if view.unanswered.as_ref() == Some(facts) {
        return None;
    }
    let next = view.next.take()?;
    app.dialog = None;
    Some((name, next))
}

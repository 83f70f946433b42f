//! Follows the list of queues: drops those that are gone, and keeps the selection on the same queue.

use super::listing::lists::List;
use super::navigation::show_queue;
use super::{App, Dialog, Screen, arrange_lists, notice};
use crate::model::{Intent, LeaseDetail, Now, QueueFacts};

/// Tells the samplers which of several queues is shown. They read the others less often.
pub(super) fn announce_shown(app: &mut App) -> Option<Intent> {
    let is_needed = app.world.queues.len() > 1 && app.playing.is_none();
    let shown = app.queue().filter(|_| is_needed).map(|queue| &queue.name);
    if shown == app.announced.as_ref() {
        return None;
    }
    app.announced = shown.cloned();
    Some(Intent::Show { queue: app.announced.clone() })
}

/// Of thousands of leases, the samplers list only as many as the screen needs.
pub(super) fn announce_leases(app: &mut App) -> Option<Intent> {
    let is_partial = app.sample().is_some_and(|sample| !sample.has_all_leases());
    let table = app.table(List::Leases);
    let needs_all = app.only_holder.is_some()
        || !table.filter.is_empty()
        || table.sort.is_some()
        || table.reverse
        || table.selection.row() + usize::from(app.size.1) > LeaseDetail::FIRST_PAGES;
    let detail = match app.screen {
        _ if app.board.is_open => LeaseDetail::Few,
        Screen::Leases if !is_partial && app.lease_detail == LeaseDetail::Few => LeaseDetail::Few,
        Screen::Leases if needs_all => LeaseDetail::All,
        Screen::Leases => LeaseDetail::FirstPages,
        _ => LeaseDetail::Few,
    };
    let is_new = app.playing.is_none() && std::mem::replace(&mut app.lease_detail, detail) != detail;
    is_new.then_some(Intent::Leases(detail))
}

/// Makes the dashboard's queues match the server's list. Call it before the new server is stored.
pub(super) fn follow_queues(app: &mut App, listed: &[QueueFacts], now: Now) {
    if app.world.queues.iter().map(|q| &q.name).eq(listed.iter().map(|q| &q.name)) {
        return;
    }
    let shown = app.facts().cloned();
    app.world.set_queues(listed);
    if let Some(frozen) = &mut app.frozen {
        frozen.0.set_queues(listed);
    }
    app.past.forget(&app.world.gone);
    if let Some(shown) = shown {
        move_selection(app, shown, listed, now);
    }
    if let Some(at) = listed.iter().position(|queue| Some(&queue.relation) == app.chosen_table.as_ref()) {
        app.chosen_table = None;
        show_queue(app, at);
    }
    arrange_lists(app);
}

fn leads_to_a_write(dialog: Option<&Dialog>) -> bool {
    match dialog {
        Some(Dialog::Table(view)) => view.next.is_some(),
        other => matches!(other, Some(Dialog::Drain(_))),
    }
}

fn move_selection(app: &mut App, shown: QueueFacts, listed: &[QueueFacts], now: Now) {
    let place = |queue: &QueueFacts| {
        let renamed = || listed.iter().position(|q| q.relation == queue.relation);
        listed.iter().position(|q| q.name == queue.name).or_else(renamed)
    };
    // Don't pull the screen away from under a dialog.
    let returned = app.awaited.as_ref().filter(|_| app.dialog.is_none()).and_then(place);
    let (at, text, awaited) = match (returned, place(&shown)) {
        (Some(at), _) => (at, format!("{} is back", listed[at].name), None),
        (None, Some(at)) if listed[at].name == shown.name => return app.current = at,
        // Saving a profile may rename its queue. The key that led there goes on.
        (None, Some(at)) if leads_to_a_write(app.dialog.as_ref()) => {
            return show_queue(app, at);
        }
        (None, Some(at)) => (at, format!("{} is now called {}", shown.name, listed[at].name), None),
        (None, None) => {
            let at = app.current.min(listed.len().saturating_sub(1));
            let next = listed.get(at).map_or("no queue", |queue| &queue.name);
            let text = format!("{}: the table is gone; showing {next}", shown.name);
            (at, text, app.awaited.take().or(Some(shown)))
        }
    };
    // An operation names its queue, and its result must stay visible. Other dialogs would describe the wrong queue.
    app.dialog.take_if(|d| !matches!(d, Dialog::Operation(_) | Dialog::Palette(_) | Dialog::Help { .. }));
    show_queue(app, at);
    app.awaited = awaited;
    notice(app, text, now);
}

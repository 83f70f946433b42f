//! Opens the dialog about the shown table, and handles what the network thread says about tables.

use super::dialog::Dialog;
use super::drain_steps::on_drain;
use super::table_view::TableView;
use crate::model::{Intent, Now, TableEvent, TableIntent};
use crate::tui::state::{App, notice, payloads, refuse};

pub(in crate::tui::state) fn explain_table(app: &mut App, now: Now) -> Option<Intent> {
    let in_replay = app.playing.is_some().then(|| "this is a recording".to_owned());
    if let Some(why) = in_replay.or_else(|| app.world.link_refusal()) {
        refuse(app, "read the table", &why, now);
        return None;
    }
    let (queue, offers) = (app.queue()?.name.clone(), app.world.offers.clone());
    app.dialog =
        Some(Dialog::Table(Box::new(TableView { queue: queue.clone(), offers, ..TableView::default() })));
    Some(Intent::Table(TableIntent::Explain { queue }))
}

pub(in crate::tui::state) fn on_table_event(app: &mut App, event: TableEvent, now: Now) -> Option<Intent> {
    match (&event, &mut app.dialog) {
        (TableEvent::Saved { queue, .. }, Some(Dialog::Drain(view))) => view.on_saved(queue),
        (TableEvent::Failed { why }, Some(Dialog::Drain(view))) => view.on_refusal(why),
        _ => {}
    }
    let view = match &mut app.dialog {
        Some(Dialog::Table(view)) => Some(view),
        _ => None,
    };
    match (event, view) {
        (TableEvent::Offers(offers), view) => {
            view.into_iter().for_each(|view| view.offers.clone_from(&offers));
            app.world.offers = offers;
        }
        (TableEvent::Reading(reading), Some(view)) if view.queue == reading.queue => {
            view.show(reading);
            if view.drain().is_some() {
                return None;
            }
            let mut queues = app.world.server.iter().flat_map(|server| &server.queues);
            let saved = queues.find(|facts| facts.name == view.queue && !facts.is_guessed);
            let is_saved = saved.is_some();
            if view.needs_answer() && view.unanswered.is_none() {
                view.unanswered = saved.filter(|facts| !facts.allows_worker()).cloned();
            }
            if view.next.is_some() && !view.needs_answer() && is_saved && !view.can_save() {
                view.settled_as = Some(view.queue.clone());
            }
            if std::mem::take(&mut view.saves_next) {
                if view.can_save() {
                    return Some(Intent::Table(TableIntent::Save { queue: view.queue.clone() }));
                }
                notice(app, "there's nothing new to save", now);
            }
        }
        (TableEvent::Reading(_), _) => {}
        (TableEvent::Payloads(answer), _) => payloads::on_answer(app, answer),
        (TableEvent::Common(found), _) => crate::tui::state::common::on_answer(app, *found),
        (TableEvent::Drain(event), _) => on_drain(app, event, now),
        (TableEvent::Saved { queue, path }, view) => {
            match view.filter(|view| view.next.is_some() && !view.needs_answer()) {
                Some(view) => view.settled_as = Some(queue.clone()),
                None => drop(app.dialog.take_if(|dialog| matches!(dialog, Dialog::Table(_)))),
            }
            notice(app, format!("saved as {path}"), now);
        }
        (TableEvent::Failed { why }, Some(view)) => {
            view.trouble = Some(why);
            view.is_waiting = false;
            if std::mem::take(&mut view.saves_next) {
                notice(app, "nothing was saved", now);
            }
        }
        (TableEvent::Failed { why }, None) => notice(app, why, now),
    }
    None
}

//! The hand-over report of the moment on the screen.

use super::dialogs::dialog::Dialog;
use super::log::events::{Kind, Line, Tone};
use super::{App, QueueState};
use crate::diagnosis::FleetView;
use crate::export;
use crate::export::report::{Entry, QueueReport, Report};
use crate::model::{Intent, Now, RosterChange};

/// Shows the report, and copies it.
pub(super) fn hand_over(app: &mut App, now: Now) -> Intent {
    let text = match &app.board.fleet {
        Some(fleet) => {
            let view = FleetView { rows: app.board.rows.clone(), ..fleet.clone() };
            export::fleet::markdown(&view, now.wall, &app.setup.operator)
        }
        None => report(app, now).markdown(),
    };
    app.dialog = Some(Dialog::Report { text: text.clone(), top: 0 });
    Intent::Report(text)
}

fn report(app: &App, now: Now) -> Report<'_> {
    let (world, shown) = (app.world(), app.shown_now(now));
    let others =
        world.queues.iter().filter(|queue| app.queue().is_none_or(|shown| shown.name != queue.name));
    let is_trouble = |line: &&Line| {
        let is_arrival = |change| matches!(change, RosterChange::Started | RosterChange::SessionBegan);
        let is_departure = matches!(line.kind, Kind::Workers(change, _) if !is_arrival(change));
        !line.is_action() && !matches!(line.tone, Tone::Info | Tone::Back)
            || matches!(line.kind, Kind::Outage(_) | Kind::ServerChange)
            || is_departure
    };
    // The report's times are the server's, as in the verdict.
    let offset = app.server_now(now) - shown.wall;
    let entry = |line: &Line| Entry { at: line.wall + offset, text: line.text.clone() };
    let action =
        |line: &Line| match matches!(line.kind, Kind::OthersAction(_)) || app.setup.operator.is_empty() {
            true => entry(line),
            false => Entry { text: format!("{}, by {}", line.text, app.setup.operator), ..entry(line) },
        };
    let actions = world.log.newest().rev().filter(|line| line.is_action());
    let mut done: Vec<Entry> = actions.map(action).collect();
    if let Some(what) = &world.log.under_way {
        done.push(Entry { at: app.server_now(now), text: format!("still under way: {what}") });
    }
    Report {
        address: world.server.as_ref().map_or(&app.setup.target, |server| &server.address),
        label: app.setup.label.as_deref(),
        written_at: app.server_now(now),
        written_by: &app.setup.operator,
        queues: app.queue().into_iter().chain(others).map(|queue| of_queue(app, queue, now)).collect(),
        unread: world.server.as_ref().map(|server| server.describe_unread()).unwrap_or_default(),
        happened: world.log.newest().rev().filter(is_trouble).map(entry).collect(),
        done,
        has_audit: world.has_audit,
    }
}

fn of_queue<'a>(app: &'a App, queue: &'a QueueState, now: Now) -> QueueReport<'a> {
    QueueReport {
        name: &queue.name,
        is_guessed: app.world().server.as_ref().is_some_and(|server| server.is_guessed(&queue.name)),
        diagnosis: app.diagnosis_of(queue, now),
        facts: queue.facts(&app.setup, app.shown_now(now).mono),
        series: &queue.series,
        problems: app.problems_of(queue, now),
        solved: queue
            .newest()
            .into_iter()
            .flat_map(|sample| queue.problems.solved(sample.taken_at))
            .collect(),
    }
}

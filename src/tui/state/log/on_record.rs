//! The entries for what a sample or the audit tables show: workers, pauses, and other people's actions.

use std::time::Duration;

use super::events::{Kind, Log, Tone, moment};
use crate::export::happenings::{describe_audited, describe_pause, of_last_hour, paused_jobs};
use crate::model::{Audited, Holder, LastHour, Now, Pause, RosterChange, Sample};
use crate::tui::state::{App, World};

/// An entry in this person's name is the echo of an action here if it arrives within this time.
const ECHO: Duration = Duration::from_secs(20);
/// An action may take several transactions.
const ONE_ACTION: Duration = Duration::from_secs(60);

pub(in crate::tui::state) fn on_last_hour(app: &mut App, hour: LastHour, now: Now) {
    if let Some(past) = &hour.reported {
        return app.world.queue_or_insert(&hour.queue).row_history.add_reported(past, now);
    }
    if let Some(why) = hour.rebuilt.failure() {
        app.world.log.add_trouble(
            now,
            Some(&hour.queue),
            &format!("can't read the last hour from the table: {why}"),
        );
    }
    app.world.add_last_hour(hour, now.mono);
}

pub(in crate::tui::state) fn log_changes(
    world: &mut World,
    before: Option<&Sample>,
    sample: &Sample,
    now: Now,
) {
    let events = world.queue_or_insert(&sample.queue).roster().events.clone();
    for event in of_last_hour(events, sample.taken_at) {
        if event.change == RosterChange::TakenOver {
            let clients = world.queue_or_insert(&sample.queue).roster().clients.clone();
            let mut names = vec![event.worker.as_str()];
            names.extend(
                clients.iter().filter(|it| it.holder.as_ref() == Some(&event.worker)).map(|it| it.name()),
            );
            world.log.add_takeover(moment(event.at, sample.taken_at, now), &sample.queue, &names);
            continue;
        }
        // A drain has entries of its own.
        if !world.drain_names.contains(&event.worker) {
            let when = moment(event.at, sample.taken_at, now);
            let name = match Holder::operator_of_drain(&event.worker) {
                Some(operator) => format!("pgwake's drain ({operator})"),
                None => event.worker,
            };
            world.log.add_worker(when, &sample.queue, event.change, &name);
        }
    }
    let known = before.map_or(&[][..], |sample| &sample.clients.reconnects);
    for event in sample.clients.reconnects.iter().filter(|event| !known.contains(event)) {
        world.log.add_reconnect(&sample.queue, event, sample.taken_at, now);
    }
    log_pauses(&mut world.log, before, sample, now);
}

fn log_pauses(log: &mut Log, before: Option<&Sample>, sample: &Sample, now: Now) {
    let Some(is) = sample.pauses.current() else { return };
    let was = before.and_then(|before| before.pauses.value()).map_or(&[][..], Vec::as_slice);
    let lacks = |all: &[Pause], pause: &Pause| all.iter().all(|other| other.job_type != pause.job_type);
    let mut add = |when: Now, pause: &Pause, did: &str, text: String| {
        let start = format!("{}: {} {did}", sample.queue, paused_jobs(pause));
        let mut lately = log.lines.iter().rev().take_while(|line| line.at + ECHO >= now.mono);
        if !lately.any(|line| line.kind == Kind::OwnAction && line.text.starts_with(&start)) {
            log.add(when, Kind::OthersAction(start), Tone::Action, Some(&sample.queue)).say(text);
        }
    };
    for pause in is.iter().filter(|pause| lacks(was, pause)) {
        add(moment(pause.since, sample.taken_at, now), pause, "paused", describe_pause(pause));
    }
    for pause in was.iter().filter(|pause| lacks(is, pause)) {
        add(
            now,
            pause,
            "resumed",
            format!("{} resumed; the table doesn't say by whom", paused_jobs(pause)),
        );
    }
}

pub(in crate::tui::state) fn on_audited(app: &mut App, entries: &[Audited], now: Now) {
    app.world.has_audit |= !entries.iter().any(|entry| entry.is_local);
    let server_now = app.live_server_now(now);
    let log = &mut app.world.log;
    let has_acted = log.last_acted.is_some_and(|at| now.mono <= at + ECHO);
    for entry in entries {
        if has_acted && entry.operator == app.setup.operator && entry.reason == Audited::FROM_DASHBOARD {
            continue;
        }
        let when = moment(entry.at, server_now, now);
        let kind = Kind::OthersAction(format!(
            "{} {:?} {} {}",
            entry.queue, entry.action, entry.operator, entry.reason
        ));
        let line =
            match log.lines.iter().rposition(|line| line.kind == kind && line.is_near(when, ONE_ACTION)) {
                Some(place) => &mut log.lines[place],
                None => log.add(when, kind, Tone::Action, Some(&entry.queue)),
            };
        line.jobs += entry.jobs;
        line.say(describe_audited(entry, line.jobs));
    }
}

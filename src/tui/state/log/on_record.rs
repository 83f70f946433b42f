//! Logs what pgwake didn't see happen: the time before it started, workers that came and went, and other people's actions.

use std::time::Duration;

use chrono::{DateTime, Utc};

use super::events::Tone;

use crate::export::happenings::{
    self, Happening, describe_audited, describe_past, describe_pause, paused_jobs,
};
use crate::model::{Audited, LastHour, Now, Pause, RosterChange, Sample};
use crate::tui::state::App;

/// Marks a line that was rebuilt from the tables.
const FROM_TABLE: &str = " (before pgwake started)";
/// An entry in this person's name is the echo of an action here if it arrives within this time.
const ECHO: Duration = Duration::from_secs(20);
/// The workers that show up in this time were there all along, or have started with the dashboard.
const OPENING: Duration = Duration::from_secs(5);

/// The moment of a time of the server, by this machine's clocks.
fn moment(at: DateTime<Utc>, server_now: DateTime<Utc>, now: Now) -> Now {
    let ago = (server_now - at).to_std().unwrap_or_default();
    Now { mono: now.mono.saturating_sub(ago), wall: now.wall - ago }
}

fn log_all(
    app: &mut App,
    queue: &str,
    all: Vec<Happening>,
    note: &str,
    server_now: DateTime<Utc>,
    now: Now,
) {
    for Happening { at, is_bad, text } in all {
        let tone = if is_bad { Tone::Warn } else { Tone::Info };
        let line =
            app.world.log.insert(moment(at, server_now, now), tone, format!("{queue}: {text}{note}"));
        line.is_routine = !is_bad && (!note.is_empty() || line.at < OPENING);
    }
}

pub(in crate::tui::state) fn on_last_hour(app: &mut App, hour: LastHour, now: Now) {
    let LastHour { queue, rebuilt, reported } = hour;
    if let Some(past) = &reported {
        return app.world.queue_or_insert(&queue).row_history.add_reported(past, now);
    }
    if let Some(text) = describe_past(&rebuilt) {
        app.world.log.insert(now, Tone::Info, format!("{queue}: {text}")).is_routine = true;
    }
    let read_at = rebuilt.at().unwrap_or(now.wall);
    log_all(app, &queue, happenings::turning_points(&rebuilt), FROM_TABLE, read_at, now);
    app.world.add_last_hour(LastHour { queue, rebuilt, reported }, now.mono);
}

pub(in crate::tui::state) fn log_changes(
    app: &mut App,
    before: Option<&Sample>,
    sample: &Sample,
    now: Now,
) {
    let mut events = app.world.queue_or_insert(&sample.queue).roster().events.clone();
    // The embedded worker's start has a line of its own.
    events.retain(|event| {
        event.change != RosterChange::Started || Some(event.worker.as_str()) != app.world.worker.name()
    });
    let new = happenings::of_workers(events, sample.taken_at);
    let note = if before.is_some() { "" } else { FROM_TABLE };
    log_all(app, &sample.queue, new, note, sample.taken_at, now);
    log_pauses(app, before, sample, now);
}

fn log_pauses(app: &mut App, before: Option<&Sample>, sample: &Sample, now: Now) {
    let Some(is) = sample.pauses.current() else { return };
    let was = before.and_then(|before| before.pauses.value()).map_or(&[][..], Vec::as_slice);
    let lacks = |all: &[Pause], pause: &Pause| all.iter().all(|other| other.job_type != pause.job_type);
    let is_echo = |app: &App, did: &str, pause: &Pause| {
        app.world.log.has_own(&format!("{}: {} {did}", sample.queue, paused_jobs(pause)), ECHO, now)
    };
    for pause in is.iter().filter(|pause| lacks(was, pause)) {
        if !is_echo(app, "paused", pause) {
            let note = if before.is_none() { FROM_TABLE } else { "" };
            let text = format!("{}: {}{note}", sample.queue, describe_pause(pause));
            app.world.log.insert_action(moment(pause.since, sample.taken_at, now), &sample.queue, text);
        }
    }
    for pause in was.iter().filter(|pause| lacks(is, pause)) {
        if !is_echo(app, "resumed", pause) {
            let text =
                format!("{}: {} resumed; the table doesn't say by whom", sample.queue, paused_jobs(pause));
            app.world.log.insert_action(now, &sample.queue, text);
        }
    }
}

pub(in crate::tui::state) fn on_audited(app: &mut App, entries: &[Audited], now: Now) {
    app.world.has_audit |= !entries.iter().any(|entry| entry.is_local);
    let server_now = app.live_server_now(now);
    let has_acted = app.world.log.last_acted.is_some_and(|at| now.mono <= at + ECHO);
    for entry in entries {
        if has_acted && entry.operator == app.setup.operator && entry.reason == Audited::FROM_DASHBOARD {
            continue;
        }
        let key = format!("{} {:?} {} {}", entry.queue, entry.action, entry.operator, entry.reason);
        let text = |jobs| format!("{}: {}", entry.queue, describe_audited(entry, jobs));
        app.world.log.insert_sum(moment(entry.at, server_now, now), &entry.queue, key, entry.jobs, text);
    }
}

//! Applies events from the database and the worker to the state.

use std::sync::Arc;

use super::listing::figure_marks::FigureMarks;
use super::listing::row_history::Look;
use super::log::events::Tone;
use super::log::on_record::log_changes;
use super::{App, World};
use crate::diagnosis::{Change, is_server_wide};
use crate::export::reconnect_text;
use crate::model::{Embedded, Intent, Now, Sample, Wake, WorkerEvent};
use crate::text::{ago, counted};

pub(super) fn on_wake(world: &mut World, wake: &Wake, now: Now) {
    world.add_wake(wake);
    for queue in &mut world.queues {
        if queue.channels.contains(&wake.channel) {
            // before the first sample, only this machine's clock is known
            let at = queue.server_time(now.mono).unwrap_or(now.wall);
            queue.steps.add_heard(at, wake);
        }
    }
}

pub(super) fn on_worker(world: &mut World, event: WorkerEvent) {
    match event {
        // A person has stopped it while it started.
        WorkerEvent::Started { .. } if world.worker == Embedded::Stopping => {}
        WorkerEvent::Started { name } => {
            world.drains.clear();
            world.worker = Embedded::Running { name, queues: world.worker_queues.clone() };
        }
        WorkerEvent::Stopped { trouble, .. } => {
            world.awaited = None;
            world.worker = Embedded::Off { trouble };
        }
        _ => {}
    }
}

/// Logs the alerts for missing samples.
pub(super) fn on_silence(app: &mut App, now: Now) -> Vec<Intent> {
    let mut intents = Vec::new();
    for missed in app.world.pass_time(now.mono) {
        intents.extend(log_alerts(app, &missed.queue, &[missed.change], now));
    }
    intents
}

fn log_alerts(app: &mut App, queue: &str, changes: &[Change], now: Now) -> Option<Intent> {
    changes.first()?;
    let assessment = app.world.queue(queue).and_then(|queue| queue.assessment(&app.setup, now.mono));
    let problems = assessment.as_ref().map_or(&[][..], |assessment| &assessment.problems);
    let world = &mut app.world;
    let is_first = world.queues.first().is_some_and(|first| first.name == queue);
    let changes = || changes.iter().filter(|c| is_first || !is_server_wide(c.alert));
    for change in changes() {
        world.log.push_alert(now, queue, change, problems);
    }
    changes().any(|c| c.fired).then_some(Intent::Alarm)
}

/// Gives a sample to the watch, and logs what has changed. A new alert also rings the bell if configured.
pub(super) fn on_sample(app: &mut App, sample: &Arc<Sample>, now: Now) -> Option<Intent> {
    let queue = app.world.queue_or_insert(&sample.queue);
    let before = queue.sample.as_ref().map(|(before, _)| before.clone());
    let restarts = queue.reconnects.restarts;

    queue.seen_states.note(sample);
    queue.seen_waits.note(sample);
    queue.note_lease_lengths(sample);
    let changes = app.world.add_sample(sample.clone(), now.mono);
    let queue = app.world.queue_or_insert(&sample.queue);
    if let Some(assessment) = queue.assessment(&app.setup, now.mono) {
        queue.mark_history.note(FigureMarks::of(&assessment), now.mono);
        let (roster, backlog) =
            (queue.roster().clone(), queue.backlog.as_ref().map(|(backlog, _)| backlog.clone()));
        let look = Look { sample, backlog: backlog.as_deref(), roster: &roster, assessment: &assessment };
        queue.row_history.note(look, now.mono);
    }
    let alarm = log_alerts(app, &sample.queue, &changes, now);
    log_changes(app, before.as_deref(), sample, now);
    log_expired(&mut app.world, before.as_deref(), sample, now);
    log_dropped(&mut app.world, sample, now);
    if app
        .world
        .queues
        .first()
        .is_some_and(|first| first.name == sample.queue && first.reconnects.restarts > restarts)
    {
        app.world.log.push(now, Tone::Back, "the server restarted");
    }
    log_reconnects(&mut app.world, before.as_deref(), sample, now);
    app.past.keep_sample(&app.world, sample, now);
    alarm
}

/// Logs the reconnects that the sample before didn't have. Those from before the dashboard started get their age.
fn log_reconnects(world: &mut World, before: Option<&Sample>, after: &Sample, now: Now) {
    const LATE_S: f64 = 10.0;
    let known = before.map_or(&[][..], |sample| &sample.clients.reconnects);
    for event in after.clients.reconnects.iter().filter(|event| !known.contains(event)) {
        let seconds = (after.taken_at - event.at).as_seconds_f64();
        let when = if seconds > LATE_S { format!(" ({})", ago(seconds)) } else { String::new() };
        world.log.push_reconnect(now, &after.queue, &event.worker, &(reconnect_text(event) + &when));
    }
}

fn log_dropped(world: &mut World, sample: &Sample, now: Now) {
    let Some(jobs) = sample.activity.pace.as_ref().and_then(|pace| pace.dropped) else { return };
    // The counts and the ends aren't of the same instant, so only the first digits are known.
    let step = 10_u64.pow(jobs.max(1).ilog10().saturating_sub(1));
    let about = counted((jobs + step / 2) / step * step, "waiting job");
    let text = format!(
        "{}: about {about} left the table without running, by a DELETE or a retention rule",
        sample.queue
    );
    world.log.push(now, Tone::Warn, text);
}

/// Logs a line when the first expired leases appear, and another when none are left.
fn log_expired(world: &mut World, before: Option<&Sample>, after: &Sample, now: Now) {
    let count = |s: &Sample| s.counts.expired.current().copied();
    let Some(is) = count(after) else { return };
    // Behind a lock on the table, living workers can't renew their leases.
    if world.queue(&after.queue).is_some_and(|queue| queue.roster().does_lock_explain(after.taken_at)) {
        return;
    }
    let was = before.map_or(Some(0), count).unwrap_or(is);
    let name = &after.queue;
    match (was, is) {
        (0, 1..) => {
            world.log.push(now, Tone::Warn, format!("{name}: {}", counted(is, "expired lease")));
        }
        (1.., 0) => world.log.push(now, Tone::Good, format!("{name}: no more expired leases")),
        _ => {}
    }
}

//! Applies events from the database and the worker to the state.

use std::sync::Arc;

use super::listing::figure_marks::FigureMarks;
use super::listing::row_history::Look;
use super::log::drains;
use super::log::on_record::log_changes;
use super::log::problems::Judgement;
use super::{App, World};
use crate::diagnosis::{Change, is_server_wide};
use crate::model::{Embedded, Intent, LinkState, Now, Sample, Wake, WorkerEvent};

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

pub(super) fn on_worker(world: &mut World, event: WorkerEvent, now: Now) {
    drains::on_worker(world, &event, now);
    if let WorkerEvent::Started { name } = &event {
        world.drain_names.insert(name.clone());
    }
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

/// Returns the bell for a new alert.
fn log_alerts(app: &mut App, name: &str, changes: &[Change], now: Now) -> Option<Intent> {
    let queue = app.world.queue(name)?;
    let (assessment, server_now) = (queue.assessment(&app.setup, now.mono)?, queue.server_time(now.mono)?);
    let tells_of_server = app.world.queues.first().is_some_and(|first| first.name == name);
    // An outage has an entry of its own.
    if !matches!(app.world.link, LinkState::Down { .. }) {
        let judged = Judgement { queue: name, assessment: &assessment, tells_of_server, server_now, now };
        app.world.log.follow_problems(judged);
    }
    let is_new = |change: &Change| change.fired && (tells_of_server || !is_server_wide(change.alert));
    changes.iter().any(is_new).then_some(Intent::Alarm)
}

/// Gives a sample to the watch, and logs what has changed. A new alert also rings the bell if configured.
pub(super) fn on_sample(app: &mut App, sample: &Arc<Sample>, now: Now) -> Option<Intent> {
    let queue = app.world.queue_or_insert(&sample.queue);
    let before = queue.before_next();
    let restarts = queue.reconnects.restarts;

    queue.seen_states.note(sample);
    let claimed_after_s = queue.seen_waits.note(sample);
    queue.note_lease_lengths(sample);
    let changes = app.world.add_sample(sample.clone(), now.mono);
    let queue = app.world.queue_or_insert(&sample.queue);
    if let Some(assessment) = queue.assessment(&app.setup, now.mono) {
        queue.mark_history.note(FigureMarks::of(&assessment), now.mono);
        let roster = queue.roster().clone();
        let look = Look { sample, roster: &roster, assessment: &assessment, claimed_after_s };
        queue.row_history.note(look, now.mono);
    }
    let alarm = log_alerts(app, &sample.queue, &changes, now);
    log_changes(&mut app.world, before.as_deref(), sample, now);
    if app
        .world
        .queues
        .first()
        .is_some_and(|first| first.name == sample.queue && first.reconnects.restarts > restarts)
    {
        app.world.log.add_server_change("the server restarted", now);
    }
    if !app.is_catching_up || app.past.history(&sample.queue).is_none_or(|past| past.would_last(now.mono)) {
        app.past.keep_sample(&app.world, sample, now);
    }
    alarm
}

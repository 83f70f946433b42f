//! Applies events from the database and the worker to the state.

use std::sync::Arc;
use std::time::Duration;

use super::log::events::Tone;
use super::{App, World};
use crate::diagnosis::{Change, Facts, is_server_wide};
use crate::export::reconnect_text;
use crate::model::{Embedded, Intent, Link, LinkState, Listen, ListenState, Now, Sample, WorkerEvent};
use crate::text::{ago, counted};

pub(super) fn on_link(world: &mut World, link: Link, now: Now) {
    let down_since = match &world.link {
        LinkState::Down { since, .. } => *since,
        _ => now.mono,
    };
    match link {
        Link::Up(server) => {
            world.server = Some(*server);
            world.link = LinkState::Up;
        }
        Link::Down(loss) => {
            world.link = LinkState::Down { loss, since: down_since, retry_at: None };
        }
        Link::Retry { after_ms, loss, .. } => {
            let retry_at = Some(now.mono + Duration::from_millis(after_ms));
            world.link = LinkState::Down { loss, since: down_since, retry_at };
        }
    }
}

pub(super) fn on_listen(world: &mut World, listen: Listen, now: Now) {
    let down_since = match &world.listen {
        ListenState::Down { since, .. } => *since,
        _ => now.mono,
    };
    world.listen = match listen {
        Listen::Up { channels, .. } => {
            world.channels = channels;
            ListenState::Up { since: now.mono }
        }
        Listen::Down { loss, .. } | Listen::Retry { loss, .. } => {
            ListenState::Down { loss, since: down_since }
        }
        Listen::Deaf { .. } => ListenState::Deaf,
        Listen::Off => ListenState::Off,
    };
}

pub(super) fn on_worker(world: &mut World, event: WorkerEvent) {
    match event {
        WorkerEvent::Started { name } => {
            world.worker = Embedded::Running { name, queues: world.worker_queues.clone() };
        }
        WorkerEvent::Stopped { trouble, .. } => world.worker = Embedded::Off { trouble },
        _ => {}
    }
}

/// Updates the alerts of a queue with its next sample. Changes go to the log; a new alert also rings the bell if configured.
pub(super) fn on_alerts(app: &mut App, sample: &Sample, now: Now) -> Option<Intent> {
    let queue = app.world.queue_or_insert(&sample.queue);
    let heard = queue.series.heard(now.mono);
    let backlog = queue.backlog.as_ref().map(|(backlog, _)| backlog.as_ref());
    let facts = Facts::new(sample, backlog, &app.setup.thresholds, app.setup.fallback_s);
    let changes = queue.alerts.observe(Facts { heard, ..facts });
    log_alerts(&mut app.world, &sample.queue, &changes, now)
}

/// Fires the alert for missing samples, the only one that doesn't need a new sample.
pub(super) fn on_silence(app: &mut App, now: Now) -> Vec<Intent> {
    let mut missed = Vec::new();
    for queue in &mut app.world.queues {
        let Some((sample, arrived)) = &queue.sample else { continue };
        let age_s = now.mono.saturating_sub(*arrived).as_secs_f64();
        let facts =
            Facts { age_s, ..Facts::new(sample, None, &app.setup.thresholds, app.setup.fallback_s) };
        if age_s > facts.longest_pause_s() {
            missed.extend(queue.alerts.miss(facts).map(|change| (queue.name.clone(), change)));
        }
    }
    let world = &mut app.world;
    missed.into_iter().filter_map(|(queue, change)| log_alerts(world, &queue, &[change], now)).collect()
}

fn log_alerts(world: &mut World, queue: &str, changes: &[Change], now: Now) -> Option<Intent> {
    let is_first = world.queues.first().is_some_and(|first| first.name == queue);
    let changes = || changes.iter().filter(|c| is_first || !is_server_wide(c.alert));
    for change in changes() {
        world.log.push_alert(now, queue, change);
    }
    changes().any(|c| c.fired).then_some(Intent::Alarm)
}

pub(super) fn on_sample(world: &mut World, sample: Sample, now: Now) {
    let listens_since = match world.listen {
        ListenState::Up { since } if world.listens_to(&sample.queue) => Some(since),
        _ => None,
    };
    let sample = Arc::new(sample);
    let before =
        world.queue_or_insert(&sample.queue).add_sample(Arc::clone(&sample), now.mono, listens_since);
    log_expired(world, before.as_deref(), &sample, now);
    log_reconnects(world, before.as_deref(), &sample, now);
}

/// Logs the reconnects that the sample before didn't have. Those from before the dashboard started get their age.
fn log_reconnects(world: &mut World, before: Option<&Sample>, after: &Sample, now: Now) {
    const LATE_S: f64 = 10.0;
    let known = before.map_or(&[][..], |sample| &sample.clients.reconnects);
    for event in after.clients.reconnects.iter().filter(|event| !known.contains(event)) {
        let seconds = (after.taken_at - event.at).as_seconds_f64();
        let when = if seconds > LATE_S { format!(" ({})", ago(seconds)) } else { String::new() };
        world.log.push(now, Tone::Back, format!("{}: {}{when}", after.queue, reconnect_text(event)));
    }
}

/// Logs a line when the first expired leases appear, and another when none are left.
fn log_expired(world: &mut World, before: Option<&Sample>, after: &Sample, now: Now) {
    let count = |s: &Sample| s.counts.expired.current().copied();
    let Some(is) = count(after) else { return };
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

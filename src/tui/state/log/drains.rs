//! A drain has one entry for its start, and one for its end. A trial has only the second.

use std::mem::take;

use super::events::{Kind, Tone};
use super::unfinished::Drain;
use crate::model::{DrainEvent, Embedded, Now, Quality, WorkerEvent};
use crate::text::{clean, count, counted};
use crate::tui::state::World;

/// Call it before the state of the worker follows the event.
pub(in crate::tui::state) fn on_worker(world: &mut World, event: &WorkerEvent, now: Now) {
    match event {
        WorkerEvent::Started { .. } => {
            world.log.drain = Drain { is_running: true, ..Drain::default() };
            if !world.is_worker_on_trial {
                let text = format!("drain started{}", about_waiting(world).unwrap_or_default());
                add(world, now, &text);
            }
        }
        WorkerEvent::Stopped { trouble: Some(why), .. } => on_trouble(world, why, now),
        WorkerEvent::Stopped { given_back, .. } if take(&mut world.log.drain.is_running) => {
            let mut text =
                if world.is_worker_on_trial { "drain tried a job" } else { "drain ended" }.to_owned();
            if !world.drains.is_empty() {
                let failed = world.drains.values().map(|progress| progress.failed).sum();
                text += &format!(": {} done, {} failed", done(world), count(failed));
            }
            if *given_back > 0 {
                text += &format!(", gave back {}", counted(*given_back, "job"));
            }
            world.log.drain.end = Some(add(world, now, &text));
        }
        _ => {}
    }
}

pub(in crate::tui::state) fn on_drain(world: &mut World, event: &DrainEvent) {
    let failure = match event {
        DrainEvent::Failed(job) => format!("job {} failed: {}", job.id, job.error),
        DrainEvent::FailedWithoutRule(run) => format!("job {} failed: {}", run.jobs.join(", "), run.error),
        DrainEvent::KeepsFailing(runs) => format!("{}: {}", runs.summary(), runs.error),
        _ => return,
    };
    world.log.drain.failure = Some(clean(&failure));
}

fn on_trouble(world: &mut World, why: &str, now: Now) {
    let Drain { is_running, end, failure } = take(&mut world.log.drain);
    if world.worker == Embedded::Starting || !is_running && end.is_none() {
        return world.log.add_trouble(now, None, &format!("can't start a drain: {why}"));
    }
    world.log.lines.retain(|line| Some(line.seq) != end);
    let why =
        failure.map_or_else(|| why.to_owned(), |failure| format!("{} done, and {failure}", done(world)));
    add(world, now, &format!("drain stopped by itself: {why}"));
}

fn add(world: &mut World, now: Now, text: &str) -> u64 {
    let queue = match &world.worker_queues[..] {
        [only] => Some(only.as_str()),
        _ => None,
    };
    world.log.add(now, Kind::OwnAction, Tone::Action, queue).say(text).seq
}

fn done(world: &World) -> String {
    count(world.drains.values().map(|progress| progress.done).sum())
}

/// `: 597 jobs wait`. A recording doesn't have the worker's queues, which matters only if there are several.
fn about_waiting(world: &World) -> Option<String> {
    let is_served = |name: &String| world.queues.len() == 1 || world.worker_queues.contains(name);
    let (mut jobs, mut quality) = (None, Quality::Exact);
    for queue in world.queues.iter().filter(|queue| is_served(&queue.name)) {
        let ready = &queue.newest()?.counts.ready;
        *jobs.get_or_insert(0) += *ready.current()?;
        if quality == Quality::Exact {
            quality = ready.quality();
        }
    }
    Some(format!(": {} {}", quality.counted(jobs?, "job"), if jobs == Some(1) { "waits" } else { "wait" }))
}

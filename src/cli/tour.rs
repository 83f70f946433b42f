//! `pgwake tour`: replays a real incident from an embedded recording, with a caption for each step.

use std::time::{Duration, Instant};

use super::event_loop::Appearance;
use super::player::{Player, Step};
use super::{Connect, Outcome, replay};
use crate::recording;

const RECORDING: &[u8] = include_bytes!("tour.jsonl");

const fn step(from: u64, until: u64, keys: &'static str, text: &'static str) -> Step {
    Step { from: Duration::from_secs(from), until: Duration::from_secs(until), keys, text }
}

const STEPS: &[Step] = &[
    step(10, 16, "1", "Producers add jobs, and workers run them. The queue is healthy."),
    step(17, 26, "1", "Somebody forgets a transaction that has locked waiting jobs. Watch the top."),
    step(28, 33, "5", "5 lists the sessions. The one that blocks the jobs comes first."),
    step(33, 39, "5K", "K ends it. pgwake says what will happen, and asks first."),
    step(54, 60, "1", "The session is gone, and the workers take the waiting jobs."),
    step(60, 66, "1", "Fixed. q quits. Run `pgwake demo` to break a real queue yourself."),
];

pub(super) fn run(connect: &Connect, appearance: &Appearance) -> Outcome {
    let recording = recording::read(RECORDING)?;
    replay::play(connect, Player::new(recording, STEPS, Instant::now())?, appearance)
}

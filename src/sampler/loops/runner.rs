//! Runs the fast pass, the slow pass and the listener of one database, for every command that watches it.

use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::join;
use tokio::sync::{mpsc, watch};
use tokio::time::sleep;

use super::attention::Attention;
use super::fast_loop::Sampler;
use super::slow::SlowSampler;
use crate::model::{Intent, Link, Message, MessageSink, Note};
use crate::postgres::{Error, ListenConfig, Listener};
use crate::queue::{self, BATCH, QueueError};
use crate::text::channel_problem;

/// Time from one pass of a look to the next.
const LOOK_INTERVAL: Duration = Duration::from_millis(750);
/// How often one pass of a look starts again because the queues have changed.
const MAX_REOPENS: usize = 3;

pub(crate) struct Runner {
    pub sampler: Box<Sampler>,
    pub slow: Box<SlowSampler>,
    pub listener: Arc<Listener>,
    sink: Arc<dyn MessageSink>,
}

/// How a screen steers a runner.
pub(crate) struct Controls {
    pub intervals: watch::Receiver<Duration>,
    /// Requests for lists of jobs and their details.
    pub asks: mpsc::Receiver<Intent>,
    pub stop: watch::Receiver<bool>,
}

/// How many of the expensive figures a look reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Depth {
    /// Those that findings need. They take no second session.
    Findings,
    All,
}

/// How far a look has got.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Progress {
    pub passes: u32,
    /// Time since the end of the first pass, without the time in which the server or pgwake stood still.
    pub lasted: Duration,
    /// About how long it would take to get another sample.
    pub next_takes: Duration,
    /// That time if the next pass is as quick as the quickest so far.
    pub next_takes_at_best: Duration,
}

/// Measures how long a look has watched. A single long hold-up shows nothing about the queue, so it mustn't use up the time.
struct LookClock {
    watched: Duration,
    quickest_pass: Duration,
}

impl LookClock {
    fn new() -> Self {
        Self { watched: Duration::ZERO, quickest_pass: Duration::MAX }
    }

    /// `step` is the time since the last call, and `pass` the duration of the newest pass.
    fn advance(&mut self, step: Duration, pass: Duration) {
        self.quickest_pass = self.quickest_pass.min(pass);
        self.watched += step.min((LOOK_INTERVAL + self.quickest_pass) * 2);
    }
}

impl Runner {
    /// Tells `sink` about the server, and starts to listen.
    pub(crate) fn start(sampler: Sampler, sink: Arc<dyn MessageSink>) -> Self {
        sampler.announce(sink.as_ref());
        let setup = sampler.setup().clone();
        let channels = queue::channels(sampler.queues());
        if let Some(why) = channels.iter().find_map(|channel| channel_problem(channel)) {
            sink.emit(Message::Note(Note { warn: true, text: format!("can't count wake-ups: {why}") }));
        }
        let mut config = ListenConfig::of_valid(setup.conninfo.clone(), &channels);
        config.deadline = config.deadline.max(setup.sampling.probe_timeout);
        let listener =
            Arc::new(Listener::follow(config, sampler.channels(), Some(sampler.slots()), sink.clone()));
        let slow = Box::new(SlowSampler::new(setup).beside(&sampler));
        Self { sampler: Box::new(sampler), slow, listener, sink }
    }

    /// From now on, details are read only for what a dashboard shows.
    pub(crate) fn follow_screen(&mut self) -> Attention {
        let attention = self.sampler.attention();
        let slow = SlowSampler::for_dashboard(self.sampler.setup().clone(), attention.clone());
        *self.slow = slow.beside(&self.sampler);
        attention
    }

    /// Watches until it's stopped, and reconnects whenever a session is lost.
    pub(crate) async fn run(self, controls: Controls) {
        let Controls { intervals, asks, stop } = controls;
        let fast = Box::pin(self.sampler.keep_sampling(self.sink.clone(), intervals, stop.clone()));
        let slow = Box::pin(self.slow.run(self.sink, asks, stop));
        join!(fast, slow);
    }

    /// Watches without a screen, until the future is dropped.
    pub(crate) async fn run_unsteered(self) {
        let (_running, stop) = watch::channel(false);
        let intervals = watch::channel(Duration::ZERO).1;
        self.run(Controls { intervals, asks: mpsc::channel(1).1, stop }).await;
    }

    /// Watches until `is_enough` says so after a pass. Fails if the session is lost.
    pub(crate) async fn look(
        &mut self,
        depth: Depth,
        is_enough: impl Fn(Progress) -> bool,
    ) -> Result<(), QueueError> {
        if depth == Depth::Findings {
            self.sampler.skip_errors();
        }
        let mut began = Instant::now();
        // Without the second session, only the expensive figures are missing.
        let connect = async { depth == Depth::All && Box::pin(self.slow.connect()).await.is_ok() };
        let (passed, has_slow) = join!(pass(&mut self.sampler, self.sink.as_ref()), connect);
        let mut took = began.elapsed();
        let (mut clock, mut step_began) = (LookClock::new(), Instant::now());
        passed?;
        if has_slow {
            for backlog in Box::pin(self.slow.pass()).await.unwrap_or_default() {
                self.sink.emit(Message::Backlog(Box::new(backlog)));
            }
        }
        let mut passes = 1;
        loop {
            // With many queues, one pass takes so long that each queue's samples are far enough apart without a pause.
            let has_many = self.sampler.queues().len() > BATCH;
            let waited = if has_many { began.elapsed() } else { began.elapsed().saturating_sub(took) };
            let pause = LOOK_INTERVAL.saturating_sub(waited);
            clock.advance(std::mem::replace(&mut step_began, Instant::now()).elapsed(), took);
            let progress = Progress {
                passes,
                lasted: clock.watched,
                next_takes: pause + took,
                next_takes_at_best: pause + clock.quickest_pass,
            };
            if is_enough(progress) {
                return Ok(());
            }
            sleep(pause).await;
            began = Instant::now();
            pass(&mut self.sampler, self.sink.as_ref()).await?;
            took = began.elapsed();
            passes += 1;
        }
    }

    /// Opens the queues again, and samples them once.
    pub(crate) async fn read_afresh(&mut self) -> Result<(), QueueError> {
        reopen(&mut self.sampler, self.sink.as_ref()).await?;
        pass(&mut self.sampler, self.sink.as_ref()).await
    }
}

/// A fast pass that runs alone, on one session.
pub(crate) struct LoneRunner {
    sampler: Box<Sampler>,
    sink: Arc<dyn MessageSink>,
}

impl LoneRunner {
    /// Tells `sink` about the server.
    pub(crate) fn start(sampler: Sampler, sink: Arc<dyn MessageSink>) -> Self {
        sampler.announce(sink.as_ref());
        Self { sampler: Box::new(sampler), sink }
    }

    /// Watches until `is_enough` says so after a pass. Fails if the session is lost.
    pub(crate) async fn look(&mut self, is_enough: impl Fn() -> bool) -> Result<(), QueueError> {
        loop {
            pass(&mut self.sampler, self.sink.as_ref()).await?;
            if is_enough() {
                return Ok(());
            }
            sleep(LOOK_INTERVAL).await;
        }
    }

    /// Watches until the future is dropped, and reconnects whenever the session is lost.
    pub(crate) async fn run(self) {
        let (_running, stop) = watch::channel(false);
        Box::pin(self.sampler.keep_sampling(self.sink, watch::channel(Duration::ZERO).1, stop)).await;
    }
}

async fn pass(sampler: &mut Sampler, sink: &dyn MessageSink) -> Result<(), QueueError> {
    let mut reopens = 0;
    let samples = loop {
        let read = async {
            let samples = sampler.sample().await?;
            sampler.ensure_same_guesses(&samples, sink).await?;
            Ok(samples)
        };
        match Box::pin(read).await {
            Err(Error::Changed(_)) if reopens < MAX_REOPENS => reopen(sampler, sink).await?,
            read => break read?,
        }
        reopens += 1;
    };
    for sample in samples {
        sink.emit(Message::Sample(Box::new(sample)));
    }
    Ok(())
}

async fn reopen(sampler: &mut Sampler, sink: &dyn MessageSink) -> Result<(), QueueError> {
    Box::pin(sampler.reopen()).await?;
    sink.emit(Message::Link(Link::Up(Box::new(sampler.server().clone()))));
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn watched_ms(passes_ms: &[u64]) -> u128 {
        let mut clock = LookClock::new();
        for pass in passes_ms.iter().map(|ms| Duration::from_millis(*ms)) {
            clock.advance(LOOK_INTERVAL + pass, pass);
        }
        clock.watched.as_millis()
    }

    #[test]
    fn a_hold_up_does_not_use_up_a_look_but_a_slow_server_does() {
        assert_eq!(watched_ms(&[50, 50, 50]), 2_400);
        assert_eq!(watched_ms(&[50, 5_000, 50]), 3_200);
        assert_eq!(watched_ms(&[2_000, 3_000, 2_000]), 9_250);
    }
}

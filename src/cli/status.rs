//! `pgwake status`: prints samples for pipes and cron.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use clap::Args;
use tokio::sync::broadcast::{self, error::TryRecvError};
use tokio::time::{sleep, timeout};
use tokio::try_join;

use super::{Connect, Failure, Outcome, print_to_reader, sampler_setup, settings};
use crate::diagnosis::Tracker;
use crate::export;
use crate::model::{Sample, Wake};
use crate::postgres::{Error, ListenConfig, ListenState, Listener};
use crate::queue;
use crate::sampler::{Sampler, Setup, SlowSampler};
use crate::text::parse_time;

#[derive(Debug, Args)]
pub struct StatusArgs {
    /// Connection string or database name.
    pub conninfo: Option<String>,
    /// Print JSON: one object with an entry per queue.
    #[arg(long)]
    pub json: bool,
    /// Print a sample every interval until interrupted.
    #[arg(long)]
    pub watch: bool,
    /// Time between samples with --watch.
    #[arg(long, value_name = "TIME", value_parser = parse_time, default_value = "1s")]
    pub interval: Duration,
}

/// Interval between the first three samples. It takes two intervals to detect that jobs arrive without wake-ups.
const BETWEEN_SAMPLES: Duration = Duration::from_millis(750);

/// How long to wait for the LISTEN session. Connecting takes many round trips, which is slow to a distant server.
const LISTEN_WITHIN: Duration = Duration::from_secs(5);

/// Queues that have been sampled a few times, so that their rates are known.
pub(super) struct Watched {
    pub(super) sampler: Sampler,
    pub(super) slow: SlowSampler,
    listener: Listener,
    /// Whether the listener was connected at the last sample.
    is_listening: bool,
    wakes: broadcast::Receiver<Wake>,
    last_sample: Instant,
    pub(super) samples: Vec<Sample>,
    pub(super) tracker: Tracker,
}

impl Watched {
    pub(super) async fn new(connect: &Connect, setup: Setup) -> Result<Self, Failure> {
        let fallback_s = settings::load(connect)?.settings.worker.fallback.as_secs_f64();
        let tracker = Tracker::new(setup.thresholds, fallback_s);
        let mut slow = SlowSampler::new(setup.clone());
        let conninfo = setup.conninfo.clone();
        let backlogs = async { Ok(slow.pass().await.unwrap_or_default()) };
        let (sampler, backlogs) = try_join!(super::connect_sampler(setup), backlogs)?;
        let channels = queue::channels(sampler.queues());
        let config = ListenConfig::new(conninfo, channels).map_err(Failure::failed)?;
        let listener = Listener::start(config, Arc::new(|_| {}));
        // Wait for the listener: wake-ups between two samples count only if it was connected at both.
        let mut state = listener.state();
        let connected = state.wait_for(|state| !matches!(state, ListenState::Starting));
        let _ = timeout(LISTEN_WITHIN, connected).await;
        let (wakes, last_sample) = (listener.wakes(), Instant::now());
        let mut watched = Self {
            sampler,
            slow,
            listener,
            is_listening: false,
            wakes,
            last_sample,
            samples: Vec::new(),
            tracker,
        };
        watched.sample().await?;
        backlogs.into_iter().for_each(|backlog| watched.tracker.set_backlog(backlog));
        for _ in 0..2 {
            sleep(BETWEEN_SAMPLES).await;
            watched.sample().await?;
        }
        Ok(watched)
    }

    async fn sample(&mut self) -> Result<(), Failure> {
        self.samples = match self.sampler.sample().await {
            Err(Error::Changed(_)) => {
                self.sampler.reopen().await?;
                self.sampler.sample().await?
            }
            other => other?,
        };
        let seconds = std::mem::replace(&mut self.last_sample, Instant::now()).elapsed().as_secs_f64();
        let heard = self.heard_since_last_sample();
        for (sample, queue) in self.samples.iter().zip(self.sampler.queues()) {
            let count = |heard: &HashMap<String, u64>| {
                queue.channels().filter_map(|c| heard.get(c)).sum::<u64>() as f64 / seconds
            };
            drop(self.tracker.observe(sample, heard.as_ref().map(count)));
        }
        Ok(())
    }

    /// Wake-ups per channel. `None` unless the listener was connected at both this sample and the previous sample.
    fn heard_since_last_sample(&mut self) -> Option<HashMap<String, u64>> {
        let mut heard: HashMap<String, u64> = HashMap::new();
        loop {
            match self.wakes.try_recv() {
                Ok(wake) => *heard.entry(wake.channel).or_default() += wake.count,
                // The oldest wake-ups were dropped. The rest still show that wake-ups arrive.
                Err(TryRecvError::Lagged(_)) => {}
                Err(_) => break,
            }
        }
        let is_up = matches!(*self.listener.state().borrow(), ListenState::Up { .. });
        let was_up = std::mem::replace(&mut self.is_listening, is_up);
        (is_up && was_up).then_some(heard)
    }
}

pub(super) async fn run(connect: &Connect, args: StatusArgs) -> Outcome {
    let mut setup = sampler_setup(connect, args.conninfo)?;
    setup.sampling.interval = args.interval;
    let backlog_interval = setup.sampling.slow_interval;
    let mut watched = Watched::new(connect, setup).await?;
    let mut last_backlog = Instant::now();
    loop {
        let (server, samples, tracker) = (watched.sampler.server(), &watched.samples, &watched.tracker);
        let text = if args.json {
            // With --watch, print one object per line, which is easier to parse.
            let value = export::status(server, samples, tracker);
            if args.watch { value.to_string() } else { format!("{value:#}") }
        } else {
            export::status_text(server, samples, tracker)
        };
        if !print_to_reader(&format!("{}\n", text.trim_end()))? || !args.watch {
            return Ok(());
        }
        let longest = watched.samples.iter().map(|s| Duration::from_millis(s.cost.effective_ms)).max();
        sleep(longest.map_or(args.interval, |needed| needed.max(args.interval))).await;
        watched.sample().await?;
        if last_backlog.elapsed() >= backlog_interval {
            // If this fails, the previous figures are kept with their timestamps.
            let backlogs = watched.slow.pass().await.unwrap_or_default();
            backlogs.into_iter().for_each(|backlog| watched.tracker.set_backlog(backlog));
            last_backlog = Instant::now();
        }
    }
}

//! Samples the queues a few times, so that `status` and `check` know their rates.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::time::{sleep, timeout};
use tokio::try_join;

use crate::cli::options::settings;
use crate::cli::{Connect, Failure, connect_sampler, print_warnings};
use crate::diagnosis::{Level, Tracker};
use crate::model::{Event, Reading, Sample, Trouble};
use crate::postgres::{Error, ListenConfig, ListenState, Listener};
use crate::queue::{self, Queue};
use crate::sampler::{Sampler, Setup, SlowSampler};
use crate::text::clean;

/// Interval between the first three samples. It takes two intervals to detect that jobs arrive without wake-ups.
const BETWEEN_SAMPLES: Duration = Duration::from_millis(750);

/// How long to wait for the LISTEN session. Connecting takes many round trips, which is slow to a distant server.
const LISTEN_WITHIN: Duration = Duration::from_secs(5);

/// How often one sample starts again because the queues have changed.
const MAX_REOPENS: usize = 3;

/// The last hour is read for this many queues.
const MAX_PASTS: usize = 8;

/// Number of wake-ups per channel.
type Heard = HashMap<String, u64>;

pub(in crate::cli) struct Watched {
    pub(in crate::cli) sampler: Sampler,
    listener: Listener,
    /// Whether the listener was connected at the last sample.
    is_listening: bool,
    heard: Arc<Mutex<Heard>>,
    last_sample: Instant,
    /// How long the last sample took.
    took: Duration,
    pub(in crate::cli) samples: Vec<Sample>,
    pub(in crate::cli) tracker: Tracker,
}

impl Watched {
    /// Reads all figures. Also returns the sampler that reads the expensive ones.
    pub(in crate::cli) async fn in_full(
        connect: &Connect,
        setup: Setup,
    ) -> Result<(Self, SlowSampler), Failure> {
        let mut slow = SlowSampler::new(setup.clone());
        // A failed slow pass only leaves its figures out.
        let connected = async { Ok(slow.connect().await.is_ok()) };
        let (sampler, is_connected) = try_join!(connect_sampler(setup.clone()), connected)?;
        let mut slow = slow.beside(sampler.surveys());
        let mut watched = Self::new(connect, &setup, sampler).await?;
        if is_connected {
            for backlog in slow.pass().await.unwrap_or_default() {
                watched.tracker.set_backlog(backlog);
            }
        }
        watched.measure_rates(None).await?;
        Ok((watched, slow))
    }

    /// Starts to listen, and takes the first sample.
    pub(in crate::cli) async fn new(
        connect: &Connect,
        setup: &Setup,
        sampler: Sampler,
    ) -> Result<Self, Failure> {
        let fallback_s = settings::load(connect)?.settings.worker.fallback.as_secs_f64();
        let channels = queue::channels(sampler.queues());
        let config = ListenConfig::new(setup.conninfo.clone(), channels).map_err(Failure::failed)?;
        let heard: Arc<Mutex<Heard>> = Arc::default();
        let counts = heard.clone();
        let count = move |event| {
            if let Event::Wake(wake) = event {
                *counts.lock().entry(wake.channel).or_default() += wake.count;
            }
        };
        let listener = Listener::follow(config, sampler.channels(), Arc::new(count));
        // Wait for the listener: wake-ups between two samples count only if it was connected at both.
        let mut state = listener.state();
        let connected = state.wait_for(|state| !matches!(state, ListenState::Starting));
        let _ = timeout(LISTEN_WITHIN, connected).await;
        let mut watched = Self {
            sampler,
            listener,
            is_listening: false,
            heard,
            last_sample: Instant::now(),
            took: Duration::ZERO,
            samples: Vec::new(),
            tracker: Tracker::new(setup.thresholds, fallback_s),
        };
        watched.sample().await?;
        print_warnings(watched.doubt_about_name().as_slice());
        Ok(watched)
    }

    /// A library's own queue exists only in the rows of its jobs, so a misspelt name looks like an empty queue.
    fn doubt_about_name(&self) -> Option<String> {
        let filter_of = |queue: &'_ Queue| {
            let name = queue.profile().only_queue.clone()?;
            let has_own_table = queue.name().ends_with(&format!(":{name}"));
            (!has_own_table).then_some(name)
        };
        let name = self.sampler.queues().iter().find_map(filter_of)?;
        let is_zero = |count: &Reading<u64>| {
            count.current() == Some(&0) || matches!(count.trouble(), Some(Trouble::NotApplicable(_)))
        };
        let has_no_jobs = |Sample { counts, .. }: &Sample| {
            let all = [&counts.ready, &counts.scheduled, &counts.running, &counts.failed];
            all.into_iter().chain(&counts.blocked).all(is_zero)
        };
        let doubt = || format!("found no unfinished job in the queue {}; check the name", clean(&name));
        self.samples.iter().all(has_no_jobs).then(doubt)
    }

    /// Takes two more samples, or only one if the other might not be done by `deadline`.
    pub(in crate::cli) async fn measure_rates(&mut self, deadline: Option<Instant>) -> Result<(), Failure> {
        // A pass over many queues takes so long that each queue's samples are far enough apart without a pause.
        let has_many = self.samples.len() > queue::BATCH;
        let pause = |took| if has_many { BETWEEN_SAMPLES.saturating_sub(took) } else { BETWEEN_SAMPLES };
        sleep(pause(self.took)).await;
        self.sample().await?;
        if deadline.is_none_or(|deadline| Instant::now() + pause(self.took) + self.took * 2 < deadline) {
            sleep(pause(self.took)).await;
            self.sample().await?;
        }
        self.check_zones(deadline).await
    }

    /// Jobs that are read in the wrong time zone look hours late. Only rows that arrive can show that.
    async fn check_zones(&mut self, deadline: Option<Instant>) -> Result<(), Failure> {
        let mut until = Instant::now() + queue::SECOND_LOOK;
        if let Some(deadline) = deadline {
            let left = deadline.saturating_duration_since(Instant::now());
            until = until.min(Instant::now() + left.saturating_sub(self.took * 2) / 2);
        }
        let is_late = |sample: &&Sample| self.tracker.diagnose(sample).level >= Level::Warn;
        let late: Vec<String> =
            self.samples.iter().filter(is_late).map(|sample| sample.queue.clone()).collect();
        let changed = self.sampler.in_other_zones(&late, until).await?;
        if changed.is_empty() {
            return Ok(());
        }
        self.sampler.reopen().await?;
        let mut unchanged = self.sampler.server().queues.clone();
        unchanged.retain(|queue| !changed.contains(&queue.name));
        self.tracker.keep_only(&unchanged);
        self.sample().await
    }

    /// Reads the last hour of the queues in trouble, so that their verdicts can say since when. `of_any`: of others, too.
    pub(in crate::cli) async fn read_pasts(&mut self, of_any: bool) {
        let level = |sample: &Sample| self.tracker.diagnose(sample).level;
        let mut wanted: Vec<&Sample> =
            self.samples.iter().filter(|s| of_any || level(s) >= Level::Warn).collect();
        wanted.sort_by_cached_key(|sample| std::cmp::Reverse(level(sample)));
        for sample in wanted.into_iter().take(MAX_PASTS) {
            let hour = self.sampler.read_last_hour(&sample.queue).await;
            hour.into_iter().for_each(|hour| self.tracker.set_last_hour(hour));
        }
    }

    /// Opens the queues again if some have come or gone.
    pub(in crate::cli) async fn follow_queues(&mut self) -> Result<(), Failure> {
        match self.sampler.ensure_same_tables().await {
            Err(Error::Changed(_)) => self.reopen().await,
            other => Ok(other?),
        }
    }

    async fn reopen(&mut self) -> Result<(), Failure> {
        self.sampler.reopen().await?;
        self.tracker.keep_only(&self.sampler.server().queues);
        Ok(())
    }

    pub(in crate::cli) async fn sample(&mut self) -> Result<(), Failure> {
        let began = Instant::now();
        let mut read = self.sampler.sample().await;
        for _ in 0..MAX_REOPENS {
            if !matches!(read, Err(Error::Changed(_))) {
                break;
            }
            self.reopen().await?;
            read = self.sampler.sample().await;
        }
        (self.samples, self.took) = (read?, began.elapsed());
        let seconds = std::mem::replace(&mut self.last_sample, Instant::now()).elapsed().as_secs_f64();
        let heard = self.heard_since_last_sample();
        for (sample, queue) in self.samples.iter().zip(&self.sampler.server().queues) {
            let count = |heard: &Heard| {
                queue.all_channels().filter_map(|c| heard.get(c)).sum::<u64>() as f64 / seconds
            };
            drop(self.tracker.observe(sample, heard.as_ref().map(count)));
        }
        Ok(())
    }

    /// `None` unless the listener was connected at both this sample and the previous sample.
    fn heard_since_last_sample(&mut self) -> Option<Heard> {
        let heard = std::mem::take(&mut *self.heard.lock());
        let is_up = matches!(*self.listener.state().borrow(), ListenState::Up { .. });
        let was_up = std::mem::replace(&mut self.is_listening, is_up);
        (is_up && was_up).then_some(heard)
    }
}

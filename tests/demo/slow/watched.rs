//! Asks the dashboard's headline, `status` and `check` for the cause of a fault.

use std::sync::Arc;
use std::time::{Duration, Instant};

use pgwake::config::Settings;
use pgwake::demo::DemoOptions;
use pgwake::diagnosis::{Watch, find};
use pgwake::model::Wake;
use pgwake::postgres::{ListenConfig, Listener};
use pgwake::sampler::{Sampler, Setup, SlowSampler};
use tempfile::NamedTempFile;
use tokio::sync::broadcast::{self, error::TryRecvError};
use tokio_postgres::Client;

use super::light::{self, Running};
use crate::program::run;
use crate::support::figures::{is_benchmark, report_time};
use crate::support::queue::conninfo;
use crate::support::{DEADLINE, connect, wait_until};

pub const SECOND: Duration = Duration::from_secs(1);
pub const WARNING: i32 = 1;
pub const CRITICAL: i32 = 2;

/// Settings under which causes show within seconds, and a busy machine is no cause of its own.
fn settings() -> Settings {
    let mut settings = Settings::default();
    if !is_benchmark() {
        settings.sampling.probe_timeout = 8 * SECOND;
        settings.sampling.slow_interval = 3 * SECOND;
        settings.thresholds.claim_p99_ms = 3_600_000.0;
        settings.thresholds.listener_transaction_s = 2.0;
        settings.thresholds.resolve_after_s = 1.0;
    }
    settings
}

pub fn setup(text: &str, settings: &Settings) -> Setup {
    Setup { sampling: settings.sampling, thresholds: settings.thresholds, ..Setup::new(conninfo(text)) }
}

/// The first queue of a database, watched as the dashboard does.
pub struct Watched {
    pub conninfo: String,
    pub settings: Settings,
    pub sampler: Sampler,
    slow: SlowSampler,
    slow_at: Instant,
    pub tracker: Watch,
    _listener: Listener,
    wakes: broadcast::Receiver<Wake>,
}

impl Watched {
    pub async fn start(conninfo: &str) -> Self {
        Self::start_with(conninfo, settings()).await
    }

    /// Starts to watch anew, with settings that shorten a wait. The benchmark waits it out.
    pub async fn shorten(&mut self, change: impl FnOnce(&mut Settings)) {
        if !is_benchmark() {
            change(&mut self.settings);
            *self = Self::start_with(&self.conninfo, self.settings.clone()).await;
        }
    }

    /// With `broken_for`, a cause pages before work counts as stopped.
    pub async fn page_soon(&mut self) {
        self.settings.thresholds.broken_for_s = 1.0;
        *self = Self::start_with(&self.conninfo, self.settings.clone()).await;
    }

    async fn start_with(conninfo: &str, settings: Settings) -> Self {
        let setup = setup(conninfo, &settings);
        let sampler = Sampler::connect(setup.clone()).await.unwrap();
        let channels = sampler.queues()[0].channels().map(str::to_owned).collect();
        let mut config = ListenConfig::new(setup.conninfo.clone(), channels).unwrap();
        config.deadline = DEADLINE;
        let listener = Listener::start(config, Arc::new(|_| {}));
        Self {
            conninfo: conninfo.to_owned(),
            sampler,
            slow: SlowSampler::new(setup),
            // The dashboard runs slow passes in the background. Here they would delay the first samples.
            slow_at: Instant::now() + settings.sampling.slow_interval / 3,
            tracker: Watch::new(settings.thresholds, settings.worker.fallback.as_secs_f64()),
            settings,
            wakes: listener.wakes(),
            _listener: listener,
        }
    }

    /// Starts the demo and waits until it's healthy.
    pub async fn demo() -> (Running, Self) {
        Self::demo_with(light::options()).await
    }

    pub async fn demo_with(options: DemoOptions) -> (Running, Self) {
        let demo = Running::start(options).await;
        let mut watched = Self::start(&demo.server(|s| s.conninfo("demo")).unwrap()).await;
        watched.wait_for("healthy").await;
        (demo, watched)
    }

    pub async fn client(&self) -> Client {
        connect(&self.conninfo).await
    }

    /// Samples every second until the headline has this name. Returns how long it took.
    pub async fn wait_for(&mut self, name: &str) -> Duration {
        let began = Instant::now();
        let mut seen = Vec::new();
        loop {
            if self.slow_at <= Instant::now() {
                self.slow_at = Instant::now() + self.settings.sampling.slow_interval;
                self.slow
                    .pass()
                    .await
                    .unwrap()
                    .into_iter()
                    .for_each(|backlog| self.tracker.set_backlog(backlog));
            }
            let sample = self.sampler.sample().await.unwrap().swap_remove(0);
            let mut heard = 0;
            loop {
                match self.wakes.try_recv() {
                    Ok(wake) => heard += wake.count,
                    // The oldest wake-ups were dropped, but the rest can still be read.
                    Err(TryRecvError::Lagged(_)) => {}
                    Err(_) => break,
                }
            }
            drop(self.tracker.observe(&sample, Some(heard as f64)));
            let found = self.tracker.diagnose(&sample);
            if found.name == name {
                println!("{name}: {} · {}", found.headline, found.detail);
                return began.elapsed();
            }
            seen.push(format!("{:.1?}: {} {}", began.elapsed(), found.headline, found.detail));
            assert!(began.elapsed() < DEADLINE, "no {name}:\n{}", seen.join("\n"));
            tokio::time::sleep(SECOND).await;
        }
    }

    pub async fn until_detail_has(&mut self, part: &str) {
        wait_until(part, DEADLINE, async || {
            let sample = self.sampler.sample().await.unwrap().swap_remove(0);
            self.tracker.diagnose(&sample).detail.contains(part).then_some(())
        })
        .await;
    }

    /// Waits until the headline reports the cause, and asserts that `status` and `check` then report it too.
    pub async fn names(&mut self, name: &str, code: i32) {
        self.headline_names(name).await;
        self.commands_name(name, code);
    }

    pub async fn headline_names(&mut self, name: &str) {
        report_time("headline", self.wait_for(name).await);
    }

    pub fn commands_name(&self, name: &str, code: i32) {
        let config = NamedTempFile::new().unwrap();
        std::fs::write(&config, self.settings.to_toml()).unwrap();
        let queue = self.sampler.queues()[0].name();
        let options = ["--config", config.path().to_str().unwrap(), "--profile", queue, &self.conninfo];
        let ran = run(&[&["status", "--json"][..], &options].concat(), &[], "");
        let status: serde_json::Value = serde_json::from_str(&ran.out).unwrap_or_default();
        assert_eq!(status["queues"][0]["diagnosis"]["name"], name, "{ran:?}");
        let title = find(name).unwrap().1.title;
        let ran = run(&[&["check"][..], &options].concat(), &[], "");
        assert!(ran.code == code && ran.out.contains(title), "no {name}: {ran:?}");
    }
}

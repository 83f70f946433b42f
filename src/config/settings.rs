//! Every setting with its default.

use std::path::PathBuf;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Keymap, Target, WorkerSettings};
use crate::model::Limits;

#[derive(Clone, Debug, PartialEq)]
pub struct Settings {
    pub theme: String,
    pub theme_background: bool,
    pub ascii: bool,
    pub mouse: bool,
    pub show_payloads: bool,
    pub read_only: bool,
    pub thresholds: Thresholds,
    /// Limits of single queues and types.
    pub limits: Vec<Limits>,
    /// Ring the terminal's bell when an alert fires.
    pub bell: bool,
    pub sampling: Sampling,
    pub fleet: FleetSettings,
    pub history: HistorySettings,
    pub worker: WorkerSettings,
    pub handling: Handling,
    pub keys: Keymap,
    pub targets: Vec<Target>,
}

impl Settings {
    /// Stands for `dark` or `light`, as the terminal is, unless a theme has this name.
    pub(crate) const AUTO_THEME: &str = "auto";
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            theme: Self::AUTO_THEME.to_owned(),
            theme_background: true,
            ascii: false,
            mouse: false,
            show_payloads: false,
            read_only: false,
            thresholds: Thresholds::default(),
            limits: Vec::new(),
            bell: false,
            sampling: Sampling::default(),
            fleet: FleetSettings::default(),
            history: HistorySettings::default(),
            worker: WorkerSettings::default(),
            handling: Handling::default(),
            keys: Keymap::default(),
            targets: Vec::new(),
        }
    }
}

/// Limits beyond which a value needs attention. Names end with their unit; shares are 0–1.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Thresholds {
    pub oldest_ready_s: f64,
    pub queue_usage_warn: f64,
    pub queue_usage_critical: f64,
    /// Lowest healthy share of claims that get jobs, 0–1.
    pub claim_success: f64,
    /// p95 from a lost connection until the first claims have returned, seconds.
    pub recovery_p95_s: f64,
    /// p99 of the claim statement, milliseconds.
    pub claim_p99_ms: f64,
    /// The Sessions screen lists transactions older than this, seconds.
    pub long_transaction_s: f64,
    /// Share of jobs found by the fallback scan, 0–1. Above it, wake-ups probably don't arrive.
    pub fallback_share: f64,
    pub stale_s: f64,
    /// p99 of the open transactions of listeners, seconds. A listener in a transaction keeps the server from
    /// emptying its notification queue.
    pub listener_transaction_s: f64,
    /// Time above `queue_usage_warn` before the alert fires, seconds.
    pub queue_usage_for_s: f64,
    /// Problems without a limit of their own, such as a locked table, must last this long before the alert fires, seconds.
    pub broken_for_s: f64,
    /// Whether the configuration names that time, even with its default value.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_broken_for_set: bool,
    /// An alert ends when its value has been clearly good for this long, seconds.
    pub resolve_after_s: f64,
}

impl Thresholds {
    pub(crate) fn has_own_broken_for(&self) -> bool {
        self.is_broken_for_set || self.broken_for_s != Self::default().broken_for_s
    }
}

impl Default for Thresholds {
    fn default() -> Self {
        Self {
            oldest_ready_s: 60.0,
            queue_usage_warn: 0.10,
            queue_usage_critical: 0.30,
            claim_success: 0.90,
            recovery_p95_s: 60.0,
            claim_p99_ms: 100.0,
            long_transaction_s: 30.0,
            fallback_share: 0.5,
            stale_s: 5.0,
            listener_transaction_s: 5.0,
            queue_usage_for_s: 600.0,
            broken_for_s: 5.0,
            is_broken_for_set: false,
            resolve_after_s: 15.0,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Sampling {
    pub interval: Duration,
    /// Counting stops here, and larger numbers come from the table's pages. With the default, `sampler::reads::readings` decides that.
    pub cap: i64,
    pub leases: i64,
    /// `statement_timeout` of every query of the sampler. Its `lock_timeout` is a tenth of that, 20 to 50 ms.
    pub probe_timeout: Duration,
    /// Interval of the expensive queries: times of done jobs, sizes of tables and indexes.
    pub slow_interval: Duration,
    /// A list or a search reads at most this many jobs of each state.
    pub by_type: i64,
    /// Share of the time that sampling may take, 0–1. Above it, the interval gets longer.
    pub budget: f64,
    /// Pages a second that may be read, on average, for figures that no index gives.
    pub pages: i64,
    /// The longest time that one pass may spend on those pages, if somebody is waiting for it.
    pub longest_sweep: Option<Duration>,
}

impl Sampling {
    /// For a command that a person waits for. It reads once, so a statement may take longer than in a sample.
    pub(crate) fn be_patient(&mut self) {
        /// pgwake gives a session up after 10 s without an answer.
        const LONGEST: Duration = Duration::from_secs(8);
        self.probe_timeout = self.probe_timeout.saturating_mul(10).min(LONGEST).max(self.probe_timeout);
    }
}

impl Default for Sampling {
    fn default() -> Self {
        Self {
            interval: Duration::from_secs(1),
            cap: 10_000,
            leases: 10_000,
            probe_timeout: Duration::from_millis(500),
            slow_interval: Duration::from_secs(15),
            by_type: 10_000,
            budget: 0.05,
            pages: 300,
            longest_sweep: None,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FleetSettings {
    /// Time between two looks at a database.
    pub interval: Duration,
    /// Sessions that the fleet may have on one server at the same time.
    pub sessions: usize,
}

impl Default for FleetSettings {
    fn default() -> Self {
        Self { interval: Duration::from_secs(10), sessions: 4 }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HistorySettings {
    /// `None`: the exporter keeps no history.
    pub folder: Option<PathBuf>,
    pub keep: Duration,
    /// In bytes.
    pub size: u64,
}

impl Default for HistorySettings {
    fn default() -> Self {
        Self { folder: None, keep: Duration::from_hours(7 * 24), size: 250_000_000 }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum HandlerKind {
    /// Practice: sleep for the time in the payload.
    Simulate,
    /// Practice: do nothing.
    Noop,
    /// Run a command for each job: the one after "--", or the one in the configuration file. It reads the payload from
    /// standard input. Exit code 0 means done, 75 try again later, 76 unknown job type.
    Exec,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Handling {
    pub handler: Option<HandlerKind>,
    /// Program and arguments. Empty: no command.
    pub command: Vec<String>,
    /// A command that runs longer is stopped. `None`: no limit.
    pub job_timeout: Option<Duration>,
    /// Types of jobs to run. Empty: all.
    pub types: Vec<String>,
    /// Queues to work on. Empty: the one that the dashboard shows, and `pgwake work` needs a name.
    pub queues: Vec<String>,
    /// Whether row security is meant to give the worker only some of the jobs.
    pub expects_hidden_jobs: bool,
    /// Whether `concurrency` was set, even to its default value.
    pub is_concurrency_set: bool,
    /// The same for `fallback`.
    pub is_fallback_set: bool,
}

impl Handling {
    /// The configured handler, or `Exec` if there is a command.
    pub fn kind(&self) -> Option<HandlerKind> {
        self.handler.or((!self.command.is_empty()).then_some(HandlerKind::Exec))
    }
}

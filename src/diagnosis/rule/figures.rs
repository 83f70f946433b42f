//! The table of figures: every number that has a limit, or that a monitoring system may want to set a limit on.

use crate::config::Thresholds;
use crate::diagnosis::Range;
use crate::model::{Reading, Sample, text_enum};

pub struct Figure {
    /// Name used in command-line options and performance data.
    pub name: &'static str,
    /// A few words, for the screen.
    pub title: &'static str,
    pub unit: Unit,
    /// The inner `None` means that there's nothing to measure, which is fine.
    pub read: fn(&Sample) -> Reading<Option<f64>>,
    /// Default warning and critical ranges.
    pub limits: fn(&Thresholds) -> (Option<Range>, Option<Range>),
    /// An earlier name. Monitoring systems may still use it.
    pub(in crate::diagnosis) old_name: Option<&'static str>,
    /// Whether the figure is the same for all queues, so that a problem with it is reported only once.
    pub(in crate::diagnosis) is_server_wide: bool,
    /// Whether it needs only the list of other sessions, which hosted servers may keep from ordinary roles.
    pub(in crate::diagnosis) needs_sessions: bool,
}

text_enum! {
    symbol:
    /// Unit of a figure, and its symbol in performance data.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum Unit {
        Count = "",
        Seconds = "s",
        Milliseconds = "ms",
        Percent = "%",
    }
}

impl Figure {
    pub fn find(name: &str) -> Option<&'static Self> {
        FIGURES.iter().chain([&UNATTENDED]).find(|f| f.name == name)
    }

    const fn of_server(self) -> Self {
        Self { is_server_wide: true, ..self }
    }

    const fn needing_sessions(self) -> Self {
        Self { needs_sessions: true, ..self }
    }

    const fn formerly(self, name: &'static str) -> Self {
        Self { old_name: Some(name), ..self }
    }
}

// Names of the figures that findings and the screen refer to.
pub(crate) const OLDEST: &str = "oldest_ready_job_age";
pub(crate) const QUEUE_USAGE: &str = "queue_usage";
pub(crate) const CLAIM_SUCCESS: &str = "claim_success_rate";
pub(crate) const CLAIM_P99: &str = "claim_p99";
pub(crate) const RECOVERY: &str = "reconnect_recovery_seconds";

type Limits = (Option<Range>, Option<Range>);

fn count(reading: &Reading<u64>) -> Reading<Option<f64>> {
    reading.map(|n| Some(*n as f64))
}

fn no_limits(_: &Thresholds) -> Limits {
    (None, None)
}

/// Warns above `limit`. Ten times the limit is critical, because by then the queue has stalled.
fn tenfold(limit: f64) -> Limits {
    (Some(Range::up_to(limit)), Some(Range::up_to(limit * 10.0)))
}

macro_rules! figure {
    ($name:expr, $title:literal, $unit:ident, $read:expr, $limits:expr) => {
        Figure {
            name: $name,
            title: $title,
            unit: Unit::$unit,
            read: $read,
            limits: $limits,
            old_name: None,
            is_server_wide: false,
            needs_sessions: false,
        }
    };
}

/// All figures, in the order of the performance data.
#[rustfmt::skip]
pub const FIGURES: &[Figure] = &[
    figure!("ready", "ready", Count, |s| count(&s.counts.ready), no_limits),
    figure!(OLDEST, "oldest ready", Seconds, |s| s.vitals.oldest_ready.clone(), |t| tenfold(t.oldest_ready_s))
        .formerly("oldest_ready"),
    figure!("workers", "workers alive", Count, |s| s.workers_alive().map(|alive| Some(*alive as f64)), no_limits),
    figure!("running", "running", Count, |s| count(&s.counts.running), no_limits),
    figure!("expired", "expired leases", Count, |s| count(&s.counts.expired), no_limits),
    figure!("failed", "failed", Count, |s| count(&s.counts.failed), no_limits),
    figure!(QUEUE_USAGE, "NOTIFY queue", Percent, |s| s.vitals.queue_usage.map(|share| Some(share * 100.0)),
        |t| (Some(Range::up_to(t.queue_usage_warn * 100.0)), Some(Range::up_to(t.queue_usage_critical * 100.0))))
        .of_server(),
    figure!(CLAIM_SUCCESS, "claim success", Percent, |s| s.vitals.claim_success.map(|share| share.map(|share| share * 100.0)), no_limits)
        .formerly("claim_success"),
    figure!(CLAIM_P99, "claim p99", Milliseconds, |s| s.vitals.claim_p99_ms.clone(), |t| (Some(Range::up_to(t.claim_p99_ms)), None)),
    figure!(RECOVERY, "recovery time", Seconds, |s| s.vitals.recovery_p95.clone(), |t| tenfold(t.recovery_p95_s))
        .formerly("recovery_p95"),
    figure!("notify_waiters", "waiting commits", Count, |s| s.notify_lock.map(|l| Some(l.waiters as f64)), no_limits)
        .of_server(),
    figure!("longest_transaction", "longest transaction", Seconds, |s| s.evidence.longest_transaction.clone(), no_limits)
        .of_server(),
    figure!("connections", "connections", Percent, |s| s.connections.map(|(used, most)| (*most > 0).then(|| *used as f64 * 100.0 / *most as f64)), |_| (Some(Range::up_to(90.0)), None))
        .of_server().needing_sessions(),
];

/// Ready jobs while no worker is alive. Earlier checks set limits on it, in place of the finding `no-worker`.
pub(in crate::diagnosis) const UNATTENDED: Figure =
    figure!("unattended", "unattended", Count, unattended, no_limits);

fn unattended(s: &Sample) -> Reading<Option<f64>> {
    let alive = s.workers_alive();
    if alive.current() == Some(&0) { count(&s.counts.ready) } else { alive.map(|_| Some(0.0)) }
}

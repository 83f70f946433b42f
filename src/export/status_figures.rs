//! The figures that `pgwake status` gives for every queue, both as text and as JSON.

use crate::diagnosis::series::Curve;
use crate::model::{Reading, Sample};

pub(super) struct StatusFigure {
    /// Its name in JSON.
    pub key: &'static str,
    /// Its name in text, up to 13 characters.
    pub label: &'static str,
    pub kind: Kind,
}

type Field<T> = fn(&Sample) -> &Reading<T>;

/// Where a figure is in the sample, and how it's written.
#[derive(Clone, Copy)]
pub(super) enum Kind {
    /// The text rounds an estimate.
    Jobs(Field<u64>),
    Count(fn(&Sample) -> Reading<i64>),
    /// The text has the total of the dashboard's tile.
    Reconnects,
    /// The text says `none` if there's nothing to measure.
    Seconds {
        read: Field<Option<f64>>,
        none: &'static str,
    },
    Share(Field<f64>),
    /// The share of attempts that succeeded, if there were any.
    Success(Field<Option<f64>>),
    /// The text prefers the mean of the curve.
    Rate(Field<f64>, Curve),
}

/// In the order of the text, which has two in each line.
pub(super) const STATUS_FIGURES: &[StatusFigure] = &[
    StatusFigure { key: "ready", label: "ready", kind: Kind::Jobs(|s| &s.counts.ready) },
    StatusFigure {
        key: "oldest_ready_job_age_seconds",
        label: "oldest ready",
        kind: Kind::Seconds { read: |s| &s.vitals.oldest_ready, none: "none" },
    },
    StatusFigure { key: "scheduled", label: "scheduled", kind: Kind::Jobs(|s| &s.counts.scheduled) },
    StatusFigure {
        key: "next_scheduled_seconds",
        label: "next due in",
        kind: Kind::Seconds { read: |s| &s.next_scheduled, none: "none" },
    },
    StatusFigure { key: "running", label: "running", kind: Kind::Jobs(|s| &s.counts.running) },
    StatusFigure { key: "expired", label: "expired", kind: Kind::Jobs(|s| &s.counts.expired) },
    StatusFigure { key: "failed", label: "failed", kind: Kind::Jobs(|s| &s.counts.failed) },
    StatusFigure {
        key: "workers_alive",
        label: "workers alive",
        kind: Kind::Count(|s| s.workers_alive().map(|alive| i64::try_from(*alive).unwrap_or(i64::MAX))),
    },
    StatusFigure {
        key: "queue_usage",
        label: "NOTIFY queue",
        kind: Kind::Share(|s| &s.vitals.queue_usage),
    },
    StatusFigure {
        key: "claim_success_rate",
        label: "claim success",
        kind: Kind::Success(|s| &s.vitals.claim_success),
    },
    StatusFigure {
        key: "reconnect_recovery_seconds",
        label: "recovery time",
        kind: Kind::Seconds { read: |s| &s.vitals.recovery_p95, none: "none lately" },
    },
    StatusFigure { key: "reconnects", label: "reconnects", kind: Kind::Reconnects },
    StatusFigure {
        key: "arrived_per_second",
        label: "arrived",
        kind: Kind::Rate(|s| &s.flow.arrived, Curve::Arrived),
    },
    StatusFigure { key: "done_per_second", label: "done", kind: Kind::Rate(|s| &s.flow.done, Curve::Done) },
];

//! What a row of the table of figures can say: where a figure is in the sample, and what each output calls it.

use crate::config::Thresholds;
use crate::diagnosis::Range;
use crate::model::{Quality, Reading, Sample, text_enum};

/// A figure as `check` has it.
#[derive(Clone, Copy)]
pub struct Figure {
    /// Name used in command-line options and performance data.
    pub name: &'static str,
    pub unit: Unit,
    /// The inner `None` means that there's nothing to measure, which is fine.
    pub read: fn(&Sample) -> Reading<Option<f64>>,
    /// Default warning and critical ranges.
    pub limits: fn(&Thresholds) -> (Option<Range>, Option<Range>),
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

pub(super) type Limits = (Option<Range>, Option<Range>);
type Field<T> = fn(&Sample) -> Reading<T>;

/// Where a figure is in the sample, and what it measures. An inner `None` means that there's nothing to measure.
#[derive(Clone, Copy)]
pub(crate) enum Source {
    /// `None` if the queue has no such jobs.
    Jobs(fn(&Sample) -> Option<&Reading<u64>>),
    Count(Field<i64>),
    /// The text has the total of the dashboard's figure.
    Reconnects(Field<i64>),
    Seconds(Field<Option<f64>>),
    Milliseconds(Field<Option<f64>>),
    /// From 0 to 1.
    Share(Field<Option<f64>>),
    /// The text prefers the mean of the curve.
    Rate(Field<f64>),
}

impl Source {
    pub(super) const fn unit(self) -> Unit {
        match self {
            Self::Jobs(_) | Self::Count(_) | Self::Reconnects(_) | Self::Rate(_) => Unit::Count,
            Self::Seconds(_) => Unit::Seconds,
            Self::Milliseconds(_) => Unit::Milliseconds,
            Self::Share(_) => Unit::Percent,
        }
    }

    pub(crate) fn applies(self, sample: &Sample) -> bool {
        !matches!(self, Self::Jobs(read) if read(sample).is_none())
    }

    fn number(self, sample: &Sample) -> Reading<Option<f64>> {
        match self {
            Self::Jobs(read) => {
                read(sample).map(|jobs| jobs.map(|jobs| Some(*jobs as f64))).unwrap_or_default()
            }
            Self::Count(read) | Self::Reconnects(read) => read(sample).map(|count| Some(*count as f64)),
            Self::Seconds(read) | Self::Milliseconds(read) | Self::Share(read) => read(sample),
            Self::Rate(read) => read(sample).map(|rate| Some(*rate)),
        }
    }

    /// In its [`Unit`].
    pub(super) fn for_check(self, sample: &Sample) -> Reading<Option<f64>> {
        let factor = if self.unit() == Unit::Percent { 100.0 } else { 1.0 };
        self.number(sample).map(|number| number.map(|number| number * factor))
    }
}

#[derive(Clone, Copy)]
pub(crate) struct Metric {
    pub name: &'static str,
    pub help: &'static str,
}

#[derive(Clone, Copy)]
pub(crate) struct Row {
    pub source: Source,
    /// `source` for [`Figure::read`].
    pub(super) read: fn(&Sample) -> Reading<Option<f64>>,
    /// Its key in `status --json`.
    pub key: Option<&'static str>,
    /// For a count of jobs that the text of `status` has beside the ready ones: the word after the number.
    pub word: Option<&'static str>,
    /// With its place in the performance data, which some monitoring systems rely on.
    pub(super) check: Option<(usize, Figure)>,
    pub metric: Option<Metric>,
    /// A metric that's 1 while the figure isn't exact.
    pub capped: Option<Metric>,
    /// Its label in `pgwake_jobs`, in place of metrics of its own.
    pub state: Option<&'static str>,
    /// Whether its metric is 0, and not missing, if there's nothing to measure.
    is_none_zero: bool,
    pub is_of_server: bool,
}

impl Row {
    pub(super) const fn new(source: Source, read: fn(&Sample) -> Reading<Option<f64>>) -> Self {
        Self {
            source,
            read,
            key: None,
            word: None,
            check: None,
            metric: None,
            capped: None,
            state: None,
            is_none_zero: false,
            is_of_server: false,
        }
    }

    /// The value of its metric in base units, and whether it's inexact.
    pub(crate) fn for_metrics(&self, sample: &Sample) -> Option<(f64, bool)> {
        let reading = self.source.number(sample);
        let number = reading.current()?.or(self.is_none_zero.then_some(0.0))?;
        let number = if self.source.unit() == Unit::Milliseconds { number / 1e3 } else { number };
        Some((number, reading.quality() != Quality::Exact))
    }

    /// It's the same for all queues. Comes before the outputs.
    pub(super) const fn of_server(self) -> Self {
        Self { is_of_server: true, ..self }
    }

    pub(super) const fn in_json(self, key: &'static str) -> Self {
        Self { key: Some(key), ..self }
    }

    pub(super) const fn beside_ready(self, word: &'static str) -> Self {
        Self { word: Some(word), ..self }
    }

    pub(super) const fn in_check(
        self,
        place: usize,
        name: &'static str,
        limits: fn(&Thresholds) -> Limits,
    ) -> Self {
        let (unit, read, is_server_wide) = (self.source.unit(), self.read, self.is_of_server);
        let figure = Figure { name, unit, read, limits, is_server_wide, needs_sessions: false };
        Self { check: Some((place, figure)), ..self }
    }

    pub(super) const fn needing_sessions(mut self) -> Self {
        if let Some((_, figure)) = &mut self.check {
            figure.needs_sessions = true;
        }
        self
    }

    pub(super) const fn in_metrics(self, name: &'static str, help: &'static str) -> Self {
        Self { metric: Some(Metric { name, help }), ..self }
    }

    pub(super) const fn or_zero(self) -> Self {
        Self { is_none_zero: true, ..self }
    }

    pub(super) const fn with_flag(self, name: &'static str, help: &'static str) -> Self {
        Self { capped: Some(Metric { name, help }), ..self }
    }

    /// The jobs of a state have its word everywhere.
    pub(super) const fn of_state(self, word: &'static str) -> Self {
        Self { state: Some(word), ..self.in_json(word) }
    }
}

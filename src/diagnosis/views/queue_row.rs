//! A row in the table of all queues: a verdict and a few figures. A problem that isn't one queue's gets its
//! own row.

use std::cmp::Reverse;
use std::time::Duration;

use chrono::{DateTime, Utc};

use crate::diagnosis::assessment::headline::{Diagnosis, unless_disconnected};
use crate::diagnosis::findings::find;
use crate::diagnosis::rule::finding::{Finding, Level};
use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::series::Curve;
use crate::diagnosis::watch::QueueWatch;
use crate::model::{LinkState, OutageKind, Reading, Sample};
use crate::text::{age, count, counted, rate};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RowKind {
    Queue,
    /// A problem of a whole database.
    Database,
    /// A database that can't be read.
    Outage(OutageKind),
    /// A problem of a server, in place of one row for each of its databases.
    Server,
    /// Stands for the healthy queues.
    Healthy,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct QueueRow {
    pub kind: RowKind,
    /// As shown: `billing / jobs`.
    pub name: String,
    /// The member of a fleet that the row opens. Empty without a fleet.
    pub target: String,
    /// Empty unless it's a queue's row.
    pub queue: String,
    pub label: Option<String>,
    pub bar: Option<String>,
    pub verdict: Diagnosis,
    pub figures: Option<RowFigures>,
    /// Seconds since the figures were read. `None`: never.
    pub age_s: Option<f64>,
    pub is_stale: bool,
    /// The databases that a server's row stands for.
    pub covers: Vec<String>,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct RowFigures {
    pub taken_at: DateTime<Utc>,
    pub oldest: Reading<Option<f64>>,
    pub ready: Reading<u64>,
    pub failed: Reading<u64>,
    pub workers: Reading<u64>,
    pub done_per_second: Option<f64>,
}

impl QueueRow {
    pub(crate) fn new(kind: RowKind, name: impl Into<String>, verdict: Diagnosis) -> Self {
        Self {
            kind,
            name: name.into(),
            target: String::new(),
            queue: String::new(),
            label: None,
            bar: None,
            verdict,
            figures: None,
            age_s: None,
            is_stale: false,
            covers: Vec::new(),
        }
    }

    /// Its verdict leaves out the problems of the server.
    pub(crate) fn of_queue<V: Default>(
        queue: &QueueWatch<V>,
        facts: Option<Facts<'_>>,
        link: &LinkState,
        mono: Duration,
    ) -> Self {
        let done_per_second = queue.series.rate(Curve::Done, mono);
        let headline = facts.map(|facts| queue.assess(facts, mono).headline_of_queue.clone());
        Self {
            queue: queue.name.clone(),
            figures: facts.map(|facts| RowFigures::of(facts.sample, done_per_second)),
            age_s: facts.map(|facts| facts.age_s),
            is_stale: facts.is_some_and(|facts| facts.age_s > facts.longest_pause_s()),
            ..Self::new(RowKind::Queue, &queue.name, unless_disconnected(headline, link, mono))
        }
    }

    /// The worst problem of the server, by the sample of any of its queues.
    pub(crate) fn of_server<V: Default>(
        name: &str,
        queue: &QueueWatch<V>,
        facts: Facts<'_>,
        mono: Duration,
    ) -> Option<Self> {
        let verdict = queue.assess(facts, mono).headline_of_server.clone()?;
        Some(Self { age_s: Some(facts.age_s), ..Self::new(RowKind::Server, name, verdict) })
    }

    pub(crate) fn level(&self) -> Level {
        self.verdict.level
    }

    pub(crate) fn finding(&self) -> Option<&'static Finding> {
        find(self.verdict.name).map(|(_, finding)| finding)
    }

    /// What stays the same while a row's verdict and figures change.
    pub(crate) fn identity(&self) -> (&str, &'static str) {
        let is_one_of_several = matches!(self.kind, RowKind::Server | RowKind::Database);
        (&self.name, if is_one_of_several { self.verdict.name } else { "" })
    }
}

impl RowFigures {
    fn of(sample: &Sample, done_per_second: Option<f64>) -> Self {
        let alive = sample.workers_alive().map(|workers| *workers as u64);
        let holders =
            sample.shown_holders().current().filter(|holders| !holders.is_empty() && !alive.is_current());
        let workers = match holders {
            // Workers that don't report are known only while they hold a lease.
            Some(holders) => {
                let at_work = holders.iter().filter(|holder| holder.held > holder.expired).count();
                if at_work > 0 { Reading::at_least(at_work as u64, sample.taken_at) } else { alive }
            }
            None => alive,
        };
        Self {
            taken_at: sample.taken_at,
            oldest: sample.vitals.oldest_ready.clone(),
            ready: sample.counts.ready.clone(),
            failed: sample.counts.failed.clone(),
            workers,
            done_per_second,
        }
    }
}

pub(crate) fn verdict(name: &'static str, level: Level, headline: &str, detail: &str) -> Diagnosis {
    Diagnosis {
        level_reason: None,
        name,
        level,
        headline: headline.to_owned(),
        detail: detail.to_owned(),
        brief: detail.to_owned(),
        notes: Vec::new(),
        since: None,
        is_pending: false,
    }
}

/// Worst first. Among equals, a server comes before its queues. Figures don't count, so that rows keep
/// their places.
pub(crate) fn sort(rows: &mut [QueueRow]) {
    let rank = |row: &QueueRow| (Reverse(row.level()), row.kind != RowKind::Server);
    rows.sort_by(|a, b| rank(a).cmp(&rank(b)).then_with(|| a.identity().cmp(&b.identity())));
}

/// The levels that have rows, worst first, each with its number of rows in words: `2 broken`.
pub(crate) fn count_levels(rows: &[QueueRow]) -> Vec<(Level, String)> {
    let words = [
        (Level::Critical, "broken"),
        (Level::Warn, "in trouble"),
        (Level::Unknown, "unknown"),
        (Level::Ok, "healthy"),
    ];
    let describe = |(level, word)| {
        let n = rows.iter().filter(|row| row.level() == level).count();
        (n > 0).then(|| (level, format!("{} {word}", count(n as u64))))
    };
    words.into_iter().filter_map(describe).collect()
}

/// One row for all these healthy queues.
pub(crate) fn sum_up(healthy: &[&QueueRow]) -> QueueRow {
    let figures = || healthy.iter().filter_map(|row| row.figures.as_ref());
    let rates: Vec<f64> = figures().filter_map(|it| it.done_per_second).collect();
    let at_least = if rates.len() < healthy.len() { "≥" } else { "" };
    let sum: f64 = rates.iter().sum();
    let done = (sum > 0.0 || at_least.is_empty()).then(|| format!("{at_least}{} done", rate(sum)));
    let oldest = figures().filter_map(|it| *it.oldest.current()?).max_by(f64::total_cmp);
    let is_empty = figures().all(|it| it.ready.current() == Some(&0));
    let waiting = match oldest {
        Some(seconds) => Some(format!("oldest waits {}", age(seconds))),
        None => is_empty.then(|| "nothing waits".to_owned()),
    };
    let age_s = healthy.iter().filter_map(|row| row.age_s).max_by(f64::total_cmp);
    let read = age_s.map(|seconds| format!("read within {}s", seconds.ceil().max(1.0)));
    let summary = done.into_iter().chain(waiting).chain(read).collect::<Vec<_>>().join(", ");
    let all = counted(healthy.len() as u64, "healthy queue");
    QueueRow { age_s, ..QueueRow::new(RowKind::Healthy, "", verdict("healthy", Level::Ok, &all, &summary)) }
}

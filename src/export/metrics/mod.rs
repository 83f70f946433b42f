//! Metrics for Prometheus, in the text exposition format 0.0.4.
//!
//! Unknown metrics are omitted, never 0. Database metrics are also omitted while the server doesn't respond: old values
//! would look like a stalled queue. To keep cardinality low, job types, workers and pids aren't labels.

mod families;
mod fleet;
mod page;

use std::collections::BTreeMap;
use std::time::Duration;

pub use families::{FAMILIES, Family};
pub(crate) use fleet::FleetExporter;

use crate::config::Thresholds;
use crate::diagnosis::Tracker;
use crate::model::{Backlog, Counters, Event, Link, Listen, QueueFacts, Sample, Server, WorkerRow};

pub const CONTENT_TYPE: &str = "text/plain; version=0.0.4; charset=utf-8";

#[derive(Debug, Default)]
struct QueueData {
    sample: Option<(Sample, Duration)>,
    totals: WorkerTotals,
}

/// Sums of the workers' counters that never shrink, even when a worker ends and its row disappears.
#[derive(Debug, Default)]
struct WorkerTotals {
    /// Whether any report could be read. Until then the totals are unknown, not zero.
    known: bool,
    total: Counters,
    reconnects: i64,
    /// Whether any worker has reported that counts its reconnects.
    knows_reconnects: bool,
    /// Last report of each worker, by name.
    seen: BTreeMap<String, WorkerRow>,
}

fn is_same_process(later: &WorkerRow, earlier: &WorkerRow) -> bool {
    // The SQL functions report the pid of their session, which changes with each reconnect.
    let has_same_pid = later.uses_sql() || later.pid == earlier.pid;
    let is_same = later.started_at == earlier.started_at && later.host == earlier.host && has_same_pid;
    is_same && later.counters.since(&earlier.counters).is_some()
}

impl WorkerTotals {
    /// Adds the reports of a sample. Jobs that a worker did before the exporter first saw it don't count, unless it
    /// started after the `previous` sample.
    fn add(&mut self, rows: &[WorkerRow], previous: Option<chrono::DateTime<chrono::Utc>>) {
        self.known = true;
        self.seen.retain(|name, _| rows.iter().any(|r| r.name == *name));
        for row in rows {
            let last = self.seen.insert(row.name.clone(), row.clone());
            let is_new = previous.is_some_and(|previous| row.started_at > previous);
            let from = match last {
                Some(last) if is_same_process(row, &last) => (last.counters, last.reconnects),
                None if !is_new => continue,
                // A new process, maybe with the name of an earlier one.
                _ => (Counters::default(), 0),
            };
            if let Some(more) = row.counters.since(&from.0) {
                self.total = self.total.plus(&more);
            }
            self.reconnects += (row.reconnects - from.1).max(0);
        }
    }
}

#[derive(Debug, Default)]
pub struct Exporter {
    tracker: Tracker,
    server: Option<Server>,
    queues: BTreeMap<String, QueueData>,
    samples: u64,
    losses: u64,
    listening: Option<bool>,
    wakes: BTreeMap<String, u64>,
}

impl Exporter {
    /// `fallback_s` is the fallback interval of the workers, in seconds.
    pub fn new(limits: Thresholds, fallback_s: f64) -> Self {
        Self { tracker: Tracker::new(limits, fallback_s), ..Self::default() }
    }

    pub fn add(&mut self, event: Event, mono: Duration) {
        match event {
            Event::Link(Link::Up(server)) => {
                self.queues.retain(|name, _| server.queues.iter().any(|q| q.name == *name));
                self.tracker.keep_only(&server.queues);
                let counted =
                    |channel: &str| (channel.to_owned(), self.wakes.get(channel).copied().unwrap_or(0));
                self.wakes = server.queues.iter().flat_map(QueueFacts::all_channels).map(counted).collect();
                self.server = Some(*server);
            }
            Event::Link(Link::Down(_)) => self.note_loss(),
            Event::Sample(sample) => {
                drop(self.tracker.observe(&sample, None));
                let queue = self.queues.entry(sample.queue.clone()).or_default();
                if let Some(rows) = sample.workers.current() {
                    queue.totals.add(rows, queue.sample.as_ref().map(|(s, _)| s.taken_at));
                    queue.totals.knows_reconnects |=
                        !rows.is_empty() && sample.vitals.reconnects.is_current();
                }
                queue.sample = Some((*sample, mono));
                self.samples += 1;
            }
            Event::Backlog(backlog) => {
                self.tracker.set_backlog(*backlog);
            }
            Event::Listen(listen) => {
                self.listening = match listen {
                    Listen::Up { .. } => Some(true),
                    Listen::Off => None,
                    Listen::Down { .. } | Listen::Retry { .. } | Listen::Deaf { .. } => Some(false),
                };
            }
            Event::Wake(wake) => {
                // Count only known channels, or anyone could create arbitrary label values.
                if let Some(n) = self.wakes.get_mut(&wake.channel) {
                    *n += wake.count;
                }
            }
            _ => {}
        }
    }

    fn note_loss(&mut self) {
        self.losses += u64::from(self.server.take().is_some());
    }

    /// Whether the database answers and the newest sample is fresh.
    pub fn is_up(&self, mono: Duration) -> bool {
        self.server.is_some() && self.fresh(mono).next().is_some()
    }

    fn fresh(&self, mono: Duration) -> impl Iterator<Item = (&String, &Sample)> {
        self.queues.iter().filter_map(move |(name, queue)| {
            let (sample, arrived) = queue.sample.as_ref()?;
            let longest = self.tracker.facts(sample).longest_pause_s();
            (mono.saturating_sub(*arrived).as_secs_f64() <= longest).then_some((name, sample))
        })
    }

    /// The newest backlog, unless it's more than 2.5 sampling intervals old.
    fn backlog<'a>(&'a self, sample: &'a Sample) -> Option<&'a Backlog> {
        let longest = |b: &Backlog| b.interval_ms as f64 / 1e3 * 2.5;
        let age = |b: &Backlog| (sample.taken_at - b.taken_at).as_seconds_f64();
        self.tracker.facts(sample).backlog.filter(|b| age(b) <= longest(b))
    }

    pub fn text(&self, mono: Duration) -> String {
        page::render(self, mono)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use chrono::{DateTime, Utc};

    fn at(second: i64) -> DateTime<Utc> {
        DateTime::from_timestamp(second, 0).unwrap()
    }

    fn row(name: &str, start: i64, done: i64) -> WorkerRow {
        WorkerRow {
            name: name.to_owned(),
            started_at: at(start),
            seen_at: at(start),
            counters: Counters { jobs_done: done, ..Counters::default() },
            reconnects: done / 10,
            ..WorkerRow::default()
        }
    }

    /// Totals of done jobs and reconnects after each sample. The first sample is taken at second 100.
    fn totals(samples: &[&[WorkerRow]]) -> Vec<(i64, i64)> {
        let mut totals = WorkerTotals::default();
        let add = |(i, rows): (usize, &&[WorkerRow])| {
            let previous = (i > 0).then(|| at(99 + i64::try_from(i).unwrap()));
            totals.add(rows, previous);
            (totals.total.jobs_done, totals.reconnects)
        };
        samples.iter().enumerate().map(add).collect()
    }

    #[test]
    fn jobs_done_before_the_first_sample_dont_count() {
        let passes: &[&[WorkerRow]] = &[&[row("a", 0, 500)], &[row("a", 0, 520)], &[row("a", 0, 520)]];
        assert_eq!(totals(passes), [(0, 0), (20, 2), (20, 2)]);
    }

    #[test]
    fn totals_stay_when_a_worker_ends_and_include_all_jobs_of_a_new_one() {
        let passes: &[&[WorkerRow]] = &[
            &[row("a", 0, 500), row("b", 0, 10)],
            &[row("a", 0, 510), row("b", 0, 20)],
            &[row("b", 0, 20)],
            &[row("b", 0, 20), row("c", 103, 30)],
        ];
        assert_eq!(totals(passes), [(0, 0), (20, 2), (20, 2), (50, 5)]);
    }

    #[test]
    fn another_process_with_the_same_name_starts_at_zero() {
        let passes: &[&[WorkerRow]] = &[&[row("a", 0, 500)], &[row("a", 0, 510)], &[row("a", 101, 40)]];
        assert_eq!(totals(passes), [(0, 0), (10, 1), (50, 5)]);
        // A new process counts from zero even if it has done more jobs than its predecessor.
        let passes: &[&[WorkerRow]] = &[&[row("a", 0, 10)], &[row("a", 101, 40)]];
        assert_eq!(totals(passes), [(0, 0), (40, 4)]);
        let elsewhere = WorkerRow { host: "other".to_owned(), ..row("a", 0, 40) };
        assert_eq!(totals(&[&[row("a", 0, 10)], &[elsewhere]]), [(0, 0), (40, 4)]);
    }

    #[test]
    fn a_row_that_disappears_for_a_while_doesnt_count_twice() {
        let passes: &[&[WorkerRow]] = &[&[row("a", 0, 500)], &[], &[row("a", 0, 700)], &[row("a", 0, 701)]];
        assert_eq!(totals(passes), [(0, 0), (0, 0), (0, 0), (1, 0)]);
    }
}

//! How long new jobs waited for their claim, by the leases in the samples. That works where the table keeps no finished jobs.

use std::collections::{BTreeMap, VecDeque};

use chrono::{DateTime, TimeDelta, Utc};

use crate::model::{Percentiles, Sample};

const KEPT: usize = 500;
/// A pace, and the wait of all types together, are those of this time.
const LATELY: TimeDelta = TimeDelta::minutes(1);
const SHORTEST_WATCH: TimeDelta = TimeDelta::seconds(10);

#[derive(Clone, Debug)]
struct Wait {
    job_type: String,
    ms: f64,
    started: DateTime<Utc>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct SeenWaits {
    waits: VecDeque<Wait>,
    newest_start: Option<DateTime<Utc>>,
    watched_since: Option<DateTime<Utc>>,
    now: DateTime<Utc>,
}

impl SeenWaits {
    /// Returns the longest wait of the new leases, in seconds.
    pub(in crate::tui::state) fn note(&mut self, sample: &Sample) -> Option<f64> {
        self.now = sample.taken_at;
        self.watched_since.get_or_insert(sample.taken_at);
        let (known_until, known) = (self.newest_start, self.waits.len());
        for lease in sample.leases.current().into_iter().flatten().filter(|lease| lease.attempts <= Some(1))
        {
            let Some((due, start)) = lease.run.due.zip(lease.since) else { continue };
            if Some(start) > known_until && due <= start && start <= sample.taken_at {
                self.waits.push_back(Wait {
                    job_type: lease.job_type.clone(),
                    ms: (start - due).as_seconds_f64() * 1e3,
                    started: start,
                });
                self.newest_start = self.newest_start.max(Some(start));
            }
        }
        let longest_ms = self.waits.range(known..).map(|wait| wait.ms).reduce(f64::max);
        self.waits.drain(..self.waits.len().saturating_sub(KEPT));
        longest_ms.map(|ms| ms / 1e3)
    }

    /// Of all types, in the last minute.
    pub(in crate::tui) fn lately(&self) -> Percentiles {
        percentiles(
            self.waits.iter().filter(|it| self.now - it.started <= LATELY).map(|it| it.ms).collect(),
        )
    }

    /// A lower bound, because short jobs go unseen.
    pub(in crate::tui) fn starts_per_second(&self) -> BTreeMap<&str, f64> {
        let mut rates = BTreeMap::new();
        let Some(since) = self.watched_since.map(|since| since.max(self.now - LATELY)) else {
            return rates;
        };
        let oldest_kept = self.waits.front().filter(|_| self.waits.len() == KEPT);
        let span = self.now - oldest_kept.map_or(since, |it| it.started.max(since));
        if self.now - since < SHORTEST_WATCH || span.is_zero() {
            return rates;
        }
        for wait in &self.waits {
            let is_recent = self.now - wait.started <= span;
            *rates.entry(wait.job_type.as_str()).or_default() +=
                f64::from(is_recent) / span.as_seconds_f64();
        }
        rates
    }

    pub(in crate::tui) fn by_type(&self) -> BTreeMap<&str, Percentiles> {
        let mut all: BTreeMap<&str, Vec<f64>> = BTreeMap::new();
        for wait in &self.waits {
            all.entry(&wait.job_type).or_default().push(wait.ms);
        }
        all.into_iter().map(|(job_type, waits)| (job_type, percentiles(waits))).collect()
    }
}

fn percentiles(mut waits: Vec<f64>) -> Percentiles {
    waits.sort_by(f64::total_cmp);
    let at = |percent: usize| waits.get(waits.len() * percent / 100).copied();
    Percentiles { p50: at(50), p95: at(95), p99: at(99) }
}

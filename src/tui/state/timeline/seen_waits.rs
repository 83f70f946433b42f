//! How long new jobs waited for their claim, by the leases in the samples. That works where the table keeps no finished jobs.

use std::collections::{BTreeMap, VecDeque};

use chrono::{DateTime, Utc};

use crate::model::{Percentiles, Sample};

const KEPT: usize = 500;

#[derive(Clone, Debug)]
struct Wait {
    job_type: String,
    ms: f64,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct SeenWaits {
    waits: VecDeque<Wait>,
    newest_start: Option<DateTime<Utc>>,
}

impl SeenWaits {
    pub(in crate::tui::state) fn note(&mut self, sample: &Sample) {
        let known_until = self.newest_start;
        for lease in sample.leases.current().into_iter().flatten().filter(|lease| lease.attempts <= Some(1))
        {
            let Some((due, start)) = lease.run.due.zip(lease.since) else { continue };
            if Some(start) > known_until && due <= start && start <= sample.taken_at {
                self.waits.push_back(Wait {
                    job_type: lease.job_type.clone(),
                    ms: (start - due).as_seconds_f64() * 1e3,
                });
                self.newest_start = self.newest_start.max(Some(start));
            }
        }
        self.waits.drain(..self.waits.len().saturating_sub(KEPT));
    }

    pub(in crate::tui) fn by_type(&self) -> BTreeMap<&str, Percentiles> {
        let mut all: BTreeMap<&str, Vec<f64>> = BTreeMap::new();
        for wait in &self.waits {
            all.entry(&wait.job_type).or_default().push(wait.ms);
        }
        let mut by_type = BTreeMap::new();
        for (job_type, mut waits) in all {
            waits.sort_by(f64::total_cmp);
            let at = |percent: usize| waits.get(waits.len() * percent / 100).copied();
            by_type.insert(job_type, Percentiles { p50: at(50), p95: at(95), p99: at(99) });
        }
        by_type
    }
}

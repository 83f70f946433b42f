//! Jobs claimed each second, where nobody reports it. A claimed job has succeeded, has failed or still runs.

use chrono::{DateTime, Utc};

use crate::model::{Lease, Sample};

/// Jobs per second.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::diagnosis) struct ClaimParts {
    pub done: Option<f64>,
    pub failed: Option<f64>,
    pub running_growth: Option<f64>,
    /// Leases that a sample had, and the one before didn't. Short jobs are missed.
    pub new_leases: Option<f64>,
}

impl ClaimParts {
    /// Without `done`, it's only a lower bound, and never 0.
    pub(in crate::diagnosis) fn claimed(self) -> Option<f64> {
        let sum: f64 = [self.done, self.failed, self.running_growth].into_iter().flatten().sum();
        let claimed = sum.max(self.new_leases.unwrap_or(0.0));
        (self.done.is_some() || claimed > 0.0).then_some(claimed)
    }
}

/// Compares each sample's running jobs with those of the one before.
#[derive(Clone, Debug, Default)]
pub(in crate::diagnosis) struct RunningJobs {
    taken_at: Option<DateTime<Utc>>,
    jobs: Option<u64>,
}

impl RunningJobs {
    pub(in crate::diagnosis) fn add(&mut self, sample: &Sample) -> ClaimParts {
        let mut parts = ClaimParts {
            done: sample.flow.done.current().copied(),
            failed: sample.flow.failed.current().copied(),
            ..ClaimParts::default()
        };
        if sample.has_earlier_leases() {
            return parts;
        }
        let earlier = std::mem::replace(&mut self.jobs, sample.counts.running.exact_value().copied());
        if let Some(before) = self.taken_at.replace(sample.taken_at)
            && before < sample.taken_at
        {
            let seconds = (sample.taken_at - before).as_seconds_f64();
            parts.running_growth =
                self.jobs.zip(earlier).map(|(is, was)| (is as f64 - was as f64) / seconds);
            if let Some(leases) = sample.leases.current() {
                let new =
                    leases.iter().filter_map(start_of).filter(|at| before < *at && *at <= sample.taken_at);
                parts.new_leases = Some(new.count() as f64 / seconds);
            }
        }
        parts
    }
}

fn start_of(lease: &Lease) -> Option<DateTime<Utc>> {
    if lease.run.is_start_seen { lease.known_start() } else { lease.since }
}

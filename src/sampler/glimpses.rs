//! Extra reads of the leases between two samples. Where finished jobs are deleted, samples rarely catch a short run, so a job that
//! hangs would have nothing to be compared with.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use chrono::{DateTime, Utc};

use crate::config::Thresholds;
use crate::diagnosis::Facts;
use crate::model::Sample;

/// With more leases than this, the samples catch enough runs.
pub(super) const MAX_LEASES: usize = 50;
/// It doesn't divide a second, so that the reads don't keep missing jobs that a timer adds.
pub(super) const PAUSE: Duration = Duration::from_millis(70);
/// After a slow read, the pause is this many times as long as the read.
pub(super) const PAUSE_PER_READ: u32 = 5;
/// Seconds that a job runs before the usual time of its type is worth finding out.
const LASTS_S: f64 = 3.0;
/// Within a period, this many types get this many reads each.
const TYPES: usize = 3;
const READS: u32 = 100;
const PERIOD: Duration = Duration::from_secs(600);

struct Allowance {
    granted_at: Instant,
    reads: u32,
}

/// Decides whether one queue needs such reads, and limits them.
#[derive(Default)]
pub(super) struct Glimpses {
    allowances: HashMap<String, Allowance>,
    wanted: Option<Wanted>,
}

struct Wanted {
    job_type: String,
    /// The last sample, by the server's clock and by ours.
    taken_at: DateTime<Utc>,
    arrived_at: Instant,
}

impl Glimpses {
    pub(super) fn plan(&mut self, sample: &Sample) {
        let now = Instant::now();
        self.wanted = None;
        self.allowances.retain(|_, allowance| now - allowance.granted_at < PERIOD);
        for job_type in types_to_learn(sample) {
            if self.allowances.len() < TYPES {
                self.allowances
                    .entry(job_type.to_owned())
                    .or_insert(Allowance { granted_at: now, reads: READS });
            }
            if self.has_reads(job_type) {
                self.wanted = Some(Wanted {
                    job_type: job_type.to_owned(),
                    taken_at: sample.taken_at,
                    arrived_at: now,
                });
                return;
            }
        }
    }

    fn has_reads(&self, job_type: &str) -> bool {
        self.allowances.get(job_type).is_some_and(|allowance| allowance.reads > 0)
    }

    pub(super) fn is_wanted(&self) -> bool {
        self.wanted.as_ref().is_some_and(|wanted| self.has_reads(&wanted.job_type))
    }

    /// Counts a read, and returns the server's time for it. A read that failed is the last one.
    pub(super) fn spend(&mut self, has_failed: bool) -> Option<DateTime<Utc>> {
        let wanted = self.wanted.as_ref()?;
        let allowance = self.allowances.get_mut(&wanted.job_type)?;
        allowance.reads = if has_failed { 0 } else { allowance.reads.saturating_sub(1) };
        Some(wanted.taken_at + wanted.arrived_at.elapsed())
    }
}

/// The types of the jobs that last while others come and go, and that have no limit yet.
fn types_to_learn(sample: &Sample) -> Vec<&str> {
    let activity = &sample.activity;
    let Some(leases) = sample.leases.exact_value() else { return Vec::new() };
    let is_on_record = activity.attempts.value().is_some_and(|all| all.types.iter().any(|of| of.runs > 0));
    let is_costly = leases.len() >= MAX_LEASES
        || sample.survey.is_some()
        || sample.evidence.old_snapshot.current().is_some_and(Option::is_some);
    if !sample.ways.is_foreign || is_on_record || is_costly {
        return Vec::new();
    }
    let has_arrivals = sample.flow.arrived.current().is_some_and(|rate| *rate > 0.0);
    let has_moved = activity.pace.as_ref().is_some_and(|pace| pace.last_progress >= Some(sample.taken_at));
    if !has_arrivals && !has_moved {
        return Vec::new();
    }
    let thresholds = Thresholds::default();
    let facts = Facts::new(sample, None, &thresholds, 0.0);
    let mut types = Vec::new();
    for lease in leases {
        let lasts =
            lease.known_run_s(sample.taken_at) >= Some(LASTS_S) && !lease.is_expired(sample.taken_at);
        if lasts && lease.run.timeout_s.is_none() && facts.overlong_after(&lease.job_type).is_none() {
            types.push(lease.job_type.as_str());
        }
    }
    types
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{Lease, Reading};

    /// The reads that a queue gets in which jobs of ten types have run for this long.
    fn reads(run_s: u64, arrivals: f64, has_failed: bool) -> usize {
        let since = DateTime::UNIX_EPOCH;
        let at = since + Duration::from_secs(run_s);
        let leases =
            (0..10).map(|n| Lease { job_type: n.to_string(), since: Some(since), ..Lease::default() });
        let mut sample = Sample::empty("jobs", at);
        sample.ways.is_foreign = true;
        sample.leases = Reading::exact(leases.collect(), at);
        sample.flow.arrived = Reading::estimate(arrivals, at);
        let mut glimpses = Glimpses::default();
        let mut reads = 0;
        for _ in 0..2_000 {
            glimpses.plan(&sample);
            reads += usize::from(glimpses.spend(has_failed).is_some());
        }
        reads
    }

    #[test]
    fn extra_reads_need_a_lasting_job_beside_others_and_are_limited() {
        assert_eq!(reads(1, 3.0, false), 0);
        assert_eq!(reads(9, 0.0, false), 0);
        assert_eq!(reads(9, 3.0, false), 300);
        assert_eq!(reads(9, 3.0, true), 3);
    }
}

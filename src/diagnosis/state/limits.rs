//! How long jobs may wait and run: by the user's limits, and by the queue's own past.

use super::facts::Facts;
use crate::config::Thresholds;
use crate::model::constants::{FAR_LONGER, RECORDED_RUNS, SHORTEST_RUN, SHORTEST_WAIT, UNKNOWN_WAIT};
use crate::model::{ByType, Lease, TypeCount};

impl<'a> Facts<'a> {
    /// How long a due job of this type may wait, or one of any type.
    pub(in crate::diagnosis) fn wait_limit(&self, job_type: Option<&str>) -> f64 {
        let own = self.sample.ways.limit(job_type, |limits| limits.oldest_ready_s);
        own.unwrap_or(self.limits.oldest_ready_s)
    }

    pub(in crate::diagnosis) fn has_type_limits(&self) -> bool {
        self.sample.ways.limits.iter().any(|limits| limits.job_type.is_some())
    }

    pub(in crate::diagnosis) fn longest_wait_limit(&self) -> f64 {
        wait_limits(*self).fold(0.0, f64::max)
    }

    /// The limits of this queue. The age of the oldest ready job passes its limit just when some type is late.
    pub(crate) fn thresholds(&self) -> Thresholds {
        let late = &self.waits().latest;
        let stretch = if late.seconds > 0.0 { self.waits().longest_s / late.seconds } else { 1.0 };
        Thresholds { oldest_ready_s: late.limit_s * stretch, ..*self.limits }
    }

    /// The types that have ready jobs and aren't paused.
    pub(in crate::diagnosis) fn ready_types(&self) -> impl Iterator<Item = &'a TypeCount> {
        let (ready, pauses) = (self.sample.groups.ready().current(), self.pauses());
        let types = ready.into_iter().flat_map(|ready| &ready.types);
        types.filter(move |of| !pauses.iter().any(|pause| pause.covers(&of.job_type)))
    }

    /// Whether the user has said that workers start only when there's work.
    pub(in crate::diagnosis) fn starts_on_demand(&self, job_type: Option<&str>) -> bool {
        self.sample.ways.limit(job_type, |limits| limits.on_demand) == Some(true)
    }

    /// How long a due job may wait before that's unusual. `longest` is the longest such wait in the past.
    pub(in crate::diagnosis) fn patience(&self, job_type: Option<&str>, longest: Option<f64>) -> f64 {
        patience_within(*self, self.wait_limit(job_type), job_type, longest)
    }

    /// The same for the job that's furthest beyond its limit. If its type wasn't read, it may have the longest limit.
    pub(in crate::diagnosis) fn patience_of_latest(&self, longest: Option<f64>) -> f64 {
        let late = &self.waits().latest;
        patience_within(*self, late.limit_s, late.job_type.as_deref(), longest)
    }

    /// The shortest wait that can be a problem.
    pub(in crate::diagnosis) fn shortest_patience(&self, job_type: Option<&str>) -> f64 {
        self.patience(job_type, Some(0.0))
    }

    pub(crate) fn usual_run(&self, job_type: &str) -> Option<f64> {
        self.flow_of(job_type).usual_run_s
    }

    pub(in crate::diagnosis) fn run_limit(&self, job_type: &str) -> Option<f64> {
        self.sample.ways.limit(Some(job_type), |limits| limits.longest_run_s)
    }

    pub(in crate::diagnosis) fn leases(&self) -> &'a [Lease] {
        self.sample.leases.current().map_or(&[], Vec::as_slice)
    }
}

fn wait_limits(facts: Facts<'_>) -> impl Iterator<Item = f64> {
    facts.sample.ways.limits.iter().filter_map(|own| own.oldest_ready_s).chain([facts.wait_limit(None)])
}

/// Whether only some of the ready jobs were read for their types.
fn are_ready_types_sampled(facts: Facts<'_>) -> bool {
    let ready = facts.sample.groups.ready().current();
    ready.is_some_and(ByType::is_sampled)
}

/// Whether it depends on its type whether a job is late, and that type wasn't read.
pub(super) fn is_limit_unknown(facts: Facts<'_>) -> bool {
    facts.has_type_limits()
        && (facts.waits().all.iter().any(|wait| wait.job_type.is_none() && !wait.is_overdue)
            || are_ready_types_sampled(facts))
        && !facts.waits().latest.is_late()
        && wait_limits(facts).any(|limit_s| facts.waits().longest_s > limit_s)
}

fn patience_within(facts: Facts<'_>, limit: f64, job_type: Option<&str>, longest: Option<f64>) -> f64 {
    match longest {
        _ if facts.starts_on_demand(job_type) => limit,
        Some(longest) => (longest * 2.0 + 2.0).clamp(limit * SHORTEST_WAIT, limit),
        None => limit * UNKNOWN_WAIT,
    }
}

/// For a type whose runs have left the recent history, as those of one that hangs do.
pub(in crate::diagnosis) fn usual_run_on_record(facts: Facts<'_>, job_type: &str) -> Option<f64> {
    let record = facts.record_of(job_type)?;
    if record.last_day.successes < Some(RECORDED_RUNS) && record.gap_s.is_none() {
        return None;
    }
    Some(record.usual_run_s?.max(facts.flow_of(job_type).longest_run_s.unwrap_or(0.0)))
}

/// The shortest run that can be a problem.
pub(in crate::diagnosis) fn shortest_long_run(facts: Facts<'_>) -> f64 {
    facts.waits().latest.limit_s * SHORTEST_RUN
}

/// The one rule for a job that runs too long: beyond the user's limit, or else far longer than its type has taken.
pub(in crate::diagnosis) fn too_long_after(
    facts: Facts<'_>,
    job_type: &str,
    usual_s: Option<f64>,
) -> Option<f64> {
    facts.run_limit(job_type).or_else(|| Some((usual_s? * FAR_LONGER).max(shortest_long_run(facts))))
}

/// Whether this run is no surprise so far: it's within its limit, or within twice the longest run of its type.
pub(in crate::diagnosis) fn is_expected_run(facts: Facts<'_>, lease: &Lease) -> bool {
    let by_past = || Some(facts.flow_of(&lease.job_type).longest_run_s? * 2.0);
    let run_s = lease.known_run_s(facts.sample.taken_at).unwrap_or(0.0);
    facts.run_limit(&lease.job_type).or_else(by_past).is_some_and(|seconds| run_s < seconds)
}

/// Seconds since the lease began, if the table says.
pub(in crate::diagnosis) fn held_s(facts: Facts<'_>, lease: &Lease) -> Option<f64> {
    Some((facts.sample.taken_at - lease.since?).as_seconds_f64())
}

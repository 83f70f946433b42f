//! A job that was handed out again while its earlier run may still go on.

use crate::diagnosis::state::facts::Facts;
use crate::model::{JobFacts, Lease, OnFailure};
use crate::text::age;

/// If the second run ends within this many seconds, the first one didn't lack time.
const QUICK_S: f64 = 2.0;

/// Whether the job was taken from a run that may go on, and only this one's length will tell why. Where a failed job waits
/// for its lease to end, every retry looks like that.
pub(in crate::diagnosis) fn is_open(facts: Facts<'_>, lease: &Lease) -> bool {
    is_taken_over(facts, lease) && facts.sample.ways.on_failure() != OnFailure::Waits
}

fn is_taken_over(facts: Facts<'_>, lease: &Lease) -> bool {
    lease.run.taken_over_after_s.is_some() && !facts.roster().is_inherited(lease)
}

/// Whether the job seems to need more time than its lease gives it.
pub(in crate::diagnosis) fn is_worrying(facts: Facts<'_>, lease: &Lease) -> bool {
    if !is_taken_over(facts, lease) {
        return false;
    }
    if lease.run.is_taken_over_again {
        return true;
    }
    let mut normal_s = QUICK_S;
    if facts.sample.ways.on_failure() == OnFailure::Waits {
        // Every retry looks like this there.
        normal_s += facts.flow_of(&lease.job_type).longest_run_s.map_or(0.0, |seconds| seconds * 2.0);
    }
    lease.known_run_s(facts.sample.taken_at).is_some_and(|seconds| seconds > normal_s)
}

/// `was handed out again after 1m33s, …`, if pgwake saw that happen.
pub(in crate::diagnosis) fn seen(facts: Facts<'_>, lease: &Lease) -> Option<String> {
    let bound = if lease.since.is_some() { "" } else { "at least " };
    Some(format!(
        "was handed out again after {bound}{}, {}",
        age(lease.run.taken_over_after_s?),
        danger(facts)
    ))
}

/// `may have been handed out again, …`, if an earlier run has left no error, and a whole lease fits before this one.
pub(in crate::diagnosis) fn suspected(facts: Facts<'_>, job: &JobFacts) -> Option<String> {
    let ways = &facts.sample.ways;
    if job.row.attempts? < 2 || job.row.error.is_some() || ways.leases_follow_heartbeats() {
        return None;
    }
    if ways.on_failure() == OnFailure::Waits {
        return Some(format!("was handed out again, {}", danger(facts)));
    }
    let before_s = (job.started? - job.run_at?).as_seconds_f64();
    let lease_s = ways.rescue.as_ref()?.after? as f64;
    (before_s >= lease_s).then(|| format!("may have been handed out again, {}", danger(facts)))
}

fn danger(facts: Facts<'_>) -> String {
    if facts.sample.ways.leases_follow_heartbeats() {
        return "so it runs twice if its first worker lives; that missed its heartbeat".to_owned();
    }
    let setting = facts.sample.ways.rescue.as_ref().and_then(|rescue| rescue.setting.as_deref());
    format!("so it may run twice at once; {} must outlast the longest run", setting.unwrap_or("the lease"))
}

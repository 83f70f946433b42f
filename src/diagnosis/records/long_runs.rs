//! Which jobs take many minutes, and which of them run within their time?

use std::collections::BTreeMap;

use crate::diagnosis::leases::standing::{LeaseJudge, Standing};
use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::jobs::type_flow::seen_slowdown;
use crate::diagnosis::state::limits::held_s;
use crate::model::Lease;
use crate::model::constants::{JUST_NOW_S, STOPPED_AFTER_S};

/// A long job that has neither overrun nor been abandoned.
pub(super) struct LongRun<'a> {
    pub lease: &'a Lease,
    pub allowed_s: f64,
}

/// One for each type.
pub(super) fn find(facts: Facts<'_>) -> Vec<LongRun<'_>> {
    let mut judge = LeaseJudge::new(facts);
    let mut usual: BTreeMap<&str, f64> = BTreeMap::new();
    let mut found: BTreeMap<&str, LongRun<'_>> = BTreeMap::new();
    for lease in facts.leases() {
        let job_type = lease.job_type.as_str();
        let usual_s = *usual.entry(job_type).or_insert_with(|| usual_run_s(facts, job_type));
        let held_s = lease.known_run_s(facts.sample.taken_at).unwrap_or(0.0);
        let allowed_s = configured_s(facts, lease, held_s).unwrap_or(usual_s);
        if allowed_s > held_s.max(STOPPED_AFTER_S) && matches!(judge.standing(lease), Standing::Normal) {
            found.insert(job_type, LongRun { lease, allowed_s });
        }
    }
    if facts.rows_at_work() > 0 {
        for lease in facts.sample.shown_leases().current().into_iter().flatten() {
            let held_s = held_s(facts, lease).unwrap_or(0.0);
            if let Some(allowed_s) = configured_s(facts, lease, held_s)
                && allowed_s > held_s.max(STOPPED_AFTER_S)
            {
                found.insert(&lease.job_type, LongRun { lease, allowed_s });
            }
        }
    }
    found.into_values().collect()
}

/// Whether a job of this type may take many minutes, by `longest_run` or by its past.
pub(super) fn is_long(facts: Facts<'_>, job_type: &str) -> bool {
    facts.run_limit(job_type).unwrap_or_else(|| usual_run_s(facts, job_type)) > STOPPED_AFTER_S
}

/// The new run time of a type that has slowed down isn't usual. Beside a busy queue, only the type's record goes back far enough.
fn usual_run_s(facts: Facts<'_>, job_type: &str) -> f64 {
    let before_slowdown_s = seen_slowdown(facts, job_type).map(|slowed| slowed.usual_s);
    let longest_s = before_slowdown_s.or(facts.flow_of(job_type).longest_run_s);
    longest_s.or_else(|| facts.record_of(job_type)?.usual_run_s).unwrap_or(0.0)
}

/// The user's `longest_run`. If it's set for the whole table, it doesn't show that a job which has just begun will be long.
fn configured_s(facts: Facts<'_>, lease: &Lease, held_s: f64) -> Option<f64> {
    let limit = facts.run_limit(&lease.job_type);
    let of_table = facts.sample.ways.limit(None, |limits| limits.longest_run_s);
    limit.filter(|_| limit != of_table || held_s > JUST_NOW_S)
}

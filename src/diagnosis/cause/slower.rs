//! Have the runs of a type become slow, by the table's record or by the leases that pgwake has watched?
//!
//! They have if they take three times as long as usual. Of several such types, the one that costs its workers most time counts.
//!
//! Example: reports take 17 s in place of 0.3 s. They hold no lease for long enough to be stuck, and still keep the others waiting.

use super::line::Line;
use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::jobs::type_flow::{seen_slowdown, seen_types};
use crate::model::constants::{SLOWER, STOPPED_AFTER_S};
use crate::model::{Slowed, TypeRecord};

pub(super) struct SlowerType<'a> {
    pub job_type: &'a str,
    pub slowed: Slowed,
}

/// How long most runs of a type take, outside an incident.
pub(super) fn typical_run_s(facts: Facts<'_>, job_type: &str) -> Option<f64> {
    let recorded_s = facts.record_of(job_type).and_then(|record| record.usual_run_s);
    recorded_s.or_else(|| Some(seen_slowdown(facts, job_type)?.usual_s))
}

pub(super) fn find<'a>(line: &Line<'a>) -> Option<SlowerType<'a>> {
    let facts = line.facts;
    if line.waited_s() <= facts.shortest_patience(None) {
        return None;
    }
    let mut slowest: Option<(f64, &TypeRecord)> = None;
    for record in facts.type_records() {
        let (Some(run_s), Some(usual_s)) = (record.run_s, record.usual_run_s) else { continue };
        let runs_now =
            record.last_success.is_some_and(|at| facts.ago_s(at) <= STOPPED_AFTER_S.max(run_s * 2.0));
        let added_s = (run_s - usual_s) * record.last_hour.successes.unwrap_or(0) as f64;
        if runs_now
            && run_s >= usual_s.max(0.05) * SLOWER
            && slowest.is_none_or(|(most_s, _)| added_s > most_s)
            && line.has_type(&record.job_type)
        {
            slowest = Some((added_s, record));
        }
    }
    if let Some((_, record)) = slowest {
        let slowed = Slowed { run_s: record.run_s?, usual_s: record.usual_run_s? };
        return Some(SlowerType { job_type: &record.job_type, slowed });
    }
    let mut slowest: Option<SlowerType<'_>> = None;
    for seen in seen_types(facts).iter().filter(|seen| seen.slowed.is_some()) {
        if let Some(slowed) = seen_slowdown(facts, &seen.job_type)
            && slowest.as_ref().is_none_or(|it| slowed.run_s > it.slowed.run_s)
            && line.has_type(&seen.job_type)
        {
            slowest = Some(SlowerType { job_type: &seen.job_type, slowed });
        }
    }
    slowest
}

//! One account of each type's recent runs, from the table's record and from the leases that pgwake saw.

use std::collections::BTreeSet;

use crate::diagnosis::state::facts::Facts;
use crate::model::constants::{RECORDED_RUNS, SEEN_RUNS, STOPPED_AFTER_S};
use crate::model::{SeenRuns, Slowed, TypeOutcomes};

/// All times are in seconds.
#[derive(Clone, Copy, Debug)]
pub(in crate::diagnosis) struct TypeFlow {
    /// Since a job was last known to run.
    pub ran_ago_s: Option<f64>,
    pub longest_run_s: Option<f64>,
    /// The same, if enough jobs ran to call it usual.
    pub usual_run_s: Option<f64>,
    /// From due to start, or to the end where the table has no start.
    pub longest_wait_s: Option<f64>,
}

impl<'a> Facts<'a> {
    pub(in crate::diagnosis) fn flow_of(&self, job_type: &str) -> TypeFlow {
        let nothing = TypeOutcomes::default();
        let recorded = recorded_types(*self).iter().find(|of| of.job_type == job_type).unwrap_or(&nothing);
        let seen = seen_types(*self).iter().find(|of| of.job_type == job_type);
        let longest_run_s = recorded
            .longest_run_s
            .into_iter()
            .chain(seen.map(|seen| seen.longest_s))
            .max_by(f64::total_cmp);
        let mut usual_run_s = None;
        if recorded.runs >= RECORDED_RUNS || seen.is_some_and(|seen| seen.runs >= SEEN_RUNS) {
            usual_run_s = longest_run_s;
        } else if recorded.runs == 0 && recorded.outcomes.last_minute.succeeded >= RECORDED_RUNS {
            // Where finished jobs have no start, none has run for longer than from its due time to its end.
            usual_run_s = recorded.longest_wait_s.filter(|seconds| *seconds > 0.0);
        }
        let last_left = self.sample.row_locks.as_ref().and_then(|locks| locks.last_left.get(job_type));
        let last_seen = seen.map(|seen| seen.last).max(last_left.copied());
        let seen_ago_s = last_seen.map(|at| (self.sample.taken_at - at).as_seconds_f64());
        TypeFlow {
            ran_ago_s: seen_ago_s.into_iter().chain(recorded.outcomes.last_end_s()).min_by(f64::total_cmp),
            longest_run_s,
            usual_run_s,
            longest_wait_s: recorded.longest_wait_s,
        }
    }

    /// The types of one of the library's queues that wait, run or have run lately.
    pub(crate) fn types_of_queue(&self, queue: &str) -> BTreeSet<&str> {
        let mut names: BTreeSet<&str> = types_that_ran(*self).collect();
        names.extend(self.ready_types().map(|of| of.job_type.as_str()));
        names.extend(self.leases().iter().map(|lease| lease.job_type.as_str()));
        let scheduled = self.sample.groups.scheduled().value();
        names.extend(scheduled.into_iter().flat_map(|all| &all.types).map(|of| of.job_type.as_str()));
        let recorded = self.type_records().iter().filter(|of| of.last_day.successes > Some(0));
        names.extend(recorded.map(|of| of.job_type.as_str()));
        names.retain(|name| {
            name.strip_prefix(queue).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
        });
        names
    }

    /// Jobs per second that become due.
    pub(in crate::diagnosis) fn inflow(&self) -> Option<f64> {
        let became_due = &self.sample.activity.became_due;
        if became_due.failure().is_some() {
            return None;
        }
        became_due.current().copied().or(self.trend.now.arrived)
    }
}

pub(in crate::diagnosis) fn recorded_types<'a>(facts: Facts<'a>) -> &'a [TypeOutcomes] {
    facts.sample.activity.attempts.value().map_or(&[], |attempts| &attempts.types)
}

pub(in crate::diagnosis) fn seen_types<'a>(facts: Facts<'a>) -> &'a [SeenRuns] {
    facts.sample.activity.pace.as_ref().map_or(&[], |pace| &pace.runs)
}

/// By the leases that pgwake has watched, for a type whose runs the table doesn't record.
pub(in crate::diagnosis) fn seen_slowdown(facts: Facts<'_>, job_type: &str) -> Option<Slowed> {
    let seen = seen_types(facts).iter().find(|seen| seen.job_type == job_type)?;
    let is_recorded = facts.record_of(job_type).is_some_and(|record| record.usual_run_s.is_some());
    seen.slowed
        .filter(|slowed| !is_recorded && facts.ago_s(seen.last) <= STOPPED_AFTER_S.max(slowed.run_s * 2.0))
}

/// A type may come twice.
pub(in crate::diagnosis) fn types_that_ran(facts: Facts<'_>) -> impl Iterator<Item = &str> {
    let recorded = recorded_types(facts).iter().map(|of| of.job_type.as_str());
    recorded.chain(seen_types(facts).iter().map(|seen| seen.job_type.as_str()))
}

/// A run of this type began within these seconds. One that has ended may have taken as long as the longest.
pub(in crate::diagnosis) fn started_s(facts: Facts<'_>, job_type: &str) -> Option<f64> {
    let flow = facts.flow_of(job_type);
    let interval_s = facts.sample.cost.interval_ms as f64 / 1e3;
    let ended_ago_s = recorded_end_s(facts, job_type).or(flow.ran_ago_s.map(|ago_s| ago_s + interval_s));
    let own = facts.leases().iter().filter(|lease| lease.job_type == job_type);
    let runs_s = own.filter_map(|lease| lease.known_run_s(facts.sample.taken_at));
    let usual_s = facts.record_of(job_type).and_then(|record| record.usual_run_s);
    let run_s = flow.longest_run_s.unwrap_or(0.0).max(usual_s.unwrap_or(0.0));
    runs_s.chain(ended_ago_s.map(|ago_s| ago_s + run_s)).reduce(f64::min)
}

/// Seconds since the type's last end, if the table records all. A lease is seen to go up to one sample later.
fn recorded_end_s(facts: Facts<'_>, job_type: &str) -> Option<f64> {
    let attempts = facts.sample.activity.attempts.current().filter(|all| all.has_successes)?;
    attempts.types.iter().find(|of| of.job_type == job_type)?.outcomes.last_end_s()
}

/// Whether two hints agree that jobs get done.
pub(in crate::diagnosis) fn probably_moves(facts: Facts<'_>) -> bool {
    facts.sample.activity.pace.as_ref().is_some_and(|pace| pace.seems_to_move) && facts.has_worker_session()
}

/// Whether enough jobs of any type have ended to show that jobs do end here.
pub(in crate::diagnosis) fn has_any_past(facts: Facts<'_>) -> bool {
    let seen: u64 = seen_types(facts).iter().map(|seen| seen.runs).sum();
    // A table may have the ends of jobs without their starts.
    let has_past = |of: &TypeOutcomes| {
        of.runs >= RECORDED_RUNS || of.runs == 0 && of.outcomes.last_success_s.is_some()
    };
    let vanished = facts.sample.activity.seen_ends.map_or(0, |seen| seen.lately.succeeded);
    seen.max(vanished) >= SEEN_RUNS || recorded_types(facts).iter().any(has_past)
}

/// Jobs per second that leave the backlog, whether they succeed or fail.
pub(in crate::diagnosis) fn outflow(facts: Facts<'_>) -> Option<f64> {
    Some(facts.trend.now.done? + facts.sample.table_rates().map_or(0.0, |table| table.failed))
}

//! Work that is owed although no job waits. For example, the workers have claimed the last 30 jobs, and all of them hang.

use chrono::{DateTime, Utc};

use super::record::{Owed, WorkRecord};
use crate::diagnosis::leases::standing::{LeaseJudge, Standing};
use crate::diagnosis::rule::since::Since;
use crate::diagnosis::state::facts::Facts;
use crate::model::constants::{FEW_FAILED, FRESH_ATTEMPTS, MANY_STUCK, STOPPED_AFTER_S};
use crate::model::{Lease, Repeater, Rescuer};

/// Nothing takes a job from its worker sooner.
const QUICKEST_REAPER_S: f64 = 2.0;

/// The leases of the table, or of one named queue.
#[derive(Clone, Copy)]
pub(super) struct Running<'a, 'list> {
    pub leases: &'list [&'a Lease],
    pub last_work: Option<DateTime<Utc>>,
}

/// Since when many jobs have been stuck, or a job that workers should take over. Jobs that began before the last
/// success don't count, or they would page in each idle hour.
pub(super) fn owe_for_leases<'a>(
    facts: Facts<'a>,
    record: &mut WorkRecord,
    running: Running<'a, '_>,
    judge: &mut LeaseJudge<'a>,
) {
    let Running { leases, last_work } = running;
    let is_due = facts.rescuer() == Some(Rescuer::Claim) && facts.sample.ways.lease_assumption.is_none();
    let mut due_s = None;
    let mut stuck_s = Vec::new();
    let mut restarted = Vec::new();
    for lease in leases.iter().copied().filter(|lease| facts.is_awaited(lease)) {
        let expired_s = lease.expires.filter(|_| lease.has_lapsed(facts.sample.taken_at));
        let expired_s = expired_s.map(|at| facts.ago_s(at));
        if is_due && lease.expires > last_work && expired_s > due_s {
            due_s = expired_s;
        }
        if lease.known_start() < last_work {
            continue;
        }
        match judge.standing(lease) {
            Standing::Long(run) => stuck_s.push(run.seconds - run.limit.seconds),
            Standing::Expired | Standing::Orphaned(_) => stuck_s.extend(expired_s),
            Standing::Normal if comes_back_at_once(facts, lease) => {}
            Standing::Normal | Standing::Undated => continue,
        }
        if lease.attempts.is_some_and(|runs| runs > FRESH_ATTEMPTS) {
            restarted.push(lease);
        }
    }
    stuck_s.sort_by(|a, b| b.total_cmp(a));
    record.owe(Owed::ExpiredLease, due_s);
    record.owe(Owed::StuckJobs, stuck_s.get(MANY_STUCK - 1).copied());
    record.owe(Owed::RestartedJobs, owed_across_restarts_s(facts, &restarted));
}

/// Whether a job is handed out again and again, without a back-off. An application's own reaper may do that before
/// a run counts as long. A library's is slower, and its jobs may count their snoozes as attempts.
fn comes_back_at_once(facts: Facts<'_>, lease: &Lease) -> bool {
    let has_many_attempts = lease.attempts.is_some_and(|runs| runs >= Repeater::ATTEMPTS);
    let Some(scheduled) = facts.sample.groups.scheduled().current() else {
        return false;
    };
    let may_back_off =
        scheduled.more || scheduled.types.iter().any(|of| of.job_type == lease.job_type && of.retrying > 0);
    has_many_attempts && !may_back_off && facts.sample.ways.customs.may_restart_at_once
}

/// For how long several jobs have been stuck again and again. Whatever hands them out anew leaves them alone for at least
/// as long as the longest has run now, so each earlier run took that long, too.
fn owed_across_restarts_s(facts: Facts<'_>, restarted: &[&Lease]) -> Option<f64> {
    let runs_s = restarted.iter().filter_map(|lease| lease.known_run_s(facts.sample.taken_at));
    let longest_s = runs_s.max_by(f64::total_cmp)?.max(QUICKEST_REAPER_S);
    let mut attempts: Vec<i64> = restarted.iter().filter_map(|lease| lease.attempts).collect();
    attempts.sort_by(|a, b| b.cmp(a));
    Some((attempts.get(FEW_FAILED as usize - 1)? - 1) as f64 * longest_s)
}

/// The longest that a job has been due which was late when it started yet again. In a crash loop, a job leaves the line
/// with each start, and comes back.
pub(in crate::diagnosis) fn late_restart_s<'a>(
    facts: Facts<'_>,
    leases: impl IntoIterator<Item = &'a Lease>,
) -> Option<f64> {
    let now = facts.sample.taken_at;
    let mut longest_s: Option<f64> = None;
    for lease in leases {
        let (Some(due), Some(since)) = (lease.run.due, lease.since) else { continue };
        let resumed =
            facts.sample.resumed_s(&lease.job_type).and_then(|seconds| Since::before(now, seconds));
        let due = resumed.map_or(due, |resumed| resumed.at.max(due));
        let is_restarted = lease.attempts.is_some_and(|attempts| attempts > FRESH_ATTEMPTS);
        let was_late = (since - due).as_seconds_f64() > facts.wait_limit(Some(&lease.job_type));
        // An older run shows no loop.
        let is_new = facts.ago_s(since) < STOPPED_AFTER_S;
        if is_restarted && was_late && is_new {
            longest_s = Some(facts.ago_s(due).max(longest_s.unwrap_or(0.0)));
        }
    }
    longest_s
}

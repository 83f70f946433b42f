//! What may keep any job of the table waiting, and has its work come to a stop?

use super::evidence::{BlockingSession, FirstFailures, Obstacles, Stall, StallKind};
use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::jobs::failures::usual_error;
use crate::diagnosis::state::jobs::row_locks::hung_relay;
use crate::diagnosis::state::jobs::standstill::unusual_pause;
use crate::diagnosis::state::limits::{is_expected_run, shortest_long_run};
use crate::diagnosis::state::workers::presence::why_probably_no_worker;
use crate::diagnosis::state::workers::records::{is_none_ready_to_claim, why_probably_unserved};
use crate::model::constants::MANY_HELD;
use crate::model::{Lease, Quality};

pub(super) fn find(facts: Facts<'_>) -> Obstacles {
    let (activity, waits) = (&facts.sample.activity, facts.waits());
    let limit_s = waits.latest.limit_s;
    let retaken = facts.retaken_job();
    let relay = hung_relay(facts).filter(|_| retaken.is_none());
    let locker = facts.sample.evidence.locked_rows.current().and_then(|rows| rows.stuck_by()).or(relay);
    let pid = locker.and_then(|locker| locker.pid);
    Obstacles {
        session: (facts.is_blocked() || relay.is_some()).then_some(BlockingSession { pid }),
        retaken_type: retaken.map(|job| job.job_type.clone()),
        why_workers_are_gone: facts.about_missing_workers().or_else(|| why_probably_no_worker(facts)),
        are_late_jobs_held_back: waits.latest.is_late() && waits.longest_free_s <= limit_s,
        has_overdue_jobs: activity.overdue.current().is_some_and(|overdue| overdue.longest_s > limit_s),
        has_slow_claim: activity.slow_claims.is_current(),
        why_workers_idle: why_probably_unserved(facts),
        is_first_overtaken: activity.pace.as_ref().is_some_and(|pace| pace.is_first_overtaken),
        do_jobs_only_start: do_jobs_only_start(facts, limit_s),
        stall: stall(facts),
        failed_first: facts.failed_first().map(|failed| FirstFailures {
            jobs: failed.jobs,
            quality: Quality::of_list(failed.more),
            error: usual_error(facts, None),
            are_tried: facts.are_tried(failed),
        }),
    }
}

fn do_jobs_only_start(facts: Facts<'_>, limit_s: f64) -> bool {
    let Some(pace) = &facts.sample.activity.pace else { return false };
    let (Some(since), Some(last_start)) = (pace.only_restarts_since, pace.last_progress) else {
        return false;
    };
    facts.ago_s(since) > limit_s
        && (!facts.leases().is_empty() || (last_start - since).as_seconds_f64() > limit_s)
}

fn stall(facts: Facts<'_>) -> Option<Stall> {
    if facts.at_work() > Some(0) {
        return without_end(facts);
    }
    if !facts.hung_leases().is_empty()
        && let Some(hang) = without_end(facts).filter(|stall| stall.kind != StallKind::Undated)
    {
        return Some(hang);
    }
    without_start(facts)
}

fn without_start(facts: Facts<'_>) -> Option<Stall> {
    let still = facts.standstill().filter(|still| still.is_proven && !is_none_ready_to_claim(facts))?;
    Some(Stall { seconds: still.seconds, kind: StallKind::NoStart })
}

fn without_end(facts: Facts<'_>) -> Option<Stall> {
    // A job under a row lock of pgwake's worker ends at its time limit.
    if facts.sample.flow.done.current() > Some(&0.0) || facts.own_row_locks() > 0 {
        return None;
    }
    let leases = facts.leases();
    let stall = match piled_up_s(facts) {
        Some(seconds) => Stall { seconds, kind: StallKind::PilingUp },
        None if leases.iter().any(|lease| is_expected_run(facts, lease)) => return None,
        None => {
            let still = unusual_pause(facts, facts.waits().longest_free_s)?;
            let is_dated = still.is_proven || leases.iter().any(|lease| lease.since.is_some());
            Stall {
                seconds: still.seconds,
                kind: if is_dated { StallKind::NoEnd } else { StallKind::Undated },
            }
        }
    };
    (stall.seconds >= shortest_long_run(facts)).then_some(stall)
}

/// Jobs that have only started since the last one finished, as in a library where a failed job keeps its lease.
fn piled_up_s(facts: Facts<'_>) -> Option<f64> {
    let since = facts.sample.activity.pace.as_ref()?.only_restarts_since?;
    let unexpected = facts.leases().iter().filter(|lease| !is_expected_run(facts, lease));
    let starts = Vec::from_iter(unexpected.filter_map(Lease::known_start).filter(|start| *start > since));
    starts.iter().min().filter(|_| starts.len() as u64 >= MANY_HELD).map(|first| facts.ago_s(*first))
}

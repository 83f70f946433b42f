//! Workers are idle although jobs wait, or find most jobs without a wake-up.

use super::{Facts, Judged, finding};
use crate::diagnosis::constants::{NOT_ANNOUNCED, NOT_POLLED_S, PICK_UP_S};
use crate::diagnosis::rule::summary::{Step, Summary};
use crate::model::{BudgetState, WorkerRow};
use crate::text::{age, percent};

finding! {
    name: "wake-ups-missing",
    title: "wake-ups don't arrive",
    fires_when: "new jobs wait because workers get no wake-up",
    gauge: Gauge::None,
    level: Level::Warn,
    lasts: Lasts::Fact,
    began: Began::WhenFirstSeen,
    scope: Scope::Queue,
    needs: Needs::WaitingJobs,
    stops_claims: StopsClaims::Cause,
    may_be_lockout: true,
    folds: Folds::Under(Finding::stops_queue),
    rows: Rows::By(|_, row| vec![Summary { step: Step::Wake, ..row }]),
    leads_to: LeadsTo::WakeUps,
}

fn judge(facts: Facts<'_>) -> Judged {
    if facts.reports_no_workers() {
        return judge_library(facts);
    }
    let vitals = &facts.sample.vitals;
    let workers = facts.workers().unwrap_or_default();
    let is_silent =
        facts.heard.is_some_and(|heard| heard.is_silent && heard.longest_wait_s >= NOT_ANNOUNCED);
    // No wake-up is sent when a scheduled job becomes due. pgwake's workers track due times, but workers that use the
    // SQL functions may only poll.
    let are_idle =
        facts.is_idle() && facts.oldest() >= PICK_UP_S && workers.iter().any(|w| sleeps(facts, w));
    let listens = workers.iter().any(|worker| !worker.uses_sql());
    if listens && may_claim(facts) && (is_silent || are_idle) {
        let reason = if is_silent { "jobs arrive without a wake-up" } else { "workers are idle" };
        return Judged::bad(reason).because(format!(
            "{reason}, so workers find them by their fallback scan within {} · {}",
            age(facts.fallback_s),
            facts.waiting()
        ));
    }
    match vitals.fallback_share.current() {
        None => Judged::unread(&vitals.fallback_share),
        Some(None) => Judged::good("no jobs"),
        Some(Some(share)) => {
            Judged::bad_if(*share > facts.limits.fallback_share, percent(*share)).because(format!(
                "workers found {} of the new jobs without a wake-up, by their fallback scan",
                percent(*share)
            ))
        }
    }
}

/// Whether a worker is awake enough to report, but doesn't look for the jobs that wait. If no wake-up is sent, that
/// needs no proof. Otherwise the worker may as well be frozen, or claim in vain.
fn sleeps(facts: Facts<'_>, worker: &WorkerRow) -> bool {
    let reported_s = (facts.sample.taken_at - worker.seen_at).as_seconds_f64();
    let has_reported =
        reported_s + 1.0 < facts.oldest() && worker.idle_s.is_none_or(|idle| idle >= PICK_UP_S);
    has_reported || facts.heard.is_none_or(|heard| heard.per_second == 0.0)
}

/// Judges somebody else's queue. Its workers may well poll, so this needs a session that listens, and new jobs for which
/// the library's wake-up wasn't sent.
fn judge_library(facts: Facts<'_>) -> Judged {
    if !facts.sample.ways.always_wakes {
        return Judged::not_applicable("its workers may poll");
    }
    let sessions = facts.worker_sessions().unwrap_or_default();
    // A listener's last statement may be another one. But a worker that took jobs at once while wake-ups came, listens.
    let is_there =
        sessions.workers > 0 || facts.live_library_workers().is_some_and(|live| !live.is_empty());
    let was_woken = facts.heard.and_then(|heard| heard.wait_before_s).is_some_and(|wait| wait <= PICK_UP_S);
    let listens = sessions.listeners > 0 || is_there && was_woken;
    let is_silent = facts.heard.is_some_and(|heard| heard.is_silent);
    let waited = facts.quiet_s().map_or(facts.oldest_free(), |quiet| quiet.min(facts.oldest_free()));
    let is_idle = facts.at_work() == Some(0);
    // Each poll empties the queue, and the fault remains.
    let was_polled = was_woken
        && facts
            .heard
            .is_some_and(|heard| heard.wait_since_s >= NOT_POLLED_S && facts.oldest() < heard.wait_since_s);
    let jobs_wait = is_idle && waited >= NOT_POLLED_S || was_polled;
    if !(listens && is_silent && jobs_wait) || facts.is_blocked() {
        return Judged::good("no");
    }
    Judged::bad("jobs arrive without a wake-up").because(format!(
        "a worker listens, but jobs arrive without a wake-up and wait for its next poll · {}",
        facts.waiting()
    ))
}

/// Whether any worker could claim jobs now. If not, the wait has another cause, such as a lock or claim errors.
fn may_claim(facts: Facts<'_>) -> bool {
    let workers = facts.workers().unwrap_or_default();
    let has_budget = workers.iter().any(|w| w.types.is_empty() && w.budget != BudgetState::Waiting);
    let has_errors = facts.sample.vitals.claim_errors.current().copied().flatten().is_some_and(|e| e > 0.0);
    has_budget && !facts.is_blocked() && !has_errors
}

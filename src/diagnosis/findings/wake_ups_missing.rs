//! Workers are idle although jobs wait, or find most jobs without a wake-up.

use super::{Facts, Judged, Lasts, finding};
use crate::model::BudgetState;
use crate::text::{age, percent};

finding!("wake-ups-missing", "wake-ups don't arrive", Warn, Lasts::Fact);

/// When wake-ups work, an idle worker claims a job within this many seconds.
const NOT_WOKEN: f64 = 2.0;
/// Shorter limit on a job's wait, in seconds, for when pgwake's own listener receives no wake-ups either.
const NOT_ANNOUNCED: f64 = 0.5;
/// For another library's queue: the tolerated share of time in which jobs are due but nothing runs.
const IDLE_WAITS: f64 = 0.3;

fn judge(facts: Facts<'_>) -> Judged {
    if facts.reports_no_workers() {
        return judge_library(facts);
    }
    let vitals = &facts.sample.vitals;
    let workers = facts.workers().unwrap_or_default();
    let is_silent = facts.heard.is_some_and(|heard| heard.is_silent && heard.longest_wait_s >= NOT_ANNOUNCED);
    // No wake-up is sent when a scheduled job becomes due. pgwake's workers track due times, but workers that use the
    // SQL functions only poll every 30 s.
    let are_idle =
        facts.is_idle() && facts.oldest() >= NOT_WOKEN && workers.iter().any(|worker| !worker.uses_sql());
    if may_claim(facts) && (is_silent || are_idle) {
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

/// Judges another library's queue, whose workers send no heartbeats. If wake-ups are sent but jobs wait while nothing
/// runs, the workers aren't receiving the wake-ups.
fn judge_library(facts: Facts<'_>) -> Judged {
    let waits = &facts.sample.evidence.idle_waits;
    let Some(share) = waits.current() else { return Judged::unread(waits) };
    let is_announced = facts.heard.is_some_and(|heard| heard.per_second > 0.0);
    Judged::bad_if(is_announced && *share >= IDLE_WAITS && !facts.is_blocked(), percent(*share)).because(format!(
        "wake-ups are sent, but jobs wait until the next fallback scan · {}",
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

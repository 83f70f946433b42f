//! Whether wake-ups reach the workers, by their reports or else by their sessions.

use super::facts::Facts;
use crate::diagnosis::constants::{NOT_ANNOUNCED, NOT_POLLED_S, PICK_UP_S};
use crate::model::{BudgetState, Reading, WorkerRow};
use crate::text::age;

const UNANNOUNCED: &str = "jobs arrive without a wake-up";

pub(in crate::diagnosis) enum WakeUps<'a> {
    /// The workers may poll on purpose.
    Optional,
    Unremarkable,
    /// Jobs wait for lack of one.
    Missed {
        sign: &'static str,
        why: String,
    },
    /// The share of new jobs that were found without one.
    Counted(&'a Reading<Option<f64>>),
}

impl<'a> Facts<'a> {
    pub(in crate::diagnosis) fn wake_ups(&self) -> WakeUps<'a> {
        if self.reports_no_workers() {
            return by_sessions(*self);
        }
        let is_silent =
            self.heard.is_some_and(|heard| heard.is_silent && heard.longest_wait_s >= NOT_ANNOUNCED);
        // No wake-up is sent when a scheduled job becomes due. pgwake's workers track due times, but workers that use the
        // SQL functions may only poll.
        let are_idle = self.is_idle()
            && self.oldest() >= PICK_UP_S
            && self.sample.live_reports().any(|w| sleeps(*self, w));
        let listens = self.sample.live_reports().any(|worker| !worker.uses_sql());
        if listens && may_claim(*self) && (is_silent || are_idle) {
            let sign = if is_silent { UNANNOUNCED } else { "workers are idle" };
            let why = format!(
                "{sign}, so workers find them by their fallback scan within {}",
                age(self.fallback_s)
            );
            return WakeUps::Missed { sign, why };
        }
        WakeUps::Counted(&self.sample.vitals.fallback_share)
    }
}

/// Workers that don't report may well poll, so this needs a session that listens, and new jobs for which
/// the library's wake-up wasn't sent.
fn by_sessions(facts: Facts<'_>) -> WakeUps<'_> {
    if !facts.sample.ways.always_wakes {
        return WakeUps::Optional;
    }
    let sessions = facts.worker_sessions().unwrap_or_default();
    // A listener's last statement may be another one. But a worker that took jobs at once while wake-ups came, listens.
    let is_there = sessions.workers > 0 || facts.sample.live_workers().next().is_some();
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
        return WakeUps::Unremarkable;
    }
    let why = format!("a worker listens, but {UNANNOUNCED} and wait for its next poll");
    WakeUps::Missed { sign: UNANNOUNCED, why }
}

/// Whether a worker is awake enough to report, but doesn't look for the jobs that wait. If no wake-up is sent, that
/// needs no proof. Otherwise the worker may as well be frozen, or claim in vain.
fn sleeps(facts: Facts<'_>, worker: &WorkerRow) -> bool {
    let reported_s = (facts.sample.taken_at - worker.seen_at).as_seconds_f64();
    let has_reported =
        reported_s + 1.0 < facts.oldest() && worker.idle_s.is_none_or(|idle| idle >= PICK_UP_S);
    has_reported || facts.heard.is_none_or(|heard| heard.per_second == 0.0)
}

/// Whether any worker could claim jobs now. If not, the wait has another cause, such as a lock or claim errors.
fn may_claim(facts: Facts<'_>) -> bool {
    let has_budget =
        facts.sample.live_reports().any(|w| w.types.is_empty() && w.budget != BudgetState::Waiting);
    let has_errors = facts.sample.vitals.claim_errors.current().copied().flatten().is_some_and(|e| e > 0.0);
    has_budget && !facts.is_blocked() && !has_errors
}

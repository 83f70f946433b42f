//! The findings that `ignore` may name. A test compares these lists with the findings.

use super::validate::Checked;
use crate::text::did_you_mean;

#[rustfmt::skip]
pub(crate) const OF_TYPES: &[&str] = &[
    "broken", "failing", "falling-behind", "job-repeats", "job-runs-long", "jobs-blocked", "leases-expired",
    "leftovers", "never-claimed", "no-success", "no-worker", "nothing-finishes", "nothing-starts", "oldest-ready",
    "paused-jobs", "scheduled-overdue", "stopped", "type-waits", "very-late", "worker-gone",
];

#[rustfmt::skip]
pub(crate) const OF_QUEUES: &[&str] = &[
    "claim-slow", "claims-empty", "claims-fail", "connection-limit", "connections-full", "listener-not-reading",
    "listener-transaction", "no-profile", "notify-lock", "notify-queue-fills", "notify-queue-grows", "old-snapshot", "read-only",
    "reconnect-slow", "rows-locked", "table-locked", "unknown-state", "wake-ups-missing", "worker-stuck",
    "workers-throttled",
];

/// A named queue that nobody is meant to serve ignores these.
#[rustfmt::skip]
pub(crate) const OF_WAITING_JOBS: &[&str] = &[
    "stopped", "very-late", "oldest-ready", "type-waits", "leftovers", "falling-behind", "nothing-starts", "nothing-finishes",
    "no-worker",
];

/// A type that ignores one of these is no part of the queue's share of failures.
pub(crate) const OF_FAILURES: [&str; 2] = ["failing", "broken"];

/// These say that pgwake can't see the queue.
pub(crate) const NEVER: &[&str] = &["numbers-stale", "table-missing"];

pub(super) fn check(name: &str, is_of_type: bool) -> Checked<()> {
    if NEVER.contains(&name) {
        return Err(format!(
            "{name} can't be ignored, because nothing is known about the queue then; remove it"
        ));
    }
    if is_of_type && OF_QUEUES.contains(&name) {
        return Err(format!("{name} isn't about one type; put it in the limits of the queue"));
    }
    let all = [OF_TYPES, OF_QUEUES].concat();
    if !all.contains(&name) {
        return Err(format!(
            "no finding is called {name:?} (`pgwake runbook` lists them){}",
            did_you_mean(name, all)
        ));
    }
    Ok(())
}

//! Jobs are due, and nobody works on them.

use super::{Facts, Judged, Lasts, finding};
use crate::model::Trouble;
use crate::text::{ago, count, counted};

finding!("no-worker", "no worker alive", Critical, Lasts::Fact);

/// A worker whose last heartbeat is older than this many seconds can't account for recently finished jobs.
const RECENT: f64 = 20.0;

fn judge(facts: Facts<'_>) -> Judged {
    let s = facts.sample;
    let c = &s.counts;
    let Some(due) = facts.due() else {
        return Judged::unread(if c.ready.is_current() { &c.expired } else { &c.ready });
    };
    if due == 0 {
        return match s.evidence.row_security.current() {
            Some(true) => Judged::unknown(Trouble::hidden_rows().to_string()),
            _ => Judged::good("nothing due"),
        };
    }
    if facts.reports_no_workers() {
        let is_late = facts.oldest() > facts.fallback_s && !facts.is_blocked();
        return Judged::bad_if(facts.is_idle() && is_late, format!("{} due", count(due)))
            .because(format!("nothing runs, and nothing gets done · {}", facts.waiting()));
    }
    let Some(workers) = facts.workers() else { return Judged::unread(&s.workers) };
    if !workers.is_empty() {
        return Judged::good(format!("{} alive", count(workers.len() as u64)));
    }
    if facts.at_work().is_none_or(|jobs| jobs > 0) || is_done_by_others(facts) {
        return Judged::good("none reports, but jobs are worked on");
    }
    let last = s.workers.current().into_iter().flatten().max_by_key(|w| w.seen_at);
    let last = last.map_or_else(
        || "none was started, or all have ended".to_owned(),
        |w| format!("{} was last seen {}", w.name, ago((s.taken_at - w.seen_at).as_seconds_f64())),
    );
    let what = match c.ready.current() {
        Some(0) => format!("{} expired", counted(due, "lease")),
        _ => facts.waiting(),
    };
    Judged::bad(format!("{} due", count(due))).because(format!("{what} · {last}"))
}

/// Whether workers without heartbeats are finishing jobs. The rate is derived from counts, so a low rate may be noise.
fn is_done_by_others(facts: Facts<'_>) -> bool {
    let s = facts.sample;
    let has_recent_report = s
        .workers
        .current()
        .into_iter()
        .flatten()
        .any(|w| (s.taken_at - w.seen_at).as_seconds_f64() < RECENT);
    let arrived = s.flow.arrived.current().copied().unwrap_or(0.0);
    !has_recent_report && s.flow.done.current().is_some_and(|done| *done >= 0.5 && *done >= arrived / 10.0)
}

//! Jobs of one type are waiting, and either other types are getting done or no worker claims this type.

use super::{Facts, Judged, Lasts, finding};
use crate::model::TypeCount;
use crate::text::{age, count};

finding!("type-waits", "one type of job waits", Warn, Lasts::Fact);

/// A job type counts as skipped if it has waited this many times as long as any other type.
const SKIPPED: f64 = 10.0;
/// Tolerance for comparing two measurements of the same job's age, in seconds.
const SAME: f64 = 1.0;

fn judge(facts: Facts<'_>) -> Judged {
    let Some(backlog) = facts.backlog else {
        return Judged::not_applicable("jobs by type are read less often");
    };
    let Some(ready) = backlog.ready.current() else { return Judged::unread(&backlog.ready) };
    let oldest = |t: &TypeCount| t.edge.unwrap_or(0.0);
    let is_open = |t: &&TypeCount| !facts.pauses().iter().any(|pause| pause.covers(&t.job_type));
    // A type's oldest job may have been claimed since the backlog was read. If so, the sample has no job that old.
    let since = (facts.sample.taken_at - backlog.taken_at).as_seconds_f64();
    let first = facts.sample.vitals.oldest_ready.current();
    let still_waits =
        |t: &&TypeCount| first.is_none_or(|first| first.is_some_and(|age| age + SAME >= oldest(t) + since));
    let mut types: Vec<&TypeCount> = ready.types.iter().filter(is_open).filter(still_waits).collect();
    types.sort_by(|a, b| oldest(b).total_cmp(&oldest(a)));
    let Some(first) = types.first().filter(|t| oldest(t) > facts.limits.oldest_ready_s) else {
        return Judged::good("none");
    };
    let workers = facts.workers().unwrap_or_default();
    let is_claimed = workers.iter().any(|w| w.types.is_empty() || w.types.contains(&first.job_type));
    let next = types.get(1).map_or(0.0, |t| oldest(t));
    let is_done = facts.sample.flow.done.current().is_some_and(|done| *done > 0.0);
    let leases = facts.sample.leases.current().map_or(&[][..], Vec::as_slice);
    let is_running = leases.iter().any(|l| l.job_type == first.job_type);
    let is_skipped = is_done && !is_running && next * SKIPPED < oldest(first);
    let reason = match (workers.is_empty(), is_claimed) {
        (false, false) => "no worker claims this type",
        _ if is_skipped => "other types get done",
        _ => return Judged::good("none"),
    };
    let waited = age(oldest(first));
    Judged::bad(format!("{} for {waited}", first.job_type)).because(format!(
        "{} {} wait for up to {waited} · {reason}",
        count(first.jobs),
        first.job_type
    ))
}

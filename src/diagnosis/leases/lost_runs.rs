//! Why a job's runs end without a result: it kills its worker, or its lease ends while the worker lives.

use chrono::{DateTime, Utc};

use crate::diagnosis::state::facts::Facts;
use crate::model::{Repeater, RosterEntry};
use crate::text::count;

/// `ended without a result 3 times, …`.
pub(in crate::diagnosis) fn describe(facts: Facts<'_>, job: &Repeater) -> String {
    let times = count(job.lost_runs);
    let setting = facts.sample.ways.rescue.as_ref().and_then(|rescue| rescue.setting.as_deref());
    let cause = if has_holder_survived(facts, job) {
        "its worker lived on, so its lease is too short"
    } else if are_workers_older(facts, job) {
        "no worker has restarted, so its lease is probably too short"
    } else {
        let or_lease = setting.map_or_else(String::new, |setting| format!(", or outlast {setting}"));
        return format!("ended without a result {times} times, so it may kill its worker{or_lease}");
    };
    let longest = if facts.sample.ways.are_leases_renewed() { "pause between heartbeats" } else { "run" };
    let setting = setting.unwrap_or("the lease");
    format!(
        "ended without a result {times} times, but {cause}; {setting} must outlast the longest {longest}"
    )
}

/// Whether the process that had the previous run was still there when the current one began.
fn has_holder_survived(facts: Facts<'_>, job: &Repeater) -> bool {
    let Some(previous) = &job.previous_holder else { return false };
    let Some(lease) = facts.leases().iter().find(|lease| lease.id == job.id) else { return false };
    let roster = facts.roster();
    let mut rows = roster.on_record().filter(|worker| worker.name == *previous);
    lease.holder == *previous
        || rows.any(|worker| lease.since.is_some_and(|start| worker.last_heartbeat() > Some(start)))
}

/// Whether the same workers have been there since the job was created. One that it had killed would be dead, or have a successor.
fn are_workers_older(facts: Facts<'_>, job: &Repeater) -> bool {
    let Some(age_s) = job.age_s else { return false };
    let Some(read_at) = facts.sample.activity.repeats.at() else { return false };
    let is_older = |at: DateTime<Utc>| (read_at - at).as_seconds_f64() > age_s;
    let roster = facts.roster();
    // A job that names another holder may have killed it.
    if job.previous_holder.is_some()
        || roster
            .on_record()
            .any(|worker| worker.is_dead() && !worker.last_heartbeat().is_some_and(is_older))
    {
        return false;
    }
    let starts: Option<Vec<_>> = roster.alive().map(RosterEntry::process_start).collect();
    let youngest = starts.into_iter().flatten().max();
    youngest.or_else(|| facts.worker_sessions()?.last_listener_started).is_some_and(is_older)
}

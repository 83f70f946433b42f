//! Who is on the roster: the workers with a row or a lease in the sample, and some that had one lately.

use std::collections::HashMap;

use chrono::{DateTime, TimeDelta, Utc};

use super::locks::LockSpan;
use super::worker::{Listing, RosterEntry, WorkerRecord};
use crate::model::{Reading, Sample, Trouble, bounds};

/// A worker with short jobs would otherwise come and go with every sample. The graphs usually go back this far.
const HOLDER_KEPT_FOR: TimeDelta = TimeDelta::minutes(15);
pub(super) const LEAVER_KEPT_FOR: TimeDelta = TimeDelta::hours(1);
/// Of the workers that the sample doesn't have, the newest stay. Some take a new name for each job.
pub(super) const MOST_REMEMBERED: usize = 200;

/// A name may have a row for each role.
pub(super) type Key<'a> = (&'a str, Option<&'a str>);

pub(super) fn by_key(workers: &[RosterEntry]) -> HashMap<Key<'_>, &RosterEntry> {
    workers.iter().map(|worker| ((worker.name.as_str(), worker.role()), worker)).collect()
}

/// Their statuses aren't set yet.
pub(super) fn list(before: &[RosterEntry], sample: &Sample, lock: Option<LockSpan>) -> Vec<RosterEntry> {
    let now = sample.taken_at;
    let mut earlier = by_key(before);
    // A step back in time doesn't know what came later.
    earlier
        .retain(|_, old| old.first_listed <= now && (old.last_listed <= now || old.is_known_by_leases()));
    let mut workers = with_rows(sample, lock);
    for worker in &mut workers {
        if let Some(old) = earlier.get(&(worker.name.as_str(), worker.role())).copied() {
            earlier.remove(&(old.name.as_str(), old.role()));
            carry_over(worker, old);
        }
    }
    let mut places: HashMap<String, usize> = HashMap::new();
    for (place, worker) in workers.iter().enumerate().filter(|(_, worker)| worker.role().is_none()) {
        places.insert(worker.name.clone(), place);
    }
    let claims = last_claims(sample);
    for holder in sample.shown_holders().value().into_iter().flatten() {
        let place = *places.entry(holder.name.clone()).or_insert(workers.len());
        if place == workers.len() {
            workers.push(match earlier.remove(&(holder.name.as_str(), None)) {
                Some(old) => without_row(old, sample),
                None => {
                    RosterEntry { name: holder.name.clone(), first_listed: now, ..RosterEntry::default() }
                }
            });
        }
        add_leases(&mut workers[place], claims.get(holder.name.as_str()).copied(), sample);
    }
    workers.extend(remembered(earlier.into_values(), sample));
    if before.iter().any(|old| old.last_listed > now) {
        for worker in &mut workers {
            worker.last_claim =
                worker.last_claim.filter(|at| *at <= now).max(claims.get(worker.name.as_str()).copied());
        }
    }
    workers
}

pub(super) fn with_rows(sample: &Sample, lock: Option<LockSpan>) -> Vec<RosterEntry> {
    let now = sample.taken_at;
    let entry = |record: WorkerRecord, is_read: bool| {
        let is_behind_lock = lock.is_some_and(|lock| record.is_held_up_by(lock, now));
        let listing = match (is_read, record.lived_at(now) || is_behind_lock) {
            (false, _) => Listing::Unread,
            (true, true) => Listing::Alive,
            (true, false) => Listing::Dead,
        };
        RosterEntry {
            name: record.name().to_owned(),
            record: Some(record),
            listing,
            first_listed: now,
            last_listed: now,
            was_dead: listing == Listing::Dead,
            is_behind_lock,
            ..RosterEntry::default()
        }
    };
    let mut workers = Vec::new();
    for row in sample.workers.value().into_iter().flatten() {
        workers.push(entry(WorkerRecord::Report(Box::new(row.clone())), sample.workers.is_current()));
    }
    for row in sample.library_workers.value().into_iter().flatten() {
        workers.push(entry(
            WorkerRecord::Heartbeat(Box::new(row.clone())),
            sample.library_workers.is_current(),
        ));
    }
    workers
}

fn carry_over(worker: &mut RosterEntry, old: &RosterEntry) {
    worker.first_listed = old.first_listed;
    worker.last_claim = old.last_claim;
    worker.was_dead |= worker.listing == Listing::Unread && old.was_dead;
    if let Some((row, old_row)) = worker.report().zip(old.report())
        && row.counters.claims_got > old_row.counters.claims_got
    {
        worker.last_claim = worker.last_claim.max(Some(row.seen_at));
    }
}

/// The newest start among each holder's leases.
fn last_claims(sample: &Sample) -> HashMap<&str, DateTime<Utc>> {
    let mut claims: HashMap<&str, DateTime<Utc>> = HashMap::new();
    for lease in sample.shown_leases().value().into_iter().flatten() {
        if let Some(start) = lease.known_start().filter(|_| lease.is_start_known()) {
            let last = claims.entry(&lease.holder).or_insert(start);
            *last = start.max(*last);
        }
    }
    claims
}

fn add_leases(worker: &mut RosterEntry, last_start: Option<DateTime<Utc>>, sample: &Sample) {
    worker.last_listed = sample.taken_at;
    if sample.has_all_leases() {
        worker.last_claim = worker.last_claim.max(last_start);
    } else if worker.report().is_none() {
        // Its newer leases weren't read.
        worker.last_claim = None;
    }
    if matches!(worker.listing, Listing::Removed(at) if worker.last_claim > Some(at)) {
        worker.listing = Listing::Never;
        worker.record = None;
    }
}

/// A worker of the previous roster that has no row in this sample.
fn without_row(old: &RosterEntry, sample: &Sample) -> RosterEntry {
    let is_absent = match &old.record {
        Some(WorkerRecord::Report(_)) => is_whole(&sample.workers),
        _ => is_whole(&sample.library_workers),
    };
    let listing = match old.listing {
        Listing::Never | Listing::Removed(_) => old.listing,
        _ if is_absent => Listing::Removed(sample.taken_at),
        _ => Listing::Unread,
    };
    RosterEntry { listing, ..old.clone() }
}

/// Whether a worker that's missing from this list has no row.
pub(super) fn is_whole<T>(rows: &Reading<Vec<T>>) -> bool {
    match rows.current() {
        Some(rows) => rows.len() < bounds::WORKERS,
        None => {
            matches!(rows.trouble(), Some(Trouble::NotApplicable(_) | Trouble::Missing))
                && !rows.is_unread()
        }
    }
}

fn remembered<'a>(absent: impl Iterator<Item = &'a RosterEntry>, sample: &Sample) -> Vec<RosterEntry> {
    let mut kept: Vec<&RosterEntry> = Vec::new();
    for old in absent {
        let kept_for = if old.is_known_by_leases() { HOLDER_KEPT_FOR } else { LEAVER_KEPT_FOR };
        if sample.taken_at - old.last_listed < kept_for
            || has_work_stood_since(old, sample)
            || old.status.is_missing() && is_incident_open(sample)
        {
            kept.push(old);
        }
    }
    kept.sort_by(|a, b| (b.last_listed, &a.name).cmp(&(a.last_listed, &b.name)));
    kept.into_iter().take(MOST_REMEMBERED).map(|old| without_row(old, sample)).collect()
}

/// Whether jobs have waited or been left for so long that somebody may ask who has gone.
pub(super) fn is_incident_open(sample: &Sample) -> bool {
    const WAITED_S: f64 = 10.0;
    sample.vitals.oldest_ready.value().copied().flatten() >= Some(WAITED_S)
        || sample.counts.expired.value() > Some(&0)
}

/// Whether jobs wait, and none has moved since this worker was last there.
fn has_work_stood_since(worker: &RosterEntry, sample: &Sample) -> bool {
    let last_progress = sample.activity.pace.as_ref().and_then(|pace| pace.last_progress);
    sample.counts.ready.value() > Some(&0)
        && last_progress.is_some_and(|at| at - worker.last_listed < TimeDelta::minutes(1))
}

//! Remembers who held leases lately, and their last claims. A worker with short jobs would otherwise come and go with every sample.

use std::collections::{BTreeMap, HashMap};

use chrono::{DateTime, TimeDelta, Utc};

use crate::model::{Holder, Lease, Sample};

const KEPT_FOR: TimeDelta = TimeDelta::minutes(5);
/// Some workers take a new name for each job.
const MOST: usize = 200;

/// What the leases of one sample say about one worker.
#[derive(Clone, Copy)]
pub(super) struct Holds<'a> {
    pub oldest: &'a Lease,
    pub last_claim: Option<DateTime<Utc>>,
}

/// Empty if only some of the leases were read.
pub(super) fn holds_by_worker(sample: &Sample) -> HashMap<&str, Holds<'_>> {
    let mut all = HashMap::new();
    if !sample.has_all_leases() {
        return all;
    }
    for lease in sample.shown_leases().value().into_iter().flatten() {
        let holds = all.entry(lease.holder.as_str()).or_insert(Holds { oldest: lease, last_claim: None });
        if lease.known_start() < holds.oldest.known_start() {
            holds.oldest = lease;
        }
        if lease.is_start_known() {
            holds.last_claim = holds.last_claim.max(lease.known_start());
        }
    }
    all
}

#[derive(Clone, Debug, Default)]
pub(in crate::tui::state) struct SeenHolders {
    by_name: BTreeMap<String, Seen>,
    has_named: bool,
    has_unnamed: bool,
}

#[derive(Clone, Debug, Default)]
struct Seen {
    first: DateTime<Utc>,
    last: DateTime<Utc>,
    last_claim: Option<DateTime<Utc>>,
    /// The claims with jobs in its last report.
    claims: Option<i64>,
    /// Such a worker has stopped when its row is gone.
    sends_heartbeats: bool,
}

impl SeenHolders {
    pub(in crate::tui::state) fn note(&mut self, sample: &Sample) {
        let now = sample.taken_at;
        self.by_name.retain(|_, seen| (now - seen.last).abs() < KEPT_FOR);
        let holds = holds_by_worker(sample);
        for holder in sample.shown_holders().current().into_iter().flatten() {
            self.has_named |= Holder::is_name(&holder.name);
            self.has_unnamed |= !Holder::is_name(&holder.name);
            let Some(seen) = self.see(&holder.name, now) else { continue };
            if let Some(holds) = holds.get(holder.name.as_str()) {
                seen.last_claim = seen.last_claim.max(holds.last_claim);
            } else if seen.claims.is_none() {
                // Its newer leases weren't read.
                seen.last_claim = None;
            }
        }
        for row in sample.workers.current().into_iter().flatten() {
            let Some(seen) = self.see(&row.name, now) else { continue };
            seen.sends_heartbeats = true;
            let claims = row.counters.claims_got;
            if seen.claims.replace(claims).is_some_and(|before| before < claims) {
                seen.last_claim = seen.last_claim.max(Some(row.seen_at));
            }
        }
        for worker in sample.library_workers.current().into_iter().flatten() {
            if let Some(seen) = self.see(&worker.name, now) {
                seen.sends_heartbeats = true;
            }
        }
    }

    fn see(&mut self, name: &str, now: DateTime<Utc>) -> Option<&mut Seen> {
        if self.by_name.len() < MOST && !self.by_name.contains_key(name) {
            self.by_name.insert(name.to_owned(), Seen { first: now, ..Seen::default() });
        }
        let seen = self.by_name.get_mut(name)?;
        seen.last = now;
        Some(seen)
    }

    /// The workers that were known by their leases alone at this time, which may be in the past.
    pub(super) fn without_heartbeats(&self, at: DateTime<Utc>) -> impl Iterator<Item = &str> {
        let known = self.by_name.iter().filter(move |(_, seen)| !seen.sends_heartbeats && seen.first <= at);
        known.map(|(name, _)| name.as_str())
    }

    pub(super) fn last_claim(&self, name: &str, at: DateTime<Utc>) -> Option<DateTime<Utc>> {
        let seen = self.by_name.get(name)?;
        seen.last_claim.filter(|claim| *claim <= at || seen.last <= at)
    }

    /// Whether the worker's reports would have shown any claim after this one. Leases miss the jobs between two samples.
    pub(super) fn knows_claims_after(&self, name: &str, claim: DateTime<Utc>) -> bool {
        self.by_name.get(name).is_some_and(|seen| seen.claims.is_some() && seen.first <= claim)
    }

    /// Whether there were leases, and none of them named its worker.
    pub(super) fn are_all_unnamed(&self) -> bool {
        self.has_unnamed && !self.has_named
    }
}

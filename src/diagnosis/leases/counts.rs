//! The stuck leases of a sample: how many there are, and which.

use std::collections::{HashMap, HashSet};

use chrono::{DateTime, Utc};

use super::standing::{LeaseJudge, Standing};
use crate::diagnosis::rule::finding::Level;
use crate::diagnosis::rule::since::Since;
use crate::diagnosis::state::facts::Facts;
use crate::model::{Reading, Sample};

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct LeaseCounts {
    /// Their worker counts as dead.
    pub orphaned: u64,
    /// The others whose lease has ended.
    pub expired: u64,
    pub long: u64,
    /// Those that can't be judged yet.
    pub undated: u64,
}

impl LeaseCounts {
    pub(crate) fn abandoned(&self) -> u64 {
        self.orphaned + self.expired
    }

    pub(crate) fn stuck(&self) -> u64 {
        self.abandoned() + self.long
    }
}

/// Abandoned leases are critical, and long ones get a warning.
#[derive(Debug, Default)]
pub(crate) struct StuckLeases {
    pub by_job: HashMap<String, Level>,
    /// When each job became stuck, which may be long before pgwake noticed.
    pub since: HashMap<String, DateTime<Utc>>,
    /// The worst level among each worker's leases.
    pub by_holder: HashMap<String, Level>,
    pub types: HashSet<String>,
    /// The jobs whose worker is proven to be gone.
    pub of_dead_workers: HashSet<String>,
    /// A lower bound if not all leases were read, unless all of them have expired.
    pub counts: Reading<LeaseCounts>,
}

fn with_unlisted(mut listed: LeaseCounts, sample: &Sample) -> Reading<LeaseCounts> {
    let is_cut = sample.activity.are_leases_cut || !sample.has_all_leases();
    if !sample.leases.is_current() || !is_cut {
        return sample.leases.map(|_| listed);
    }
    let expired = sample.counts.expired.current().copied().unwrap_or(0);
    listed.expired = listed.expired.max(expired.saturating_sub(listed.orphaned + listed.long));
    let are_all_counted = sample.counts.running.exact_value() == Some(&listed.abandoned());
    let count = if are_all_counted { Reading::exact } else { Reading::at_least };
    count(listed, sample.taken_at)
}

pub(in crate::diagnosis) fn stuck_leases(facts: Facts<'_>) -> StuckLeases {
    let mut stuck = StuckLeases::default();
    let mut counts = LeaseCounts::default();
    let roster = facts.roster();
    let mut judge = LeaseJudge::new(facts);
    for lease in facts.sample.leases.value().into_iter().flatten() {
        let standing = judge.standing(lease);
        let level = match standing {
            Standing::Orphaned(death) => {
                counts.orphaned += 1;
                if death.is_proven() {
                    stuck.of_dead_workers.insert(lease.id.clone());
                }
                Level::Critical
            }
            Standing::Expired => {
                counts.expired += 1;
                Level::Critical
            }
            Standing::Long(_) => {
                counts.long += 1;
                Level::Warn
            }
            Standing::Undated => {
                counts.undated += 1;
                continue;
            }
            Standing::Normal => continue,
        };
        // A lease from an earlier read may have been renewed since.
        if facts.sample.leases.is_current() {
            stuck.by_job.insert(lease.id.clone(), level);
            let now = facts.sample.taken_at;
            let since = match standing {
                Standing::Long(run) => Since::before(now, run.seconds - run.limit.seconds).map(|it| it.at),
                Standing::Orphaned(_) => roster.of_lease(lease).since,
                _ => lease.expires,
            };
            stuck.since.insert(lease.id.clone(), since.unwrap_or(now));
            stuck.types.insert(lease.job_type.clone());
            let worst = stuck.by_holder.entry(lease.holder.clone()).or_insert(level);
            *worst = level.max(*worst);
        }
    }
    // Of thousands of leases only some are listed, but the sums cover all.
    for holder in facts.sample.holders.current().into_iter().flatten() {
        let is_held_up = holder.next_expiry.is_some_and(|at| roster.does_lock_explain(at));
        if holder.expired > 0 && !is_held_up || roster.is_dead(&holder.name) {
            stuck.by_holder.entry(holder.name.clone()).or_insert(Level::Critical);
        }
    }
    stuck.counts = with_unlisted(counts, facts.sample);
    stuck
}

//! Counts the stuck leases of a sample.

use super::facts::Facts;
use super::memo::Recent;
use super::stuck::{LeaseJudge, Standing};
use crate::model::Reading;

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct LeaseCounts {
    /// Their worker is proven to be gone.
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
}

impl Facts<'_> {
    /// A lower bound if not all leases were read.
    pub(crate) fn lease_counts(self) -> Reading<LeaseCounts> {
        match self.memo {
            Some(memo) => {
                memo.verdict("lease counts", Recent { heard: self.heard, trend: self.trend }, || {
                    count(self)
                })
            }
            None => count(self),
        }
    }
}

fn count(facts: Facts<'_>) -> Reading<LeaseCounts> {
    let sample = facts.sample;
    let mut judge = LeaseJudge::new(facts);
    let mut counts = LeaseCounts::default();
    for lease in sample.leases.value().into_iter().flatten() {
        match judge.standing(lease) {
            Standing::Orphaned(_) => counts.orphaned += 1,
            Standing::Expired => counts.expired += 1,
            Standing::Long(_) => counts.long += 1,
            Standing::Undated => counts.undated += 1,
            Standing::Normal => {}
        }
    }
    if sample.leases.is_current() && (sample.activity.are_leases_cut || !sample.has_all_leases()) {
        let expired = sample.counts.expired.current().copied().unwrap_or(0);
        counts.expired = counts.expired.max(expired.saturating_sub(counts.orphaned + counts.long));
        return Reading::at_least(counts, sample.taken_at);
    }
    sample.leases.map(|_| counts)
}

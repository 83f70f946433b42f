//! Keeps thousands of leases and hundreds of workers from being sent every second.

use std::sync::Arc;
use std::time::{Duration, Instant};

use chrono::{DateTime, TimeDelta, Utc};

use crate::model::{Lease, Sample, WorkerRow};
use crate::queue::LeaseSummary;

/// Up to this many leases are always listed in full.
const FEW_LEASES: u64 = 300;
/// Lists are read again after a second for each so many rows, but at least every [`LONGEST_REST`].
const ROWS_PER_SECOND: f64 = 200.0;
const LONGEST_REST: Duration = Duration::from_millis(6_500);

#[derive(Clone, Debug)]
pub(super) enum LeaseList {
    Whole(Vec<Lease>),
    Summary(LeaseSummary),
}

impl LeaseList {
    pub(super) fn leases(&self) -> &[Lease] {
        match self {
            Self::Whole(leases) | Self::Summary(LeaseSummary { leases, .. }) => leases,
        }
    }

    fn rows(&self) -> usize {
        match self {
            Self::Whole(leases) => leases.len(),
            Self::Summary(summary) => summary.leases.len() + summary.holders.len(),
        }
    }
}

/// How a pass gets its leases and workers.
#[derive(Clone, Debug)]
pub(super) enum Lists {
    Whole,
    Summary { first: i64 },
    Known(Arc<KnownLists>),
}

#[derive(Debug)]
pub(super) struct KnownLists {
    pub leases: LeaseList,
    pub workers: Vec<WorkerRow>,
}

#[derive(Debug, Default)]
pub(super) struct LongLists {
    kept: Option<Kept>,
    /// Findings need each lease of a dead worker.
    pub has_dead_holder: bool,
}

#[derive(Debug)]
struct Kept {
    lists: Arc<KnownLists>,
    /// The argument of [`LongLists::choose`] for which they were read.
    first: Option<i64>,
    read_at: Instant,
    rest: Duration,
}

impl LongLists {
    /// `first` is the number of leases that the screen needs. `None`: all.
    pub(super) fn choose(&self, last: Option<&Sample>, first: Option<i64>) -> Lists {
        let has_many = last.is_some_and(|last| last.counts.running.current() > Some(&FEW_LEASES));
        let kept =
            self.kept.as_ref().filter(|kept| kept.first == first && kept.read_at.elapsed() < kept.rest);
        let is_short = |kept: &&Kept| matches!(kept.lists.leases, LeaseList::Summary(_));
        match (kept.filter(|kept| !(self.has_dead_holder && is_short(kept))), first) {
            (Some(kept), _) => Lists::Known(kept.lists.clone()),
            (None, Some(first)) if has_many && !self.has_dead_holder => Lists::Summary { first },
            (None, _) => Lists::Whole,
        }
    }

    /// Keeps long lists for a while, but never until a lease would seem expired or a worker dead.
    pub(super) fn keep(&mut self, lists: KnownLists, first: Option<i64>, now: DateTime<Utc>) {
        let rows = (lists.leases.rows() + lists.workers.len()) as f64;
        let rest = Duration::from_secs_f64(rows / ROWS_PER_SECOND).min(LONGEST_REST);
        let end = now + rest + TimeDelta::seconds(1);
        let would_change = lists.leases.leases().iter().any(|l| l.is_expired(end) && !l.is_expired(now))
            || lists.workers.iter().any(|worker| worker.is_alive(now) && !worker.is_alive(end));
        let is_worth_it = rest > Duration::from_secs(1) && first.is_some() && !would_change;
        self.kept =
            is_worth_it.then(|| Kept { lists: Arc::new(lists), first, read_at: Instant::now(), rest });
    }

    pub(super) fn forget(&mut self) {
        self.kept = None;
    }
}

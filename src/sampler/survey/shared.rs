//! What the surveys of one database share: their allowance, and their results, which the slow pass reads.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::time::sleep;

use super::allowance::{Allowance, Effort};
use crate::config::Sampling;
use crate::model::{JobState, Reading};
use crate::queue::{Queue, Scan};

/// Where the jobs of one state are.
#[derive(Clone, Debug)]
pub(super) struct Whereabouts {
    /// Paused jobs count, too.
    pub jobs: Reading<u64>,
    pub parts: Vec<Candidates>,
}

/// The pages of one scan that have jobs of a state, or may have.
#[derive(Clone, Debug)]
pub(super) struct Candidates {
    pub scan: Arc<Scan>,
    pub ranges: Vec<Range<u64>>,
    /// The pages that are really read for one page of a range.
    pub partitions: f64,
}

/// The result of a queue's last pass.
#[derive(Debug)]
pub(super) struct Published {
    /// With the places that its lists need.
    pub queue: Queue,
    pub failed: Reading<u64>,
    /// Only the states whose counts come from the pages.
    pub states: BTreeMap<JobState, Whereabouts>,
    pub sweeps: usize,
}

#[derive(Debug, Default)]
struct Shared {
    allowance: Allowance,
    queues: HashMap<String, Arc<Published>>,
    outdated: HashSet<String>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Surveys(Arc<Mutex<Shared>>);

impl Surveys {
    /// The queue as its last pass read it, with the places that its lists need.
    pub(in crate::sampler) fn queue(&self, opened: &Queue) -> Queue {
        match self.published(opened.name()) {
            Some(published) if published.queue.profile().relation() == opened.profile().relation() => {
                published.queue.clone()
            }
            _ => opened.clone(),
        }
    }

    /// Waits until a pass has read the queues whose lists need places, but no longer than `limit`.
    pub(in crate::sampler) async fn wait_for(&self, queues: &[Queue], limit: Duration) {
        let began = Instant::now();
        let is_awaited = |queue: &Queue| queue.needs_places() && self.published(queue.name()).is_none();
        while queues.iter().any(is_awaited) && began.elapsed() < limit {
            sleep(Duration::from_millis(50)).await;
        }
    }

    /// Whether any table is read by pages.
    pub(in crate::sampler) fn are_running(&self) -> bool {
        self.sweeps() > 0
    }

    pub(in crate::sampler) fn forget_queues(&self) {
        self.0.lock().queues.clear();
    }

    /// Makes the next pass start this queue's counts and rates anew, because an action has changed many of its jobs.
    pub(in crate::sampler) fn mark_outdated(&self, queue: String) {
        self.0.lock().outdated.insert(queue);
    }

    pub(in crate::sampler) fn take_outdated(&self, queue: &str) -> bool {
        self.0.lock().outdated.remove(queue)
    }

    pub(super) fn published(&self, queue: &str) -> Option<Arc<Published>> {
        self.0.lock().queues.get(queue).cloned()
    }

    pub(super) fn publish(&self, published: Published) {
        self.0.lock().queues.insert(published.queue.name().to_owned(), Arc::new(published));
    }

    pub(super) fn sweeps(&self) -> usize {
        self.0.lock().queues.values().map(|published| published.sweeps).sum()
    }

    pub(super) fn allowance(&self, sampling: &Sampling) -> Effort {
        self.0.lock().allowance.left(sampling, Instant::now())
    }

    pub(super) fn spend(&self, effort: Effort) {
        self.0.lock().allowance.spend(effort);
    }
}

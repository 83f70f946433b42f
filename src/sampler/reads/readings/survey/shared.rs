//! What the surveys of one database share: their allowance, the places that lists need, and requests to read again.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::sleep;

use super::allowance::{Allowance, Effort};
use crate::config::Sampling;
use crate::queue::Queue;

/// The result of a queue's last pass.
#[derive(Debug)]
struct Published {
    /// With the places that its lists need.
    queue: Queue,
    sweeps: usize,
}

#[derive(Debug, Default)]
struct Shared {
    allowance: Allowance,
    queues: HashMap<String, Arc<Published>>,
    outdated: HashSet<String>,
    recounts: watch::Sender<()>,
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

    /// Asks for a pass at once, because somebody has changed jobs. If they were many of the `outdated` queue, its counts
    /// and rates start anew.
    pub(in crate::sampler) fn recount(&self, outdated: Option<String>) {
        let mut shared = self.0.lock();
        shared.outdated.extend(outdated);
        shared.recounts.send_replace(());
    }

    pub(in crate::sampler) fn recounts(&self) -> watch::Receiver<()> {
        self.0.lock().recounts.subscribe()
    }

    pub(in crate::sampler) fn take_outdated(&self, queue: &str) -> bool {
        self.0.lock().outdated.remove(queue)
    }

    fn published(&self, queue: &str) -> Option<Arc<Published>> {
        self.0.lock().queues.get(queue).cloned()
    }

    pub(in crate::sampler) fn publish(&self, queue: Queue, sweeps: usize) {
        self.0.lock().queues.insert(queue.name().to_owned(), Arc::new(Published { queue, sweeps }));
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

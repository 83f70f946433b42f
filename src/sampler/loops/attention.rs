//! What a dashboard shows, so that its samplers read details only for that.

use std::collections::HashSet;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::watch;

use crate::model::{LeaseDetail, Sample};

/// Seconds after which a ready job may have a cause that only the slow pass shows.
const WAITS_S: f64 = 3.0;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Shown {
    /// `None`: all queues are read alike.
    pub queue: Option<String>,
    pub leases: LeaseDetail,
}

impl Shown {
    /// The number of leases that are listed if there are thousands. `None`: all.
    pub(in crate::sampler) fn first_leases(&self) -> Option<i64> {
        match self.leases {
            LeaseDetail::Few => Some(50),
            LeaseDetail::FirstPages => Some(LeaseDetail::FIRST_PAGES as i64),
            LeaseDetail::All => None,
        }
    }
}

/// Shared by the screen's side, the fast sampler and the slow one.
#[derive(Clone, Debug, Default)]
pub(crate) struct Attention {
    pub shown: watch::Sender<Shown>,
    /// The queues in which jobs wait.
    waiting: Arc<Mutex<HashSet<String>>>,
}

impl Attention {
    pub(super) fn note(&self, samples: &[Sample]) {
        let mut waiting = self.waiting.lock();
        for sample in samples {
            if sample.vitals.oldest_ready.current().copied().flatten() >= Some(WAITS_S) {
                waiting.insert(sample.queue.clone());
            } else {
                waiting.remove(&sample.queue);
            }
        }
    }

    pub(super) fn forget_queues(&self) {
        self.waiting.lock().clear();
    }

    pub(super) fn has_waiting(&self, queue: &str) -> bool {
        self.waiting.lock().contains(queue)
    }
}

//! What a dashboard shows, so that its samplers read details only for that.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::watch;

use crate::model::{Counts, JobState, LeaseDetail, Quality, Reading, Sample};

/// Seconds after which a ready job may have a cause that only the jobs by type show.
const WAITS_S: f64 = 3.0;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Shown {
    /// `None`: all queues are read alike.
    pub queue: Option<String>,
    pub leases: LeaseDetail,
}

impl Shown {
    /// The number of leases that are listed if there are thousands. `None`: all.
    pub(super) fn first_leases(&self) -> Option<i64> {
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
    newest: Arc<Mutex<HashMap<String, Newest>>>,
}

#[derive(Debug)]
struct Newest {
    counts: Counts,
    has_waiting: bool,
}

impl Attention {
    pub(super) fn note(&self, samples: &[Sample]) {
        let newest = |sample: &Sample| {
            let oldest = sample.vitals.oldest_ready.current().copied().flatten();
            let has_waiting = oldest.is_some_and(|seconds| seconds >= WAITS_S);
            (sample.queue.clone(), Newest { counts: sample.counts.clone(), has_waiting })
        };
        self.newest.lock().extend(samples.iter().map(newest));
    }

    pub(super) fn forget_queues(&self) {
        self.newest.lock().clear();
    }

    pub(super) fn has_waiting(&self, queue: &str) -> bool {
        self.newest.lock().get(queue).is_some_and(|newest| newest.has_waiting)
    }

    /// Whether the newest sample has counted no job in this state.
    pub(super) fn has_none(&self, queue: &str, state: JobState) -> bool {
        let is_zero =
            |count: &Reading<u64>| count.current() == Some(&0) && count.quality() == Quality::Exact;
        self.newest.lock().get(queue).is_some_and(|Newest { counts, .. }| match state {
            JobState::Scheduled => is_zero(&counts.scheduled),
            JobState::Running => is_zero(&counts.running),
            JobState::Failed => is_zero(&counts.failed),
            JobState::Cancelled => counts.cancelled.as_ref().is_some_and(is_zero),
            // Paused jobs aren't in the count of the ready ones.
            JobState::Ready | JobState::Blocked | JobState::Done => false,
        })
    }
}

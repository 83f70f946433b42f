//! The demo's recurring job. The queue stores no schedule, so pgwake learns its gap from the earlier runs.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use crate::postgres::{Error, Session};
use crate::queue::add_earlier_runs;

/// Types are listed by name, and a busier one should be selected at the start.
pub(super) const RECURRING_TYPE: &str = "tmp-cleanup";
const GAP_S: u64 = 10;
/// Ten minutes, which show that it comes like clockwork.
const EARLIER_RUNS: u64 = 62;

#[derive(Debug, Default)]
pub(super) struct Scheduler {
    is_stopped: AtomicBool,
    turn: AtomicU64,
}

impl Scheduler {
    pub(super) async fn add_past(session: &Session) -> Result<(), Error> {
        add_earlier_runs(session, RECURRING_TYPE, EARLIER_RUNS, GAP_S).await
    }

    pub(super) fn is_stopped(&self) -> bool {
        self.is_stopped.load(Ordering::Relaxed)
    }

    /// Stops or starts it, and says so.
    pub(super) fn switch(&self) -> String {
        if self.is_stopped.fetch_xor(true, Ordering::Relaxed) {
            "the scheduler runs again".to_owned()
        } else {
            format!("the scheduler has stopped; it added a {RECURRING_TYPE} job every {GAP_S} s")
        }
    }

    /// Whether to add a job, this long after the demo's start. A turn that was missed isn't made up for.
    pub(super) fn is_due(&self, since_start: Duration) -> bool {
        let turn = since_start.as_secs() / GAP_S;
        self.turn.swap(turn, Ordering::Relaxed) != turn && !self.is_stopped()
    }
}

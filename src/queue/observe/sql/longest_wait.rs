//! The tables in which the first job by due time may not be the one that has waited longest.

use crate::queue::profile::RowSource;
use crate::queue::sql::LibraryBuilder;

/// Where the index doesn't have the longest wait first, it's looked for among this many jobs.
pub(super) const UNORDERED_JOBS: u32 = 1_000;

impl LibraryBuilder<'_> {
    /// Whether the library puts off the due time of jobs that wait.
    pub(super) fn has_moving_due_times(&self) -> bool {
        self.l.job.waits_since.is_some() && self.p.layout.is_none() && self.p.library.is_some()
    }

    pub(super) fn may_begin_with_zero_times(&self, source: &RowSource) -> bool {
        self.l.stored_due.is_some() && source.order.is_none()
    }
}

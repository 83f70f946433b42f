//! The tables in which the first job by due time may not be the one that has waited longest.

use crate::model::JobState;
use crate::queue::profile::RowSource;
use crate::queue::sql::LibraryBuilder;

/// Where the index doesn't have the longest wait first, it's looked for among this many jobs.
pub(super) const UNORDERED_JOBS: u32 = 1_000;

impl LibraryBuilder<'_> {
    /// Whether the library puts off the due time of jobs that wait.
    pub(super) fn has_moving_due_times(&self) -> bool {
        self.l.job.waits_since.is_some() && self.p.is_written_in_sql()
    }

    /// The condition that one of the first ready jobs has waited for longer than its row shows.
    pub(super) fn has_put_off_job(&self) -> String {
        let Some(is_put_off) = &self.l.job.is_put_off else { return "false".to_owned() };
        let firsts = self.select_each(JobState::Ready, " union all ", |source| {
            format!("(select {is_put_off} from {} limit {UNORDERED_JOBS})", self.rows(source))
        });
        format!("exists (select from ({firsts}) p(is_put_off) where p.is_put_off)")
    }

    pub(super) fn may_begin_with_zero_times(&self, source: &RowSource) -> bool {
        self.l.stored_due.is_some() && source.order.is_none()
    }
}

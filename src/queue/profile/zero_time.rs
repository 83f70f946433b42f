//! Go and .NET write the year 1 for a time that isn't set, and others write 1970. Such a job waits since its creation.
//!
//! States, the order of claims and all reads through an index keep the stored value.

use super::Library;

/// A due time before this isn't set.
pub(in crate::queue) const FIRST_DUE_TIME: &str = "'1971-01-01'";

impl Library {
    pub(in crate::queue) fn allow_zero_due_times(&mut self) {
        let Some(due) = self.due_time().cloned() else { return };
        if self.job.created_at.as_ref() != Some(&due) && self.lease.until != due {
            self.stored_due = Some(due.clone());
            self.job.run_at = self.unless_zero(&due);
        }
    }

    /// The due time as an index has it.
    pub(in crate::queue) fn indexed_due(&self) -> &String {
        self.stored_due.as_ref().unwrap_or(&self.job.run_at)
    }

    /// A job has waited at least since its last change.
    pub(in crate::queue) fn unless_zero(&self, due: &str) -> String {
        if self.stored_due.is_none() {
            return due.to_owned();
        }
        let instead = self.job.created_at.as_deref().or(self.job.updated_at.as_deref()).unwrap_or("null");
        format!("(case when ({due}) < {FIRST_DUE_TIME} then {instead} else {due} end)")
    }
}

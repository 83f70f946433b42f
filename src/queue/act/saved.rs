//! What a give-up saves for its undo, and the rule by which the undo recognizes a job.
//!
//! An undo restores a row only if all of this holds:
//!
//! 1. It's still failed or cancelled, or still waits if it was postponed.
//! 2. It has the values that the give-up left.
//! 3. The same transaction wrote it, or those values include the time of the give-up.
//!
//! The third alone isn't enough, because after a fail-over another transaction can get the same number. And the first
//! two aren't, because a later give-up without a time leaves the same values.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::model::ShownJob;
use crate::postgres::Error;

/// The jobs that one transaction has given up, as they were before.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct SavedBatch {
    pub transaction: u64,
    pub were_running: bool,
    /// Whether the give-up wrote its time into the rows.
    #[serde(default)]
    pub has_time: bool,
    pub jobs: Vec<SavedJob>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct SavedJob {
    /// The id that finds the job after the give-up.
    pub id: String,
    pub(super) is_due: bool,
    pub(super) was: Value,
    /// The values of [`UndoColumns::key`] after the give-up.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) key: Vec<Option<String>>,
    /// `None` in format 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) left: Option<RowMark>,
}

/// What leads to the rows of these jobs. Their saved values may be large, and stay behind.
pub(super) fn addresses(jobs: &[SavedJob]) -> Value {
    jobs.iter().map(|job| json!({ "id": job.id, "key": job.key, "left": job.left })).collect()
}

/// Tells a row from all others, and from its own later versions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct RowMark {
    /// The oid of its table or partition, and its ctid. They're the quickest way to it, until the table is rewritten.
    pub table: u32,
    pub place: String,
    /// The transaction that wrote it.
    pub xmin: u32,
    /// A hash of [`UndoColumns::compared`].
    pub values: String,
}

/// A row that may be a saved job.
pub(super) struct Candidate {
    /// The job's index in its batch.
    pub of_job: usize,
    pub mark: RowMark,
    pub is_given_up: bool,
    /// See [`ShownJob::version`].
    pub version: String,
}

impl SavedBatch {
    pub(super) fn is_as_left(&self, row: &Candidate) -> bool {
        let Some(left) = &self.jobs[row.of_job].left else {
            // An xmin has the low 32 bits of a transaction's number.
            return row.is_given_up && row.mark.xmin == self.transaction as u32;
        };
        let is_same_version = row.mark.xmin == left.xmin;
        row.is_given_up && row.mark.values == left.values && (is_same_version || self.has_time)
    }
}

/// A saved job whose row is still as the give-up left it.
pub(crate) struct Restorable<'a> {
    pub(super) saved: &'a SavedJob,
    pub row: ShownJob,
}

impl Restorable<'_> {
    pub(crate) fn saved_bytes(&self) -> usize {
        self.saved.was.to_string().len()
    }
}

/// The columns by which a give-up marks its rows. Its file names them, because the profile may change.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct UndoColumns {
    /// Empty if jobs are found by the profile's `by_id`.
    pub(super) key: Vec<String>,
    pub(super) compared: Vec<String>,
}

#[derive(Clone)]
pub(super) struct SavedColumn {
    pub name: String,
    pub type_name: String,
    pub is_time: bool,
    /// Whether it's a time with fractions of a second.
    pub is_fine_time: bool,
}

/// The table's columns that a give-up and its undo use. All are empty if the give-up moves jobs.
pub(crate) struct UndoPlan {
    /// A give-up, or a postponement. That one leaves its jobs waiting, and never moves them.
    pub(crate) action: crate::model::JobAction,
    /// For an undo, these are all columns, because each saved job names its own.
    pub(super) written: Vec<SavedColumn>,
    pub(super) key: Vec<SavedColumn>,
    pub(super) compared: Vec<SavedColumn>,
}

impl UndoPlan {
    pub(crate) fn columns(&self) -> UndoColumns {
        let names = |columns: &[SavedColumn]| columns.iter().map(|column| column.name.clone()).collect();
        UndoColumns { key: names(&self.key), compared: names(&self.compared) }
    }

    /// Whether two give-ups within one second would leave different times.
    pub(crate) fn has_fine_time(&self) -> bool {
        self.written.iter().any(|column| column.is_fine_time)
    }
}

/// Gets each batch of a give-up before it's committed.
pub(crate) struct Saver<'a> {
    pub plan: &'a UndoPlan,
    pub save: &'a mut (dyn FnMut(&SavedBatch) -> Result<(), Error> + Send),
    /// Counts the jobs that were saved and committed.
    pub jobs: &'a mut u64,
    /// Counts those that a trigger has kept open.
    pub kept_open: &'a mut u64,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_needs_its_state_and_values_and_either_its_version_or_a_time() {
        let mark = |xmin, values: &str| RowMark { xmin, values: values.to_owned(), ..RowMark::default() };
        let job = SavedJob {
            id: String::new(),
            is_due: true,
            was: Value::Null,
            key: Vec::new(),
            left: Some(mark(7, "a")),
        };
        for (has_time, is_given_up, mark, is_restored) in [
            (false, true, mark(7, "a"), true),
            (true, true, mark(8, "a"), true),
            (false, true, mark(8, "a"), false),
            (true, true, mark(7, "b"), false),
            (true, false, mark(7, "a"), false),
        ] {
            let batch =
                SavedBatch { transaction: 7, were_running: false, has_time, jobs: vec![job.clone()] };
            let row = Candidate { of_job: 0, mark: mark.clone(), is_given_up, version: String::new() };
            assert_eq!(batch.is_as_left(&row), is_restored, "{has_time} {is_given_up} {mark:?}");
        }
    }
}

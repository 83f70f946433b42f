//! What a give-up saves for its undo.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::postgres::Error;

/// The jobs that one transaction has given up, as they were before.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct SavedBatch {
    pub transaction: u64,
    pub were_running: bool,
    pub jobs: Vec<SavedJob>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct SavedJob {
    /// The id that finds the job after the give-up.
    pub id: String,
    is_due: bool,
    was: Value,
}

impl SavedBatch {
    /// Stands for the version of the row that the give-up left.
    pub(crate) fn version_of(&self, job: &SavedJob) -> String {
        format!("{} {}", self.transaction, job.id)
    }
}

pub(super) struct SavedColumn {
    pub name: String,
    pub type_name: String,
    pub is_time: bool,
}

/// The columns that a give-up writes. Empty if it moves jobs.
pub(crate) struct UndoPlan {
    pub(super) columns: Vec<SavedColumn>,
}

/// Gets each batch of a give-up before it's committed.
pub(crate) struct Saver<'a> {
    pub plan: &'a UndoPlan,
    pub save: &'a mut (dyn FnMut(&SavedBatch) -> Result<(), Error> + Send),
}

//! Hands a job's whole row to its command, in a private file.

use std::io::{self, Write};

use tempfile::{Builder, NamedTempFile, TempPath};

pub(super) const VARIABLE: &str = "PGWAKE_JOB_ROW_FILE";

tokio::task_local! {
    /// The row of the job that this task runs, as JSON. Programs build a `Job` themselves, so it can't get another field.
    pub(super) static ROW: Option<String>;
}

/// Only this user can read it.
pub(super) fn create() -> io::Result<NamedTempFile> {
    Builder::new().prefix("pgwake-row-").suffix(".json").tempfile()
}

/// Writes the row of this task's job, if it has one. Dropping the path removes the file.
pub(super) fn write() -> io::Result<Option<TempPath>> {
    let written = ROW.try_with(|row| {
        let Some(row) = row else { return Ok(None) };
        let mut file = create()?;
        writeln!(file, "{row}")?;
        Ok(Some(file.into_temp_path()))
    });
    written.unwrap_or(Ok(None))
}

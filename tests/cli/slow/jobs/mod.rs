//! Finds jobs, and explains them.

mod error_causes;
pub(super) mod failures;
mod find;
mod job;
mod job_log;
mod large_rows;
mod short_names;
mod unrecorded;

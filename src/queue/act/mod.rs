//! Changes that a person asks for: release, retry, give up, run now, pause and resume.

mod job_actions;
mod pause;
mod sql;

pub use job_actions::{Audit, Change, Changed, Outcomes};
pub(crate) use job_actions::{Exceptions, by_case};

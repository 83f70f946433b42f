//! Changes that a person asks for: release, retry, give up, run now, pause and resume.

mod by_id;
mod job_actions;
mod matching;
mod pause;
mod sql;

pub use job_actions::{Audit, Change, Changed, Outcomes};
pub(crate) use job_actions::{Exceptions, Fate, Foreseen, by_case};
pub(crate) use matching::{Matched, Spared};

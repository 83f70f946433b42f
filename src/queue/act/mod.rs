//! Changes that a person asks for: release, retry, give up and its undo, run now, pause and resume.

mod by_id;
mod changes;
mod failed_again;
mod given_up_rows;
mod job_actions;
mod matching;
mod pause;
mod postpone;
mod saved;
mod sql;
mod undo;
mod unknown_parts;

pub(crate) use failed_again::Aim;
pub use job_actions::{Audit, Change};
pub(crate) use job_actions::{Exceptions, Fate, FoundJobs, by_case};
pub(crate) use matching::{Matched, Matches, Spared};
pub(crate) use saved::{Restorable, SavedBatch, Saver, UndoColumns, UndoPlan};
pub(crate) use undo::TableIdentity;
pub(crate) use unknown_parts::UnknownColumn;
